"""Contents of Secrets: certificates, and `initial-cluster`, which disables bootstrap once a member has started."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator import pki
from etcd_operator.plan.facts.bootstrap import initial_cluster_value, may_bootstrap
from etcd_operator.plan.model import WriteSecret
from etcd_operator.plan.rules.certificates import write_secrets
from etcd_operator.record import PendingCleanup
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.names import BOOTSTRAP_DISABLED, initial_cluster
from tests.builders import (
    IDENTITY,
    MEMBERS,
    NOW,
    Stage,
    a_member,
    a_pod,
    a_spec,
    an_observation,
    having,
    listing,
    not_responding,
    with_data,
    with_joining,
    with_learner,
    with_record,
    without,
)
from tests.unit.plan.decide import block_reasons, cluster_state, decide, secret_step, steps_of

CLIENT, OPERATOR = IDENTITY.client_secret, IDENTITY.operator_secret
BOOTSTRAP_ENABLED = initial_cluster(IDENTITY, MEMBERS[:3], a_spec().tls)
A, B, NEVER_STARTED = a_member(MEMBERS[0]), a_member(MEMBERS[1]), a_member(MEMBERS[2], started=False)


def test_secrets_are_written_for_the_operator_the_applications_and_each_member() -> None:
    assert steps_of(decide(an_observation(Stage.OBJECTS_CREATED))) == {
        f"create credentials {name}" for name in (CLIENT, OPERATOR, *MEMBERS[:3])
    }


@pytest.mark.parametrize(
    ("client", "peer", "leaves", "bundles"),
    [
        ("Mutual", "Mutual", {"peer", "server"}, {"peer-ca.crt", "client-ca.crt"}),
        ("Server", "Mutual", {"peer", "server"}, {"peer-ca.crt", "client-ca.crt"}),
        ("Off", "Mutual", {"peer"}, {"peer-ca.crt"}),
        ("Mutual", "Off", {"server"}, {"client-ca.crt"}),
        ("Off", "Off", set(), set()),
    ],
)
def test_a_member_has_a_certificate_from_the_right_ca_for_each_encrypted_port(
    client: str, peer: str, leaves: set[str], bundles: set[str]
) -> None:
    observed = an_observation(Stage.OBJECTS_CREATED, spec=a_spec(tls={"client": client, "peer": peer}))
    wanted = secret_step(decide(observed), MEMBERS[0]).wanted
    assert {leaf.prefix for leaf in wanted.certificates} == leaves
    assert wanted.bundles.keys() == bundles
    cas = {"peer": IDENTITY.peer_ca_secret, "server": IDENTITY.client_ca_secret}
    assert all(leaf.ca_secret == cas[leaf.prefix] for leaf in wanted.certificates)


@pytest.mark.parametrize(("mode", "keys"), [("Mutual", {"tls", "ca.crt"}), ("Server", {"ca.crt"}), ("Off", set())])
def test_the_client_secret_has_what_applications_need_to_connect(mode: str, keys: set[str]) -> None:
    observed = an_observation(Stage.OBJECTS_CREATED, spec=a_spec(tls={"client": mode, "peer": "Mutual"}))
    wanted = secret_step(decide(observed), CLIENT).wanted
    assert {leaf.prefix for leaf in wanted.certificates} | wanted.bundles.keys() == keys
    scheme = "http" if mode == "Off" else "https"
    assert wanted.texts == {"endpoints": f"{scheme}://orders.shop.svc:2379"}


def test_client_certificates_are_never_issued_by_the_peer_ca() -> None:
    plan = decide(an_observation(Stage.OBJECTS_CREATED))
    for name in (CLIENT, OPERATOR):
        assert {leaf.ca_secret for leaf in secret_step(plan, name).wanted.certificates} == {IDENTITY.client_ca_secret}
        assert {leaf.profile for leaf in secret_step(plan, name).wanted.certificates} == {pki.Profile.CLIENT}


def test_every_initial_member_may_start_empty_before_bootstrap() -> None:
    plan = decide(an_observation(Stage.OBJECTS_CREATED))
    for member in MEMBERS[:3]:
        assert secret_step(plan, member).wanted.texts == {"initial-cluster": BOOTSTRAP_ENABLED}


def test_bootstrap_is_disabled_for_started_members_once_the_cluster_id_is_recorded() -> None:
    plan = decide(an_observation(Stage.BOOTSTRAPPED))
    for member in MEMBERS[:3]:
        assert secret_step(plan, member).wanted.texts == {"initial-cluster": BOOTSTRAP_DISABLED}
        assert secret_step(plan, member).issue == ()


def test_a_member_that_etcd_lists_as_never_started_may_still_start_empty() -> None:
    plan = decide(listing(an_observation(Stage.BOOTSTRAPPED), A, B, NEVER_STARTED))
    names = {step.name for step in plan.steps if isinstance(step, WriteSecret)}
    assert names == {MEMBERS[0], MEMBERS[1]}


def test_bootstrap_is_disabled_for_a_late_member_once_it_has_started() -> None:
    observed = an_observation(Stage.STABLE)
    late = with_data(observed.secrets[MEMBERS[2]], {"initial-cluster": BOOTSTRAP_ENABLED.encode()})
    assert steps_of(decide(having(observed, late))) >= {f"write credentials {MEMBERS[2]}"}


def test_bootstrap_is_disabled_for_a_member_that_etcd_no_longer_lists() -> None:
    observed = listing(an_observation(Stage.BOOTSTRAPPED), A, B)
    assert initial_cluster_value(cluster_state(observed), MEMBERS[2]) == BOOTSTRAP_DISABLED


@pytest.mark.parametrize("current", [BOOTSTRAP_ENABLED, BOOTSTRAP_DISABLED])
def test_initial_cluster_does_not_change_while_etcd_is_unreachable(current: str) -> None:
    observed = not_responding(an_observation(Stage.STABLE))
    secret = with_data(observed.secrets[MEMBERS[2]], {"initial-cluster": current.encode()})
    assert steps_of(decide(having(observed, secret))) == set()


def test_a_secret_that_is_recreated_while_etcd_is_unreachable_disables_bootstrap() -> None:
    observed = without(not_responding(an_observation(Stage.STABLE)), Kind.SECRET, MEMBERS[2])
    assert secret_step(decide(observed), MEMBERS[2]).wanted.texts == {"initial-cluster": BOOTSTRAP_DISABLED}


def test_a_missing_initial_cluster_disables_bootstrap_while_etcd_is_unreachable() -> None:
    observed = not_responding(an_observation(Stage.STABLE))
    secret = with_data(observed.secrets[MEMBERS[2]], {"initial-cluster": None})
    assert secret_step(decide(having(observed, secret)), MEMBERS[2]).wanted.texts == {
        "initial-cluster": BOOTSTRAP_DISABLED
    }


@pytest.mark.parametrize("age", [timedelta(days=1), timedelta(days=240)])
def test_certificates_that_are_valid_for_long_enough_are_not_renewed(age: timedelta) -> None:
    assert steps_of(decide(an_observation(Stage.STABLE, at=NOW + age))) == set()


def test_certificates_are_renewed_well_before_they_expire() -> None:
    plan = decide(an_observation(Stage.STABLE, at=NOW + timedelta(days=250)))
    assert {step.name: set(step.issue) for step in plan.steps if isinstance(step, WriteSecret)} == {
        CLIENT: {"tls"},
        OPERATOR: {"tls"},
        **{member: {"peer", "server"} for member in MEMBERS[:3]},
    }


def test_only_the_damaged_certificate_is_reissued() -> None:
    """A member can't recover from an expired or damaged certificate without a new one."""
    observed = an_observation(Stage.STABLE)
    damaged = with_data(observed.secrets[MEMBERS[1]], {"server.crt": b"garbage"})
    plan = decide(having(observed, damaged))
    assert steps_of(plan) == {f"write credentials {MEMBERS[1]}"}
    assert secret_step(plan, MEMBERS[1]).issue == ("server",)


