"""Returns the spec of a minimal EtcdCluster with all defaults, for tests without an API server.

The defaults are read from the CustomResourceDefinition, the only place where they are defined.
"""

from __future__ import annotations

import copy
from functools import cache
from pathlib import Path
from typing import Any

import yaml

CRD = Path(__file__).parents[1] / "crds" / "etcdcluster.yaml"


def shortest() -> dict[str, Any]:
    """Return a spec for three members of etcd 3.6.18, with all defaults and an image that doesn't exist."""
    spec: dict[str, Any] = {"replicas": 3, "version": "3.6.18", "image": {"repository": "example.com/etcd"}}
    _complete(spec, _schema())
    return spec


@cache
def _schema() -> dict[str, Any]:
    version = yaml.safe_load(CRD.read_text())["spec"]["versions"][0]
    schema: dict[str, Any] = version["schema"]["openAPIV3Schema"]["properties"]["spec"]
    return schema


def backup_settings(**changes: Any) -> dict[str, Any]:
    """Return `spec.backup` for hourly backups to the store "prod", with all defaults."""
    settings = {"storeName": "prod", "schedule": "0 * * * *", **changes}
    _complete(settings, _schema()["properties"]["backup"])
    return settings


def _complete(value: dict[str, Any], schema: dict[str, Any]) -> None:
    for name, field in schema.get("properties", {}).items():
        if name not in value and "default" in field:
            value[name] = copy.deepcopy(field["default"])
        if isinstance(value.get(name), dict):
            _complete(value[name], field)


def restore_settings(**changes: Any) -> dict[str, Any]:
    """Return spec.bootstrap.restore with every default filled in, for the store "prod"."""
    settings = {"storeName": "prod", **changes}
    _complete(settings, _schema()["properties"]["bootstrap"]["properties"]["restore"])
    return settings


def maintenance_settings(**changes):
    """Return `spec.maintenance` with the CRD's defaults."""
    return {"defragAbovePercent": 50, "compactOnNoSpace": True, "replaceCorrupt": True, "rebalance": False} | changes
