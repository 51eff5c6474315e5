"""Shortens the result of `prune --audit` to the size of a termination message."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any

from etcd_operator.agent_api import name_set
from etcd_operator.agent_api.untrusted import printable

if TYPE_CHECKING:
    from collections.abc import Mapping

LARGEST = 12 * 1024 // 7
"""Bytes of a message in a Pod with seven containers: five of the Job, and two that a service mesh injects."""

_DETAIL = ((3, 600), (3, 300), (2, 200), (1, 200), (1, 100))
"""How many entries of each list, and how many characters of each text."""


def short_audit(document: Mapping[str, Any]) -> str:
    """Return one line of JSON with as much detail as fits. The sets of names are left out last."""
    sets = {}
    if "kept" in document:
        unneeded = (path.rpartition("/")[2] for path in (*document["expired"], *document["deleted"]))
        sets = {"kept": name_set.compact(document["kept"]), "unneeded": name_set.compact(unneeded)}
    lines = (_line({**_shortened(document, *detail), **names}) for names in (sets, {}) for detail in _DETAIL)
    return next((line for line in lines if len(line) <= LARGEST), _line(_shortened(document, 1, 20)))


def _shortened(document: Mapping[str, Any], entries: int, characters: int) -> dict[str, Any]:
    def texts(values: list[str]) -> list[str]:
        return [printable(each, characters) for each in values[:entries]]

    audit = document["audit"]
    short = {"problem": printable(audit["problem"], characters), "lost": texts(audit["lost"])}
    found = {
        "audit": {**audit, **short, "earlier": audit["earlier"][:entries]},
        "warnings": texts(document.get("warnings", [])),
        "expiring": len(document.get("expired", ())),
    }
    if "error" in document:
        found["error"] = {name: printable(text, characters) for name, text in document["error"].items()}
    return found


def _line(document: Mapping[str, Any]) -> str:
    return json.dumps(document, separators=(",", ":"))
