"""etcd gets the users of `spec.auth` and the EtcdUsers, and no other user is touched."""

from dataclasses import replace

import pytest

from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.etcd.auth import (
    AddRole,
    AddUser,
    DeleteRole,
    DeleteUser,
    SetEnabled,
    SetPermission,
    SetRole,
    on_prefix,
)
from etcd_operator.observation import Unknown
from etcd_operator.record import Restore, RestorePhase
from etcd_operator.resources.users import CLIENT_ROLE, Credentials
from tests.builders import NOW, Stage, a_pod, an_observation, deleting, having, rejecting, with_record, with_status
from tests.unit.plan.decide import block_reasons, decide, secret_step
from tests.unit.plan.users import CART, CLIENT, FIRST, OWN, ROLE, SECOND, SECRET, a_store, changes, with_users

STABLE = an_observation(Stage.STABLE)
WITHOUT_CLIENTS = having(
    STABLE, *(replace(pod, meta=replace(pod.meta, labels=a_pod(name).meta.labels)) for name, pod in STABLE.pods.items())
)
REVOKED = a_store(users={SECOND.username: {ROLE}})


def announcing(observed, *names):
    return with_status(observed, {"auth": {"removing": list(names)}})


def lets_clients_in(observed):
    return "can receive traffic" in decide(observed).message


def test_a_cluster_with_the_right_users_is_stable():
    assert decide(with_users()).action is Action.STABLE


def test_root_and_the_default_client_exist_before_authentication_is_enabled():
    empty = a_store(enabled=False, users={"root": ..., CLIENT: ...}, roles={CLIENT_ROLE: ...})
    assert changes(with_users(store=empty)) == [
        AddUser("root"),
        SetRole("root", "root", granted=True),
        AddRole(CLIENT_ROLE),
        AddUser(CLIENT),
        SetRole(CLIENT, CLIENT_ROLE, granted=True),
        SetRole(CLIENT, "root", granted=True),
    ]
    assert changes(with_users(store=a_store(enabled=False))) == [SetEnabled(enabled=True)]


def test_authentication_is_not_enabled_while_a_revoked_user_exists():
    assert changes(with_users(store=replace(REVOKED, status=a_store(enabled=False).status))) == []


def test_only_an_explicit_false_disables_authentication():
    seen = with_users()
    assert changes(with_users(enabled=False)) == [SetEnabled(enabled=False)]
    assert changes(replace(seen, cluster=STABLE.cluster)) == []


def test_with_authentication_disabled_no_root_user_is_created():
    assert changes(with_users(store=a_store(enabled=False, users={"root": ...}), enabled=False)) == []


def test_the_default_client_can_be_removed():
    assert changes(with_users(defaultClient="None")) == [DeleteUser(CLIENT)]
    assert changes(with_users(store=a_store(users={CLIENT: ...}), defaultClient="None")) == [DeleteRole(CLIENT_ROLE)]


@pytest.mark.parametrize("default", ["Root", "None"])
@pytest.mark.parametrize(("roles", "mark"), [({"reader"}, ...), ({"root"}, set()), (set(), ...)])
def test_a_client_user_that_was_made_by_hand_is_left_alone(default, roles, mark):
    store = a_store(users={CLIENT: roles}, roles={CLIENT_ROLE: mark})
    assert changes(with_users(store=store, defaultClient=default)) == []


def test_the_client_of_the_cluster_from_which_a_backup_came_is_deleted():
    store = a_store(users={"old-client": {CLIENT_ROLE, "root"}, "own-client": {"root"}})
    assert changes(with_users(store=store)) == [DeleteUser("old-client")]


def test_a_user_gets_its_role_and_then_its_permissions_and_password():
    assert changes(with_users(store=a_store(users={FIRST.username: ...}, roles={ROLE: ...}))) == [AddRole(ROLE)]
    assert changes(with_users(store=a_store(users={FIRST.username: ...}, roles={ROLE: set()}))) == [
        SetPermission(ROLE, OWN, granted=True),
        AddUser(FIRST.username, FIRST.password),
        SetRole(FIRST.username, ROLE, granted=True),
    ]


def test_no_plan_prints_a_password():
    plan = decide(with_users(store=a_store(users={FIRST.username: ...})))
    assert plan.steps
    assert FIRST.password not in repr(plan)


def test_other_permissions_and_roles_are_revoked_after_the_right_ones_are_granted():
    wide = on_prefix("/", write=True)
    store = a_store(users={FIRST.username: {ROLE, "root"}}, roles={ROLE: {wide}})
    assert changes(with_users(store=store)) == [
        SetPermission(ROLE, OWN, granted=True),
        SetPermission(ROLE, wide, granted=False),
        SetRole(FIRST.username, "root", granted=False),
    ]


def test_another_access_to_the_same_prefix_needs_no_revocation():
    store = a_store(roles={ROLE: {on_prefix("/cart/", write=False)}})
    assert changes(with_users(store=store)) == [SetPermission(ROLE, OWN, granted=True)]


def test_a_root_user_gets_the_role_root():
    admin = replace(CART, spec=replace(CART.spec, permissions=(), root=True))
    assert SetRole(FIRST.username, "root", granted=True) in changes(with_users(users=(admin,)))


def test_a_user_that_no_secret_names_is_deleted_once_the_status_has_announced_it():
    assert changes(with_users(store=REVOKED)) == []
    assert changes(announcing(with_users(store=REVOKED), SECOND.username)) == [DeleteUser(SECOND.username)]


