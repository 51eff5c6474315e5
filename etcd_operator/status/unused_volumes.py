"""The warning about claims that no member uses. It never advises deleting one that may have newer data."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.cluster import WhenScaled
from etcd_operator.etcd.errors import hex_id
from etcd_operator.observation import Unknown
from etcd_operator.plan.holds import Operation, forbidding, recorded_emergencies
from etcd_operator.resources.data_state import DataState, state_in
from etcd_operator.resources.ownership import CLUSTER_ID, CLUSTER_UID, CREATED_FOR, UNREAD, is_replaced
from etcd_operator.status.health import members

if TYPE_CHECKING:
    from collections.abc import Container, Iterator

    from etcd_operator.observation import Observation


def unused_volumes(observed: Observation) -> str | None:
    """Return the claims of replaced clusters and of attempts to restore, with the commands that delete them."""
    record = observed.cluster.record
    found = [*_unread(observed), *_of_replaced_clusters(observed)]
    used = record.named if record.in_place is None else record.named | record.in_place.other.named
    unused = sorted(
        name
        for name, claim in observed.claims.items()
        if name not in used and CREATED_FOR in claim.meta.annotations and CLUSTER_ID not in claim.meta.labels
    )
    if unused:
        found.append(
            "a restore has created volumes that no member uses. Once you have checked the cluster's data, delete them: "
            f"kubectl -n {observed.cluster.namespace} delete pvc {' '.join(unused)}"
        )
    return "; ".join((*found, *_of_removed_members(observed, used))) or None


def _unread(observed: Observation) -> Iterator[str]:
    cluster = observed.cluster
    for name, claim in sorted({**observed.kept_claims, **observed.claims}.items()):
        if UNREAD in claim.meta.annotations and name not in cluster.record.named:
            yield (
                f"keep {name}, which a recovery hasn't read, so it may have writes that the cluster lacks. To replace "
                f"the cluster's data with it, run: kubectl etcd restore {cluster.meta.name} -n {cluster.namespace} "
                f"--from-volumes --claim {name}"
            )


def _of_replaced_clusters(observed: Observation) -> Iterator[str]:
    labels = {name: claim.meta.labels.get(CLUSTER_UID, "") for name, claim in sorted(observed.kept_claims.items())}
    restore = observed.cluster.record.restore
    unread = {name for name, claim in observed.kept_claims.items() if UNREAD in claim.meta.annotations}
    # A selector would also match an unread claim that gets its label later.
    is_selectable = not unread and not (restore and restore.unread)
    for uid in sorted(set(filter(is_replaced, labels.values()))):
        if names := " ".join(name for name, label in labels.items() if label == uid and name not in unread):
            which = f"-l {CLUSTER_UID}={uid}" if is_selectable else names
            yield (
                f"the volumes of the replaced cluster {uid.partition('.')[2]} are kept, so you can undo the restore. "
                f"To delete them, run: kubectl -n {observed.cluster.namespace} delete pvc {which}"
            )


def _of_removed_members(observed: Observation, used: Container[str]) -> Iterator[str]:
    """Yield why the claims of removed members are kept, although the spec asks for their deletion.

    The status may be outdated, so only a quorum can say that a member has left. Nothing is advised in an emergency.
    """
    cluster = observed.cluster
    record, listed = cluster.record, {name for name, _ in members(observed)}
    if isinstance(observed.etcd.members, Unknown) or forbidding(recorded_emergencies(record), Operation.DELETE_CLAIM):
        return
    kept = {
        name: state_in(claim.meta.annotations)
        for name, claim in sorted(observed.claims.items())
        if name not in used and name not in listed and not claim.meta.deleting
        if UNREAD not in claim.meta.annotations
        if claim.meta.labels.get(CLUSTER_ID) == hex_id(record.cluster_id or 0)
    }
    if kept and cluster.spec.storage.when_scaled is WhenScaled.DELETE:
        for name, state in kept.items():
            why = "the operator couldn't verify that the remaining members have the same data"
            why = why if state is None or state is DataState.REMOVED else state.meaning
            yield f"the claim of the removed member {name} is kept: {why}"
        yield f"after you have checked the data, run kubectl -n {cluster.namespace} delete pvc {' '.join(kept)}"
