"""Scenarios in which the TLS modes of a running cluster change."""

from datetime import timedelta

from etcd_operator.api.certificates import REQUIRE_CERTIFICATES
from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from tests.simulation import events, lockouts, outcomes, rotations, triggers
from tests.simulation.actual_state import actual_state
from tests.simulation.invariants import require
from tests.simulation.kubernetes import secret_data
from tests.simulation.scenario import NAME, NAMESPACE, Event, Scenario, spec

PLAIN = {"client": "Disabled", "peer": "Disabled"}
BOTH = {"client": "Mutual", "peer": "Mutual", "allowPlaintext": True}
MUTUAL = {"client": "Mutual", "peer": "Mutual", "allowPlaintext": None}
_SERVER, _PLAIN_PEERS = {"client": "Server"}, {"peer": "Disabled"}


def stage(world):
    """Return `status.tls`."""
    return world.status.get("tls", {})


def needs_confirmation(world):
    """Return whether the status asks the user to confirm that applications have certificates."""
    return any(each["reason"] == "TLSChangeWaiting" for each in world.status.get("warnings", ()))


def confirm(world):
    """Run the command that the warning prints."""
    message = next(each["message"] for each in world.status["warnings"] if each["reason"] == "TLSChangeWaiting")
    value = message.partition(f"{REQUIRE_CERTIFICATES}=")[2]
    world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, {"metadata": {"annotations": {REQUIRE_CERTIFICATES: value}}})


def has_its_modes(world):
    """Require that the processes, etcd's list and the Secrets are as `spec.tls` says, and that nothing is left over."""
    tls = world.cluster["spec"]["tls"]
    encrypts, verifies, peers = (
        tls["client"] in {"Mutual", "Server"},
        tls["client"] == "Mutual",
        tls["peer"] in {"Mutual", "Adopted"},
    )
    schemes = {"https"} | ({"http"} if tls.get("allowPlaintext") else set()) if encrypts else {"http"}
    for one in (each for each in world.etcd.processes.values() if not each.is_old):
        found = (
            set(one.client_schemes),
            bool(one.client_trust),
            bool(one.peer_trust),
            one.peer_url.startswith("https"),
        )
        require(world, found == (schemes, verifies, peers, peers), f"{one.member} runs with {found}")
        require(world, one.listed.peer_urls == (one.peer_url,), f"etcd lists {one.listed}")
        keys = secret_data(world.server, NAMESPACE, one.member).keys()
        require(world, ("peer.key" in keys, "server.key" in keys) == (peers, encrypts), f"{one.member} has {keys}")
    client = secret_data(world.server, NAMESPACE, f"{NAME}-client")
    found = (client["endpoints"].startswith(b"https"), "ca.crt" in client, "tls.key" in client)
    keeps = tls["client"] == "Server" and "tls.key" in client
    require(world, found == (encrypts, encrypts, verifies or keeps), f"the client Secret has {sorted(client)}")
    require(world, world.status["endpoints"].encode() == client["endpoints"], "the status has other endpoints")


def _changed(members=3, *, pods=None, end=None):
    """Return a check: the cluster is healthy and has its modes. Each member has had `pods` Pods at most."""

    def check(world):
        (end or outcomes.healthy(members))(world)
        has_its_modes(world)
        born = [int(pod["metadata"]["uid"].rpartition("-")[2]) for pod in world.server.list(Kind.POD)]
        require(world, pods is None or max(born) <= pods, f"the members have had {born} Pods")

    return check


def _stays(key, value, *, reason=None):
    def check(world):
        require(world, stage(world)[key] == value, f"the stage is {stage(world)}")
        if reason:
            outcomes.blocked(reason)(world)
        require(world, world.write(b"still", b"serves"), "clients can't write")

    return check


def _always(world):
    """After a power cut now, at most one member would listen on another scheme than etcd lists."""
    lockouts.nobody_is_locked_out(world)
    for leader in world.etcd.leaders if stage(world) else ():
        saved = stage(world)
        wrong = [
            each.name
            for each in leader.data.log.members
            if each.name
            and each.peer_urls[0].startswith("https")
            != (saved["peer"] == "Mutual" or each.name in saved.get("https", ()))
        ]
        require(world, len(wrong) <= 1, f"{wrong} would start with another scheme than etcd lists")


def _set(tls, *, when=triggers.settled, **more):
    return events.change(f"spec.tls gets {tls}", {"tls": tls, **more}, when=when)


def _first(tls, members=3, **more):
    return _set(tls, when=triggers.receives_traffic(members), **more)


def _scenario(name, end, tls, *script, disturbed=None, **change):
    after = len(script) + 1 if disturbed is None else disturbed
    # After a restart, etcd adds no member for five seconds.
    how = {"disturbed_after": after, "always": _always, "settle_time": timedelta(seconds=7 * ("replicas" in name))}
    return Scenario(f"TLS: {name}", end, spec({"tls": tls, **change}), script, **how)


def _has(key, value):
    return lambda world: stage(world).get(key) == value


def _on_https(count):
    return lambda world: stage(world)["peer"] == "Prepared" and len(stage(world).get("https", ())) == count


def _one_is_misplaced(world):
    """Return whether the stage gives a member another scheme than etcd lists, and its Pod is gone."""
    listed = {each.name: each.peer_urls[0] for leader in world.etcd.leaders for each in leader.data.log.members}
    wrong = (name for name, url in listed.items() if url.startswith("https") != (name in stage(world).get("https", ())))
    return stage(world)["peer"] == "Prepared" and any(not actual_state(world).runs(name) for name in wrong)


def _power_cut(members, when):
    """Every Pod is lost at once, and comes back in the saved stage."""
    return events.delete_pods(*range(members), when=when)


