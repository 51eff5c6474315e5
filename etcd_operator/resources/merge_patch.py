"""Builds merge patches (RFC 7396)."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json


def merge_patch(old: Json, new: Json) -> Json:
    """Return the merge patch that turns `old` into `new`; empty if they are equal."""
    changes: Json = {key: None for key in old if key not in new}
    for key, value in new.items():
        before = old.get(key)
        if isinstance(value, dict) and isinstance(before, dict):
            if deeper := merge_patch(before, value):
                changes[key] = deeper
        elif value != before or key not in old:
            changes[key] = value
    return changes
