"""The invariant of changes of CAs and TLS modes: members, the operator, backups and applications can connect."""

from __future__ import annotations

import base64
from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.resources import secret as keys
from etcd_operator.resources.kinds import Kind
from tests.simulation.auth_store import store_in
from tests.simulation.certificates import accepted, is_readable
from tests.simulation.invariants import require
from tests.simulation.kubernetes import secret_data
from tests.simulation.network import shakes_hands
from tests.simulation.scenario import NAME, NAMESPACE

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from datetime import datetime

    from tests.simulation.process import Process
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


def runs_expired(world: World, one: Process, by: datetime) -> bool:
    """Return whether one of the process's certificates, or a whole bundle that it trusts, had expired by then."""
    bundles = {keys.PEER_CA: one.peer_trust, keys.CLIENT_CA: one.client_trust}
    return _has_expired(world.etcd.files[one.pod], by) or _has_expired(bundles, by)


def _has_expired(files: Mapping[str, bytes | None], by: datetime) -> bool:
    return any(
        (max if key.endswith(keys.CA_BUNDLE) else min)(map(pki.expires_at, pki.certificates(text))) <= by
        for key, text in files.items()
        if text and key.endswith(".crt")
    )


def nobody_is_locked_out(world: World, *, neglected_until: datetime | None = None) -> None:
    """Require that every new connection would work, even if etcd restarted now with the files that it has mounted.

    The operator couldn't renew what had expired by `neglected_until`.
    """
    running, clients = [one for one in world.etcd.processes.values() if not one.is_old], dict(_clients(world))
    _nobody_gets_in(world, running)
    if neglected_until is not None:
        running = [one for one in running if not runs_expired(world, one, neglected_until)]
        clients = {who: data for who, data in clients.items() if not _has_expired(data, neglected_until)}
    for one in running:
        for other in running:
            _may_dial(world, one, other)
        for who, data in clients.items():
            _may_connect(world, who, data, one)
        files = world.etcd.files[one.pod]
        if "https" in one.client_schemes:
            require(world, is_readable(files[keys.SERVER_KEY]), f"{one.member} can't read its key")
        if one.client_trust:
            shown = files[keys.GATEWAY_CERTIFICATE if _has_gateway_flag(world, one.member) else keys.SERVER_CERTIFICATE]
            works = accepted(shown, trust=one.client_trust, now=world.server.now)
            require(world, works, f"{one.member} rejects its gateway")


def _may_dial(world: World, one: Process, other: Process) -> None:
    own, theirs = world.etcd.files[one.pod], world.etcd.files[other.pod]
    for restarted in (False, True):
        trust = own.get(one.trusts_peers_with) if restarted else one.peer_trust
        server = replace(other, peer_trust=theirs.get(other.trusts_peers_with)) if restarted else other
        works = shakes_hands(world.etcd, server, own.get(one.dials_with), trust=trust, trusts_all=one.auto_tls)
        require(world, works, f"{one.member} can't dial its peer {other.member}")


def _may_connect(world: World, who: str, data: Mapping[str, bytes], one: Process) -> None:
    now, files = world.server.now, world.etcd.files[one.pod]
    # The operator's Secret has no endpoints: the operator uses what each member offers.
    encrypts = keys.CA_BUNDLE in data and (keys.ENDPOINTS in data or "https" in one.client_schemes)
    require(
        world, ("https" if encrypts else "http") in one.client_schemes, f"{who} has another protocol than {one.member}"
    )
    if encrypts:
        works = accepted(files[keys.SERVER_CERTIFICATE], trust=data[keys.CA_BUNDLE], now=now)
        require(world, works, f"{who} rejects {one.member}")
        for trust in (one.client_trust, files[keys.CLIENT_CA]) if one.client_trust else ():
            require(world, accepted(data.get(keys.CERTIFICATE), trust=trust, now=now), f"{one.member} rejects {who}")


def _nobody_gets_in(world: World, running: list[Process]) -> None:
    """Require that the operator exposes only members that need a certificate, and that it can log in at each."""
    service = world.server.find(Kind.SERVICE, NAMESPACE, NAME)
    is_exposed = service is not None and service["spec"].get("type", "ClusterIP") != "ClusterIP"
    for one in running:
        is_closed = one.client_trust and "http" not in one.client_schemes
        require(world, is_closed or not is_exposed, f"anyone outside can reach {one.member} without a certificate")
        can_log_in = one.client_trust or not store_in(one.data.log).enabled
        require(world, bool(can_log_in), f"{one.member} has authentication, and asks for no certificate")


def _has_gateway_flag(world: World, member: str) -> bool:
    pod = world.server.find(Kind.POD, NAMESPACE, member)
    return pod is not None and any("--client-cert-file=" in each for each in pod["spec"]["containers"][0]["args"])


def _clients(world: World) -> Iterator[tuple[str, Mapping[str, bytes]]]:
    for name in (body["metadata"]["name"] for body in world.server.list(Kind.SECRET, NAMESPACE)):
        if name in {f"{NAME}-operator", f"{NAME}-client"} or name.endswith("-etcd-user"):
            yield f"a client with Secret {name}", secret_data(world.server, NAMESPACE, name)
    for name in (body["metadata"]["name"] for body in world.server.list(Kind.SECRET, MEMORY)):
        yield f"the running {name}", secret_data(world.server, MEMORY, name)
