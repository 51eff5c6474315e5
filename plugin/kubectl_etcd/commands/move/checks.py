"""What must be true before anything changes. Each function raises PluginError with what to do."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.revert import is_open
from etcd_operator.resources.names import Identity
from kubectl_etcd.cluster import clusters, moves, streams
from kubectl_etcd.cluster.clusters import name_of
from kubectl_etcd.commands import restore
from kubectl_etcd.commands.move import manifests
from kubectl_etcd.errors import ApiError, NotFoundError, PluginError, nearest
from kubectl_etcd.kube.client import attempt

if TYPE_CHECKING:
    from kubectl_etcd.commands.move.manifests import Options
    from kubectl_etcd.commands.move.side import Side
    from kubectl_etcd.kube.client import Json


def can_seal(side: Side, cluster: Json) -> None:
    """Check the source. The operator checks more, and aborts the seal if it isn't safe."""
    restore.check_none_runs(side.kube, cluster)
    if moves.is_sealed(cluster):
        return
    side.require_operator()
    _is_managed(side, cluster)
    if moves.active_seal(cluster):
        return
    if "continuous" not in cluster["spec"].get("backup", {}):
        raise PluginError(
            f"{side.name} has no change stream, so its last writes can't be restored. Set backup.storeName and "
            f"backup.continuous, and wait for the condition {streams.CONDITION}"
        )
    _is_steady(side, cluster)
    with side.current_crds():
        side.kube.patch("etcdclusters", cluster, {"spec": {"seal": moves.next_request(cluster)}}, dry_run=True)


def _is_steady(side: Side, cluster: Json) -> None:
    name, why = side.name, f"For details, run: {side.typed('etcd', 'why', side.name)}"
    for kind in ("Available", streams.CONDITION):
        if (found := clusters.condition(cluster, kind)).get("status") != "True":
            raise PluginError(f"{kind} of {name} isn't true: {found.get('message', 'it has no status yet')}\n{why}")
    for revert in side.naming("etcdreverts"):
        if is_open(revert) and revert["spec"].get("confirmed"):
            raise PluginError(f"EtcdRevert {name_of(revert)} is running, and would be left half done. Let it finish")
    if "rotation" in cluster["status"].get("certificates", {}):
        raise PluginError(f"the CAs of {name} are being rotated. Finish the rotation first. {why}")


def _is_managed(side: Side, cluster: Json) -> None:
    if cluster["spec"].get("paused"):
        raise PluginError(f"{side.name} at {side.title} is paused. Run: {side.typed('etcd', 'resume', side.name)}")
    if not cluster["spec"]["replicas"]:
        raise PluginError(f"{side.name} at {side.title} has 0 replicas. Scale it up first")


def predecessor(to: Side, source: Json) -> Json | None:
    """Return the sealed predecessor that has the name at the destination; None if the name is free or reserved."""
    found = to.find()
    if found is None or moves.is_reserved(found, source):
        _has_no_remains(to)
        return None
    if found["metadata"]["uid"] == source["metadata"]["uid"]:
        raise PluginError(f"{to.name} is already there. Check --to-context and --to-namespace")
    if not moves.is_predecessor(found, source):
        what = "is sealed, but this cluster doesn't come from that seal" if moves.is_sealed(found) else "isn't sealed"
        raise PluginError(
            f"the name is taken: EtcdCluster {to.name} at {to.title} {what}. A move replaces only the sealed "
            "predecessor. Choose another --to-namespace, or delete that cluster and its claims"
        )
    _is_managed(to, found)
    restore.check_none_runs(to.kube, found)
    return found


def _has_no_remains(to: Side) -> None:
    own = Identity(to.name, to.namespace, "")
    needed = (
        ("services", own.client_service),
        ("poddisruptionbudgets", own.disruption_budget),
        *(("secrets", name) for name in (own.client_secret, own.operator_secret, own.peer_ca_secret)),
    )
    taken = [f"{resource}/{name}" for resource, name in needed if to.find(resource, name)]
    taken += [f"{kind}/{name_of(each)}" for kind in ("persistentvolumeclaims", "pods") for each in to.labelled(kind)]
    if taken:
        raise PluginError(
            f"the name is taken: {to.title} has {', '.join(taken)}. Choose another --to-namespace, or delete these "
            "objects if you don't need them"
        )


