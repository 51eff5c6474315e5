"""When a CA is renewed, when a rotation starts and goes on, and which Secrets of CAs are never used."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator import pki
from etcd_operator.api.certificates import RETIRE_CA, RotationStage
from etcd_operator.plan.model import KeepCA, WriteSecret
from etcd_operator.plan.planner import update_cas
from etcd_operator.plan.state import Takeover
from etcd_operator.resources.ca_change import Move, Renew, Start
from etcd_operator.resources.kinds import Kind
from etcd_operator.status.certificates import certificate_warnings, certificates
from tests.builders import (
    IDENTITY,
    MEMBERS,
    NOW,
    Stage,
    a_secret,
    a_spec,
    an_observation,
    having,
    not_responding,
    with_data,
    with_record,
    without,
)
from tests.unit.plan.decide import block_reasons, cluster_state, created_body, decide, steps_of
from tests.unit.plan.rotating import (
    CLIENT_CA,
    PEER_CA,
    asked,
    ca_changes,
    ca_of,
    changed,
    in_stage,
    is_signed,
    ran,
    restarted,
    seen,
    settled,
    stage,
    written,
)

A, CLIENT, DAY = MEMBERS[0], IDENTITY.client_secret, timedelta(days=1)
STABLE = an_observation(Stage.STABLE)


def later(observed, days):
    return written(replace(observed, at=NOW + days * DAY))


def with_status(observed, status):
    return replace(observed, cluster=replace(observed.cluster, status=status))


def hibernated(observed):
    spec = replace(observed.cluster.spec, replicas=0)
    return replace(not_responding(observed), pods={}, cluster=replace(observed.cluster, spec=spec))


def test_a_cluster_whose_cas_have_never_changed_has_the_same_secrets_and_pods_as_before():
    assert steps_of(decide(STABLE)) == set()
    pod = created_body(decide(without(STABLE, Kind.POD, A)), "Pod", A)
    assert "trust-" not in str(pod)
    assert "gateway" not in str(pod)
    created = changed(without(an_observation(Stage.OBJECTS_CREATED), Kind.SECRET, CLIENT_CA))
    assert created.secrets[CLIENT_CA].data.keys() == {"ca.crt", "tls.crt", "tls.key"}


@pytest.mark.parametrize(
    ("number", "trusted", "clients", "servers"),
    [(1, 2, False, False), (2, 2, True, False), (3, 2, True, False), (4, 2, True, True), (5, 1, True, True)],
)
def test_each_stage_has_its_bundles_and_signers(number, trusted, clients, servers):
    observed = stage(number)
    new, new_peer = ca_of(observed).keys.ca, ca_of(observed, PEER_CA).keys.ca
    for secret, key in ((CLIENT, "ca.crt"), (A, "client-ca.crt"), (A, "peer-ca.crt")):
        assert len(pki.certificates(observed.secrets[secret].data[key])) == trusted
    assert observed.secrets[CLIENT].data["ca.crt"].startswith(new.certificate)
    assert is_signed(observed, CLIENT, "tls.crt", new) is is_signed(observed, A, "peer.crt", new_peer) is clients
    assert is_signed(observed, A, "server.crt", new) is servers
    assert (observed.secrets[CLIENT_CA].data["tls.crt"] == new.certificate) is servers
    assert certificates(observed)["rotation"]["stage"] == list(RotationStage)[number - 1]


def test_a_request_is_handled_once_and_leaves_no_old_key():
    assert steps_of(decide(stage(6))) == set()
    assert stage(6).secrets[CLIENT_CA].data.keys() == {"ca.crt", "tls.crt", "tls.key", "state", "generation"}
    assert stage(6).kept_cas[IDENTITY.kept_ca_secret].data == stage(6).secrets[CLIENT_CA].data
    assert ca_changes(asked(stage(6), value="")) == {}
    assert ca_changes(asked(stage(6), value="2")) == dict.fromkeys((PEER_CA, CLIENT_CA), Start(None, None, "2"))


def test_another_request_waits_for_the_end_of_the_rotation():
    assert ca_changes(asked(stage(2), value="2"))[CLIENT_CA] == Move(RotationStage.WAITING)


def test_the_request_with_which_a_cluster_is_created_counts_as_handled():
    assert ca_of(changed(asked(without(an_observation(Stage.OBJECTS_CREATED), Kind.SECRET, CLIENT_CA)))).request == "1"


@pytest.mark.parametrize(("number", "restarts"), [(1, False), (2, False), (3, False), (4, True), (5, False)])
def test_members_restart_only_when_their_bundles_change(number, restarts):
    following = written(changed(stage(number)))
    assert bool(cluster_state(following).changed_settings(following.pods[A])) is restarts


def test_the_next_pod_cannot_start_with_an_older_version_of_its_secret():
    observed = written(changed(asked(STABLE)))
    assert decide(observed).action == "RollingRestart"
    pod = created_body(decide(without(observed, Kind.POD, A)), "Pod", A)
    mounted = {item["key"] for item in pod["spec"]["volumes"][1]["secret"]["items"]}
    assert mounted <= observed.secrets[A].data.keys()
    assert mounted - STABLE.secrets[A].data.keys() == {"peer-ca-trust-1", "client-ca-trust-1"}


def test_a_recreated_secret_has_the_keys_that_the_pod_mounts():
    observed = written(without(changed(stage(4)), Kind.SECRET, A))
    assert {"peer-ca-trust-1", "peer-ca-trust-5"} <= observed.secrets[A].data.keys()


def test_an_old_copy_of_a_members_secret_restarts_nothing():
    assert steps_of(decide(having(stage(6), STABLE.secrets[A]))) == {f"write credentials {A}"}


def test_the_client_ca_restarts_no_member_that_does_not_verify_clients():
    spec = a_spec(tls={"client": "Server", "peer": "Off"})
    observed = written(changed(asked(an_observation(Stage.STABLE, spec=spec))))
    assert ca_of(observed).rotation
    assert not cluster_state(observed).changed_settings(observed.pods[A])


def _shown(observed, **fields):
    found = observed.certificates.handshakes
    return seen(observed, handshakes={**found, (A, PEER_CA): replace(found[A, PEER_CA], **fields)})


def _stale_user(data):
    return lambda observed: having(observed, with_data(a_secret("app", observed.secrets[CLIENT].data), data))


def _unhealthy(observed):
    views = {**observed.etcd.views, A: not_responding(observed).etcd.views[A]}
    return replace(observed, etcd=replace(observed.etcd, views=views))


OBSTACLES = {
    "no handshakes": lambda observed: seen(observed, handshakes={}),
    "a failed handshake": lambda observed: _shown(observed, failure="timeout"),
    "the new CA is rejected": lambda observed: _shown(observed, accepts_new=False),
    "the old CA is accepted": lambda observed: _shown(observed, accepts_old=True),
    "no certificate is shown": lambda observed: _shown(observed, served=b""),
    "a member is unhealthy": _unhealthy,
    "no quorum": not_responding,
    "a member joins": lambda observed: with_record(observed, joining=(MEMBERS[3],)),
    "a member has not restarted": lambda observed: having(observed, STABLE.pods[A]),
    "a member's Secret is behind": lambda observed: having(
        observed, with_data(observed.secrets[A], {"peer-ca-generation": b"2"})
    ),
    "a client has the old bundle": _stale_user({"ca.crt": STABLE.secrets[CLIENT].data["ca.crt"]}),
    "a client has an old certificate": _stale_user({"tls.crt": STABLE.secrets[CLIENT].data["tls.crt"]}),
    "a backup runs": lambda observed: seen(observed, backups=("nightly",)),
    "backups are unknown": lambda observed: seen(observed, backups=None),
    "the other CA is gone": lambda observed: without(observed, Kind.SECRET, PEER_CA),
    "another rotation is confirmed": lambda observed: asked(observed, RETIRE_CA, "ca-0123456789"),
}


@pytest.mark.parametrize("obstacle", OBSTACLES)
def test_a_stage_does_not_end_without_proof(obstacle):
    assert len(update_cas(cluster_state(stage(3))).steps) == 2
    plan = update_cas(cluster_state(OBSTACLES[obstacle](stage(3))))
    assert plan is None or (not plan.steps and "waiting for" in plan.message)


def test_no_stage_ends_and_no_rotation_starts_beside_the_members_of_a_restore():
    for observed in (stage(2), asked(STABLE)):
        assert update_cas(replace(cluster_state(observed), takeover=Takeover(keeps_cas=True))) is None


def test_no_ca_changes_while_a_secret_is_being_written():
    assert ca_changes(without(stage(2), Kind.SECRET, CLIENT)) == {}


def test_the_copy_for_the_volumes_is_updated_before_the_next_stage():
    assert [type(step) for step in decide(replace(stage(2), kept_cas=stage(1).kept_cas)).steps] == [KeepCA]


def test_a_kubelet_that_lags_is_asked_to_refresh_the_secret():
    observed = _shown(stage(2), served=STABLE.secrets[A].data["peer.crt"])
    assert steps_of(decide(observed)) == {f"patch Pod {A}"}


def test_a_ca_that_is_ahead_waits_for_the_other():
    observed = settled(having(changed(stage(1)), stage(1).secrets[PEER_CA]))
    assert ca_changes(observed) == {PEER_CA: Move(RotationStage.REISSUING)}


def test_applications_get_until_a_week_before_the_old_ca_expires():
    waiting = asked(stage(3), RETIRE_CA, "")
    assert f"{RETIRE_CA}={ca_of(waiting).rotation_id}" in certificate_warnings(waiting)["CARotationWaiting"]
    assert decide(waiting).action == "Stable"
    for days, is_needed in ((3641, True), (3643, False)):
        assert certificates(replace(waiting, at=NOW + days * DAY))["rotation"]["needsConfirmation"] is is_needed


def test_a_ca_is_renewed_after_two_thirds_of_its_lifetime_and_replaced_in_the_bundles():
    assert ca_changes(later(STABLE, 2400)) == {}
    old = later(STABLE, 2440)
    assert ca_changes(old) == {PEER_CA: Renew(), CLIENT_CA: Renew()}
    new = written(changed(old))
    (trusted,) = pki.certificates(new.secrets[CLIENT].data["ca.crt"])
    assert pki.expires_at(trusted) == new.at + pki.CA_LIFETIME
    assert new.secrets[CLIENT_CA].data["tls.key"] == old.secrets[CLIENT_CA].data["tls.key"]
    assert decide(new).action == "RollingRestart"
    assert steps_of(decide(written(restarted(new)))) == set()


def test_a_ca_that_a_user_has_added_to_the_bundle_stays_until_a_rotation_ends():
    extra, secret = pki.new_ca("extra", fresh=pki.fresh(), now=NOW).certificate, STABLE.secrets[CLIENT_CA]
    observed = written(having(STABLE, with_data(secret, {"ca.crt": secret.data["ca.crt"] + extra})))
    assert extra in ca_of(changed(later(observed, 2440))).bundle
    assert extra not in ca_of(in_stage(5, asked(observed))).bundle


def test_expiry_is_announced_180_days_before():
    assert CLIENT_CA not in certificate_warnings(replace(STABLE, at=NOW + 3460 * DAY))["CAExpiring"]
    assert CLIENT_CA in certificate_warnings(replace(STABLE, at=NOW + 3480 * DAY))["CAExpiring"]


def test_an_expired_ca_signs_nothing_and_is_replaced_only_on_request():
    expired = replace(hibernated(STABLE), at=NOW + 4000 * DAY)
    assert steps_of(decide(expired)) == set()
    assert "CAUnusable" in block_reasons(decide(expired))
    replaced = ran(changed(changed(asked(expired))), WriteSecret)
    assert is_signed(replaced, A, "server.crt", ca_of(replaced).keys.ca)
    assert block_reasons(decide(replaced)) == []


def _new_ca():
    ca = pki.new_ca("other", fresh=pki.fresh(), now=NOW)
    return {"tls.crt": ca.certificate, "tls.key": ca.key, "ca.crt": ca.certificate}


def _edited(observed, data):
    return having(observed, with_data(observed.secrets[CLIENT_CA], data))


UNUSABLE = {
    "a copy from before the rotation": lambda: (having(stage(6), STABLE.secrets[CLIENT_CA]), "old copy"),
    "a copy of an earlier stage": lambda: (having(stage(4), stage(2).secrets[CLIENT_CA]), "old copy"),
    "all Secrets are old": lambda: (with_status(STABLE, {"certificates": certificates(stage(6))}), "old copy"),
    "an old copy is merged": lambda: (_edited(stage(6), STABLE.secrets[CLIENT_CA].data), "weren't written together"),
    "the next key is missing": lambda: (_edited(stage(1), {"next-tls.key": None}), "weren't written together"),
    "the state is missing": lambda: (_edited(stage(1), {"state": None}), "no state"),
    "the state is no object": lambda: (_edited(stage(1), {"state": b"7"}), "can't be read"),
    "the generation is text": lambda: (_edited(stage(6), {"generation": b"new"}), "isn't a number"),
    "the bundle is that of another CA": lambda: (_edited(STABLE, {"ca.crt": _new_ca()["ca.crt"]}), "lacks its tls.crt"),
    "it is another CA": lambda: (_edited(STABLE, _new_ca()), "another CA"),
}


@pytest.mark.parametrize("damage", UNUSABLE)
def test_a_secret_that_is_half_written_or_old_is_reported_and_never_used(damage):
    observed, words = UNUSABLE[damage]()
    plan = decide(asked(observed, value="2"))
    assert any(each.reason == "CAUnusable" and words in each.message for each in plan.blocked)
    assert steps_of(plan) == set()


def test_the_status_keeps_the_generation_of_a_ca_that_was_put_back():
    observed = with_status(STABLE, {"certificates": certificates(stage(6))})
    assert certificates(observed)["clientCA"] == {"generation": 6}


def test_a_user_can_accept_an_old_copy_while_the_cluster_hibernates():
    observed = written(_edited(having(hibernated(stage(6)), STABLE.secrets[CLIENT_CA]), {"generation": b"7"}))
    assert block_reasons(decide(observed)) == []
    assert is_signed(observed, A, "server.crt", ca_of(STABLE).keys.ca)


def test_a_step_that_keeps_failing_stops_no_renewal():
    assert ca_changes(without(later(STABLE, 2440), Kind.SECRET, CLIENT)) == {PEER_CA: Renew(), CLIENT_CA: Renew()}


def test_a_budget_that_keeps_being_rejected_stops_no_rotation():
    assert set(ca_changes(without(stage(1), Kind.BUDGET)).values()) == {Move(RotationStage.REISSUING)}


def test_a_ca_that_was_renewed_with_a_clock_that_was_ahead_is_valid_afterwards():
    certificate = ca_of(changed(later(STABLE, 2440))).keys.ca.certificate
    assert pki.validity(certificate)[0] <= NOW
    assert pki.renew_at(certificate) > NOW + 4800 * DAY


def test_a_confirmation_before_the_third_stage_confirms_nothing():
    assert "id" not in certificates(stage(2))["rotation"]
    assert certificates(settled(changed(stage(2))))["rotation"]["needsConfirmation"]


def test_members_that_run_with_a_replaced_ca_and_reject_the_operator_have_not_lost_their_quorum():
    assert block_reasons(decide(not_responding(written(changed(later(STABLE, 2440)))))) == ["CAUnusable"]
    assert block_reasons(decide(not_responding(STABLE))) == ["NoQuorum"]


def test_members_that_stop_for_a_new_ca_are_not_taken_for_those_with_an_expired_one():
    seen = not_responding(written(changed(later(STABLE, 2440))))
    stopping = (replace(pod, meta=replace(pod.meta, deleting=True)) for pod in seen.pods.values())
    assert "CAUnusable" not in block_reasons(decide(having(seen, *stopping)))
