"""An EtcdUser is ready only if etcd enforces exactly its permissions."""

from dataclasses import replace

import pytest

from etcd_operator.api.user import Access
from etcd_operator.controllers.user import UserObservation, user_status
from etcd_operator.observation import Unknown
from etcd_operator.plan.rules.users import next_auth_record
from etcd_operator.record import Rollback
from etcd_operator.resources.ownership import REVOKED_USERS
from etcd_operator.resources.users import CLIENT_ROLE, Credentials
from etcd_operator.status import users
from etcd_operator.status.health import health
from etcd_operator.status.warnings import warnings
from tests.builders import (
    NOW,
    Stage,
    an_observation,
    deleting,
    having,
    rejecting,
    reporting,
    with_data,
    with_record,
    with_status,
)
from tests.unit.plan.users import CART, CLIENT, FIRST, ROLE, SECOND, SECRET, a_store, rotated, with_users

STABLE = an_observation(Stage.STABLE)
USERS_SECRET = with_users().secrets[SECRET]
REVOKED = a_store(users={SECOND.username: {ROLE}})


def auth_status(observed):
    return users.auth_status(observed, next_auth_record(observed))


def status_of(observed, user=CART):
    auth = auth_status(observed)
    cluster = with_status(observed, {"auth": auth} if auth else {}).cluster
    return user_status(UserObservation(user, {}, cluster, NOW))


@pytest.mark.parametrize(
    ("observed", "user", "reason"),
    [
        (with_users(), CART, "Ready"),
        (with_users(), replace(CART, generation=2), "Pending"),
        (with_users(), replace(CART, meta=replace(CART.meta, uid="recreated")), "Pending"),
        (with_users(), rotated(), "Pending"),
        (with_users(users=(rotated(),), saved=Credentials(FIRST, rotated="1")), rotated(), "Ready"),
        (with_users(saved=None), CART, "Pending"),
        (with_users(store=a_store(users={FIRST.username: {ROLE, "root"}})), CART, "Pending"),
        (with_users(store=a_store(users={SECOND.username: {ROLE}})), CART, "Pending"),
        (with_users(store=Unknown("timeout")), CART, "Pending"),
        (having(with_users(), with_data(with_users().secrets[SECRET], {"ca.crt": b"old"})), CART, "Pending"),
        (with_users(store=a_store(enabled=False)), CART, "AuthDisabled"),
        (with_users(store=a_store(users={FIRST.username: {"own"}})), CART, "NameConflict"),
        (with_users(owner=None), CART, "NameConflict"),
        (STABLE, CART, "AuthNotConfigured"),
    ],
)
def test_the_condition_says_how_far_the_user_is(observed, user, reason):
    (ready,) = status_of(observed, user)["conditions"]
    assert (ready["reason"], ready["status"]) == (reason, str(reason == "Ready"))


@pytest.mark.parametrize(
    ("observed", "cause"),
    [
        (with_users(store=a_store(users={FIRST.username: {"own"}})), "names a user with roles"),
        (with_users(owner=None), "doesn't belong to this EtcdUser"),
        (having(with_users(), replace(USERS_SECRET, meta=deleting(USERS_SECRET.meta))), "is being deleted"),
    ],
)
def test_a_conflict_names_its_cause(observed, cause):
    assert status_of(observed)["conditions"][0]["message"].startswith(f"Secret {SECRET} {cause}")


def test_a_user_without_a_cluster_says_so():
    assert user_status(UserObservation(CART, {}, None, NOW))["conditions"][0]["reason"] == "ClusterNotFound"


def test_a_failed_read_keeps_what_was_known_but_no_announced_deletion():
    known = auth_status(with_users(store=a_store(users={SECOND.username: {ROLE}})))
    seen = with_status(with_users(store=Unknown("timeout")), {"auth": known})
    assert known["removing"] == [SECOND.username]
    assert auth_status(seen) == {key: value for key, value in known.items() if key != "removing"}