def completed(to: Side, source: Json, options: Options) -> Options:
    """Return the options with their defaults, once the destination has the store and the key."""
    name = options.store or source["spec"].get("backup", {}).get("storeName") or moves.seal_of(source)["storeName"]
    if (store := to.find("etcdbackupstores", name)) is None:
        if isinstance(attempt(lambda: to.kube.get("namespaces", None, to.namespace)), NotFoundError):
            raise PluginError(
                f'there is no namespace "{to.namespace}" at {to.title}. Create it with an EtcdBackupStore, or name '
                "another one with --to-namespace"
            )
        hint = nearest(name, map(name_of, to.kube.list("etcdbackupstores", to.namespace)))
        raise PluginError(
            f'there is no EtcdBackupStore "{name}" in namespace {to.namespace} at {to.title}.{hint} Create one for '
            "the source's bucket or its replica, with its credentials, or name another one with --to-store"
        )
    if not options.identity_secret and "encryption" in store["spec"]:
        raise PluginError(
            f"the store {name} encrypts its backups. Use --identity-secret to name a Secret at {to.title} with the "
            "private key in identity.txt"
        )
    for secret in filter(None, (options.identity_secret, store["spec"].get("credentialsSecretName"))):
        if to.find("secrets", secret) is None:
            raise PluginError(f"the restore needs Secret {secret} in namespace {to.namespace} at {to.title}. Create it")
    return options._replace(store=name)


def accepted_spec(to: Side, source: Json, sealed: Json | None, options: Options) -> Json:
    """Return the spec that the destination will have, after a dry run. `sealed` is the predecessor."""
    if sealed is not None and options.patch:
        raise PluginError(f"{to.name} at {to.title} keeps its own spec. Change it with kubectl instead of --patch")
    with to.current_crds():
        if sealed is None:
            body = manifests.successor(to, source, options, [], moves.UNREACHABLE)
            body["metadata"]["name"] = manifests.suffixed(to.name, "-dry-run")  # its own name may be reserved
            spec = to.kube.create("etcdclusters", body, dry_run=True)["spec"]
        else:
            spec = sealed["spec"]
            body = manifests.failback(to, source, sealed, options, moves.UNREACHABLE)
            to.kube.create("etcdrestores", body, dry_run=True)
    if not spec["replicas"]:
        raise PluginError(f"{to.name} would have 0 replicas at {to.title}. Set replicas with --patch")
    for field, wanted in _access(source["spec"]).items():
        if (found := _access(spec)[field]) != wanted:
            raise PluginError(
                f"{field} is {wanted} at the source, but {found} at {to.title}, so clients would gain or lose access. "
                "Give both the same value"
            )
    second = spec.get("backup", {}).get("secondary", {}).get("storeName")
    if second and to.find("etcdbackupstores", second) is None:
        raise PluginError(
            f'{to.title} has no EtcdBackupStore "{second}" for backup.secondary. Create it, or remove the field with '
            "--patch '{spec: {backup: {secondary: null}}}'"
        )
    _has_class(to, spec["storage"].get("storageClassName"))
    return dict(spec)


def _access(spec: Json) -> dict[str, str]:
    tls, auth = spec["tls"], spec.get("auth", {})
    return {
        "tls.client": tls["client"].replace("Off", "Disabled"),
        "tls.allowPlaintext": str(tls.get("allowPlaintext", False)).lower(),
        "auth.enabled": str(auth.get("enabled", "unset")).lower(),
        "auth.defaultClient": auth.get("defaultClient", "unset"),
    }


def _has_class(to: Side, name: str | None) -> None:
    """The trial would find that out too, but only after minutes. Static volumes need no StorageClass object."""
    classes = attempt(lambda: to.kube.list("storageclasses", None))
    if not name or isinstance(classes, ApiError) or name in map(name_of, classes):
        return
    volumes = attempt(lambda: to.kube.list("persistentvolumes", None))
    if not isinstance(volumes, ApiError) and all(each["spec"].get("storageClassName") != name for each in volumes):
        raise PluginError(
            f'{to.title} has no StorageClass "{name}".{nearest(name, map(name_of, classes))} '
            "Choose one with --patch '{spec: {storage: {storageClassName: NAME}}}'"
        )
