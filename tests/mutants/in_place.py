"""Guards without which an EtcdRestore could lose writes, or leave two clusters running."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/in_place/second_volume.py",
        ("an early volume doesn't put a quorum into one zone", 'node.zone if has_zones else ""', '""'),
        ("an early volume doesn't ignore the user's topology", " or has_own_topology(new.spec)", ""),
    ),
    *mutations(
        "plan/facts/in_place.py",
        ("a time in the future never stops a cluster", "target.time > request.created + _CLOCKS_DIFFER", "False"),
        ("a revision in the future never stops a cluster", "elif is_own and ", "elif False and "),
    ),
    *mutations(
        "plan/facts/restore.py",
        ("a volume that is older than the stream isn't chosen", "streamed and revision < streamed:", "False:"),
        ("a stream whose end is unknown may be newer", "if streamed == 0 and ", "if False and "),
        ("a backup isn't restored instead of a target", "if settings.target and not found.target", "if False"),
    ),
    *mutations(
        "resources/restore_pod.py",
        ("a restore applies the stream", 'fetch.append(f"--to-revision={restore.revision}")', "pass"),
    ),
    *mutations(
        "plan/rules/stream.py",
        ("the stream stops in an emergency", " and blocking_emergency(each, Operation.STREAM) is None", ""),
    ),
    *mutations(
        "plan/facts/in_place.py",
        ("only the cluster with the named ID is replaced", "spec.cluster_id == record.cluster_id and ", ""),
        ("a quorum that serves isn't restored from its own volumes", " and not is_needless(state, spec)", ""),
        ("a node that can't be read isn't switched off", "        return node in stopped\n", "        return True\n"),
    ),
    *mutations(
        "plan/facts/restore.py",
        ("a volume that is older than a backup is refused", "snapshot.revision < backup.revision", "False"),
    ),
    *mutations(
        "plan/in_place/stopping.py",
        ("Pods are deleted by force only without a quorum", "force=harmless", "force=True"),
        ("recovered voters may include former members", "_is_guessed(state) or ", ""),
        ("a claim says where a forgotten member ran", "lost |= _forgotten_members(state)", "pass"),
        ("no volume is deleted with its Pod", "if claim_terminating(state, pod.member)", "if False"),
        ("an unreachable majority needs the user's word", "if len(away) < _quorum(state):", "if True:"),
        ("a Pod that was deleted by force may still run", "dict(abandoned(state)) | with_pod", "with_pod"),
        (
            "a joining member may have been promoted",
            "state.observed, state.record.all_members",
            "state.observed, state.record.voters",
        ),
        ("the smaller quorum counts during a removal", " - (record.removing is not None)", ""),
        ("silent members may run if nodes are unknown", " | _silent_members(state)", ""),
    ),
    *mutations(
        "plan/in_place/phases.py",
        (
            "a quorum that is back isn't stopped",
            "phase is Phase.PREPARING and is_needless(self.state, request.spec)",
            "False",
        ),
        ("members stop first only when the backup is found", " and (spec.source.volumes or self.new.voters)", ""),
        (
            "no member stops beside an unreachable majority",
            " or fence_blocker(self.state, request):",
            ":",
        ),
        ("the records are swapped only after the fence", " or fence(self.state, request):", ":"),
        (
            "the records are swapped only with verified data",
            "if plan.record != self.new or not is_prepared(self.new):",
            "if plan.record != self.new:",
        ),
        (
            "the new cluster deletes no bound claim",
            "keeping_claims(self.manage(view), view, request)",
            "self.manage(view)",
        ),
        (
            "a recreated cluster doesn't start empty during a restore",
            "        if not self.old.accepts_clients:\n",
            "        if False:\n",
        ),
    ),
    *mutations(
        "plan/in_place/prepare.py",
        ("members stop only when the data is verified", " and not new.restoring", ""),
        ("a bound claim is spared", " and claims[step.name].bound", " and not claims[step.name].bound"),
    ),
    *mutations(
        "plan/in_place/views.py",
        ("the new cluster doesn't clean up the old members", "_hiding(state.observed, old.named)", "state.observed"),
        ("the old cluster doesn't clean up the new members", "_hiding(state.observed, new.named)", "state.observed"),
        ("no client has seen the new revision", " + REVISION_GAP", " * 0"),
    ),
    *mutations(
        "plan/rules/pods.py",
        ("no member starts beside an inspection", " or member in state.observed.volume_pods", ""),
    ),
    *mutations(
        "plan/rules/retired.py",
        ("a member's volume is never marked", " if name not in record.named", ""),
    ),
)
