"""Scenarios in which the generated CAs are renewed and rotated. Kubelets refresh Secrets only when a Pod changes."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.api.certificates import RETIRE_CA, ROTATE_CA
from etcd_operator.api.certificates import RotationStage as Stage
from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, in_place, lockouts, membership, outcomes, triggers
from tests.simulation import restore_requests as requests
from tests.simulation.invariants import require
from tests.simulation.kubernetes import secret_data
from tests.simulation.nodes import Nodes
from tests.simulation.scenario import NAME, NAMESPACE, Event, Scenario, nothing, spec

if TYPE_CHECKING:
    from collections.abc import Callable

    from tests.simulation.world import World

    Condition = Callable[[World], bool]

CLIENT_CA, PEER_CA = f"{NAME}-client-ca", f"{NAME}-peer-ca"
COPIES = "copies"
"""A namespace with a user's backups of Secrets."""


def rotation(world: World):
    """Return `status.certificates.rotation`."""
    return world.status.get("certificates", {}).get("rotation", {})


def reached(stage: Stage) -> Condition:
    """Return a condition: the status shows this stage or a later one."""
    return lambda world: "stage" in rotation(world) and Stage(rotation(world)["stage"]).number >= stage.number


def is_over(world: World) -> bool:
    """Return whether no rotation is under way, and nothing changes."""
    return not rotation(world) and triggers.settled(world)


def _annotate(world: World, key: str, value: str) -> None:
    world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, {"metadata": {"annotations": {key: value}}})


def application_starts(world: World) -> None:
    """Let an application read its Secret. From now on, mounted Secrets lag."""
    world.nodes.lazy_mounts = True
    lockouts.remember(world, "application", f"{NAME}-client")


def rotate(value: str = "1", *, when: Condition) -> Event:
    """A user keeps a copy of the CAs, and asks for new ones."""

    def do(world: World) -> None:
        application_starts(world)
        for name in (CLIENT_CA, PEER_CA):
            lockouts.remember(world, name, name, place=COPIES)
        _annotate(world, ROTATE_CA, value)

    return Event("a rotation is requested", when, do)


def _confirm(world: World) -> None:
    application_starts(world)
    _annotate(world, RETIRE_CA, rotation(world)["id"])


CONFIRM = Event(
    "applications reload, and a user confirms", lambda world: rotation(world).get("needsConfirmation"), _confirm
)


def rotated(members: int = 3, *, pods: int | None = None, end=None):
    """Return a check: the cluster is healthy, and trusts only new CAs. Each member has had `pods` Pods at most."""

    def check(world: World) -> None:
        (end or outcomes.healthy(members))(world)
        require(world, not rotation(world), f"the rotation is at {rotation(world)}")
        for name, field in ((CLIENT_CA, "client_trust"), (PEER_CA, "peer_trust")):
            old, new = (secret_data(world.server, place, name) for place in (COPIES, NAMESPACE))
            require(world, not old or old["tls.key"] not in new.values(), f"{name} still has the old key")
            trusted = {getattr(one, field) for one in world.etcd.processes.values()}
            require(world, trusted <= {None, new.get("tls.crt")}, f"a member trusts more than the new CA of {name}")
        born = [int(pod["metadata"]["uid"].rpartition("-")[2]) for pod in world.server.list(Kind.POD)]
        require(world, pods is None or max(born) <= pods, f"the members have had {born} Pods")

    return check


def scenario(name: str, end, *script: Event, change=None, disturbed: int | None = None, **more) -> Scenario:
    """Return a scenario with the invariant. It is disturbed after so many events, by default never."""
    after = len(script) + 1 if disturbed is None else disturbed
    return Scenario(
        name, end, spec(change), script, disturbed_after=after, **{"always": lockouts.nobody_is_locked_out} | more
    )


ROTATE = rotate(when=triggers.receives_traffic(3))
ROTATE_ONE = rotate(when=triggers.receives_traffic(1))


def _at(stage: Stage, *accidents: Event) -> tuple[Event, ...]:
    """Return a rotation with these events in the stage. In the third one, they come before the confirmation."""
    return (ROTATE, *accidents, CONFIRM) if stage.number <= Stage.WAITING.number else (ROTATE, CONFIRM, *accidents)


def _waits_in(stage: Stage, words: str):
    def check(world: World) -> None:
        said = f"{rotation(world)} {world.status['plan']['message']}"
        require(world, rotation(world).get("stage") == stage and words in said, f"the status says: {said}")

    return check


