"""Restores the stream at the destination under another name, while the source serves.

The trial has all members with their real volumes and resources, so it also meets quotas, policies and the scheduler.
"""

from __future__ import annotations

import time
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.names import Identity
from etcd_operator.resources.ownership import TRIAL_OF
from kubectl_etcd.cluster import moves
from kubectl_etcd.cluster.clusters import label, name_of
from kubectl_etcd.commands.move.manifests import merged
from kubectl_etcd.errors import PluginError

if TYPE_CHECKING:
    from kubectl_etcd.commands.move.side import Side
    from kubectl_etcd.kube.client import Json

_FATAL = frozenset(
    {
        BlockReason.STORE_UNAVAILABLE,
        BlockReason.BACKUP_NOT_FOUND,
        BlockReason.BACKUP_REJECTED,
        BlockReason.QUOTA,
        BlockReason.REJECTED_BY_KUBERNETES,
        BlockReason.VERSION_REJECTED,
    }
)
_OBJECTS = ("pods", "persistentvolumeclaims", "services", "secrets", "poddisruptionbudgets")


class Result(NamedTuple):
    """After how many `seconds` clients could have connected, and the `revision` that they would have found."""

    seconds: float
    revision: int


def run(to: Side, body: Json) -> Result:
    """Create the trial's EtcdCluster, and delete it again. Raises PluginError if it doesn't get all its members."""
    side = replace(to, name=name_of(body))
    if (found := side.find()) is not None and label(found, TRIAL_OF) != to.name:
        raise PluginError(f"the trial needs the name {side.name}, which another EtcdCluster at {to.title} has")
    if found is not None:
        _remove(side, found)
    # An older operator ignores this field, even if the CRD has it.
    waiting = {"bootstrap": {"takeOver": [Identity(side.name, side.namespace, "").client_ca_secret]}}
    with to.current_crds():
        trial = to.kube.create("etcdclusters", merged(body, {"spec": waiting}))
    try:
        result = _restore(side, trial)
    except BaseException:
        with suppress(PluginError):  # the next run deletes it
            to.kube.delete("etcdclusters", trial)
        raise
    _remove(side, trial)
    return result


def _restore(side: Side, trial: Json) -> Result:
    side.until("Checking the operator", lambda cluster: _waits_for_secret(side, cluster), fatal=_FATAL)
    began = time.monotonic()
    side.kube.patch("etcdclusters", trial, {"spec": {"bootstrap": {"takeOver": None}}})
    restored = side.until("Trial restore", moves.is_available, fatal=_FATAL)["status"]["restore"]
    result = Result(time.monotonic() - began, restored["revision"])
    if "latest" in moves.target_of(trial) and not restored.get("target", {}).get("stillArriving"):
        raise PluginError(
            f"the change stream in the store at {side.title} ends at revision {result.revision}, and no new writes "
            "arrive there. If its bucket is a replica, check the replication"
        )
    replicas = trial["spec"]["replicas"]
    side.until("Trial members", lambda cluster: cluster["status"].get("readyReplicas") == replicas, fatal=_FATAL)
    return result


def _waits_for_secret(side: Side, cluster: Json) -> bool:
    reasons = {each["reason"] for each in cluster["status"].get("plan", {}).get("blocked", ())}
    if not reasons:
        raise PluginError(f"the operator at {side.title} is too old to take over credentials. Upgrade it")
    return BlockReason.CREDENTIALS_MISSING in reasons


def _remove(side: Side, trial: Json) -> None:
    """Wait for its objects too, because they count for the quota that the real cluster needs."""
    side.kube.delete("etcdclusters", trial)
    side.until_gone("Trial", lambda: [each for resource in _OBJECTS for each in side.labelled(resource)])
