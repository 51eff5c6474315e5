"""An EtcdUser gets the password of a Secret that opts in, and nothing visible depends on that password."""

import base64
import json
from dataclasses import replace

import pytest

from etcd_operator.api.user import Method
from etcd_operator.etcd import auth
from etcd_operator.kube.errors import Refused
from etcd_operator.observation import Unknown
from etcd_operator.observe.users import _password
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import PASSWORD_FOR, ROTATE
from etcd_operator.resources.password import read_password
from etcd_operator.resources.users import Credentials, Login, new_login
from tests.builders import having, with_data
from tests.unit.fakes import FakeKube
from tests.unit.plan.decide import decide
from tests.unit.plan.test_user_secrets import wanted
from tests.unit.plan.users import CART, FIRST, ROLE, SECRET, a_store, changes, with_users
from tests.unit.status.test_users import status_of as status_of_user
from tests.unit.status.write import status_of

OLD = new_login("cart", Method.PASSWORD, bytes([1]) * 16, "old horse")
SOURCE = "own"
MISSING = Unknown("there is no Secret own")


def choosing(password):
    return replace(CART, spec=replace(CART.spec, password_secret_name=SOURCE), password=password)


@pytest.mark.parametrize("ending", ["", "\n", "\r\n", "\n\n"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_what_editors_add_is_not_part_of_the_password(encoding, ending):
    assert read_password(f"grüne Wiese:1{ending}".encode(encoding)) == "grüne Wiese:1"


@pytest.mark.parametrize(
    ("data", "words"),
    [
        (b"\n", "empty"),
        (b"horse\nstaple", "several lines"),
        ("horse".encode("utf-16-le"), "invisible"),
        (b"horse \r\n", "space"),
        ("horsé".encode("latin-1"), "UTF-8"),
        (b"horse" + "é".encode() * 34, "72 bytes"),
    ],
)
def test_what_is_no_password_is_rejected_without_quoting_it(data, words):
    with pytest.raises(ValueError, match=words) as raised:
        read_password(data)
    assert "hors" not in str(raised.value)


@pytest.mark.parametrize("labels", [{PASSWORD_FOR: "cart"}, {PASSWORD_FOR: "shop"}, {}])
async def test_only_a_secret_that_names_the_user_in_its_label_is_read(labels):
    kube, data = FakeKube(), {"password": base64.b64encode(b"horse\n").decode()}
    absent = await _password(kube, "shop", choosing(None))
    kube.put(Kind.SECRET, {"metadata": {"name": "own", "namespace": "shop", "labels": labels}, "data": data})
    assert await _password(kube, "shop", choosing(None)) == ("horse" if "cart" in labels.values() else absent)
    assert f"kubectl label secret own {PASSWORD_FOR}=cart" in absent.reason


async def test_a_secret_that_cannot_be_read_is_not_reported_as_missing():
    kube = FakeKube(faults={("list", "Secret", None): Refused("forbidden", code=403)})
    assert await _password(kube, "shop", choosing(None)) == Unknown("Secret own can't be read: forbidden")


@pytest.mark.parametrize("saved", [None, Credentials(FIRST), Credentials(OLD)])
def test_names_statuses_and_plans_are_the_same_for_every_password(saved):
    def visible(password):
        seen = with_users(users=(choosing(password),), saved=saved)
        return sorted(wanted(seen).usernames), json.dumps(status_of(seen)), repr(decide(seen)), repr(seen.users)

    assert visible("correct horse") == visible("battery staple")


def test_a_changed_password_is_a_rotation():
    user = choosing("new horse")
    assert wanted(with_users(users=(choosing("old horse"),), saved=Credentials(OLD))) == Credentials(OLD)
    seen = with_users(users=(user,), saved=Credentials(OLD))
    assert status_of_user(seen, user)["conditions"][0]["reason"] == "Pending"
    saved = wanted(seen)
    name = saved.upcoming.username
    assert (saved.current, name == OLD.username) == (OLD, False)
    assert auth.AddUser(name, "new horse") in changes(with_users(users=(user,), saved=saved))
    after = wanted(with_users(users=(user,), saved=saved, store=a_store(users={name: {ROLE}})))
    assert (after.current.password, set(after.previous)) == ("new horse", {OLD.username})


def test_without_the_field_the_password_is_random_again():
    assert not wanted(with_users(saved=Credentials(OLD))).upcoming.chosen


def test_an_unusable_secret_changes_no_credentials_and_is_reported():
    user = replace(choosing(MISSING), meta=replace(CART.meta, annotations={ROTATE: "1"}))
    assert wanted(with_users(users=(user,), saved=None)) is None
    seen = with_users(users=(user,), saved=Credentials(OLD))
    assert (wanted(seen), changes(seen)) == (Credentials(OLD), [])
    (ready,) = status_of_user(seen, user)["conditions"]
    assert (ready["status"], ready["reason"], MISSING.reason in ready["message"]) == ("False", "PasswordUnusable", True)


def test_a_password_that_was_changed_in_both_secrets_reaches_etcd():
    seen = with_users(users=(choosing("new horse"),), saved=Credentials(OLD))
    found = wanted(having(seen, with_data(seen.secrets[SECRET], {"password": b"new horse"})))
    assert (found.current.password, found.current.username == OLD.username) == ("new horse", False)


@pytest.mark.parametrize("login", [Login("root", "horse", chosen=True), Login(OLD.username, "a" * 80, chosen=True)])
def test_a_matching_checksum_gives_neither_another_name_nor_a_password_that_etcd_rejects(login):
    assert login not in wanted(with_users(users=(choosing("horse"),), saved=Credentials(login))).logins


def test_read_access_to_all_keys_is_granted_and_revoked():
    reader = replace(CART, spec=replace(CART.spec, read_all_keys=True))
    assert changes(with_users(users=(reader,))) == [auth.SetPermission(ROLE, auth.READ_ALL, granted=True)]
    store = a_store(roles={ROLE: {*a_store().roles[ROLE], auth.READ_ALL}})
    assert changes(with_users(store=store)) == [auth.SetPermission(ROLE, auth.READ_ALL, granted=False)]
