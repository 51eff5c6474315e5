"""A user's CA and server certificate, and the names in server certificates."""

from dataclasses import replace
from functools import cache

import pytest
from cryptography import x509

from e2e.support.certificates import DAY, foreign
from etcd_operator import pki
from etcd_operator.api.certificates import RETIRE_CA, RotationStage
from etcd_operator.api.network import ServiceSettings
from etcd_operator.resources.ca_change import Copy, Start
from etcd_operator.resources.kinds import Kind
from etcd_operator.status.certificates import certificate_warnings, certificates
from tests.builders import IDENTITY, MEMBERS, NOW, Stage, a_spec, an_observation, having, without
from tests.unit.plan.decide import block_reasons, cluster_state, created_body, decide, steps_of
from tests.unit.plan.rotating import (
    CLIENT_CA,
    PEER_CA,
    asked,
    ca_changes,
    ca_of,
    changed,
    in_stage,
    offering,
    seen,
    settled,
    written,
)

A, CLIENT = MEMBERS[0], IDENTITY.client_secret
STABLE = an_observation(Stage.STABLE)
ROOT, OTHER_ROOT = foreign("root", now=NOW - DAY), foreign("other root")
TEAM = foreign("team", by=ROOT, use_rsa=True, now=NOW - DAY, days=90)
SERVER = foreign("etcd", by=ROOT, dns=["orders.shop.svc"], now=NOW - DAY, days=90)


@cache
def with_ca():
    return in_stage(6, offering(STABLE, ca=TEAM, root=ROOT))


@cache
def with_server():
    return in_stage(6, offering(STABLE, server=SERVER, root=ROOT))


def restarts(observed):
    return bool(cluster_state(observed).changed_settings(observed.pods[A]))


def test_members_trust_only_the_users_ca_and_applications_get_its_root_and_chain():
    assert with_ca().secrets[A].data["client-ca.crt"] == TEAM.certificate
    assert with_ca().secrets[CLIENT].data["ca.crt"] == ROOT.certificate
    assert with_ca().secrets[CLIENT].data["tls.crt"].endswith(TEAM.certificate)
    assert with_ca().secrets[A].data["server.crt"].endswith(TEAM.certificate)
    assert certificates(with_ca())["clientCA"]["source"] == "own"
    assert steps_of(decide(with_ca())) == set()


def test_a_renewed_ca_is_copied_into_all_chains_without_a_rotation():
    renewed = foreign("team", by=ROOT, key_of=TEAM)
    observed = written(changed(offering(with_ca(), ca=renewed, root=ROOT)))
    assert ca_of(observed).rotation is None
    assert observed.secrets[CLIENT].data["tls.crt"].endswith(renewed.certificate)
    assert restarts(observed)


@pytest.mark.parametrize(
    ("ca", "root"), [(foreign("team", by=ROOT), ROOT), (foreign("team", by=OTHER_ROOT, key_of=TEAM), OTHER_ROOT)]
)
def test_another_key_or_root_starts_a_rotation(ca, root):
    assert isinstance(ca_changes(offering(with_ca(), ca=ca, root=root))[CLIENT_CA], Start)


RENEWED_ROOT = foreign("root", key_of=ROOT, key_id=b"another")


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ({"ca": ROOT}, {"ca": RENEWED_ROOT}),
        ({"ca": TEAM}, {"ca": foreign("team", by=RENEWED_ROOT, key_of=TEAM)}),
        ({"server": SERVER}, {"server": foreign("etcd", by=RENEWED_ROOT, dns=["orders.shop.svc"])}),
    ],
    ids=["a self-signed CA", "the root of a CA", "the root of a server certificate"],
)
def test_members_name_another_key_identifier_only_after_applications_have_reloaded(old, new):
    def is_trusted(observed, roots):
        return pki.is_signed(
            [each for each in pki.certificates(observed.secrets[A].data["server.crt"]) if each not in roots][-1],
            by=roots,
        )

    renewed = offering(in_stage(6, offering(STABLE, root=ROOT, **old)), root=RENEWED_ROOT, **new)
    waiting, done = in_stage(3, renewed), in_stage(6, renewed)
    assert waiting.secrets[CLIENT].data["ca.crt"] == RENEWED_ROOT.certificate + ROOT.certificate
    assert (is_trusted(waiting, ROOT.certificate), is_trusted(done, ROOT.certificate)) == (True, False)
    assert done.secrets[CLIENT].data["ca.crt"] == RENEWED_ROOT.certificate
    assert is_trusted(done, RENEWED_ROOT.certificate)
    assert steps_of(decide(done)) == set()


