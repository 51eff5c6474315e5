"""Caches pure functions of the operator during a simulation. Most objects stay the same from one tick to the next."""

from __future__ import annotations

import sys
from contextlib import contextmanager
from functools import lru_cache, wraps
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.controllers import cluster
from etcd_operator.etcd.versions import parse_version
from etcd_operator.observe import parse
from etcd_operator.plan.check import ConflictingPlansError
from etcd_operator.record import read_record
from etcd_operator.resources import admitted, names, settings
from etcd_operator.resources.ca_secret import read_ca
from etcd_operator.resources.quantity import whole_number
from tests.simulation.invariants import Violated

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from etcd_operator.observation import Observation
    from etcd_operator.plan.model import Plan
    from etcd_operator.resources.pod import OperatorImage

_OF_OBJECTS = (
    *(parse.cluster, parse.pod, parse.claim, parse.secret, parse.service, parse.budget, parse.node, parse.meta),
    *(read_record, read_ca, admitted.quota, admitted.memory_limit),
)
"""Their arguments are Kubernetes objects or parts of them. The simulated API server never changes one in place."""

_OF_VALUES = (whole_number, parse_version, names.member_of, names.peer_url, settings.pin_of, settings.made_of)


@contextmanager
def cached(*, plans: bool = True) -> Iterator[None]:
    """Cache during the block. With `plans`, the operator plans once for all failures of the same reconcile."""
    faster = {
        **{function: _by_identity(function, size=2000) for function in _OF_OBJECTS},
        **{function: lru_cache(maxsize=2000)(function) for function in _OF_VALUES},
        settings.changed_since: _by_equality(settings.changed_since),
    }
    by_id = {id(function): cache for function, cache in faster.items()}
    modules = [
        module for name, module in sys.modules.items() if name.startswith(("etcd_operator.", "tests.simulation."))
    ]
    with pytest.MonkeyPatch.context() as patches:
        for module in modules:
            for name, value in list(vars(module).items()):
                if id(value) in by_id:
                    patches.setattr(module, name, by_id[id(value)])
        if plans:
            patches.setattr(cluster, "plan", _once_per_observation(cluster.plan))
        yield


def _by_identity(function: Callable[..., Any], *, size: int) -> Callable[..., Any]:
    """Return `function` with a cache by the identity of its arguments, which is emptied when it has `size` entries."""
    results: dict[tuple[int, ...], tuple[object, Any]] = {}

    @wraps(function)
    def once(*arguments: object, **named: object) -> Any:
        if named:
            return function(*arguments, **named)
        key = tuple(map(id, arguments))
        if (found := results.get(key)) is None:
            if len(results) >= size:
                results.clear()
            found = results[key] = arguments, function(*arguments)  # keeps them alive, so that no other gets their IDs
        return found[1]

    return once


def _by_equality(function: Callable[[str, Any], Any]) -> Callable[[str, Any], Any]:
    """Return `function` with its last result for each text. Its second argument can be compared, but not hashed."""
    results: dict[str, tuple[object, Any]] = {}

    def once(text: str, value: object) -> Any:
        if text not in results or results[text][0] != value:
            results[text] = value, function(text, value)
        return results[text][1]

    return once


def _once_per_observation(plan: Callable[..., Plan]) -> Callable[..., Plan]:
    """Keep the last plan for each entropy, which differs from tick to tick. Reuse it if all arguments are equal."""
    results: dict[bytes, tuple[Observation, OperatorImage, Plan]] = {}

    def planned(observed: Observation, *, start_check: OperatorImage, entropy: bytes) -> Plan:
        if results.get(entropy, ())[:2] != (observed, start_check):
            try:
                results[entropy] = observed, start_check, plan(observed, start_check=start_check, entropy=entropy)
            except ConflictingPlansError as error:  # the operator would only report it
                raise Violated(f"I3: the operator has planned {error}") from error
        return results[entropy][2]

    return planned
