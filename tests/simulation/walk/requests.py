"""What users ask for. An action returns False if it changes nothing."""

import base64
import json
import re
from dataclasses import replace

import yaml

from etcd_operator.api.certificates import RETIRE_CA, ROTATE_CA
from etcd_operator.etcd.versions import NEWEST
from etcd_operator.observe import parse
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import ACCEPT_ROLLBACK, DEFRAGMENT, PASSWORD_FOR, REPLACE, ROTATE, USER
from tests.simulation import (
    events,
    lockouts,
    offered_secrets,
    own_certificates,
    restore_requests,
    rotations,
    seals,
    streamer,
    tls_modes,
    users,
    volume_changes,
)
from tests.simulation.actual_state import actual_state
from tests.simulation.changes import Remove
from tests.simulation.kubernetes import merged, secret_data
from tests.simulation.restore_pods import LATEST_PATH, SECOND, SECOND_PATH
from tests.simulation.scenario import NAME, NAMESPACE
from tests.simulation.services import TAKEN_PORT
from tests.simulation.storage import STANDARD
from tests.simulation.triggers import at_once
from tests.simulation.walk import truth
from tests.simulation.walk.actions import action
from tests.spec import backup_settings, maintenance_settings

MAINTENANCE = {"on": maintenance_settings(), "no repair": maintenance_settings(replaceCorrupt=False), "off": None}
AUTH = {"enabled": True, "defaultClient": "Root"}
TLS_MODES = {
    "plain": tls_modes.PLAIN,
    "both": tls_modes.BOTH,
    "mutual": tls_modes.MUTUAL,
    "server": {"client": "Server"},
    "plain peers": {"peer": "Disabled"},
}
SERVICES = {
    "none": None,
    "balancer": {"type": "LoadBalancer", "labels": {"team": "shop"}, "annotations": {"example.com/internal": "true"}},
    "class": {"type": "LoadBalancer", "loadBalancerClass": "example.com/internal", "ipFamilyPolicy": "PreferDualStack"},
    "port": {"type": "NodePort", "nodePort": 30379, "ipFamilyPolicy": "SingleStack", "ipFamilies": ["IPv6"]},
    "taken port": {"type": "NodePort", "nodePort": TAKEN_PORT},
}


def release(version):
    """Return the newest release of a minor version such as "3.6". A whole version stays as it is."""
    return version if version.count(".") > 1 else str(NEWEST[int(version.removeprefix("3."))])


def change(cluster, part):
    """Change the spec, and return whether it is different now."""
    body = cluster.world.cluster
    if body is None or (after := merged(body["spec"], part)) == body["spec"] or not _fits_its_modes(after):
        return False
    if "adopt" in after.get("bootstrap", {}) and not _fits_its_adoption(body, after):
        return False
    cluster.world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, {"spec": part})
    return True


def _fits_its_modes(spec):
    """Return whether the CRD accepts the spec with its TLS modes."""
    modes = spec["tls"]
    if spec.get("service", {}).get("type", "ClusterIP") != "ClusterIP" and (
        modes["client"] != "Mutual" or modes.get("allowPlaintext")
    ):
        return False
    has_own = "clientCASecretName" in modes or "serverSecretName" in modes
    return ("auth" not in spec or modes["client"] == "Mutual") and not (has_own and modes["client"] == "Disabled")


def _fits_its_adoption(body, spec):
    """Return whether the CRD accepts this new spec with `bootstrap.adopt`."""
    phase = body.get("status", {}).get("adoption", {}).get("phase", "Checking")
    may_resize = phase in {"Checking", "Securing", "Complete"} and spec["replicas"] >= 3
    return spec["tls"]["peer"] == "Adopted" and (may_resize or spec["replicas"] == body["spec"]["replicas"])


def annotate(cluster, key, value):
    """Annotate the EtcdCluster, and return whether there is one."""
    if cluster.world.cluster is None:
        return False
    cluster.world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, {"metadata": {"annotations": {key: value}}})
    return True


def apply_restore(cluster, spec):
    """Create and return an EtcdRestore with this spec, the defaults and a new name."""
    assert not {"claimName", "orNewer"} <= spec.get("volumes", {}).keys(), "the CRD rejects this"
    defaults = {"paused": False, "stopFirst": False, "acceptCorrupt": False, "clusterName": NAME}
    body = {"metadata": {"name": f"restore-{cluster.next_number()}"}, "spec": defaults | spec}
    where = spec.get("backup", {}).get("target") or spec.get("volumes", {}).get("orNewer")
    if where is not None and where["path"] not in {streamer.FOLDER, LATEST_PATH, SECOND_PATH}:
        _choose_moment(cluster.world, where["path"], or_backup="volumes" in spec)
    return cluster.world.server.create(Kind.RESTORE, NAMESPACE, body)