@pytest.mark.parametrize("saved", [Credentials(FIRST, SECOND), Credentials(SECOND, None, {FIRST.username: NOW})])
def test_a_user_that_a_secret_names_is_never_deleted(saved):
    assert changes(announcing(with_users(store=REVOKED, saved=saved), FIRST.username, SECOND.username)) == []


def test_a_previous_user_is_not_created_again():
    assert changes(with_users(saved=Credentials(FIRST, None, {SECOND.username: NOW}))) == []


def test_the_role_of_a_deleted_user_goes_last_because_it_marks_the_user():
    assert changes(announcing(with_users(users=()), FIRST.username)) == [DeleteUser(FIRST.username)]
    assert changes(with_users(users=(), store=a_store(users={FIRST.username: ...}))) == [DeleteRole(ROLE)]


def test_users_of_an_earlier_etcduser_do_not_get_the_new_permissions():
    assert changes(with_users(store=replace(REVOKED, roles={**REVOKED.roles, ROLE: frozenset()}))) == []


def test_users_and_roles_that_were_made_by_hand_are_left_alone():
    store = a_store(users={"alice": {ROLE}, SECOND.username: {"own"}, "bob": None}, roles={"own": None})
    assert changes(announcing(with_users(store=store), "alice", SECOND.username, "bob")) == []
    assert changes(with_users(store=store, saved=Credentials(FIRST, SECOND))) == []


def test_a_secret_without_an_owner_keeps_only_the_users_that_it_names_and_creates_none():
    names = FIRST.username, SECOND.username
    assert changes(announcing(with_users(owner=None, store=REVOKED), *names)) == [DeleteUser(SECOND.username)]
    assert changes(with_users(owner=None, saved=Credentials(FIRST, SECOND))) == []


def test_a_secret_that_is_about_to_be_deleted_names_no_user():
    secret = with_users().secrets[SECRET]
    for seen in (with_users(owner="earlier-uid"), having(with_users(), replace(secret, meta=deleting(secret.meta)))):
        assert changes(announcing(seen, FIRST.username)) == [DeleteUser(FIRST.username)]


def test_an_old_copy_of_a_secret_brings_no_revoked_user_back():
    seen = with_status(with_users(store=a_store(users={FIRST.username: ...})), {"auth": {"revoked": [FIRST.username]}})
    assert changes(seen) == []
    assert secret_step(decide(seen), SECRET).wanted.texts["username"] != FIRST.username


def test_a_root_user_whose_mark_was_deleted_gets_it_again():
    assert SetRole(FIRST.username, ROLE, granted=True) in changes(
        with_users(store=a_store(users={FIRST.username: {"root"}}))
    )


def test_two_permissions_for_the_same_keys_are_revoked():
    read = on_prefix("/cart/", write=False)
    assert changes(with_users(store=a_store(roles={ROLE: {OWN, read}}))) == [SetPermission(ROLE, read, granted=False)]


def test_nothing_changes_after_a_failed_read():
    assert changes(announcing(with_users(users=Unknown("forbidden")), FIRST.username)) == []
    assert block_reasons(decide(with_users(users=Unknown("forbidden")))) == [BlockReason.REJECTED_BY_KUBERNETES]
    assert decide(with_users(store=Unknown("timeout"))).message == "waiting for etcd's users: timeout"


@pytest.mark.parametrize("store", [a_store(enabled=False), REVOKED, Unknown("timeout")])
def test_the_first_clients_wait_for_the_right_users(store):
    assert lets_clients_in(with_users(WITHOUT_CLIENTS))
    assert not lets_clients_in(with_users(WITHOUT_CLIENTS, store=store))


def test_a_cluster_that_had_the_right_users_does_not_wait_for_a_failed_read():
    status = {"auth": {"synced": True}}
    assert lets_clients_in(with_status(with_users(WITHOUT_CLIENTS, users=Unknown("forbidden")), status))
    assert not lets_clients_in(with_status(with_users(WITHOUT_CLIENTS, store=REVOKED), status))
    is_open = with_users(WITHOUT_CLIENTS, store=a_store(enabled=False), users=Unknown("forbidden"))
    assert not lets_clients_in(with_status(is_open, status))


def test_a_restarted_member_does_not_wait_for_users():
    one = having(STABLE, next(iter(WITHOUT_CLIENTS.pods.values())))
    assert lets_clients_in(with_users(one, store=REVOKED))


def test_a_restore_is_complete_only_with_the_right_users():
    restore = Restore("prod", "a", "a/b", "2026-11-22T11:00:00Z", 1, 2, 3, phase=RestorePhase.JOINING)
    restored = with_record(WITHOUT_CLIENTS, restore=restore)
    assert decide(with_users(restored)).action is Action.COMPLETE_RESTORE
    assert decide(with_users(restored, store=REVOKED)).action is not Action.COMPLETE_RESTORE


def test_members_that_reject_the_operator_get_clients_but_silent_ones_do_not():
    rejected = rejecting(WITHOUT_CLIENTS)
    assert lets_clients_in(rejected)
    silent = {name: replace(view, agreed=Unknown("timeout")) for name, view in rejected.etcd.views.items()}
    assert not lets_clients_in(replace(rejected, etcd=replace(rejected.etcd, views=silent)))
