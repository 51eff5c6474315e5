"""Whether a member's volume is as the spec asks, and can become so.

| the volume | what happens |
| --- | --- |
| is too small, and its StorageClass allows expansion | Kubernetes expands it |
| is too small otherwise, or has another StorageClass | a member with a new volume takes this one's place |

Replacement copies all data of each member, so it needs `storage.resize: Replace`. A volume may be larger than the spec
asks for.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.cluster import Resize
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.bootstrap import may_bootstrap
from etcd_operator.resources.quantity import quantity, whole_number

if TYPE_CHECKING:
    from etcd_operator.observation import Claim
    from etcd_operator.plan.state import ClusterState


def volume_mismatch(state: ClusterState, member: str) -> str | None:
    """Return why the member's volume can never be as the spec asks; None if it is, can become so, or doesn't exist."""
    claim, storage = state.observed.claims.get(member), state.spec.storage
    if claim is None:
        return None
    if _is_of_another_class(state, claim):
        return (
            f"its volume is of StorageClass {claim.class_name or 'none'}, and {storage.storage_class_name} is requested"
        )
    if is_too_small(state, claim) and not _may_expand(state, claim):
        message = f"its volume has {quantity(claim.volume_bytes)}, and {storage.size} is requested"
        return f"{message}, but StorageClass {claim.class_name or 'none'} doesn't allow expansion"
    return None


def volume_replacement_reason(state: ClusterState, member: str) -> str | None:
    """Return why `member` is to be replaced because of its volume; None if it isn't."""
    return volume_mismatch(state, member) if state.spec.storage.resize is Resize.REPLACE else None


def waits_for_outdated_claim(state: ClusterState, member: str) -> bool:
    """Return whether `member`, which never had a volume, waits for one that the spec no longer asks for."""
    pod, claim = state.observed.pods.get(member), state.observed.claims.get(member)
    if claim is None or claim.bound:
        return False
    waits = claim.problem is not None or (pod is not None and pod.problem is not None)
    same_size = claim.size == whole_number(state.spec.storage.size)
    return waits and (not same_size or _is_of_another_class(state, claim))


def _is_of_another_class(state: ClusterState, claim: Claim) -> bool:
    """Return whether the spec names another StorageClass. Without a name, any class will do."""
    wanted = state.spec.storage.storage_class_name
    return wanted is not None and claim.class_name != wanted


def is_too_small(state: ClusterState, claim: Claim) -> bool:
    """Return whether the volume has less than the spec asks for."""
    return claim.volume_bytes < whole_number(state.spec.storage.size)


def _may_expand(state: ClusterState, claim: Claim) -> bool:
    """Return whether the claim's StorageClass allows expansion.

    If the operator can't read StorageClasses, it tries, and the API server rejects what is impossible. With `resize:
    Replace`, it replaces the member instead.
    """
    classes = state.observed.classes
    if isinstance(classes, Unknown):
        return state.spec.storage.resize is Resize.EXPAND
    return claim.class_name is not None and classes.get(claim.class_name, False)


def volume_lost_before_use(state: ClusterState, member: str) -> bool:
    """Return whether Kubernetes lost the volume of a member that never started, so that no data was lost."""
    claim = state.observed.claims.get(member)
    return claim is not None and claim.lost and may_bootstrap(state, member)
