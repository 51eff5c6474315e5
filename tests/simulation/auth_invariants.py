"""Rules about users, checked before each call of the operator.

- A user that the Secret of an EtcdUser names isn't deleted, and one that was made by hand isn't changed.
- A rotation gives applications only a user that works.
- Authentication is enabled only when the client Secret keeps its access.
- The first member gets clients only when authentication is as specified, and revoked users are gone.
- No password is in a status or in an event.
"""

import base64
import json

from etcd_operator.etcd import auth
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import SERVING, TRUE
from tests.simulation.auth_store import AuthCall, Store, store_in
from tests.simulation.changes import Change
from tests.simulation.invariants import require, succeeds
from tests.simulation.kube_client import Verb
from tests.simulation.kubernetes import secret_data
from tests.simulation.scenario import NAME, NAMESPACE

BY_HAND = "alice"


def store_of(world):
    """Return the users that the leader has."""
    return next((store_in(leader.data.log) for leader in world.etcd.leaders), Store())


def secrets_of_users(world):
    """Return the Secret of each EtcdUser by its name, as texts."""
    names = (body["metadata"]["name"] for body in world.server.list(Kind.USER))
    found = {name: secret_data(world.server, NAMESPACE, f"{name}-etcd-user") for name in names}
    return {name: {key: value.decode() for key, value in data.items()} for name, data in found.items()}


def named_users(world):
    """Return the users that work or may work, by the Secrets."""
    keys = ("username", "next-username", "previous-usernames")
    lines = (
        line for data in secrets_of_users(world).values() for key in keys for line in data.get(key, "").split("\n")
    )
    return {line.split()[0] for line in lines if line}


def users_in(world):
    """Yield what distinguishes the users of two moments, and whether the operator knows them."""
    store = store_of(world)
    yield from (f"user {name}: {sorted(roles)}" for name, roles in store.users.items())
    yield from (f"role {name}: {sorted(permissions)}" for name, permissions in store.roles.items())
    known = world.operator and world.operator.users._known  # noqa: SLF001
    yield f"auth: {store.enabled} {bool(known and known[1] and known[2].status.revision != store.revision)}"


def check_call(world, call):
    """Check a call of the operator just before it is carried out."""
    if isinstance(call, Change):
        if isinstance(call.what, AuthCall):
            _changes_safely(world, call.what.change)
    elif call.kind is Kind.EVENT or call.status:
        secrets = secrets_of_users(world).values()
        passwords = [value for data in secrets for key, value in data.items() if key.endswith("password")]
        require(world, not any(each in json.dumps(call.body) for each in passwords), f"I11: a password is in {call}")
    elif call.verb is Verb.PATCH and succeeds(world, call):
        if "data" in call.body and "next-username" in secret_data(world.server, NAMESPACE, call.name):
            user = base64.b64decode(call.body["data"]["username"]).decode()
            works = not world.etcd.leaders or store_of(world).users.get(user)
            changed = user.encode() != secret_data(world.server, NAMESPACE, call.name)["username"]
            require(world, works or not changed, f"applications get {user} before it works")
        if call.kind is Kind.POD and call.body["metadata"].get("labels", {}).get(SERVING) == TRUE:
            _opens_safely(world)


def _settings(world):
    return (world.cluster or {}).get("spec", {}).get("auth", {})


def _changes_safely(world, change):
    require(world, BY_HAND not in str(change), f"a user or a role that was made by hand is changed: {change}")
    if isinstance(change, auth.AddUser):
        require(
            world, "unlabelled" not in (change.password or ""), "the password of a Secret without the label is used"
        )
    if isinstance(change, auth.DeleteUser):
        require(world, change.user not in named_users(world), f"a Secret names the user: {change}")
    if change == auth.SetEnabled(enabled=True) and _settings(world).get("defaultClient") == "Root":
        require(world, "root" in store_of(world).users.get(f"{NAME}-client", ()), "the client Secret is locked out")


def _opens_safely(world):
    if not _settings(world).get("enabled") or world.server.list(Kind.POD, NAMESPACE, labels=f"{SERVING}={TRUE}"):
        return
    store = store_of(world)
    if world.record.is_guest and not store.enabled:  # the old members serve the same data without a login
        is_reported = "enable authentication" in str(world.status["plan"]["blocked"])
        require(world, is_reported or world.record.adoption.is_cancelled, "authentication waits, and nothing says so")
        return
    revoked = store.users.keys() - named_users(world) - {"root", f"{NAME}-client", BY_HAND}
    require(world, store.enabled and not revoked, f"clients get in, with authentication {store.enabled}, and {revoked}")
