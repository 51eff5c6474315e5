"""Scenarios in which Pods are not ready although etcd may be: a webhook injects something, or kubelets are cut off."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, membership, outcomes, rollouts, triggers
from tests.simulation.actual_state import actual_state
from tests.simulation.invariants import require
from tests.simulation.kubelet import FAILS
from tests.simulation.scenario import Scenario, spec

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.nodes import Nodes
    from tests.simulation.scenario import Event
    from tests.simulation.world import World

    Injected = tuple[str, Json]

MISSING = "example.com/no-proxy:1"
_PROXY: Json = {"name": "proxy", "image": "example.com/proxy:1"}
_ALWAYS: Json = {"restartPolicy": "Always"}

CRASHING: Injected = ("containers", {**_PROXY, "command": FAILS})
KEEPS_POD_UNREADY: dict[str, Injected] = {
    "a container that crashes": CRASHING,
    "a container whose image does not exist": ("containers", {**_PROXY, "image": MISSING}),
    "a native sidecar that crashes": ("initContainers", {**_PROXY, **_ALWAYS, "command": FAILS}),
    "a readiness gate that is never set": ("readinessGates", {"conditionType": "example.com/balanced"}),
}
"""etcd runs with these, but the Pod doesn't become ready."""

FAILING: Injected = ("initContainers", {**_PROXY, "command": FAILS})
KEEPS_ETCD_FROM_STARTING: dict[str, Injected] = {
    "an init container that fails": FAILING,
    "a native sidecar whose image does not exist": ("initContainers", {**_PROXY, **_ALWAYS, "image": MISSING}),
}
"""These keep etcd from starting."""

SETTLE_TIME = timedelta(seconds=30)
"""Longer than the operator waits for an injected container to become ready."""


def _without_image(world: World) -> None:
    world.nodes.missing_images = frozenset({MISSING})


def _injecting(*injected: Injected) -> Callable[[World], None]:
    """Return a preparation: the webhook exists before the cluster."""

    def before(world: World) -> None:
        _without_image(world)
        world.server.injected = injected

    return before


def _scenario(name: str, end: Callable[[World], None], *script: Event, change: Json | None = None) -> Scenario:
    """Return a scenario that is disturbed from its last event on."""
    return Scenario(
        name, end, spec(change), script, before=_without_image, disturbed_after=len(script), settle_time=SETTLE_TIME
    )


def _changed(count: int, *, when: Callable[[World], bool] = triggers.at_once) -> Event:
    return rollouts.snapshots(count, when=when)


_CREATED = tuple(
    Scenario(
        f"created while a webhook injects {what}",
        outcomes.unready(3, unready=3),
        before=_injecting(injected),
        settle_time=SETTLE_TIME,
    )
    for what, injected in KEEPS_POD_UNREADY.items()
)

_RUNNING = (
    *(
        _scenario(
            f"a setting changes while a webhook injects {what}",
            outcomes.unready(3, unready=1),
            events.inject(injected, when=triggers.receives_traffic(3)),
            _changed(5000),
        )
        for what, injected in KEEPS_POD_UNREADY.items()
    ),
    _scenario(
        "the version changes while a webhook injects a container that crashes",
        outcomes.unready(3, unready=1),
        events.inject(CRASHING, when=triggers.receives_traffic(3)),
        rollouts.version("3.7.5", when=triggers.at_once),
        change={"version": "3.6.18"},
    ),
    _scenario(
        "a volume is lost while a webhook injects a container that crashes",
        outcomes.unready(3, unready=1),
        events.inject(CRASHING, when=triggers.receives_traffic(3)),
        events.claims_lost(0, when=triggers.at_once),
    ),
    _scenario(
        "3 to 5 while a webhook injects a container that crashes",
        outcomes.unready(5, unready=2),
        events.inject(CRASHING, when=triggers.receives_traffic(3)),
        membership.resized(5, when=triggers.at_once),
    ),
    _scenario(
        "a setting changes while a webhook injects a container that crashes, then webhook and Pod are deleted",
        outcomes.replaced(0),
        events.inject(CRASHING, when=triggers.receives_traffic(3)),
        _changed(5000),
        events.inject(when=triggers.settled),
        events.delete_unready(when=triggers.at_once),
    ),
)

_HIDDEN = (
    replace(
        _scenario(
            "a setting changes while an injected container that crashes keeps all Pods unready",
            outcomes.unready(3, unready=3, outdated=False),
            _changed(5000, when=triggers.settled),
        ),
        before=_injecting(CRASHING),
    ),
    replace(
        _scenario(
            "a setting changes after the webhook that kept all Pods unready is deleted",
            outcomes.replaced(0),
            events.inject(when=triggers.settled),
            _changed(5000),
        ),
        before=_injecting(CRASHING),
    ),
)