def test_a_root_whose_serial_number_is_named_is_not_replaced_by_its_renewal():
    def issued(root):
        parsed = x509.load_pem_x509_certificate(root.certificate)
        named = x509.AuthorityKeyIdentifier(None, [x509.DirectoryName(parsed.subject)], parsed.serial_number)
        return foreign("etcd", by=root, dns=["orders.shop.svc"], extensions=[named])

    before, renewed = in_stage(6, offering(STABLE, server=issued(ROOT), root=ROOT)), foreign("root", key_of=ROOT)
    assert isinstance(ca_changes(offering(before, server=issued(ROOT), root=ROOT))[CLIENT_CA], Copy)
    assert isinstance(ca_changes(offering(before, server=issued(renewed), root=renewed))[CLIENT_CA], Start)


def test_the_operator_neither_renews_nor_rotates_a_users_ca():
    assert ca_changes(asked(with_ca())).keys() == {PEER_CA}
    old = written(replace(with_ca(), at=NOW + 70 * DAY))
    assert ca_changes(old) == {}
    assert "renew Secret own" in certificate_warnings(old)["CAExpiring"]
    assert certificate_warnings(replace(with_ca(), at=NOW + 61 * DAY))["CAExpiring"] is None


def test_a_secret_that_was_put_back_is_used_only_under_another_name():
    old = foreign("team", by=ROOT, now=NOW - 9 * DAY)
    observed = offering(with_ca(), ca=old, root=ROOT)
    assert (ca_changes(observed), block_reasons(decide(observed))) == ({}, ["TLSSecretUnusable"])
    assert ca_changes(offering(with_ca(), ca=old, root=ROOT, source="earlier"))
    assert not ca_changes(
        offering(with_server(), server=foreign("e", by=ROOT, dns=["e"], now=NOW - 9 * DAY), root=ROOT)
    )


@pytest.mark.parametrize("cluster", [with_ca, with_server])
def test_a_secret_that_cannot_be_read_changes_nothing_and_members_still_get_certificates(cluster):
    observed = seen(cluster(), own_ca=None, own_server=None, rejected={"field": "Secret own: it doesn't exist"})
    assert (steps_of(decide(observed)), block_reasons(decide(observed))) == (set(), ["TLSSecretUnusable"])
    assert steps_of(decide(without(observed, Kind.SECRET, A))) == {f"create credentials {A}"}


def test_a_new_cluster_waits_for_the_users_secret():
    new = offering(without(an_observation(Stage.OBJECTS_CREATED), Kind.SECRET, CLIENT_CA), ca=TEAM, root=ROOT)
    assert ca_of(changed(new)).keys.ca.pair == TEAM
    assert CLIENT_CA not in changed(seen(new, own_ca=None, rejected={"field": "it doesn't exist"})).secrets


def test_a_server_certificate_is_served_only_after_its_root_was_published_and_members_have_restarted():
    first = written(changed(offering(STABLE, server=SERVER, root=ROOT)))
    assert restarts(first)
    assert first.secrets[CLIENT].data["ca.crt"] == ROOT.certificate + STABLE.secrets[CLIENT].data["ca.crt"]
    assert first.secrets[A].data["server.crt"] == STABLE.secrets[A].data["server.crt"]
    assert first.secrets[IDENTITY.operator_secret].data["server-name"] == b"orders.shop.svc"
    assert certificates(first)["serverName"] == "orders.shop.svc"
    assert "--client-cert-file" in str(created_body(decide(without(first, Kind.POD, A)), "Pod", A))
    assert with_server().secrets[A].data["server.crt"] == SERVER.certificate
    assert with_server().secrets[A].data["client-ca.crt"] == STABLE.secrets[A].data["client-ca.crt"]


def test_a_renewed_server_certificate_is_copied_without_a_restart_even_during_a_rotation():
    renewed, waiting = foreign("etcd", by=ROOT, dns=["orders.shop.svc"]), in_stage(3, asked(with_server()))
    offered = offering(waiting, server=renewed, root=ROOT)
    assert isinstance(ca_changes(offered)[CLIENT_CA], Copy)
    observed = written(changed(offered))
    assert observed.secrets[A].data["server.crt"] == renewed.certificate
    assert ca_of(observed).stage is RotationStage.WAITING
    assert not restarts(observed)


