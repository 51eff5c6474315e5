"""The guards of restores in place (docs/adr/0015-restore-in-place.md)."""

from tests.mutants.mutation import mutations

BEGIN = mutations(
    "plan/facts/in_place.py",
    ("only the cluster with the named ID is replaced", "spec.cluster_id == record.cluster_id and ", ""),
    ("a quorum that serves isn't restored from its own volumes", " and not is_needless(state, spec)", ""),
    (
        "a recreated cluster isn't restored from a backup",
        "or source is None or not spec.uses_own_volumes:",
        "or source is None:\n        return True\n    if False:",
    ),
    ("replaced volumes start no restore", ' if not is_replaced(claim.meta.labels.get(CLUSTER_UID, ""))', ""),
    ("only the newest kept volumes start a restore", "max(ages)", "min(ages)"),
    ("a learner's volume can be the source", "name in members or ", ""),
    ("a listed node doesn't count while it is ready", "(node in stopped and not found.ready)", "node in stopped"),
    ("a node that can't be read isn't switched off", "        return node in stopped\n", "        return True\n"),
)

PHASES = mutations(
    "plan/in_place/phases.py",
    ("a paused cluster isn't restored", " or cluster.spec.paused:", ":"),
    ("a hibernated cluster isn't restored", "if request is None or not state.spec.replicas:", "if request is None:"),
    (
        "EtcdRestores that can't be read aren't deleted",
        'plan = now.held(BlockReason.API_SERVER, f"EtcdRestores can\'t be read: {restores.reason}")',
        "plan = now.follow(None)",
    ),
    ("another EtcdRestore doesn't continue this one", " if each.meta.uid == run.uid)", ")"),
    (
        "a quorum that is back isn't stopped",
        "phase is Phase.PREPARING and is_needless(self.state, request.spec)",
        "False",
    ),
    (
        "members stop only if new ones can get certificates",
        "if self.old.accepts_clients and (lost",
        "if not self.old.accepts_clients and (lost",
    ),
    ("members stop first only when the backup is found", " and (spec.source.volumes or self.new.voters)", ""),
    ("whenDeleted applies to both clusters", "steps=(*plan.steps, *missing)", "steps=plan.steps"),
    ("a paused restore stops nothing", "        if spec.paused:\n", "        if False:\n"),
    (
        "no member stops beside an unreachable majority",
        "if blocker := fence_blocker(self.state, request):",
        "if blocker := None:",
    ),
    ("the records are swapped only after the fence", "if plan := fence(self.state, request):", "if plan := None:"),
    (
        "the records are swapped only with verified data",
        "if plan.record != self.new or not is_prepared(self.new):",
        "if plan.record != self.new:",
    ),
    (
        "an old Pod that comes late is stopped",
        "if plan := stop_unused(self.state, self.old.named, Action.STOP_CLUSTER):",
        "if plan := None:",
    ),
    ("the new cluster deletes no bound claim", "keeping_claims(self.manage(view), view, request)", "self.manage(view)"),
    (
        "a cancellation keeps the new claims",
        "PendingCleanup(name, retain_volume=True)",
        "PendingCleanup(name, retain_volume=False)",
    ),
    (
        "a cancellation stops the new members",
        "plan = stop_unused(self.state, self.new.named, Action.CANCEL_RESTORE)",
        "plan = None",
    ),
    ("a cancellation waits for Pods that read a volume", " or self._leftovers()", ""),
    (
        "a recreated cluster doesn't start empty during a restore",
        "        if not self.old.accepts_clients:\n",
        "        if False:\n",
    ),
    ("members on lost nodes are reported afterwards", "abandoned=old.abandoned,", ""),
)

FENCE = mutations(
    "plan/in_place/fence.py",
    ("Pods are deleted by force only without a quorum", "force=harmless", "force=True"),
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
    ("members of a deleted cluster may still run", " | _earlier_members(state, request)", ""),
    ("Pods of a deleted cluster are waited for", "if state.record.accepts_clients or not names:", "if True:"),
)

VOLUMES = mutations(
    "plan/in_place/volumes.py",
    ("every volume that may be better is waited for", "if survey.awaited and not majority:", "if not survey.logs:"),
    ("a learner is no part of a majority", "survey.logs.keys() & voters", "survey.logs"),
    ("a later term beats a longer log", "log.term, log.index, name", "log.index, name"),
    ("the longer log wins", "log.term, log.index, name", "log.term, name"),
    ("a volume that can't be read isn't empty", "if pod.error_reason in _NO_LOG:", "if pod.error_reason:"),
    ("the log of another cluster isn't used", "if log.cluster_id == source.cluster_id", "if log"),
    ("the log of a removed member isn't used", "if log.removed:", "if False:"),
    ("an earlier inspection doesn't count", " and is_built_from(pod, body)", ""),
    (
        "a volume on a lost node needs the user's word",
        "is_off(state, node, request.spec.stopped_nodes)",
        "is_away(state, node)",
    ),
)

OTHERS = (
    *mutations(
        "plan/in_place/prepare.py",
        ("members stop only when the data is verified", " and not new.restoring", ""),
        ("a bound claim is spared", " and claims[step.name].bound", " and not claims[step.name].bound"),
        ("the claim of an attempt is kept", "replace(each, retain_volume=True) for each", "each for each"),
    ),
    *mutations(
        "plan/in_place/views.py",
        ("the new cluster doesn't clean up the old members", "_hiding(state.observed, old.named)", "state.observed"),
        ("the old cluster doesn't clean up the new members", "_hiding(state.observed, new.named)", "state.observed"),
        ("a restore creates no CA", "keeps_cas=old.accepts_clients", "keeps_cas=False"),
        ("no client has seen the new revision", "revision=last_revision + REVISION_GAP", "revision=0"),
        ("only the CA of the source is used again", "secret.meta.labels.get(CLUSTER_UID) in uids and ", ""),
    ),
    *mutations(
        "plan/rules/retired.py",
        (
            "old claims count until a new one has the ID",
            " or not any(claim.meta.labels.get(CLUSTER_ID) == current for claim in voters)",
            "",
        ),
        ("a member's volume is never marked", " if name not in record.named", ""),
        ("only volumes of replaced clusters are marked", "claim.meta.labels.get(CLUSTER_ID) in replaced and ", ""),
        ("a volume is marked only when its Pod has succeeded", " and pod.succeeded and ", " and "),
    ),
    *mutations(
        "plan/facts/restore.py",
        ("data on which etcd has run stops a restore in place", " and published.used", " and False"),
        ("a restore in place needs exactly one backup", "settings.in_place and path != settings.path", "False"),
        ("a volume that is older than a backup is refused", "snapshot.revision < backup.revision", "False"),
    ),
    *mutations("plan/unsaved.py", ("no Pod is repaired during the fence", "if state.record.is_fenced:", "if False:")),
    *mutations(
        "plan/rules/pods.py",
        ("no member starts beside an inspection", " or member in state.observed.volume_pods", ""),
    ),
    *mutations(
        "status/backups.py",
        ("backups of a replaced cluster aren't healthy", "if record.replaced or ", "if "),
        ("backups of the old cluster aren't healthy once the new one starts", " or is_starting:", ":"),
    ),
)

ALL = (*BEGIN, *PHASES, *FENCE, *VOLUMES, *OTHERS)