def _images_gone(nodes: Nodes) -> None:
    nodes.missing_images = frozenset({_PROXY["image"]})


_KEPT_FROM_STARTING = (
    *(
        replace(
            _scenario(
                f"created while a webhook injects {what}, then the webhook is deleted and a setting changes",
                outcomes.replaced(0),
                events.inject(when=triggers.settled),
                _changed(5000),
            ),
            before=_injecting(injected),
        )
        for what, injected in KEEPS_ETCD_FROM_STARTING.items()
    ),
    *(
        _scenario(
            f"a setting changes while a webhook injects {what}",
            outcomes.degraded(3, lost=1, reason=BlockReason.INJECTED),
            events.inject(injected, when=triggers.receives_traffic(3)),
            _changed(5000),
        )
        for what, injected in KEEPS_ETCD_FROM_STARTING.items()
    ),
    _scenario(
        "a setting changes while a webhook injects an init container that fails, and again without the webhook",
        outcomes.replaced(0),
        events.inject(FAILING, when=triggers.receives_traffic(3)),
        _changed(5000),
        events.inject(when=triggers.settled),
        _changed(6000),
    ),
    _scenario(
        "3 to 5 while a webhook injects an init container that fails",
        outcomes.blocked(BlockReason.INJECTED),
        events.inject(FAILING, when=triggers.receives_traffic(3)),
        membership.resized(5, when=triggers.at_once),
    ),
    _scenario(
        "a volume is lost while a webhook injects an init container that fails",
        outcomes.blocked(BlockReason.INJECTED),
        events.inject(FAILING, when=triggers.receives_traffic(3)),
        events.claims_lost(0, when=triggers.at_once),
    ),
    replace(
        _scenario(
            "all Pods restart without an injected init container's image, then a setting changes without the webhook",
            outcomes.replaced(0),
            events.change_nodes("the image is gone", _images_gone, when=triggers.receives_traffic(3)),
            events.restart_sandboxes(0, 1, 2, when=triggers.at_once),
            events.inject(when=triggers.settled),
            _changed(5000),
        ),
        before=_injecting(("initContainers", _PROXY)),
    ),
)


def _forbid_nodes(world: World) -> None:
    world.server.forbidden = frozenset({Kind.NODE})


def _cut_off(nodes: Nodes) -> None:
    for name in nodes.power:
        nodes.cut_off(name)


def _keeps_running(world: World) -> None:
    """Require that all members still serve, and that the operator has not touched their Pods."""
    require(world, not world.calls, f"I13: still writes: {[str(call) for call in world.calls]}")
    known = actual_state(world)
    require(world, known.healthy == set(world.members), f"healthy members: {sorted(known.healthy)}")
    outcomes.same_pods(world)
    stopping = [
        pod["metadata"]["name"] for pod in world.server.list(Kind.POD) if "deletionTimestamp" in pod["metadata"]
    ]
    require(world, not stopping, f"{stopping} will stop when their kubelets are back")


_AWAY = (
    events.hide_from_operator(0, 1, 2, when=triggers.receives_traffic(3)),
    events.change_nodes("all kubelets are cut off", _cut_off, when=triggers.at_once),
    _changed(5000, when=triggers.after(timedelta(seconds=20))),
)
_RECOVERED = (
    events.cut_off(0, 1, 2, when=triggers.receives_traffic(3)),
    events.hide_from_operator(0, 1, 2, when=triggers.settled),
    events.change_nodes("all kubelets are cut off", _cut_off, when=triggers.at_once),
    events.connect(when=triggers.at_once),
    _changed(5000, when=triggers.after(timedelta(seconds=20))),
)

_CUT_OFF = tuple(
    replace(_scenario(f"{name}{where}", end, *script), before=before)
    for where, before in (("", _without_image), (", without permission to read nodes", _forbid_nodes))
    for name, end, script in (
        ("a setting changes while all kubelets are cut off", _keeps_running, _AWAY),
        ("a setting changes while all kubelets are cut off since a loss of quorum", _keeps_running, _RECOVERED),
        (
            "a setting changes while all kubelets are cut off, then they reconnect",
            outcomes.replaced(0),
            (*_AWAY, events.every_node_on(when=triggers.settled), events.show_to_operator(when=triggers.at_once)),
        ),
    )
)

ALL = (*_CREATED, *_RUNNING, *_HIDDEN, *_KEPT_FROM_STARTING, *_CUT_OFF)
