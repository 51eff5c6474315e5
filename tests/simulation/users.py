"""Scenarios with authentication: enabling, rotating and revoking, also across restores."""

from dataclasses import replace
from datetime import timedelta

from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd import auth
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import ROTATE
from tests.simulation import events, in_place, outcomes, restore_requests, rollbacks, triggers
from tests.simulation.auth_invariants import BY_HAND, named_users, secrets_of_users, store_of
from tests.simulation.auth_store import KEY, AuthCall, common_name
from tests.simulation.invariants import require
from tests.simulation.scenario import NAME, NAMESPACE, Event, Scenario, spec

_ON = {"auth": {"enabled": True, "defaultClient": "Root"}}
_SERVING = triggers.receives_traffic(3)
_DRIFT_NOTICED = timedelta(seconds=75)


def _create(world, name, method="Certificate", **fields):
    permissions = [{"prefix": f"/{name}/", "access": "ReadWrite"}]
    body = {"metadata": {"name": name}, "spec": {"clusterName": NAME, "method": method, "permissions": permissions}}
    world.server.create(Kind.USER, NAMESPACE, body | {"spec": body["spec"] | fields})


def _two_users(world):
    _create(world, "cart")
    _create(world, "shop", "Password")


def _etcdctl(world, *changes):
    for change in changes:
        AuthCall(change).apply(world.etcd, world.etcd.leaders[0])


def _ready(world):
    """Return whether the status has all EtcdUsers as ready, with nothing left to do."""
    found = world.status.get("auth", {})
    ready = {each["name"] for each in found.get("users", ()) if each["reason"] == "Ready"}
    return triggers.settled(world) and found.get("enabled", False) and ready == secrets_of_users(world).keys()


def _rotate(*, when):
    patch = {"metadata": {"annotations": {ROTATE: "1"}}}
    return Event("a rotation is requested", when, lambda world: world.server.patch(Kind.USER, NAMESPACE, "shop", patch))


def _back_up(world):
    restore_requests.create_store(world)
    restore_requests.back_up(when=_ready).do(world)
    users = [(put.key, put.value) for put in world.etcd.leaders[0].data.log.puts if put.key == KEY][-1]
    world.nodes.store = replace(world.nodes.store, latest=(*world.nodes.store.latest, users))


def _users(*names, previous=0, others=(), then=outcomes.healthy(3)):  # noqa: B008 - it has no state
    """Return a check that exactly these EtcdUsers work, each only for its prefix, beside `previous` earlier logins."""

    def end(world):
        then(world)
        store, secrets = store_of(world), secrets_of_users(world)
        require(world, _ready(world) and set(secrets) == set(names), f"the status is {world.status.get('auth')}")
        for name, data in secrets.items():
            user = data["username"]
            logs_in = store.passwords[user] == data.get("password")
            logs_in &= common_name(data["tls.crt"].encode()) == ("" if "password" in data else user)
            confined = store.allows(user, f"/{name}/a".encode()) and not store.allows(user, f"/{name}s".encode())
            require(world, logs_in and confined and "next-username" not in data, f"{user} is wrong in {store}")
        # A late request may create a user again, without a role.
        working = {name for name, roles in store.users.items() if roles}
        require(world, working == named_users(world) | {"root", f"{NAME}-client", *others}, f"the users are {working}")
        require(world, len(named_users(world)) == len(names) + previous, f"the Secrets name {named_users(world)}")
        roles = {f"etcd-operator.dev/{name}" for name in (*names, "_default-client")} | set(others)
        require(world, set(store.roles) == roles, f"the roles are {set(store.roles)}")

    return end


def _scenario(name, end, *script, after=1, change=_ON):
    return Scenario(name, end, spec(change), script, _two_users, after, _DRIFT_NOTICED)


def _own_user(world):
    _etcdctl(
        world, auth.AddUser(BY_HAND, "secret"), auth.AddRole(BY_HAND), auth.SetRole(BY_HAND, BY_HAND, granted=True)
    )


def _drift(world):
    everything = auth.SetPermission("etcd-operator.dev/cart", auth.on_prefix("/", write=True), granted=True)
    root = auth.SetRole(secrets_of_users(world)["shop"]["username"], "root", granted=True)
    _etcdctl(world, everything, root, auth.SetEnabled(enabled=False))


def _unlabel(world):
    world.server.patch(Kind.SECRET, NAMESPACE, "shop-etcd-user", {"metadata": {"labels": None}})


def _enable_by_hand(world):
    _etcdctl(world, auth.AddUser("root", "secret"), auth.SetRole("root", "root", granted=True))
    _etcdctl(world, auth.SetEnabled(enabled=True))


