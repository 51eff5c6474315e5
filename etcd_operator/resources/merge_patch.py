"""Builds merge patches (RFC 7396)."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json


def merge_patch(present: Json, wanted: Json) -> Json:
    """Return the merge patch after which an object has exactly what is wanted."""
    patch: Json = dict.fromkeys(present.keys() - wanted.keys())
    for key, value in wanted.items():
        patch[key] = merge_patch(present.get(key) or {}, value) if isinstance(value, dict) else value
    return patch
