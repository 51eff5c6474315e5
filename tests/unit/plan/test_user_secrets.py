"""The Secret of an EtcdUser gives applications only credentials that work."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.api.conditions import Action
from etcd_operator.api.user import Method
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.user_secrets import OVERLAP, next_credentials
from etcd_operator.resources.users import Credentials, Login, _username
from tests.builders import IDENTITY, NOW, Stage, an_observation, having, with_data
from tests.unit.plan.decide import cluster_state, decide, secret_step
from tests.unit.plan.users import CART, FIRST, ROLE, SECOND, SECRET, a_store, rotated, with_users


def wanted(observed):
    return next((credentials for _, credentials in next_credentials(cluster_state(observed))), None)


@pytest.mark.parametrize("method", Method)
def test_only_a_user_without_a_password_is_named_in_its_certificate(method):
    user = replace(CART, spec=replace(CART.spec, method=method))
    content = secret_step(decide(with_users(users=(user,), saved=None)), SECRET).wanted
    is_password = method is Method.PASSWORD
    assert content.user == CART.meta
    assert (content.texts["password"] is not None) == is_password
    assert content.certificates[0].common_name == ("" if is_password else content.texts["username"])
    assert not is_password or content.texts["password"] not in repr(content)


def test_a_rotation_saves_the_next_user_and_keeps_the_current_one():
    found = wanted(with_users(users=(rotated(),)))
    assert (found.current, found.rotated) == (FIRST, "1")
    assert found.upcoming not in {None, FIRST}


@pytest.mark.parametrize("store", [a_store(), a_store(users={SECOND.username: set()}), Unknown("timeout")])
def test_applications_do_not_get_a_user_that_etcd_has_not_confirmed(store):
    assert wanted(with_users(saved=Credentials(FIRST, SECOND), store=store)) == Credentials(FIRST, SECOND)


def test_the_previous_user_stays_for_a_day():
    seen = with_users(saved=Credentials(FIRST, SECOND), store=a_store(users={SECOND.username: {ROLE}}))
    after = Credentials(SECOND, None, {FIRST.username: NOW + OVERLAP})
    assert wanted(seen) == after
    assert wanted(replace(with_users(saved=after), at=NOW + OVERLAP - timedelta(seconds=1))) == after
    assert wanted(replace(with_users(saved=after), at=NOW + OVERLAP)) == Credentials(SECOND)


def test_no_previous_user_stays_for_longer_than_a_day():
    saved = Credentials(FIRST, None, {SECOND.username: NOW + 1000 * OVERLAP})
    assert wanted(with_users(saved=saved)).previous == {SECOND.username: NOW + OVERLAP}


@pytest.mark.parametrize("user", [rotated(), CART])
def test_each_value_rotates_once_and_a_removed_one_never(user):
    saved = Credentials(FIRST, rotated="1")
    assert wanted(with_users(users=(user,), saved=saved)) == saved


def test_another_method_is_a_rotation():
    user = replace(CART, spec=replace(CART.spec, method=Method.CERTIFICATE))
    found = wanted(with_users(users=(user,)))
    assert (found.current, found.upcoming.password) == (FIRST, None)


@pytest.mark.parametrize(
    "login",
    [
        Login("root"),
        Login("shop-bcdfghjk"),
        Login(FIRST.username, "a" * 32),
        Login(_username("cart", "a" * 80), "a" * 80),
    ],
)
def test_an_edited_secret_gets_new_credentials(login):
    seen = with_users(saved=Credentials(login, None, {"root": NOW + OVERLAP, "shop-bcdfghjk": NOW + OVERLAP}))
    found = wanted(seen)
    assert found.usernames == {found.current.username} != {login.username}


def test_a_secret_with_another_owner_is_not_written():
    assert wanted(with_users(users=(rotated(),), owner="another-uid")) is None


def test_nothing_is_rotated_while_the_ca_cannot_sign():
    seen = with_users(users=(rotated(),))
    assert wanted(having(seen, with_data(seen.secrets[IDENTITY.client_ca_secret], {"tls.key": None}))) is None


def test_a_secret_that_has_outlived_its_cluster_does_not_keep_the_next_one_from_starting():
    seen = with_users(an_observation(Stage.EMPTY), saved=None)
    assert decide(replace(seen, secrets={SECRET: with_users().secrets[SECRET]})).action is Action.INITIALIZE
