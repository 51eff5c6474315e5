"""What is known about the data on each claim: from this observation, and from what earlier ones have saved there."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.etcd.errors import hex_id
from etcd_operator.plan.facts.bootstrap import bootstrap_disabled
from etcd_operator.plan.facts.corruption import is_disputed, is_unverified, outvoted
from etcd_operator.plan.facts.minimum_revision import outdated
from etcd_operator.plan.facts.rollback import behind
from etcd_operator.resources.data_state import BY_HASH, DataState, Verdict, read_verdict
from etcd_operator.resources.ownership import CLUSTER_ID

if TYPE_CHECKING:
    from etcd_operator.plan.state import ClusterState


def may_have_data(state: ClusterState, member: str) -> bool:
    """Return whether the member has a volume on which etcd has run, or to which data may have been restored."""
    claim = state.observed.claims.get(member)
    if claim is None or not claim.bound:
        return False
    pod = state.observed.pods.get(member)
    has_run = CLUSTER_ID in claim.meta.labels or bootstrap_disabled(state, member) or bool(pod and pod.etcd_has_run)
    entry = state.etcd_member(member)
    return has_run or bool(entry and entry.started) or not state.record.accepts_clients


def verdicts(state: ClusterState) -> dict[str, Verdict]:
    """Return the known problem of each claim, including earlier clusters' claims. Other claims count as good copies."""
    claims = {**state.observed.kept_claims, **state.observed.claims}
    saved = {name: read_verdict(claim.meta.annotations) for name, claim in claims.items()}
    record, cluster_id = state.record, hex_id(state.record.cluster_id or 0)
    # Without a true list of the members, every claim would look like a removed member's.
    is_recorded = record.accepts_clients and bool(record.named or record.is_guest) and not record.copied
    for name, claim in state.observed.claims.items() if is_recorded else ():
        if name in record.all_members and may_have_data(state, name):
            saved[name] = _of_member(state, name, saved[name])
        elif claim.meta.labels.get(CLUSTER_ID) == cluster_id:
            saved[name] = _of_former_member(state, name, saved[name])
    return {name: verdict for name, verdict in saved.items() if verdict is not None}


def _of_former_member(state: ClusterState, name: str, saved: Verdict | None) -> Verdict | None:
    """It may have left after the moment to which the others are rolled back, so it shares the fate of held members."""
    record, before = state.record, None if saved is None else saved.state
    if before in {*BY_HASH, DataState.SUPERSEDED}:
        return saved
    if (rollback := record.rolled_back) is not None and before is not DataState.OUTDATED:
        return Verdict(DataState.MAY_BE_NEWER, rollback.found)
    if name in record.superseded or (before is DataState.MAY_BE_NEWER and record.accepted_rollback):
        return Verdict(DataState.SUPERSEDED)
    is_left = name not in record.named and before in {None, DataState.MAY_BE_NEWER}
    return Verdict(DataState.REMOVED) if is_left else saved


def _of_member(state: ClusterState, name: str, saved: Verdict | None) -> Verdict | None:
    """The saved verdict stands until the member shows that it has recovered."""
    record = state.record
    if name in outvoted(state):
        return Verdict(DataState.DAMAGED)
    if saved is not None and saved.state in {*BY_HASH, DataState.SUPERSEDED}:
        return saved
    if name in record.superseded:
        return Verdict(DataState.SUPERSEDED)
    if name in record.voters and is_disputed(state):
        return Verdict(DataState.DISPUTED)
    return _by_revision(state, name, saved)


def _by_revision(state: ClusterState, name: str, saved: Verdict | None) -> Verdict | None:
    if (rollback := state.record.rolled_back) is not None:
        return Verdict(DataState.OUTDATED if name in rollback.behind else DataState.MAY_BE_NEWER, rollback.found)
    if (revision := (behind(state) | outdated(state)).get(name)) is not None:
        # A member that is behind may still apply writes. The first revision stays, so that the claim does, too.
        return (
            saved if saved is not None and saved.state is DataState.OUTDATED else Verdict(DataState.OUTDATED, revision)
        )
    if name in state.record.voters and is_unverified(state, name):
        return Verdict(DataState.UNVERIFIED)
    has_recovered = state.membership is not None and name in state.membership.serving
    return None if has_recovered else saved