ROTATED = (
    scenario("the CAs are rotated", rotated(), ROTATE, CONFIRM, disturbed=1),
    scenario("the CAs are rotated with two restarts of each member", rotated(pods=3), ROTATE, CONFIRM),
    scenario(
        "the CAs of a single member are rotated", rotated(1), ROTATE_ONE, CONFIRM, change={"replicas": 1}, disturbed=1
    ),
    scenario(
        "the CAs are rotated twice, and the first confirmation doesn't count",
        _waits_in(Stage.WAITING, RETIRE_CA),
        *(ROTATE_ONE, CONFIRM, rotate("2", when=is_over)),
        change={"replicas": 1},
    ),
    *(
        scenario(
            f"the CAs are rotated with tls.client {client} and tls.peer {peer}",
            rotated(pods=pods),
            *((ROTATE,) if client == "Off" else (ROTATE, CONFIRM)),
            change={"tls": {"client": client, "peer": peer}},
        )
        for client, peer, pods in (
            ("Server", "Mutual", 3),
            ("Server", "Off", 1),
            ("Mutual", "Off", 3),
            ("Off", "Mutual", 3),
        )
    ),
)


def _creates_user(world: World) -> None:
    wanted = {"clusterName": NAME, "method": "Password", "permissions": [{"prefix": "/shop/", "access": "Read"}]}
    world.server.create(Kind.USER, NAMESPACE, {"metadata": {"name": "shop"}, "spec": wanted})


WITH_USER = scenario(
    "the CAs are rotated with authentication and an EtcdUser",
    rotated(1),
    *(ROTATE_ONE, CONFIRM),
    change={"replicas": 1, "auth": {"enabled": True, "defaultClient": "Root"}},
    before=_creates_user,
)

LOST = tuple(
    scenario(
        f"a member is lost in the stage {stage}",
        rotated(end=outcomes.replaced(1)),
        *_at(stage, events.claims_lost(1, when=reached(stage))),
    )
    for stage in Stage
)

HIBERNATED = tuple(
    scenario(
        f"a cluster hibernates in the stage {stage}",
        rotated(),
        *_at(
            stage,
            events.change("replicas is 0", {"replicas": 0}, when=reached(stage)),
            events.change("replicas is 3", {"replicas": 3}, when=triggers.settled),
        ),
    )
    for stage in (Stage.TRUSTING, Stage.REISSUING, Stage.RETIRING)
)


def _backup_starts(world: World) -> None:
    lockouts.remember(world, "backup", f"{NAME}-operator")
    world.server.create(Kind.BACKUP, NAMESPACE, {"metadata": {"name": "slow"}, "spec": {"clusterName": NAME}})
    world.server.patch(Kind.BACKUP, NAMESPACE, "slow", {"status": {"phase": "Saving"}}, status=True)


def _backup_ends(world: World) -> None:
    lockouts.forget(world, "backup")
    world.server.delete(Kind.BACKUP, NAMESPACE, "slow")


def _freeze(*numbers: int, when: Condition) -> Event:
    def do(world: World) -> None:
        world.nodes.frozen_mounts = frozenset(world.members[number] for number in numbers)

    return Event(f"the mounted Secrets of the members {numbers} don't change", when, do)


WAITING = (
    scenario(
        "a rotation waits for a backup that began before it",
        rotated(),
        *(Event("a backup starts", triggers.receives_traffic(3), _backup_starts), ROTATE, CONFIRM),
        Event("the backup ends", triggers.settled, _backup_ends),
    ),
    scenario(
        "a rotation waits for a kubelet that doesn't refresh a Secret",
        _waits_in(Stage.REISSUING, "to serve the certificate in its Secret"),
        *(_freeze(2, when=triggers.receives_traffic(3)), ROTATE),
    ),
    scenario(
        "a rotation goes on when the kubelet refreshes the Secret",
        rotated(),
        *(_freeze(2, when=triggers.receives_traffic(3)), ROTATE, _freeze(when=triggers.settled), CONFIRM),
    ),
)

RESTORED = (
    *(
        scenario(
            f"a cluster is restored in place in the stage {stage}",
            rotated(1, end=in_place.restored(1)),
            requests.back_up(when=triggers.receives_traffic(1)),
            *(ROTATE_ONE, *_at(stage, requests.apply(requests.backup, when=reached(stage)))[1:]),
            change={"replicas": 1},
            before=requests.create_store,
        )
        for stage in (Stage.TRUSTING, Stage.SWITCHING)
    ),
    scenario(
        "a rotation continues after a restore from the volumes of a deleted EtcdCluster",
        rotated(end=in_place.restored(3)),
        ROTATE,
        events.delete_cluster(when=CONFIRM.when),
        events.create_again(when=triggers.cluster_gone),
        requests.apply(requests.volumes, when=triggers.at_once),
        replace(CONFIRM, when=lambda world: CONFIRM.when(world) and triggers.settled(world)),
    ),
)


