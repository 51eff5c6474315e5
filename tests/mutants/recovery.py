"""Guards without which a recovery could pass over newer data, or deny a loss."""

from tests.mutants.mutation import mutations

_NEVER = "{DataState.DAMAGED, DataState.SUPERSEDED}"

ALL = (
    *mutations(
        "recovery/compare.py",
        ("an outdated volume never wins by its term", "return is_preferred, copy.rev", "return True, copy.rev"),
        ("a bad volume doesn't count toward the majority", "in copies if each.verdict is None]", "in copies]"),
        ("a damaged volume is no source", _NEVER, "{DataState.SUPERSEDED}"),
        ("the history before an accepted rollback is no source", _NEVER, "{DataState.DAMAGED}"),
        ("only a user chooses among disputed volumes", "{DataState.DISPUTED, DataState.UNVERIFIED}", "()"),
        ("a good majority beats any other volume", "best = max(read,", "best = max(copies,"),
        ("a later term beats a longer log", "(copy.log.term, copy.log.index,", "(0, copy.log.index,"),
        ("the longer log wins", "(copy.log.term, copy.log.index,", "(copy.log.term, 0,"),
        ("copied volumes are no majority", "if history.doubt is not None:", "if False:"),
        ("a quorum that is behind proves nothing", "if best.is_older_than(history.highest) ", "if False "),
        ("volumes that are behind are no majority", "max(history.highest, *", "max(0, *"),
        ("a record with too few voters proves nothing", " and by_log is not False", ""),
        ("an election doesn't hide a higher revision", " if not each.is_older_than(highest)", ""),
        ("another history isn't ranked", "    usable = [each for each in usable if each in own]\n", ""),
        ("the store doesn't beat a longer WAL", " and volume.is_older_than(other.revision + 1)", ""),
    ),
    *mutations("recovery/copies.py", ("a learner is no part of a majority", "each.name in self.voters and ", "")),
    *mutations(
        "recovery/inventory.py",
        ("only the newest kept volumes start a restore", "max(ages)", "min(ages)"),
        ("a claim that was created later may be a copy", "None if is_original else Doubt.COPIED", "None"),
    ),
    *mutations(
        "plan/in_place/volumes.py",
        ("every copy that may be better is waited for", "if survey.awaited and not found.majority:", "if False:"),
    ),
    *mutations(
        "plan/in_place/inspection.py",
        ("a volume below its minimum revision is outdated", "log.revision < minimum_revision(state, copy.name)", "0"),
        ("a volume that can't be read isn't empty", "pod.error_reason in _NO_LOG:", "pod.error_reason:"),
        ("the log of another cluster isn't used", "if log.cluster_id == source.cluster_id", "if log"),
        ("the log of a removed member isn't used", "if log.removed:", "if False:"),
        ("an earlier inspection doesn't count", " and is_built_from(pod, body)", ""),
        ("a volume on a lost node needs the user's word", "is_off(state, node, stopped)", "is_away(state, node)"),
        ("a network disk outlives its node", "if is_tied and ", "if "),
        ("a store that doesn't answer isn't empty", "error_reason == ErrorReason.NOT_FOUND:", "error_reason:"),
        ("writes that were given up aren't newer", " or is_given_up(", " or False and is_given_up("),
    ),
    *mutations(
        "../plugin/kubectl_etcd/commands/recover.py",
        ("recover records no former member", " if state not in NEVER_REJOINS", ""),
    ),
    *mutations("plan/rollback.py", ("no member starts on a copied volume", "if state.record.copied:", "if False:")),
    *mutations(
        "plan/facts/data_state.py",
        ("a lost member list changes no mark", " and bool(record.named or record.is_guest)", ""),
    ),
)
