"""Settles what the automatic quota of a new cluster depends on. It is saved with the status, before any step."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.sizing import Sizing
from etcd_operator.observation import Unknown
from etcd_operator.resources import admitted
from etcd_operator.resources.ownership import SIZING
from etcd_operator.resources.quantity import whole_number
from etcd_operator.resources.settings import APPLIED_SETTINGS, changed_since
from etcd_operator.resources.tuning import AUTO, LOG_RESERVE, tuning

if TYPE_CHECKING:
    from etcd_operator.observation import Observation
    from etcd_operator.record import MembershipRecord

_SMALLEST_STEP = 64 * 2**20

_FULLEST_START = 0.8
"""The share of the quota that restored data may take, if a larger quota is possible."""


def with_sizing(observed: Observation) -> Observation:
    """Return `observed` with the sizing that applies from now on."""
    cluster = observed.cluster
    sizing = cluster.spec.sizing if _has_served(cluster.record) else _before_first_client(observed)
    sizing = replace(_on_claims(observed) or sizing, database=_database(observed) or sizing.database)
    return replace(observed, cluster=replace(cluster, spec=replace(cluster.spec, sizing=sizing)))


def _on_claims(observed: Observation) -> Sizing | None:
    """Return the sizing that claims got before clients reached their members; None if no claim has one."""
    texts = (claim.meta.annotations.get(SIZING, "") for _, claim in sorted(observed.claims.items()))
    return next(filter(None, map(Sizing.from_annotation, texts)), None)


def _has_served(record: MembershipRecord) -> bool:
    """Return whether clients have reached this EtcdCluster, also before an EtcdRestore."""
    replaces_one = record.in_place is not None and record.in_place.other.accepts_clients
    return record.accepts_clients or replaces_one or bool(record.former_clusters)


def _before_first_client(observed: Observation) -> Sizing:
    """Return the sizing of a cluster that is starting. A backup that would nearly fill it gets a larger quota."""
    spec, sizing = observed.cluster.spec, observed.cluster.spec.sizing
    # On a smaller volume, the reserve would leave almost no quota. The warning VolumeTooSmall names the danger.
    has_room = spec.etcd.quota != AUTO or whole_number(spec.storage.size) >= 2 * LOG_RESERVE
    if _is_new(observed) and has_room:
        sizing = replace(sizing, log_reserve=LOG_RESERVE)
    if sizing.log_reserve and sizing.memory_limit is None and _is_placed(observed):
        sizing = replace(sizing, memory_limit=_imposed_limit(observed))
    needed = observed.cluster.record.restored_bytes
    options = (sizing, replace(sizing, memory_limit=None), replace(sizing, memory_limit=None, log_reserve=0))
    quotas = {each: tuning(replace(spec, sizing=each)).quota for each in options}
    roomy = (each for each, quota in quotas.items() if needed < _FULLEST_START * quota)
    return next(roomy, max(quotas, key=quotas.__getitem__))


def _is_new(observed: Observation) -> bool:
    """Return whether nothing was created for the cluster yet. A status without members may have been lost."""
    return not (observed.cluster.record.voters or observed.pods or observed.claims)


def _is_placed(observed: Observation) -> bool:
    """Return whether Pods can be recreated without ending up on the same node.

    Until each has its volume, only the Pods themselves keep each other apart. Once etcd has a quorum, clients are about
    to connect, and members restart one at a time.
    """
    claims = map(observed.claims.get, observed.cluster.record.all_members)
    return all(claim is not None and claim.bound for claim in claims) or not isinstance(observed.etcd.members, Unknown)


def _imposed_limit(observed: Observation) -> int | None:
    """Return the memory limit that a LimitRange or a webhook gives to Pods without one; None if there is none."""
    spec = observed.cluster.spec
    if "memory" in spec.resources.get("limits", {}):
        return None
    limits = (
        admitted.memory_limit(pod.admitted)
        for pod in observed.pods.values()
        if "resources" not in changed_since(pod.meta.annotations.get(APPLIED_SETTINGS, ""), spec)
    )
    return min(filter(None, limits), default=None)


def _database(observed: Observation) -> int:
    """Return the size of the largest database, rounded up so far that it rarely changes; 0 if no member responds."""
    statuses = (view.status for view in observed.etcd.views.values())
    size = max((status.db_size for status in statuses if not isinstance(status, Unknown)), default=0)
    step = max(_SMALLEST_STEP, (1 << size.bit_length()) // 16)
    return size and (size // step + 1) * step