@pytest.mark.parametrize("key", ["tls.key", "tls.crt"])
def test_a_certificate_is_reissued_if_it_or_its_key_is_missing(key: str) -> None:
    observed = an_observation(Stage.STABLE)
    plan = decide(having(observed, with_data(observed.secrets[CLIENT], {key: None})))
    assert secret_step(plan, CLIENT).issue == ("tls",)


def test_a_changed_trust_bundle_is_restored_without_new_certificates() -> None:
    observed = an_observation(Stage.STABLE)
    plan = decide(having(observed, with_data(observed.secrets[OPERATOR], {"ca.crt": b"garbage"})))
    assert secret_step(plan, OPERATOR).issue == ()


def test_a_secret_is_updated_only_if_it_is_the_one_that_was_observed() -> None:
    observed = an_observation(Stage.BOOTSTRAPPED)
    assert secret_step(decide(observed), MEMBERS[0]).target == observed.secrets[MEMBERS[0]].meta


@pytest.mark.parametrize(
    "damage",
    [{"tls.key": None}, {"tls.crt": b"garbage"}, {"ca.crt": None}, {"tls.key": b"", "tls.crt": b""}],
    ids=str,
)
def test_a_damaged_ca_is_reported_and_issues_no_certificate(damage: dict[str, bytes | None]) -> None:
    observed = without(an_observation(Stage.STABLE), Kind.SECRET, MEMBERS[0])
    plan = decide(having(observed, with_data(observed.secrets[IDENTITY.peer_ca_secret], damage)))
    assert f"create credentials {MEMBERS[0]}" not in steps_of(plan)
    assert "CAUnusable" in block_reasons(plan)


