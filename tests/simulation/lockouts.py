"""The invariant of all changes of CAs: members, the operator, backups and applications can always connect."""

from __future__ import annotations

import base64
from typing import TYPE_CHECKING

from etcd_operator.resources import secret as keys
from etcd_operator.resources.kinds import Kind
from tests.simulation.certificates import accepted, is_readable
from tests.simulation.invariants import require
from tests.simulation.kubernetes import secret_data
from tests.simulation.scenario import NAME, NAMESPACE

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from tests.simulation.world import World

MEMORY = "memory"
"""A namespace that the operator never reads. Its Secrets are what processes have read once, and don't read again."""


def remember(world: World, who: str, secret: str, *, place: str = MEMORY) -> None:
    """Let `who` read a Secret of the cluster."""
    forget(world, who, place=place)
    data = secret_data(world.server, NAMESPACE, secret)
    world.server.create(Kind.SECRET, place, {"metadata": {"name": who}, "data": encoded(data)})


def forget(world: World, who: str, *, place: str = MEMORY) -> None:
    """End the process `who`."""
    if world.server.find(Kind.SECRET, place, who) is not None:
        world.server.delete(Kind.SECRET, place, who)


def encoded(data: Mapping[str, bytes]) -> dict[str, str]:
    """Return the data of a Secret as the API server has it."""
    return {key: base64.b64encode(value).decode() for key, value in data.items()}


def nobody_is_locked_out(world: World) -> None:
    """Require that every new connection would work, also if etcd restarted now with the files that it has mounted."""
    now, running = world.server.now, list(world.etcd.processes.values())
    clients = dict(_clients(world))
    for one in running:
        files = world.etcd.files[one.pod]
        for trust in (one.peer_trust, files[keys.PEER_CA]) if one.peer_trust else ():
            for other in running:
                works = accepted(world.etcd.files[other.pod][keys.PEER_CERTIFICATE], trust=trust, now=now)
                require(world, works, f"{one.member} rejects its peer {other.member}")
        if one.encrypts_clients:
            require(world, is_readable(files[keys.SERVER_KEY]), f"{one.member} can't read its key")
        for who, data in clients.items() if one.encrypts_clients else ():
            works = accepted(files[keys.SERVER_CERTIFICATE], trust=data[keys.CA_BUNDLE], now=now)
            require(world, works, f"{who} rejects {one.member}")
            for trust in (one.client_trust, files[keys.CLIENT_CA]) if one.client_trust else ():
                require(world, accepted(data[keys.CERTIFICATE], trust=trust, now=now), f"{one.member} rejects {who}")
        if one.client_trust:
            shown = files[keys.GATEWAY_CERTIFICATE if _has_gateway_flag(world, one.member) else keys.SERVER_CERTIFICATE]
            require(world, accepted(shown, trust=one.client_trust, now=now), f"{one.member} rejects its gateway")


def _has_gateway_flag(world: World, member: str) -> bool:
    pod = world.server.find(Kind.POD, NAMESPACE, member)
    return pod is not None and any("--client-cert-file=" in each for each in pod["spec"]["containers"][0]["args"])


def _clients(world: World) -> Iterator[tuple[str, Mapping[str, bytes]]]:
    for name in (body["metadata"]["name"] for body in world.server.list(Kind.SECRET, NAMESPACE)):
        if name in {f"{NAME}-operator", f"{NAME}-client"} or name.endswith("-etcd-user"):
            yield f"a client with Secret {name}", secret_data(world.server, NAMESPACE, name)
    for name in (body["metadata"]["name"] for body in world.server.list(Kind.SECRET, MEMORY)):
        yield f"the running {name}", secret_data(world.server, MEMORY, name)
