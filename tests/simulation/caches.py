"""Caches pure functions of the operator while a scenario is explored. Its runs share most of their objects."""

from __future__ import annotations

from contextlib import contextmanager
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.controllers import cluster
from etcd_operator.observe import parse
from etcd_operator.plan.check import ConflictingPlansError
from etcd_operator.plan.planner import plan
from tests.simulation.invariants import Violated

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from etcd_operator.kube.port import Json
    from etcd_operator.observation import Observation
    from etcd_operator.plan.model import Plan
    from etcd_operator.resources.pod import OperatorImage

_PARSERS = (parse.cluster, parse.pod, parse.claim, parse.secret, parse.service, parse.budget, parse.node)


@contextmanager
def cached() -> Iterator[None]:
    """Parse each object once during the block, and plan once for all failures of the same reconcile."""
    with pytest.MonkeyPatch.context() as patches:
        for parser in _PARSERS:
            patches.setattr(parse, parser.__name__, _once_per_object(parser))
        patches.setattr(cluster, "plan", _once_per_observation())
        yield


def _once_per_object(parser: Callable[[Json], Any]) -> Callable[[Json], Any]:
    """Cache by identity: the simulated API server never changes an object in place."""
    results: dict[int, tuple[Json, Any]] = {}

    def parsed(body: Json) -> Any:
        if id(body) not in results:
            results[id(body)] = body, parser(body)  # keeps the object alive, so that no other one gets its ID
        return results[id(body)][1]

    return parsed


def _once_per_observation() -> Callable[..., Plan]:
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