def _choose_moment(world, folder, *, or_backup):
    """Keep what the change stream in this folder has now, unless a search would find a newer backup."""
    store = world.nodes.store
    is_there = streamer.has_base(world.nodes) and folder.endswith(store.stream.owner)
    if is_there and or_backup and (store.latest_in, store.latest_of) == (folder, world.lineage.cluster_id):
        is_there = store.stream.cluster_id == store.latest_of and len(store.stream.keys) >= len(store.latest)
    world.nodes.store = replace(store, moment=store.stream if is_there else None)


@action(0, 1, 1, 3, 3, 5, weight=5)
def replicas(cluster, count):
    return change(cluster, {"replicas": count})


@action("3.5", "3.6", "3.7", "3.5.99", "3.6.99", "3.7.99", weight=2)
def version(cluster, text):
    return change(cluster, {"version": release(text)})


@action(5000, 6000)
def setting(cluster, count):
    return change(cluster, {"etcd": {"snapshotCount": count}})


@action("2Gi")
def quota(cluster, size):
    return change(cluster, {"etcd": {"quota": size}})


@action(volume_changes.FAST, volume_changes.GROWING)
def storage(cluster, class_name):
    """Ask for another StorageClass, and allow that members are replaced for it."""
    return change(cluster, {"storage": {"storageClassName": class_name, "resize": "Replace"}})


@action("16Gi")
def volume_size(cluster, size):
    return change(cluster, {"storage": {"size": size}})


@action()
def allow_expansion(cluster):
    """An administrator lets the volumes of the default StorageClass grow."""
    cluster.world.server.patch(Kind.STORAGE_CLASS, "", STANDARD, {"allowVolumeExpansion": True})


@action()
def replace_volumes(cluster):
    return change(cluster, {"storage": {"resize": "Replace"}})


@action("Retain", "Delete")
def when_scaled(cluster, policy):
    return change(cluster, {"storage": {"whenScaled": policy}})


@action("Delete", "Retain")
def when_deleted(cluster, policy):
    return change(cluster, {"storage": {"whenDeleted": policy}})


@action(True, True, False, None)
def safe_to_evict(cluster, allowed):
    """Set `pod.safeToEvict`. The first member's PersistentVolume says that it is a network disk."""
    server = cluster.world.server
    claim = cluster.world.members and server.find(Kind.CLAIM, NAMESPACE, cluster.world.members[0])
    if claim and (name := claim["spec"].get("volumeName")) and not server.find(Kind.VOLUME, "", name):
        server.create(Kind.VOLUME, "", {"metadata": {"name": name}, "spec": {"csi": {"driver": "disks"}}})
    return change(cluster, {"pod": {"safeToEvict": allowed}})


@action(True, True, False)
def pause(cluster, paused):
    return change(cluster, {"paused": paused})


@action(*MAINTENANCE, weight=2)
def maintenance(cluster, kind):
    return change(cluster, {"maintenance": MAINTENANCE[kind]})


@action(True, False)
def schedule(cluster, hourly):
    return change(cluster, {"backup": backup_settings(restoreTest="Never") if hourly else None})


@action(True, True, True, False, weight=3)
def stream(cluster, enabled):
    settings = backup_settings(restoreTest="Never", continuous={})
    has_backups = cluster.world.cluster is not None and "backup" in cluster.world.cluster["spec"]
    return (enabled or has_backups) and change(cluster, {"backup": settings if enabled else {"continuous": None}})


@action(True, True, False, weight=2)
def second_store(cluster, enabled):
    settings = backup_settings(
        restoreTest="Never", secondary={"storeName": SECOND, "schedule": "30 * * * *", "restoreTest": "Never"}
    )
    has_backups = cluster.world.cluster is not None and "backup" in cluster.world.cluster["spec"]
    return (enabled or has_backups) and change(cluster, {"backup": settings if enabled else {"secondary": None}})


@action(True, True, False, weight=2)
def auth(cluster, enabled):
    return change(cluster, {"auth": AUTH | {"enabled": enabled}})