def test_a_server_certificate_of_another_root_is_not_copied_at_once():
    other = foreign("etcd", by=OTHER_ROOT, dns=["orders.shop.svc"])
    observed = written(changed(offering(with_server(), server=other, root=OTHER_ROOT)))
    assert observed.secrets[A].data["server.crt"] == SERVER.certificate
    assert observed.secrets[CLIENT].data["ca.crt"] == OTHER_ROOT.certificate + ROOT.certificate


def test_a_rotation_goes_on_unconfirmed_before_the_new_ca_expires():
    waiting = asked(in_stage(3, offering(STABLE, ca=TEAM, root=ROOT)), RETIRE_CA, "")
    assert certificates(waiting)["rotation"]["confirmBy"] == "2027-02-12T12:00:00Z"
    assert "complete the rotation" in certificate_warnings(replace(waiting, at=NOW + 70 * DAY))["CAExpiring"]


@pytest.mark.parametrize(("part", "old", "names"), [("ca", TEAM, ()), ("server", SERVER, ["orders.shop.svc"])])
def test_a_rotation_to_an_expired_certificate_does_not_go_on_and_can_be_replaced(part, old, names):
    waiting = in_stage(1, offering(STABLE, root=ROOT, **{part: old}))
    successor = {part: foreign("next", by=OTHER_ROOT, dns=names)}
    assert not isinstance(ca_changes(offering(waiting, root=OTHER_ROOT, **successor)).get(CLIENT_CA), Start)
    expired = settled(replace(waiting, at=NOW + 100 * DAY))
    assert ca_changes(expired) == {}
    replaced = ca_of(changed(offering(expired, root=OTHER_ROOT, **successor)))
    assert (replaced.keys.anchor, replaced.rotation.old) == (OTHER_ROOT.certificate, ca_of(STABLE).keys)


def names(observed):
    certificate = x509.load_pem_x509_certificate(written(observed).secrets[A].data["server.crt"])
    return {
        str(name.value) for name in certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    }


def with_spec(observed, spec):
    return replace(observed, cluster=replace(observed.cluster, spec=spec))


def test_extra_names_and_the_cluster_domain_are_added_without_a_restart():
    extra = ["etcd.example.com", "192.0.2.7", "2001:db8:0::7", "localhost"]
    observed = seen(with_spec(STABLE, a_spec(tls={"extraNames": extra})), cluster_domain="corp")
    added = {"etcd.example.com", "192.0.2.7", "2001:db8::7", "orders.shop.svc.corp", f"{A}.shop.svc.corp"}
    assert names(observed) == names(STABLE) | added
    assert steps_of(decide(written(observed))) == set()


def test_the_addresses_of_a_load_balancer_are_added_only_with_spec_service():
    observed = having(STABLE, replace(STABLE.services["orders"], addresses=("192.0.2.7", "lb.example.com", "bäd")))
    assert names(observed) == names(STABLE)
    spec = replace(STABLE.cluster.spec, service=ServiceSettings.parse({"type": "LoadBalancer"}))
    assert names(with_spec(observed, spec)) - names(STABLE) == {"192.0.2.7", "lb.example.com"}


def test_the_issuer_of_the_current_ca_cannot_replace_it():
    observed = offering(with_ca(), ca=ROOT, root=ROOT, source="root")
    assert (ca_changes(observed), block_reasons(decide(observed))) == ({}, ["TLSSecretUnusable"])


def test_a_certificate_that_lives_a_few_days_leaves_time_for_the_confirmation():
    first, second = (foreign("etcd", by=by, dns=["orders.shop.svc"], now=NOW, days=4) for by in (ROOT, OTHER_ROOT))
    before = in_stage(6, offering(STABLE, server=first, root=ROOT))
    waiting = asked(in_stage(3, offering(before, server=second, root=OTHER_ROOT)), RETIRE_CA, "")
    assert certificates(waiting)["rotation"]["needsConfirmation"]
    assert not certificates(replace(waiting, at=NOW + 3.5 * DAY))["rotation"]["needsConfirmation"]
