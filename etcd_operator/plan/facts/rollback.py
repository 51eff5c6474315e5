"""Whether the cluster has come back with older data than it had (docs/adr/0016-rollbacks.md)."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.api.times import timestamp
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.plan.facts.minimum_revision import minimum_revision, outdated
from etcd_operator.plan.model import Blocker
from etcd_operator.record import Rollback
from etcd_operator.resources.data_state import BY_HASH, DataState, state_in
from etcd_operator.resources.ownership import ACCEPT_ROLLBACK, CLUSTER_ID, CREATED_FOR

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.observation import Cluster
    from etcd_operator.plan.state import ClusterState


def with_rollback(state: ClusterState) -> ClusterState:
    """Return the state whose record has what this observation shows about a rollback.

    All rules see that, even while the cluster is paused or the status can't be saved. New writes soon hide it.
    """
    found = state.record.rollback if state.record.copied else _rollback(state)
    return state if found == state.record.rollback else state.with_record(replace(state.record, rollback=found))


def behind(state: ClusterState) -> dict[str, int]:
    """Return the members that are below the highest revision even after a linearizable read, with their revisions."""
    views = state.observed.etcd.views.items()
    return {name: view.behind_at for name, view in views if view.behind_at is not None}


def hidden_learners(state: ClusterState) -> list[str]:
    """Return the members whose start a rollback may hide. Only a labelled claim is given up with the lost writes."""
    record, claims = state.record, state.observed.claims
    names = (*record.held, *(each.member for each in record.pending_cleanup)) if record.rolled_back else ()
    bound = (claims[name].meta for name in names if name in claims and claims[name].bound)
    unlabelled = (each for each in bound if CLUSTER_ID not in each.labels and not each.deleting)
    return [each.name for each in unlabelled if CREATED_FOR not in each.annotations]


def _are_claims_marked(state: ClusterState) -> bool:
    """Return whether the claims of former members show the rollback. After its acceptance, nothing else would."""
    record, marks = state.record, {*BY_HASH, DataState.SUPERSEDED, DataState.OUTDATED, DataState.MAY_BE_NEWER}
    former = (claim.meta for name, claim in state.observed.claims.items() if name not in record.all_members)
    own = (it for it in former if it.labels.get(CLUSTER_ID) == hex_id(record.cluster_id or 0) and not it.deleting)
    return not hidden_learners(state) and all(state_in(each.annotations) in marks for each in own)


def _rollback(state: ClusterState) -> Rollback | None:
    record, now = state.record, state.observed.at.replace(microsecond=0)
    rollback = record.rolled_back
    given = state.observed.cluster.meta.annotations.get(ACCEPT_ROLLBACK)
    if rollback is not None and given == timestamp(rollback.since) and _are_claims_marked(state):
        return replace(rollback, accepted_at=now)
    if rollback is not None and _was_a_minority(state, rollback):
        return None
    rollback = rollback or _detected(state) or _prevented(state)
    if rollback is None:
        return record.rollback and replace(record.rollback, held=tuple(sorted(record.named & {*record.held})))
    lacking = {*rollback.behind, *behind(state), *outdated(state)} - {*rollback.held}
    # Until a quorum is known to be behind, a member that doesn't respond may be one that the quorum needs.
    others = {*record.all_members} - lacking if len(lacking) >= _quorum(state) else set()
    return replace(rollback, behind=tuple(sorted(lacking)), held=tuple(sorted({*rollback.held, *others})))


def _detected(state: ClusterState) -> Rollback | None:
    """Return a new rollback. If a quorum has the revision, only a single member is damaged."""
    highest, lacking = state.observed.etcd.highest, behind(state)
    if highest is None or not lacking or state.membership is None or _is_confirmed(state):
        return None
    now = state.observed.at.replace(microsecond=0)
    return Rollback(highest.revision, highest.member, max(lacking.values()), now, held=state.record.held)


def _prevented(state: ClusterState) -> Rollback | None:
    """Return a rollback of so many volumes that the others have no quorum. The start check has refused them."""
    refused, highest = outdated(state), state.observed.etcd.highest
    if not refused or len(_voters(state)) - len(refused) >= _quorum(state):
        return None
    known = [(minimum_revision(state, name), name) for name in refused]
    expected, member = max(known if highest is None else [*known, (highest.revision, highest.member)])
    now = state.observed.at.replace(microsecond=0)
    return Rollback(expected, member, max(refused.values()), now, held=state.record.held)


def _is_confirmed(state: ClusterState) -> bool:
    """Return whether a quorum of the recorded voters has the highest revision."""
    views = (state.observed.etcd.views.get(name) for name in _voters(state))
    return sum(view is not None and view.healthy and view.behind_at is None for view in views) >= _quorum(state)


def _was_a_minority(state: ClusterState, rollback: Rollback) -> bool:
    """Return whether the other members have all writes, and just didn't respond in time.

    That proves nothing once the members that were behind have caught up: new writes may have done that for all.
    """
    return not rollback.held and {*rollback.behind} <= behind(state).keys() and _is_confirmed(state)


def _quorum(state: ClusterState) -> int:
    """Return the quorum. A member list from an earlier time may be shorter than the record."""
    return quorum(max(len(_voters(state)), 0 if state.membership is None else state.membership.size))


def _voters(state: ClusterState) -> tuple[str, ...]:
    """Return the recorded voters, with those old members of an adoption that aren't known to be removed."""
    record, membership = state.record, state.membership
    return *record.voters, *((each.name for each in record.old_members) if membership is None else membership.source)


