"""Builds clusters with EtcdUsers."""

from dataclasses import replace

from etcd_operator.api.user import Access, Method, UserSpec
from etcd_operator.etcd.auth import AuthStatus, AuthStore, on_prefix
from etcd_operator.observation import Secret, User
from etcd_operator.pki import Profile
from etcd_operator.plan.model import ChangeAuth
from etcd_operator.resources.ownership import ROTATE, user_labels
from etcd_operator.resources.users import CLIENT_ROLE, Credentials, new_login
from tests import builders
from tests.builders import IDENTITY, Stage, a_meta, an_observation, with_spec
from tests.unit.plan.decide import decide

ROLE, SECRET, CLIENT = "etcd-operator.dev/cart", "cart-etcd-user", "orders-client"
FIRST, SECOND = (new_login("cart", Method.PASSWORD, bytes([number]) * 16) for number in (1, 2))
CART = User(
    replace(a_meta("cart", owner=None), uid="cart-uid"),
    1,
    UserSpec("orders", Method.PASSWORD, (Access("/cart/", write=True),)),
)
OWN = on_prefix("/cart/", write=True)


def rotated(value="1"):
    """Return the EtcdUser with a request for new credentials."""
    return replace(CART, meta=replace(CART.meta, annotations={ROTATE: value}))


def a_store(*, enabled=True, users=None, roles=None):
    """Return etcd's users when all is as specified, with these changes. `...` removes an entry."""
    users = {"root": {"root"}, CLIENT: {CLIENT_ROLE, "root"}, FIRST.username: {ROLE}} | (users or {})
    roles = {CLIENT_ROLE: set(), ROLE: {OWN}} | (roles or {})
    kept = [
        {name: None if each is None else frozenset(each) for name, each in part.items() if each is not ...}
        for part in (users, roles)
    ]
    return AuthStore(AuthStatus(enabled, 7), *kept)


def with_users(observed=None, *, store=None, users=(CART,), saved=Credentials(FIRST), owner="cart-uid", **auth):  # noqa: B008
    """Return a cluster with authentication, whose EtcdUser has a Secret with the credentials `saved`."""
    observed = observed or an_observation(Stage.STABLE)
    observed = with_spec(observed, auth={"enabled": True, "defaultClient": "Root"} | auth)
    secrets = dict(observed.secrets)
    if saved is not None:
        leaf = builders._leaf(IDENTITY.client_ca_secret, Profile.CLIENT, "", ())  # noqa: SLF001
        data = {**secrets[CLIENT].data, "tls.crt": leaf.certificate, "tls.key": leaf.key}
        data |= {key: text.encode() for key, text in saved.texts().items() if text is not None}
        secrets[SECRET] = Secret(a_meta(SECRET, labels=user_labels(IDENTITY, "cart"), owner=owner), data)
    return replace(observed, secrets=secrets, users=users, auth=store or a_store())


def changes(observed):
    """Return what the plan changes in etcd's users."""
    return [change for step in decide(observed).steps if isinstance(step, ChangeAuth) for change in step.changes]