def _keeps_its_endpoints(world):
    reasons = [each["reason"] for each in world.status["plan"]["blocked"]]
    require(world, reasons == [BlockReason.REJECTED_BY_ETCD], f"the status reports {reasons}")
    require(world, _SERVING(world) and world.write(b"last", b"1"), "clients don't reach all members")
    require(world, world.status["phase"] == "Running", f"the phase is {world.status['phase']}")


def _forbid(kinds):
    def do(world):
        world.server.forbidden = frozenset(kinds)

    return do


def _nothing_is_revoked(world):
    outcomes.blocked(BlockReason.REJECTED_BY_KUBERNETES)(world)
    require(world, named_users(world) <= store_of(world).users.keys() and _SERVING(world), "users are locked out")


def _is_rotating(world):
    return "next-username" in secrets_of_users(world)["shop"]


def _has_rotated(world):
    return _ready(world) and "previous-usernames" in secrets_of_users(world)["shop"]


def _is_revoked(world):
    return _ready(world) and "etcd-operator.dev/cart" not in store_of(world).roles


_BOTH = ("cart", "shop")
_REVOKE = events.delete(Kind.USER, events.fixed("cart"), when=_ready)

ALL = (
    _scenario("users: a cluster is created with authentication", _users(*_BOTH), after=0),
    _scenario(
        "users: authentication is enabled on a running cluster",
        _users(*_BOTH, others=(BY_HAND,)),
        Event("someone creates a user", _SERVING, _own_user),
        events.change("authentication is enabled", _ON, when=triggers.settled),
        after=2,
        change=None,
    ),
    _scenario("users: credentials are rotated", _users(*_BOTH, previous=1), _rotate(when=_ready)),
    _scenario(
        "users: the overlap of a rotation ends",
        _users(*_BOTH),
        _rotate(when=_ready),
        events.time_passes(2, when=_has_rotated),
        after=2,
    ),
    _scenario(
        "users: a member is lost during a rotation",
        _users(*_BOTH, previous=1, then=outcomes.replaced(1)),
        _rotate(when=_ready),
        events.delete_with_claims(0, when=_is_rotating),
        after=2,
    ),
    _scenario(
        "users: a member is lost while authentication is enabled",
        _users(*_BOTH, then=outcomes.replaced(1)),
        events.change("authentication is enabled", _ON, when=triggers.settled),
        events.delete_with_claims(0, when=lambda world: "root" in store_of(world).users),
        after=2,
        change=None,
    ),
    _scenario("users: an EtcdUser is deleted", _users("shop"), _REVOKE),
    _scenario(
        "users: a Secret is deleted",
        _users(*_BOTH),
        events.delete(Kind.SECRET, events.fixed("shop-etcd-user"), when=_ready),
    ),
    _scenario("users: a Secret loses its labels", _users(*_BOTH), Event("someone removes them", _ready, _unlabel)),
    _scenario("users: changes by hand are undone", _users(*_BOTH), Event("someone uses etcdctl", _ready, _drift)),
    _scenario(
        "users: EtcdUsers can't be read",
        _nothing_is_revoked,
        Event("the operator may not read EtcdUsers", _ready, _forbid({Kind.USER})),
        events.delete_pods(0, 1, 2, when=triggers.at_once),
        after=3,
    ),
    _scenario(
        "users: a restore brings back a revoked user",
        _users("shop", "late", then=in_place.restored(3)),
        Event("a backup is taken", _ready, _back_up),
        _REVOKE,
        Event("another EtcdUser is created", _is_revoked, lambda world: _create(world, "late", "Password")),
        restore_requests.apply(restore_requests.backup, when=_ready),
        after=4,
    ),
    _scenario(
        "users: a rollback brings back a revoked user",
        _users("shop", then=outcomes.replaced(0)),
        rollbacks.copy_volumes(when=lambda world: _ready(world) and triggers.connected_long_enough(world)),
        _REVOKE,
        rollbacks.put_back(3, when=lambda world: _is_revoked(world) and rollbacks.has_seen_more(world)),
        rollbacks.accept(),
        after=4,
    ),
    *(
        Scenario(
            f"users: authentication is enabled by hand with tls.client {mode}",
            _keeps_its_endpoints,
            spec({"tls": {"client": mode}}),
            (
                Event("someone enables it", triggers.settled, _enable_by_hand),
                events.delete_pods(0, 1, 2, when=_SERVING),
            ),
            disturbed_after=2,
        )
        for mode in ("Server", "Off")
    ),
)
