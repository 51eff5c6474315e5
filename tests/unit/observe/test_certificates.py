"""Reading a user's Secrets, the handshakes of a rotation, and the backups that it waits for."""

import base64
from dataclasses import replace
from datetime import timedelta

import pytest

from e2e.support.certificates import foreign
from etcd_operator import pki
from etcd_operator.api.certificates import RETIRE_CA
from etcd_operator.api.times import timestamp
from etcd_operator.etcd.handshake import Handshake, HandshakeError
from etcd_operator.kube.errors import Refused
from etcd_operator.observe.certificates import with_certificates
from etcd_operator.resources.kinds import Kind
from tests.builders import MEMBERS, NOW, Stage, a_spec, an_observation, having
from tests.unit.plan.rotating import CLIENT_CA, PEER_CA, asked, in_stage, offering, stage

A = MEMBERS[0]
STABLE = an_observation(Stage.STABLE)
ROOT = foreign("root")


class _Lists:
    def __init__(self, found):
        self.found = found

    async def list(self, kind, *_, **__):
        if isinstance(found := self.found.get(kind, []), Exception):
            raise found
        return found


async def never(*_, **__):
    raise AssertionError("a handshake")


async def unreachable(*_, **__):
    raise HandshakeError("refused")


async def read(observed, shake=never, found=None):
    return (await with_certificates(_Lists(found or {}), shake, observed, "cluster.local")).certificates


def named(name, **rest):
    return {"metadata": {"name": name, "uid": name, "resourceVersion": "1", **rest}}


def secret(pair, kind="kubernetes.io/tls"):
    data = {"tls.crt": pair.certificate, "tls.key": pair.key, "ca.crt": ROOT.certificate}
    return [{**named("own"), "type": kind, "data": {key: base64.b64encode(value) for key, value in data.items()}}]


@pytest.mark.parametrize(
    ("field", "found", "words"),
    [
        ("clientCASecretName", [], "doesn't exist"),
        ("clientCASecretName", Refused("forbidden"), "can't be read: forbidden"),
        ("clientCASecretName", secret(ROOT, "Opaque"), "type must be"),
        ("clientCASecretName", secret(foreign("etcd", by=ROOT, dns=["orders.shop.svc"])), "not a certificate auth"),
        ("serverSecretName", secret(foreign("etcd", by=ROOT, dns=["orders.other.svc"])), "orders.shop.svc"),
    ],
    ids=["missing", "forbidden", "type", "no CA", "name"],
)
async def test_a_users_secret_is_verified(field, found, words):
    observed = replace(STABLE, cluster=replace(STABLE.cluster, spec=a_spec(tls={field: "own"})))
    certificates = await read(observed, found={Kind.SECRET: found})
    assert (certificates.own_ca, certificates.own_server) == (None, None)
    assert words in certificates.rejected[field]


@pytest.mark.parametrize(
    "observed",
    [lambda: STABLE, lambda: asked(stage(3), RETIRE_CA, ""), lambda: having(stage(5), stage(3).pods[A])],
    ids=["no rotation", "unconfirmed", "a member has to restart"],
)
async def test_there_are_no_handshakes_while_no_stage_can_end(observed):
    assert (await read(observed())).handshakes == {}


@pytest.mark.parametrize("has_restarted", [True, False])
async def test_the_last_stage_tries_both_cas_at_both_ports(has_restarted):
    ca = {2379: stage(5).secrets[CLIENT_CA].data, 2380: stage(5).secrets[PEER_CA].data}

    async def shake(_ip, port, certificate, _key, **_):
        trusted = ca[port]["tls.crt"] + (b"" if has_restarted else ca[port]["previous-tls.crt"])
        return Handshake(b"", pki.is_signed(certificate, by=trusted))

    found = (await read(stage(5), shake)).handshakes
    assert len(found) == 6
    assert {(each.accepts_new, each.accepts_old) for each in found.values()} == {(True, not has_restarted)}


async def test_an_expired_new_ca_does_not_end_the_reconcile():
    rotating = in_stage(1, offering(STABLE, ca=foreign("team", by=ROOT, days=90), root=ROOT))
    found = await read(replace(rotating, at=NOW + timedelta(days=100)))
    assert found.handshakes[A, CLIENT_CA].failure == "the new CA has expired"


async def test_a_failed_handshake_proves_nothing():
    found = (await read(stage(5), unreachable)).handshakes[A, PEER_CA]
    assert (found.accepts_new, found.accepts_old, found.failure) == (None, None, "refused")


async def test_a_rotation_waits_for_backups_that_may_have_read_an_earlier_secret():
    def backup(name, phase, hours=-1):
        return {**named(name, creationTimestamp=timestamp(NOW + timedelta(hours=hours))), "status": {"phase": phase}}

    backups = [backup("a", "Saving"), backup("b", "Complete"), backup("c", "Waiting"), backup("d", "Saving", 1)]
    assert (await read(stage(3), unreachable, {Kind.BACKUP: backups})).backups == ("a",)
    assert (await read(stage(3), unreachable, {Kind.BACKUP: Refused("forbidden")})).backups is None