def put_back(name: str, *, merged: bool, when: Condition) -> Event:
    """A user applies the old copy of a CA's Secret. Unless it is `merged`, that removes the other keys."""

    def do(world: World) -> None:
        removed = {} if merged else dict.fromkeys(secret_data(world.server, NAMESPACE, name))
        old = lockouts.encoded(secret_data(world.server, COPIES, name))
        world.server.patch(Kind.SECRET, NAMESPACE, name, {"data": removed | old})

    return Event(f"an old copy of {name} is put back", when, do)


def _reported(world: World) -> None:
    outcomes.blocked(BlockReason.CA_UNUSABLE)(world)
    outcomes.serves(world)


PUT_BACK = tuple(
    scenario(
        f"an old copy of {name} is {'merged' if merged else 'put back'} after a rotation, then a Pod is deleted",
        _reported,
        *(ROTATE_ONE, CONFIRM, put_back(name, merged=merged, when=is_over)),
        events.delete_pods(0, when=triggers.settled),
        change={"replicas": 1},
        disturbed=3,
    )
    for name, merged in ((CLIENT_CA, False), (PEER_CA, True))
)


def _renewed(world: World) -> None:
    outcomes.healthy(3)(world)
    soon = world.server.now + timedelta(days=3000)
    for one in world.etcd.processes.values():
        ends = [pki.expires_at(each) for each in pki.certificates(one.peer_trust + one.client_trust)]
        require(world, len(ends) == 2 and min(ends) > soon, f"{one.member} trusts CAs that expire at {ends}")


def _age(world: World) -> None:
    """Let the first CAs be as old as if the cluster had run for seven years."""
    for name in (CLIENT_CA, PEER_CA):
        ca = pki.new_ca(name, fresh=pki.fresh(), now=world.server.now - timedelta(days=2430))
        data = {"tls.crt": ca.certificate, "tls.key": ca.key, "ca.crt": ca.certificate}
        world.server.patch(Kind.SECRET, NAMESPACE, name, {"data": lockouts.encoded(data)})


def _has_cas(world: World) -> bool:
    return all(world.server.find(Kind.SECRET, NAMESPACE, name) for name in (CLIENT_CA, PEER_CA))


_HIBERNATE = events.change("replicas is 0", {"replicas": 0}, when=triggers.receives_traffic(3))
_RESUME = events.change("replicas is 3", {"replicas": 3}, when=triggers.settled)

RENEWED = (
    scenario(
        "the CAs are renewed",
        _renewed,
        Event("the CAs are old", _has_cas, _age),
        Event("an application starts", triggers.receives_traffic(3), application_starts),
        events.time_passes(10, when=triggers.settled),
        disturbed=3,
    ),
    scenario(
        "the CAs are renewed during hibernation",
        _renewed,
        *(_HIBERNATE, events.time_passes(2500, when=triggers.settled), _RESUME),
    ),
    scenario(
        "expired CAs are replaced during hibernation",
        rotated(),
        *(_HIBERNATE, events.time_passes(4000, when=triggers.settled)),
        replace(rotate(when=triggers.settled), says="new CAs are requested"),
        _RESUME,
        always=nothing,
    ),
)


def _is_rotating(world: World) -> bool:
    return bool(rotation(world))


AT_EVERY_MOMENT = (
    scenario(
        "a rotation of the CAs",
        rotated(end=outcomes.best_possible),
        *(ROTATE, CONFIRM),
        change={"recovery": {"replaceAfter": "60s"}},
        settle_time=membership.SETTLE_TIME,
    ),
    (
        events.restart_containers(0, 1, 2, when=_is_rotating),
        events.delete_pods(0, when=_is_rotating),
        events.delete_with_claims(0, when=_is_rotating),
        events.on_node_of(0, "is off", Nodes.power_off, when=_is_rotating),
        events.delete(Kind.SECRET, events.member(0), when=_is_rotating),
        membership.resized(5, when=_is_rotating),
    ),
)

ALL = (*ROTATED, WITH_USER, *LOST, *HIBERNATED, *WAITING, *RESTORED, *PUT_BACK, *RENEWED)