@action("add cart", "add shop", "add shop", "delete cart", "delete shop", "rotate shop", "secret shop", weight=3)
def user(cluster, what):
    """Add, delete or rotate an EtcdUser, or delete its Secret. "shop" has a password, and "cart" a certificate."""
    (verb, name), server = what.split(), cluster.world.server
    kind, target = (Kind.SECRET, f"{name}-etcd-user") if verb == "secret" else (Kind.USER, name)
    if (server.find(kind, NAMESPACE, target) is None) != (verb == "add"):
        return False
    if verb == "add":
        users._create(cluster.world, name, "Password" if name == "shop" else "Certificate")  # noqa: SLF001
    elif verb == "rotate":
        server.patch(kind, NAMESPACE, name, {"metadata": {"annotations": {ROTATE: str(cluster.next_number())}}})
    else:
        server.delete(kind, NAMESPACE, target)
    return True


@action("new", "new", "new", "unlabelled", "deleted", weight=2)
def password(cluster, what):
    """Write or delete the Secret with the password of the EtcdUser "audit", which is added if it is missing."""
    server, name = cluster.world.server, "audit-password"
    if server.find(Kind.USER, NAMESPACE, "audit") is None:
        users._create(cluster.world, "audit", "Password", passwordSecretName=name, readAllKeys=True)  # noqa: SLF001
    if server.find(Kind.SECRET, NAMESPACE, name) is not None:
        server.delete(Kind.SECRET, NAMESPACE, name)
    if what != "deleted":
        about = {"name": name, "labels": {PASSWORD_FOR: "audit"} if what == "new" else {}}
        value = base64.b64encode(f"{what} password {cluster.next_number()}\n".encode()).decode()
        server.create(Kind.SECRET, NAMESPACE, {"metadata": about, "data": {"password": value}})
    return True


@action(weight=2)
def offer_secrets(cluster):
    """Replace the client CA and the users' Secrets with an export. A sealed cluster gets another CA."""
    world = cluster.world
    users = [body for body in world.server.list(Kind.SECRET, NAMESPACE) if USER in body["metadata"].get("labels", {})]
    if not world.bootstrapped or not secret_data(world.server, NAMESPACE, rotations.CLIENT_CA):
        return False
    owners = {each["metadata"]["uid"] for each in world.server.list(Kind.USER)}
    names = (each["metadata"]["name"] for each in users if parse.meta(each).owner in owners)
    for name in (rotations.CLIENT_CA, *names):
        offered_secrets.offer(world, name, secret_data(world.server, NAMESPACE, name))
    if world.status["plan"]["action"] == "Sealed" and not world.etcd.processes:
        offered_secrets.offer_ca(world)
        lockouts.forget(world, "application")
    return True


@action(*SERVICES, weight=2)
def service(cluster, kind):
    """Replace `spec.service`. A Service that is reachable from outside comes with a NetworkPolicy."""
    fields = dict.fromkeys(key for each in SERVICES.values() for key in each or ())
    return change(
        cluster, {"service": SERVICES[kind] and fields | SERVICES[kind], "networkPolicy": SERVICES[kind] and {}}
    )


@action()
def delete_service(cluster):
    """Delete the client Service."""
    if cluster.world.server.find(Kind.SERVICE, NAMESPACE, NAME) is None:
        return False
    cluster.world.server.delete(Kind.SERVICE, NAMESPACE, NAME)
    return True


@action(weight=2)
def rotate(cluster):
    """Ask for new CAs. From now on, kubelets refresh Secrets only when a Pod changes."""
    cluster.world.nodes.lazy_mounts = True
    return annotate(cluster, ROTATE_CA, str(cluster.next_number()))


@action()
def confirm(cluster):
    """Confirm that applications have loaded the new CAs."""
    rotation = rotations.rotation(cluster.world)
    return bool(rotation.get("needsConfirmation")) and annotate(cluster, RETIRE_CA, rotation["id"])


@action(*TLS_MODES, weight=2)
def tls(cluster, modes):
    """Change the TLS modes, in any order. The CRD lets that happen once the cluster has started."""
    return "clusterID" in cluster.world.status and change(cluster, {"tls": TLS_MODES[modes]})


@action()
def require_certificates(cluster):
    """Confirm that applications have client certificates."""
    return tls_modes.needs_confirmation(cluster.world) and tls_modes.confirm(cluster.world)


