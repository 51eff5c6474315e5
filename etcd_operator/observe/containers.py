"""Reads what the containers of a backup or a restore have reported, and why they can't run."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Any

from etcd_operator.observe.termination_message import exit_reason

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json

_FIELDS = {
    "set AWS_ACCESS_KEY_ID .*": "set credentialsSecretName or serviceAccountName of the EtcdBackupStore",
    "check (AWS_(ACCESS_KEY_ID|SECRET_ACCESS_KEY|SESSION_TOKEN))": r"check \1 in the Secret of credentialsSecretName",
    "--s3-path-style": "s3.forcePathStyle of the EtcdBackupStore",
    "choose another --name": "create an EtcdBackup with another name",
    "--store": "s3.bucket of the EtcdBackupStore",
    "--s3-endpoint": "s3.endpoint of the EtcdBackupStore",
    "--s3-region": "s3.region of the EtcdBackupStore",
    "--s3-ca": "caSecretName of the EtcdBackupStore",
    "--recipient": "encryption.recipients of the EtcdBackupStore",
    "--identity": "spec.bootstrap.restore.identitySecretName",
}


def in_fields(message: str) -> str:
    """Replace options of the agent by the fields from which the operator sets them."""
    for option, name in _FIELDS.items():
        message = re.sub(rf"{option}(?![-\w])", name, message)
    return message


def report_of(over: Json) -> Json:
    """Return what a container of the agent has reported; empty if it was killed before."""
    try:
        report: Any = json.loads(over.get("message", ""))
    except ValueError:
        return {}
    return report if isinstance(report, dict) else {}


def container_error(container: Json) -> str:
    """Return why a container failed or can't start; empty if it didn't fail."""
    state, name = container.get("state", {}), container["name"]
    over, reason = state.get("terminated", {}), state.get("waiting", {}).get("reason")
    if over.get("exitCode"):
        message = report_of(over).get("error", {}).get("message") or exit_reason(over.get("message", ""))
        return str(message) or f"{name}: {over.get('reason', 'Error')} (exit code {over['exitCode']})"
    if reason in {None, "PodInitializing", "ContainerCreating"}:
        return ""
    return f"{name}: {reason}: {state['waiting'].get('message', '')}"


def unscheduled(status: Json) -> str:
    """Return why Kubernetes finds no node for a Pod; empty if it has one."""
    conditions = (each for each in status.get("conditions", ()) if each["type"] == "PodScheduled")
    return next((each.get("message", "") for each in conditions if each["status"] == "False"), "")