def test_an_expired_ca_is_reported_and_pods_are_still_created() -> None:
    observed = without(an_observation(Stage.STABLE, at=NOW + timedelta(days=4000)), Kind.POD, MEMBERS[0])
    plan = decide(observed)
    assert "CAUnusable" in block_reasons(plan)
    assert f"create Pod {MEMBERS[0]}" in steps_of(plan)


JOINING = with_joining(an_observation(Stage.STABLE), MEMBERS[3], ready=False)


def test_a_joining_members_secret_lists_etcds_members_and_itself() -> None:
    """The list comes from etcd. A marker such as an annotation would be lost when its object is recreated."""
    observed = with_record(an_observation(Stage.STABLE), joining=MEMBERS[3:5])
    plan = write_secrets(cluster_state(observed))
    assert plan is not None
    for member in MEMBERS[3:5]:
        others = initial_cluster(IDENTITY, (*MEMBERS[:3], member), a_spec().tls)
        assert secret_step(plan, member).wanted.texts == {"initial-cluster": others}


def test_a_joining_members_secret_lists_unmanaged_members_by_their_id() -> None:
    unmanaged = replace(a_member("guest"), id=0xABC, peer_urls=("https://10.0.0.9:2380",))
    value = initial_cluster_value(cluster_state(listing(JOINING, A, B, a_member(MEMBERS[2]), unmanaged)), MEMBERS[3])
    assert "abc=https://10.0.0.9:2380" in value.split(",")
    assert len(value.split(",")) == 5


def test_a_joining_members_secret_is_updated_when_the_member_list_has_changed() -> None:
    observed = listing(with_record(JOINING, voters=MEMBERS[:2]), A, B)
    plan = write_secrets(cluster_state(observed))
    assert plan is not None
    others = initial_cluster(IDENTITY, (*MEMBERS[:2], MEMBERS[3]), a_spec().tls)
    assert secret_step(plan, MEMBERS[3]).wanted.texts == {"initial-cluster": others}
    assert secret_step(plan, MEMBERS[3]).issue == ()


def test_a_joining_member_gets_no_secret_while_etcd_is_unreachable() -> None:
    """The Secret would disable bootstrap for a member that has never started."""
    observed = not_responding(with_record(an_observation(Stage.STABLE), joining=(MEMBERS[3],)))
    assert write_secrets(cluster_state(observed)) is None


def test_a_joining_members_secret_is_recreated_with_bootstrap_disabled_if_etcd_has_run() -> None:
    unreachable = not_responding(with_record(an_observation(Stage.STABLE), joining=(MEMBERS[3],)))
    plan = write_secrets(cluster_state(having(unreachable, a_pod(MEMBERS[3]))))
    assert plan is not None
    assert secret_step(plan, MEMBERS[3]).wanted.texts == {"initial-cluster": BOOTSTRAP_DISABLED}
    assert write_secrets(cluster_state(having(unreachable, a_pod(MEMBERS[3], running=False)))) is None


def test_a_joining_members_secret_does_not_change_while_etcd_is_unreachable() -> None:
    assert write_secrets(cluster_state(not_responding(JOINING))) is None


def test_bootstrap_is_disabled_for_a_learner_once_it_has_started() -> None:
    assert write_secrets(cluster_state(with_learner(JOINING, MEMBERS[3], started=False))) is None
    started = having(with_learner(JOINING, MEMBERS[3]), JOINING.secrets[MEMBERS[3]])
    plan = write_secrets(cluster_state(started))
    assert plan is not None
    assert secret_step(plan, MEMBERS[3]).wanted.texts == {"initial-cluster": BOOTSTRAP_DISABLED}


def test_bootstrap_is_never_enabled_again_for_a_member() -> None:
    secret = with_data(JOINING.secrets[MEMBERS[3]], {"initial-cluster": BOOTSTRAP_DISABLED.encode()})
    observed = having(JOINING, secret)
    assert not may_bootstrap(cluster_state(observed), MEMBERS[3])
    assert not may_bootstrap(cluster_state(with_learner(observed, MEMBERS[3], started=False)), MEMBERS[3])
    assert write_secrets(cluster_state(observed)) is None


def test_only_a_joining_member_may_start_empty_if_etcd_does_not_list_it() -> None:
    observed = listing(with_record(JOINING, joining=()), A, B)
    assert not may_bootstrap(cluster_state(observed), MEMBERS[2])
    assert not may_bootstrap(cluster_state(observed), MEMBERS[3])
    assert may_bootstrap(cluster_state(JOINING), MEMBERS[3])


def test_a_removed_member_gets_no_secret() -> None:
    removed = (PendingCleanup(MEMBERS[4], retain_volume=False),)
    assert write_secrets(cluster_state(with_record(an_observation(Stage.STABLE), pending_cleanup=removed))) is None
