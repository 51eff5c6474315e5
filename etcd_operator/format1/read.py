"""Converts the JSON of format 1 to today's. Anything else passes unchanged."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from etcd_operator.api import GROUP
from etcd_operator.resources.claim import REQUESTED_STORAGE
from etcd_operator.resources.ownership import MEMBER, TRAFFIC_STOPPED_AT
from etcd_operator.resources.settings import APPLIED_SETTINGS

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.api.cluster import Json

HIGHEST = f"{GROUP}/highest"
"""The annotation of the Lease with the last known revisions."""

MADE_FROM = f"{GROUP}/made-from"
DISMISSED = f"{GROUP}/dismissed"
QUORATE = "Quorate"

# Each table maps names of format 1 to today's.
STORAGE = {"className": "storageClassName", "onDelete": "whenDeleted", "onScaleIn": "whenScaled"}
ETCD = {"heartbeatMs": "heartbeatIntervalMs", "electionMs": "electionTimeoutMs"}
SETTINGS = {f"etcd.{old}": f"etcd.{new}" for old, new in ETCD.items()}
MEMBERSHIP = {
    "members": "voters",
    "version": "targetVersion",
    "formerVersion": "previousVersion",
    "oldestLog": "oldestLogVersion",
    "snapshots": "forceSnapshots",
    "suspects": "volumeChecks",
    "left": "pendingCleanup",
}
CLEANUP = {"keepClaim": "retainVolume"}
MESSAGE = {"reason": "message"}
CAUSES = {"ScaleIn": "ScaleDown", "Volume": "VolumeChange"}

_DEFAULTS = {"whenDeleted": "Retain", "whenScaled": "Delete"}
_UPGRADE_CRD = "apply the CustomResourceDefinitions of this version of the operator (docs/upgrades.md)"


def renamed(fields: Mapping[str, object], names: Mapping[str, str]) -> Json:
    """Return `fields` with the keys in `names` replaced."""
    return {names.get(key, key): value for key, value in fields.items()}


def is_used_by(cluster: Json) -> bool:
    """Return whether the EtcdCluster has a field of format 1 in its spec, or has ever had a status in that format."""
    spec, conditions = cluster["spec"], cluster.get("status", {}).get("conditions", ())
    in_spec = STORAGE.keys() & spec["storage"].keys() or ETCD.keys() & spec["etcd"].keys()
    return bool(in_spec) or any(condition["type"] == QUORATE for condition in conditions)


def spec(stored: Json) -> Json:
    """Return the spec with the values of deprecated fields under today's names.

    The API server has filled in defaults under both names, and they look like a user's choice. So the value that isn't
    the default wins. Raises ValueError if the installed CRD is for format 1, which would drop what the operator saves.
    """
    if "onDelete" in stored["storage"] and "whenDeleted" not in stored["storage"]:
        raise ValueError(f"the CRD of EtcdCluster is older than the operator: {_UPGRADE_CRD}")
    return {**stored, "storage": _chosen(stored["storage"], STORAGE), "etcd": _chosen(stored["etcd"], ETCD)}


def _chosen(part: Json, names: Mapping[str, str]) -> Json:
    return part | {new: part[old] for old, new in names.items() if old in part and part.get(new) == _DEFAULTS.get(new)}


def record(status: Json) -> Json:
    """Return the status with `membership` in today's format.

    An operator of format 1 removes `voters` whenever it saves, so a status with voters is the newer one. Raises
    ValueError if the CRD hides format 1: the next write would erase it from the stored object, in the spec as well.
    """
    saved = status.get("membership")
    if saved is None or saved.get("voters"):
        return status
    if "members" not in saved:
        if "voters" not in saved:
            raise ValueError(f"the CRD of EtcdCluster hides fields that this cluster has: {_UPGRADE_CRD}")
        return status
    membership = saved | {new: saved[old] for old, new in MEMBERSHIP.items() if old in saved}
    membership["pendingCleanup"] = [renamed(each, CLEANUP) for each in membership.get("pendingCleanup", ())]
    if removing := saved.get("removing"):
        cause = removing["cause"]
        membership["removing"] = renamed(removing, MESSAGE) | {"cause": CAUSES.get(cause, cause)}
    return {**status, "membership": membership}


def pod(body: Json) -> Json:
    """Return the Pod with today's annotations, and today's flags in its start check."""
    stored = body["metadata"].get("annotations", {})
    if MADE_FROM not in stored:
        return body
    annotations = {APPLIED_SETTINGS: _settings(stored[MADE_FROM])}
    if DISMISSED in stored:
        annotations[TRAFFIC_STOPPED_AT] = stored[DISMISSED]
    containers = [
        {**container, "args": [argument.replace("--ask=", "--peers=") for argument in container.get("args", ())]}
        for container in body["spec"].get("initContainers", ())
    ]
    return {
        **body,
        "metadata": {**body["metadata"], "annotations": annotations | stored},
        "spec": {**body["spec"], "initContainers": containers},
    }


def _settings(annotation: str) -> str:
    try:
        found = json.loads(annotation)
    except ValueError:
        return annotation
    return json.dumps(renamed(found, SETTINGS)) if isinstance(found, dict) else annotation


def may_have_data(claim: Json) -> bool:
    """Return whether this is a member's claim of format 1 with a volume. No label says whether those have data.

    They are recognized by an annotation that they lack, because the operator removes their only special label.
    """
    about = claim["metadata"]
    is_old = MEMBER in about.get("labels", {}) and REQUESTED_STORAGE not in about.get("annotations", {})
    return is_old and "volumeName" in claim.get("spec", {})
