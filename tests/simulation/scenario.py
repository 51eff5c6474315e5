"""What a scenario consists of: a spec, events, and a check for the end."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import timedelta
from typing import TYPE_CHECKING

from tests.simulation.kubernetes import merged
from tests.spec import shortest

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.changes import Change
    from tests.simulation.kube_client import Call
    from tests.simulation.world import World

NAMESPACE, NAME = "shop", "orders"

_DEFAULTS: Json = shortest()


def spec(change: Json | None = None) -> Json:
    """Return the spec of a minimal EtcdCluster with the CRD's defaults, merged with `change`."""
    changed: Json = merged(_DEFAULTS, change or {})
    return changed


@dataclass(frozen=True, slots=True)
class Event:
    """Something that happens to the cluster from outside, once, as soon as `when` is true."""

    says: str
    when: Callable[[World], bool]
    do: Callable[[World], object]


def nothing(_: World) -> None:
    """Prepare nothing."""


@dataclass(frozen=True, slots=True)
class Scenario:
    """One scenario: `before` prepares the world, and `end` raises Violated unless the cluster ended as expected.

    The scenario is disturbed only after `disturbed_after` of its events: other scenarios cover the time before. It has
    ended when nothing has changed for `settle_time`, which must be longer than any timeout that it waits for.
    `always` is checked after every tick, and `each_call` before each call of the operator. Every run must end within
    `limit` ticks, however it was disturbed.
    """

    name: str
    end: Callable[[World], None]
    spec: Json = field(default_factory=spec)
    script: tuple[Event, ...] = ()
    before: Callable[[World], None] = nothing
    disturbed_after: int = 0
    settle_time: timedelta = timedelta()
    always: Callable[[World], None] = nothing
    each_call: Callable[[World, Call | Change], None] = lambda _world, _call: None
    limit: int = 150