def candidates(cluster: Cluster, rollback: Rollback) -> list[str]:
    """Return the members that may have the lost writes."""
    return [name for name in cluster.record.all_members if name not in rollback.behind]


def what_happened(cluster: Cluster, rollback: Rollback) -> str:
    """Return the rollback in a sentence for users."""
    newer = ", ".join(candidates(cluster, rollback))
    return (
        f"{', '.join(rollback.behind)} came back at revision {rollback.found}, but the cluster had reached revision "
        f"{rollback.expected}. Acknowledged writes are missing. "
        + (f"{newer} may still have them" if newer else "No member has them")
    )


def accept_command(cluster: Cluster, rollback: Rollback) -> str:
    """Return the command that accepts the loss."""
    annotation = f"{ACCEPT_ROLLBACK}={timestamp(rollback.since)}"
    return f"kubectl -n {cluster.namespace} annotate --overwrite etcd {cluster.meta.name} {annotation}"


def rollback_blockers(state: ClusterState) -> Iterator[Blocker]:
    """Report that the volumes may be copies, or a rollback of the cluster or of single members."""
    cluster, highest = state.observed.cluster, state.observed.etcd.highest
    if state.record.copied:
        message = f"the volumes may be old copies. To choose the data, run `kubectl etcd recover {cluster.meta.name}`"
        yield from () if state.takeover.keeps_cas else [Blocker("start the members", BlockReason.STATUS_LOST, message)]
    elif (rollback := state.record.rolled_back) is not None:
        given = cluster.meta.annotations.get(ACCEPT_ROLLBACK)
        other = "" if given is None else f" (the annotation's current value isn't {timestamp(rollback.since)})"
        paused = " Clients can still connect, because spec.paused is true." * cluster.spec.paused
        message = (
            f"{what_happened(cluster, rollback)}.{paused} To see your recovery options, run `kubectl etcd restore "
            f"{cluster.meta.name}`. To accept the data loss and continue{other}, run: "
            f"{accept_command(cluster, rollback)}"
        )
        yield Blocker("serve clients", BlockReason.DATA_ROLLED_BACK, message)
    elif highest is not None and _detected(state) is None:
        for name, revision in behind(state).items():
            message = (
                f"{name} returns revision {revision}, although a quorum has {highest.revision}, so its data is "
                "damaged. To replace it, delete its claim and then its Pod"
            )
            yield Blocker(f"let clients reach {name}", BlockReason.DATA_ROLLED_BACK, message)
