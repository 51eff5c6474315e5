"""Records in an EtcdBackup that a restore has found it unusable. An earlier restore test then no longer counts."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.api.backup import RestoreResult, StoreSpec
from etcd_operator.api.times import timestamp
from etcd_operator.plan.facts.restore import backup_verdict, restore_settings
from etcd_operator.plan.model import Patch
from etcd_operator.resources.kinds import Kind

if TYPE_CHECKING:
    from etcd_operator.observation import StoredBackup
    from etcd_operator.plan.model import Plan
    from etcd_operator.plan.state import ClusterState

_FOUND = "a restore couldn't use it: "


def with_backup_verdict(state: ClusterState, plan: Plan) -> Plan:
    """Return `plan` with the steps that correct the EtcdBackup of the backup which is being restored."""
    observed, settings = state.observed, restore_settings(state)
    if not observed.stored_backups or state.spec.paused or observed.cluster.meta.deleting:
        return plan
    verdict, store = backup_verdict(state), observed.store
    if verdict is None or settings is None or not isinstance(store, StoreSpec):
        return plan
    path, problem = verdict
    same = (
        each
        for each in observed.stored_backups
        if each.status.get("path") == path
        and (each.status.get("location") or each.status.get("storeName")) in {store.location, settings.store_name}
    )
    return replace(plan, steps=(*plan.steps, *filter(None, (_correction(state, each, problem) for each in same))))


def _correction(state: ClusterState, backup: StoredBackup, problem: str) -> Patch | None:
    """A later success takes the finding back: the network may have been the cause, or an archive."""
    test = backup.status.get("restoreTest", {})
    if problem and test.get("result") != RestoreResult.FAILED:
        result, holds, message = RestoreResult.FAILED, "False", _FOUND + problem
    elif not problem and test.get("message", "").startswith(_FOUND):
        result, holds, message = RestoreResult.UNTESTED, "Unknown", "a restore failed on it, but a later one succeeded"
    else:
        return None
    now = timestamp(state.observed.at)
    changed = {"status": holds, "reason": str(result), "message": message, "lastTransitionTime": now}
    conditions = backup.status.get("conditions", ())
    status = {
        "restoreTest": {"result": str(result), "message": message, "time": now, "duration": None, "keys": None},
        "conditions": [each | changed if each["type"] == "Restorable" else each for each in conditions],
    }
    return Patch(Kind.BACKUP, backup.meta, {"status": status}, f"EtcdBackup {backup.meta.name}: {message}", status=True)