@action("own", "own", None)
def own_ca(cluster, secret):
    return change(cluster, {"tls": {"clientCASecretName": secret}})


@action("server", "server", None)
def own_server(cluster, secret):
    return change(cluster, {"tls": {"serverSecretName": secret}})


@action("readable", "another identifier", "byte order mark", "cut off")
def renew(cluster, how):
    """Write the Secrets of the user's CA and server certificate again, with the same keys."""
    root, *pairs = own_certificates.renewals(another_identifier=how == "another identifier")
    spoil = {"byte order mark": own_certificates.with_mark, "cut off": own_certificates.cut_off}.get(how)
    for name, pair in zip(("own", "server"), pairs, strict=True):
        own_certificates._write(spoil(pair) if spoil else pair, root, name=name)(cluster.world)  # noqa: SLF001


@action(weight=2)
def defragment(cluster):
    return annotate(cluster, DEFRAGMENT, str(cluster.next_number()))


@action(0, 1, 2, None, weight=2)
def replace_member(cluster, number):
    """Ask for the replacement of a voter, or withdraw the request."""
    voters = cluster.world.record.voters
    return bool(voters) and annotate(cluster, REPLACE, None if number is None else voters[number % len(voters)])


@action(True, True, False, weight=2)
def rebalance(cluster, enabled):
    present = (cluster.world.cluster or {"spec": {}})["spec"].get("maintenance") or maintenance_settings()
    return change(cluster, {"maintenance": present | {"rebalance": enabled}})


@action("prod", SECOND)
def backup(cluster, store="prod"):
    """Save a backup, and create its EtcdBackup. The store keeps one, so it doesn't change during a restore."""
    world = cluster.world
    is_ready = world.record.accepts_clients and not world.record.rolled_back and actual_state(world).agreed
    if not is_ready or world.record.in_place or truth.open_restores(world):
        return False
    if store == SECOND and "secondary" not in world.cluster["spec"].get("backup", {}):
        return False
    path = world.nodes.store.named(store).latest_path
    log = world.etcd.leaders[0].data.log
    uid, keys = world.cluster["metadata"]["uid"], tuple((put.key, put.value) for put in log.puts)
    where = {"latest_of": world.lineage.cluster_id, "latest_in": f"{NAMESPACE}/{NAME}/{uid}"}
    world.nodes.store = world.nodes.store.changed(store, latest=keys, **where)
    for older in world.server.list(Kind.BACKUP, fields=f"status.path={path}"):
        world.server.delete(Kind.BACKUP, NAMESPACE, older["metadata"]["name"])
    name = f"backup-{cluster.next_number()}"
    body = {
        "metadata": {"name": name},
        "spec": {"clusterName": NAME} | ({"storeName": store} if store == SECOND else {}),
    }
    saved = {"phase": "Complete", "storeName": store, "path": path, "clusterID": world.lineage.cluster_id}
    created = world.server.create(Kind.BACKUP, NAMESPACE, body)["metadata"]["creationTimestamp"]
    status = saved | {"revision": log.revision, "createdAt": created, "clusterUID": uid}
    status |= {"afterRollback": world.record.accepted_rollback}
    world.server.patch(Kind.BACKUP, NAMESPACE, name, {"status": status}, status=True)
    return True


@action(
    "backup",
    "backup",
    "backup first",
    "backup paused",
    "volumes",
    "undo",
    "printed",
    "fromNewest",
    "fromSecondary",
    "stream",
    "time",
    0,
    1,
    2,
    weight=4,
)
def restore(cluster, source):
    """Apply an EtcdRestore.

    The source is the backup, the change stream up to its end or an earlier "time", the cluster's own volumes, those of
    the first cluster ("undo"), what the status prints, or the volume of the member with this number, despite alarms.
    """
    world, own = cluster.world, cluster.world.lineage.cluster_id
    if source in {"printed", "fromNewest", "fromSecondary"}:
        printed = world.status.get("recovery", {}).get("fromVolumes" if source == "printed" else source)
        printed = None if source == "fromNewest" and truth.open_restores(world) else printed
        return printed is not None and apply_restore(cluster, yaml.safe_load(printed)["spec"])
    if not own or not (members := world.record.all_members):
        return False
    if source in {"stream", "time"}:  # the store keeps one chosen moment, so it doesn't change during a restore
        is_free = streamer.has_base(world.nodes) and not world.record.in_place and not truth.open_restores(world)
        return is_free and apply_restore(cluster, {"clusterID": own} | getattr(restore_requests, source)(world))
    if isinstance(source, int):
        named = {"clusterID": own, "claimName": members[source % len(members)]}
        return apply_restore(cluster, {"clusterID": own, "volumes": named, "acceptCorrupt": True})
    if source.startswith("backup"):
        how = {"clusterID": own, "paused": "paused" in source, "stopFirst": "first" in source}
        return world.nodes.store.latest is not None and apply_restore(cluster, how | restore_requests.backup(world))
    found = restore_requests.volumes(world) if source == "undo" else {"volumes": {"clusterID": own}}
    return apply_restore(cluster, {"clusterID": own} | found)


