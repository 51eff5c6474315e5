"""Scenarios with a user's CA or server certificate, in Secrets as cert-manager writes them."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from functools import cache
from typing import TYPE_CHECKING

from e2e.support.certificates import foreign
from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, lockouts, outcomes, triggers
from tests.simulation.certificates import is_readable
from tests.simulation.invariants import require
from tests.simulation.kubernetes import secret_data
from tests.simulation.rotations import CONFIRM, application_starts, is_over, rotation, scenario
from tests.simulation.scenario import NAME, NAMESPACE, Event
from tests.simulation.world import START

if TYPE_CHECKING:
    from tests.simulation.world import World

EARLIER = START - timedelta(days=1)
ROOT, OTHER_ROOT = foreign("root", now=EARLIER), foreign("other root", now=EARLIER)
TEAM = foreign("team", by=ROOT, now=EARLIER, days=1000)
RENEWED_TEAM = foreign("team", by=ROOT, key_of=TEAM, now=START, days=2000)
NEW_TEAM = foreign("team", by=ROOT, now=START)
_NAMES = [f"{NAME}.{NAMESPACE}.svc"]
SERVER = foreign("etcd", by=ROOT, dns=_NAMES, now=EARLIER)
RENEWED_SERVER, OTHER_SERVER = (foreign("etcd", by=root, dns=_NAMES, now=START) for root in (ROOT, OTHER_ROOT))
RENEWED_ROOT = foreign("root", key_of=ROOT, key_id=b"another identifier", now=START)

OWN_CA, OWN_SERVER = {"tls": {"clientCASecretName": "own"}}, {"tls": {"serverSecretName": "own"}}
SERVES = triggers.receives_traffic(3)


@cache
def renewals(*, another_identifier):
    """Return a root, a CA and a server certificate with the keys and the beginning of the first ones."""
    root = foreign("root", key_of=ROOT, key_id=b"another identifier", now=EARLIER) if another_identifier else ROOT
    team = foreign("team", by=root, key_of=TEAM, now=EARLIER, days=2000)
    return root, team, foreign("etcd", by=root, key_of=SERVER, dns=_NAMES, now=EARLIER)


def with_mark(pair):
    """Return the pair with a byte order mark before its key."""
    return replace(pair, key=b"\xef\xbb\xbf" + pair.key)


def cut_off(pair):
    """Return the pair with half of its key."""
    return replace(pair, key=pair.key[: len(pair.key) // 2])


def _write(pair, root=ROOT, *, name="own"):
    def do(world: World) -> None:
        data = lockouts.encoded({"tls.crt": pair.certificate, "tls.key": pair.key, "ca.crt": root.certificate})
        lockouts.forget(world, name, place=NAMESPACE)
        world.server.create(
            Kind.SECRET, NAMESPACE, {"metadata": {"name": name}, "type": "kubernetes.io/tls", "data": data}
        )

    return do


def _issued(pair, root=ROOT, *, when=triggers.settled) -> Event:
    return Event("the user's Secret is written", when, _write(pair, root))


def _uses(*, ca=None, server=None, root=None, end=None):
    """Return a check: members trust only `ca` and serve `server`, and applications trust only `root`."""

    def check(world: World) -> None:
        (end or outcomes.healthy(3))(world)
        require(world, not rotation(world), f"the rotation is at {rotation(world)}")
        generated = secret_data(world.server, NAMESPACE, f"{NAME}-client-ca")["tls.crt"]
        bundle = secret_data(world.server, NAMESPACE, f"{NAME}-client")["ca.crt"]
        require(world, bundle == (root.certificate if root else generated), "applications trust other CAs")
        for one in world.etcd.processes.values():
            require(world, one.client_trust == (ca.certificate if ca else generated), f"{one.member} trusts other CAs")
            files = secret_data(world.server, NAMESPACE, one.member)
            is_served = server is None or files["server.crt"] == server.certificate
            require(world, is_served, f"{one.member} has another certificate")
            require(world, is_readable(files["server.key"]), f"{one.member} can't read its key")

    return check


def _without_restart(world: World) -> None:
    outcomes.healthy(3)(world)
    outcomes.same_pods(world)


def _rejected(world: World) -> None:
    outcomes.blocked(BlockReason.TLS_SECRET_UNUSABLE)(world)
    outcomes.serves(world)


def _set(change) -> tuple[Event, ...]:
    return _STARTS, events.change("spec.tls changes", change, when=triggers.settled), CONFIRM


_STARTS = Event("an application starts", SERVES, application_starts)

ALL = (
    scenario(
        "a new cluster waits for its own CA",
        _uses(ca=TEAM, root=ROOT, end=_without_restart),
        _issued(TEAM),
        change=OWN_CA,
        disturbed=1,
    ),
    scenario("a cluster changes to its own CA", _uses(ca=TEAM, root=ROOT), *_set(OWN_CA), before=_write(TEAM)),
    scenario(
        "a cluster goes back to a generated CA",
        _uses(),
        *_set({"tls": {"clientCASecretName": None}}),
        change=OWN_CA,
        before=_write(TEAM),
    ),
    scenario(
        "its own CA is renewed",
        _uses(ca=RENEWED_TEAM, root=ROOT),
        *(_STARTS, _issued(RENEWED_TEAM)),
        change=OWN_CA,
        before=_write(TEAM),
        disturbed=2,
    ),
    scenario(
        "its own CA is renewed with another key identifier",
        _uses(ca=RENEWED_ROOT, root=RENEWED_ROOT),
        *(_STARTS, _issued(RENEWED_ROOT, RENEWED_ROOT), CONFIRM),
        change=OWN_CA,
        before=_write(ROOT),
        disturbed=2,
    ),
    scenario(
        "its own CA gets a new key, and is then put back",
        _uses(ca=NEW_TEAM, root=ROOT, end=_rejected),
        *(_STARTS, _issued(NEW_TEAM), CONFIRM, _issued(TEAM, when=is_over)),
        change=OWN_CA,
        before=_write(TEAM),
    ),
    scenario(
        "a member is replaced while its own CA is gone",
        _uses(ca=TEAM, root=ROOT, end=_rejected),
        events.delete(Kind.SECRET, events.fixed("own"), when=SERVES),
        events.claims_lost(1, when=triggers.settled),
        change=OWN_CA,
        before=_write(TEAM),
    ),
    scenario(
        "a cluster changes to its own server certificate",
        _uses(server=SERVER, root=ROOT),
        *_set(OWN_SERVER),
        before=_write(SERVER),
        disturbed=2,
    ),
    scenario(
        "its own server certificate is renewed",
        _uses(server=RENEWED_SERVER, root=ROOT, end=_without_restart),
        *(_STARTS, _issued(RENEWED_SERVER)),
        change=OWN_SERVER,
        before=_write(SERVER),
    ),
    scenario(
        "its own server certificate is renewed with a byte order mark",
        _uses(server=RENEWED_SERVER, root=ROOT, end=_without_restart),
        *(_STARTS, _issued(with_mark(RENEWED_SERVER))),
        change=OWN_SERVER,
        before=_write(SERVER),
    ),
    scenario(
        "its own server certificate is renewed with an unreadable key",
        _uses(server=SERVER, root=ROOT, end=_rejected),
        *(_STARTS, _issued(cut_off(RENEWED_SERVER))),
        change=OWN_SERVER,
        before=_write(SERVER),
    ),
    scenario(
        "its own server certificate gets another root",
        _uses(server=OTHER_SERVER, root=OTHER_ROOT, end=_without_restart),
        *(_STARTS, _issued(OTHER_SERVER, OTHER_ROOT), CONFIRM),
        change=OWN_SERVER,
        before=_write(SERVER),
    ),
    scenario(
        "a cluster goes back to issued server certificates",
        _uses(end=_without_restart),
        *_set({"tls": {"serverSecretName": None}}),
        change=OWN_SERVER,
        before=_write(SERVER),
    ),
)