def test_a_secret_that_was_replaced_during_a_failed_read_is_not_ready():
    seen = with_users(store=Unknown("timeout"), saved=Credentials(SECOND))
    assert status_of(with_status(seen, {"auth": auth_status(with_users())}))["conditions"][0]["reason"] == "Pending"


@pytest.mark.parametrize("store", [a_store(), Unknown("no member runs yet")])
def test_users_that_were_revoked_before_a_move_stay_revoked(store):
    seen = with_status(with_users(store=store), {"auth": {"revoked": ["own", "both"]}})
    ca = seen.secrets["orders-client-ca"]
    moved = having(seen, replace(ca, meta=replace(ca.meta, annotations={REVOKED_USERS: "both other"})))
    saved = {"auth": auth_status(moved)}
    for later in (moved, seen):  # an older export may replace the annotation
        assert auth_status(with_status(later, saved))["revoked"] == ["both", "other", "own"]


def test_a_rollback_forgets_that_the_users_were_right_but_not_who_was_revoked():
    seen = with_status(with_users(store=REVOKED), {"auth": {"synced": True, "removing": [SECOND.username]}})
    seen = with_status(with_users(store=Unknown("no quorum responds")), {"auth": auth_status(seen)})
    assert auth_status(seen)["synced"]
    rolled_back = with_record(seen, rollback=Rollback(NOW, 9, 1, ()))
    assert auth_status(rolled_back) == {"synced": False, "revoked": [SECOND.username]}


def test_the_mark_of_the_client_hides_no_other_user():
    assert auth_status(with_users(store=a_store(users={"x-bcdfghjk": {CLIENT_ROLE}})))["otherUsers"] == ["x-bcdfghjk"]


def test_a_prefix_without_a_slash_gets_a_warning():
    user = replace(CART, spec=replace(CART.spec, permissions=(Access("/a", write=True), Access("/b/", write=True))))
    (warning,) = status_of(with_users(), user)["warnings"]
    assert "'/a' also includes keys such as '/ab'" in warning["message"]


def test_other_users_are_listed_but_cannot_fill_the_status():
    store = a_store(users={f"{number:03}{'x' * 500}": None for number in range(100)})
    others = auth_status(with_users(store=store))["otherUsers"]
    assert (len(others), max(map(len, others))) == (20, 100)


@pytest.mark.parametrize(
    ("observed", "reasons"),
    [
        (with_users(), []),
        (with_users(store=a_store(users={CLIENT: {"reader"}})), ["ClientUserUnmanaged"]),
        (with_users(store=a_store(users={CLIENT: {"root"}}, roles={CLIENT_ROLE: ...})), []),
        (with_users(store=a_store(users={CLIENT: {"root"}}), defaultClient="None"), ["ClientUserUnmanaged"]),
        (reporting(with_users(), min(STABLE.pods), version="3.6.16"), ["KnownDefect", "PermissionsBypassable"]),
        (reporting(with_users(), min(STABLE.pods), version="3.7.1"), ["KnownDefect"]),
        (reporting(STABLE, min(STABLE.pods), version="3.6.16"), ["KnownDefect"]),
    ],
)
def test_permissions_that_are_not_what_the_spec_says_get_a_warning(observed, reasons):
    assert [each.reason for each in warnings(observed)] == reasons


@pytest.mark.parametrize(("reads_ok", "has_quorum", "healthy"), [(True, True, 3), (False, None, 0)])
def test_members_that_reject_the_operator_are_healthy_only_by_their_metrics_port(reads_ok, has_quorum, healthy):
    seen = rejecting(STABLE)
    views = {name: replace(view, reads_ok=reads_ok) for name, view in seen.etcd.views.items()}
    found = health(replace(seen, etcd=replace(seen.etcd, views=views)))
    assert (found.has_quorum, found.healthy) == (has_quorum, healthy)