_CONFIRM = Event("a user confirms that applications have certificates", needs_confirmation, confirm)
_ENCRYPT_PEERS = _first({"peer": "Mutual"})
_BALANCER = {"service": {"type": "LoadBalancer"}}

DIRECTIONS = (
    _scenario("peers are encrypted", _changed(), _PLAIN_PEERS, _ENCRYPT_PEERS, disturbed=1),
    _scenario("peers stop encrypting", _changed(), {}, _first(_PLAIN_PEERS), disturbed=1),
    _scenario("peers are encrypted with two restarts each", _changed(pods=3), _PLAIN_PEERS, _ENCRYPT_PEERS),
    _scenario("from plaintext to Mutual", _changed(), PLAIN, _first(BOTH), _set(MUTUAL), disturbed=1),
    _scenario("from plaintext to Mutual with three restarts each", _changed(pods=4), PLAIN, _first(BOTH), _set(MUTUAL)),
    _scenario("from Mutual to plaintext", _changed(), {}, _first(BOTH), _set(PLAIN), disturbed=1),
    _scenario("from Server to Mutual", _changed(), _SERVER, _first(MUTUAL), _CONFIRM, disturbed=1),
    _scenario("from Mutual to Server", _changed(), {}, _first(_SERVER), disturbed=1),
    _scenario("from plaintext to Server and back", _changed(), PLAIN, _first(BOTH | _SERVER), _set(PLAIN)),
    _scenario(
        "a single member goes to Mutual and back",
        *(_changed(1), PLAIN, _first(BOTH, 1), _set(MUTUAL), _set(BOTH), _set(PLAIN)),
        replicas=1,
        disturbed=1,
    ),
    _scenario("five members go to Mutual", _changed(5), PLAIN, _first(BOTH, 5), replicas=5),
)

_STAGES = {
    "when the members get certificates": _has("peer", "Prepared"),
    **{f"with {count} on https": _on_https(count) for count in (1, 2)},
    "before a URL is updated": _one_is_misplaced,
}
_WAYS = (("to Mutual", PLAIN, BOTH), ("to plaintext", BOTH, PLAIN))

INTERRUPTED = (
    *(
        _scenario(f"a power cut on the way {way}, {moment}", _changed(), old, _first(new), _power_cut(3, when))
        for way, old, new in _WAYS
        for moment, when in (
            *_STAGES.items(),
            ("while plaintext is announced", _has("announced", "Disabled")),
            ("in the last stage", _has("peer", new["peer"])),
        )
    ),
    *(
        _scenario(f"the way {way} is taken back {moment}", _changed(), old, _first(new), _set(old, when=when))
        for way, old, new in _WAYS
        for moment, when in _STAGES.items()
    ),
    *(
        _scenario(
            f"member {number} loses its volume on the way {way}",
            *(_changed(end=outcomes.replaced(1)), old, _first(new)),
            events.delete_with_claims(number, when=_on_https(2)),
        )
        for way, old, new in _WAYS
        for number in range(3)
    ),
    *(
        _scenario(
            f"the cluster has {count} replicas on the way {way}",
            *(_changed(count or 3), old, _first(new), _set({}, when=_on_https(2), replicas=count)),
            *(() if count else (_set({}, replicas=3),)),
        )
        for way, old, new in _WAYS
        for count in (0, 1, 5)
    ),
    _scenario(
        "the stage is lost from the status",
        *(_changed(), PLAIN, _first(BOTH), events.wipe_status("tls", when=_on_https(2))),
    ),
    _scenario(
        "the stage is lost in hibernation, after the spec has changed",
        *(_changed(), PLAIN, _first({}, replicas=0), _set(BOTH), events.wipe_status("tls", when=triggers.settled)),
        _set({}, replicas=3),
    ),
    _scenario(
        "a rotation waits for the change, and TLS comes back with the rotated CAs",
        *(_changed(1), PLAIN, _first(BOTH, 1), rotations.rotate(when=_on_https(1)), rotations.CONFIRM),
        Event("the application ends", rotations.is_over, lambda world: lockouts.forget(world, "application")),
        *(_set(PLAIN), _set(BOTH)),
        replicas=1,
    ),
)

GUARDED = (
    _scenario("Mutual waits for the confirmation", _stays("client", "Server"), _SERVER, _first(MUTUAL)),
    _scenario(
        "members stay Mutual while authentication is enabled",
        _stays("client", "Mutual", reason=BlockReason.TLS_CHANGE_REJECTED),
        *({}, _first(_SERVER, auth=None)),
        auth={"enabled": True, "defaultClient": "Root"},
    ),
    _scenario(
        "one edit asks for Mutual, authentication and a load balancer",
        *(_changed(), _SERVER, _first(MUTUAL, auth={"enabled": True, "defaultClient": "Root"}, **_BALANCER), _CONFIRM),
        disturbed=2,
    ),
    _scenario(
        "one edit asks for Server and for ClusterIP",
        _changed(),
        {},
        _first(_SERVER, service=None),
        disturbed=1,
        **_BALANCER,
    ),
    _scenario(
        "members stay Mutual behind a Service that a user has exposed",
        _stays("client", "Mutual", reason=BlockReason.TLS_CHANGE_REJECTED),
        {},
        events.edit(Kind.SERVICE, events.fixed(NAME), {"type": "NodePort"}, when=triggers.receives_traffic(3)),
        _set(_SERVER),
    ),
)

ALL = (*DIRECTIONS, *INTERRUPTED, *GUARDED)

LEFT_OUT = frozenset(each.name for each in INTERRUPTED if "power cut" not in each.name or "URL" not in each.name)
"""`make test` has no time for these."""