@action("confirmed", "confirmed", "planned", weight=2)
def revert(cluster, how):
    """Apply an EtcdRevert."""
    if "clusterID" not in cluster.world.status:
        return False
    cluster.reverts.apply(cluster.world, confirmed=how == "confirmed")
    return True


@action("confirmed", "deleted", "applied again", "status lost", "job deleted", "pod deleted", "pod killed")
def reverts(cluster, what):
    """Let something happen to the EtcdReverts."""
    return cluster.reverts.meddle(what)


def _change_restores(cluster, part):
    found = [body for body in truth.open_restores(cluster.world) if merged(body["spec"], part) != body["spec"]]
    for body in found:
        cluster.world.server.patch(Kind.RESTORE, NAMESPACE, body["metadata"]["name"], {"spec": part})
    return bool(found)


@action()
def resume(cluster):
    """Resume the paused EtcdRestores."""
    return _change_restores(cluster, {"paused": False})


@action()
def stopped_nodes(cluster):
    """List the nodes that are switched off in each EtcdRestore."""
    nodes = cluster.world.nodes
    off = sorted(name for name in nodes.silent if nodes.power[name].name == "OFF")
    return bool(off) and _change_restores(cluster, {"stoppedNodes": off})


@action()
def skip(cluster):
    """Run the printed command with which an EtcdRestore continues without a copy of the data."""
    messages = " ".join(each["message"] for each in cluster.blockers)
    found = re.search(r"""patch etcdrestore \S+ --type=merge -p '({"spec":{"skip.*?)'""", messages)
    return found is not None and _change_restores(cluster, json.loads(found[1])["spec"])


@action()
def cancel(cluster):
    """Delete the EtcdRestores that haven't ended."""
    found = truth.open_restores(cluster.world)
    for body in found:
        cluster.world.server.delete(Kind.RESTORE, NAMESPACE, body["metadata"]["name"])
    return bool(found)


@action()
def accept(cluster):
    """Accept a rollback with the value that the status prints."""
    printed = (each["message"].partition(f"{ACCEPT_ROLLBACK}=")[2] for each in cluster.blockers)
    value = next(filter(None, printed), None)
    return value is not None and annotate(cluster, ACCEPT_ROLLBACK, value.split()[0].rstrip(".,;"))


@action()
def disarm(cluster):
    """Run `etcdctl alarm disarm` for CORRUPT."""
    etcd = cluster.world.etcd
    if "CORRUPT" not in etcd.alarms or not etcd.leaders:
        return False
    etcd.alarms -= {"CORRUPT"}
    return True


@action(0, 1, 2)
def expel(cluster, number):
    """Remove a voter with etcdctl, if etcd allows it."""
    world = cluster.world
    known = actual_state(world)
    if not world.bootstrapped or not known.agreed or known.size < 2 or world.record.in_place:
        return False
    removal = Remove(known.members[sorted(known.voters)[number % known.size]].id)
    events.etcdctl("", lambda _: removal, when=at_once).do(world)
    if world.etcd.source is not None:
        world.etcd.source = replace(world.etcd.source, meddled=True)
    return True


@action("request", "request", "undo", "fail back", "old manifest", weight=2)
def seal(cluster, what):
    """Request a seal, or do something to the current one."""
    world = cluster.world
    if what == "request":
        return world.bootstrapped and seals.request(world)
    if world.record.seal is None or world.record.seal.has_ended:
        return False
    if what == "undo":
        return seals.undo(world)
    if what == "old manifest":
        return events.change("", {"seal": None}, when=at_once).do(world)
    is_free = seals.phase(world) == "Sealed" and not world.record.in_place and not truth.open_restores(world)
    return is_free and apply_restore(cluster, {"clusterID": world.status["seal"]["clusterID"]} | seals.failback(world))
