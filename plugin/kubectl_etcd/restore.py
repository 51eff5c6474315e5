"""`restore`: lists the options, or writes an EtcdRestore and follows it."""

from __future__ import annotations

import re
import sys
from itertools import count
from typing import TYPE_CHECKING

from etcd_operator.api import API_VERSION
from etcd_operator.api.restore import FINAL_PHASES
from etcd_operator.api.stream import RestoreTarget
from kubectl_etcd import clusters, restore_sources
from kubectl_etcd.clusters import name_of, namespace_of
from kubectl_etcd.errors import ApiError, NotFoundError, PluginError, nearest
from kubectl_etcd.follow import Progress, follow
from kubectl_etcd.kube import attempt
from kubectl_etcd.terminal import BOLD, DIM, GOOD, WARN, Styled, document, say, table, warn
from kubectl_etcd.units import span

if TYPE_CHECKING:
    from collections.abc import Callable

    from kubectl_etcd.health import Health
    from kubectl_etcd.kube import Json, Kube
    from kubectl_etcd.restore_sources import Source

_SHARES = {"Preparing": 0.1, "Stopping": 0.5, "Restoring": 0.55, "Starting": 0.8, "Complete": 1.0}


def show_options(kube: Kube, health: Health, output: str | None) -> None:
    """Print each way with its loss and its command, or why it is closed."""
    ways: dict[str, Callable[[], Source]] = {
        "--from-volumes": lambda: restore_sources.from_volumes(kube, health, None),
        "--from-backup": lambda: restore_sources.from_backup(kube, health, None, before=None, store=None),
        "--undo": lambda: restore_sources.undo(kube, health, None),
    }
    if "continuous" in health.cluster["spec"].get("backup", {}):
        ways = {"--to-latest": lambda: restore_sources.from_stream(kube, health, RestoreTarget()), **ways}
    options = [_option(kube, health, flag, way) for flag, way in ways.items()]
    plan = health.status.get("recovery", {}).get("plan", "")
    if output:
        document({"phase": health.phase, "options": options, "recovery": plan or None}, output)
        return
    say(Styled(health.name, BOLD), f" is in phase {health.phase}.")
    if run := health.status.get("inPlace"):
        say(
            f"  EtcdRestore {run['name']} is {run['phase']}. You can start another restore once it has finished or "
            "you have deleted it."
        )
    # The operator's numbered recovery options name fields of the status. Options without such a field aren't restores.
    for line in plan.splitlines():
        if "(status.recovery." not in line and "No EtcdBackup" not in line:
            say("  ", re.sub(r"^\d\. ", "", line))
    for option in options:
        say()
        if option["possible"] is not True:
            verdict = "is not possible" if option["possible"] is False else "couldn't be checked"
            say(Styled(f"{option['flag']} {verdict}: {option['message']}", DIM))
            continue
        say("$ ", Styled(option["command"], BOLD))
        rows = (
            ("Source", option["source"]),
            ("Data loss", option["lost"]),
            ("Duration", f"roughly {span(option['seconds'])}"),
        )
        table(rows, indent="  ")


def _option(kube: Kube, health: Health, flag: str, way: Callable[[], Source]) -> Json:
    try:
        source = way()
    except PluginError as error:
        return {"flag": flag, "possible": None if isinstance(error, ApiError) else False, "message": str(error)}
    command = clusters.typed(kube, health.cluster, "etcd", "restore", health.name, flag)
    return {
        "flag": flag,
        "possible": True,
        "command": command,
        "source": source.description,
        "lost": source.lost,
        "seconds": source.seconds,
    }


def check_none_runs(kube: Kube, cluster: Json) -> None:
    """Raise PluginError if an EtcdRestore of the cluster has neither ended nor replaced the data."""
    for other in clusters.naming(kube, "etcdrestores", cluster):
        status = other.get("status", {})
        if status.get("phase") not in FINAL_PHASES and "clusterID" not in status:
            name = name_of(other)
            watch, cancel = (clusters.typed(kube, cluster, verb, "etcdrestore", name) for verb in ("get", "delete"))
            raise PluginError(f"EtcdRestore {name} hasn't finished.\nTo follow it: {watch} -w\nTo cancel it: {cancel}")


def manifest(kube: Kube, health: Health, source: Source, *, settings: Json, of_backup: Json) -> Json:
    """Return the EtcdRestore, under a name that is free. `settings` and `of_backup` are optional fields."""
    cluster = health.cluster
    cluster_id = health.status.get("clusterID") or source.spec.get("volumes", {}).get("clusterID")
    if not cluster_id:
        raise PluginError(
            f"{health.name} has not started yet. To start a new cluster from a backup, set spec.bootstrap.restore"
        )
    existing = kube.list("etcdrestores", namespace_of(cluster))
    spec = {"clusterName": health.name, "clusterID": cluster_id, **source.spec, **settings}
    if "backup" in spec:
        spec["backup"] = _with_key(kube, cluster, spec["backup"] | of_backup)
    first, taken = f"{health.name}-{cluster_id[:8]}-{source.suffix}", set(map(name_of, existing))
    name = next(name for number in count(1) if (name := first if number == 1 else f"{first}-{number}") not in taken)
    about = {"name": name, "namespace": namespace_of(cluster)}
    return {"apiVersion": API_VERSION, "kind": "EtcdRestore", "metadata": about, "spec": spec}


def _with_key(kube: Kube, cluster: Json, backup: Json) -> Json:
    """Check the store, and add the private key with which the cluster was first restored."""
    namespace, name = namespace_of(cluster), backup.get("target", backup)["storeName"]
    store = attempt(lambda: kube.get("etcdbackupstores", namespace, name))
    if isinstance(store, NotFoundError):
        hint = nearest(name, map(name_of, kube.list("etcdbackupstores", namespace)))
        raise PluginError(f'there is no EtcdBackupStore "{name}" in namespace {namespace}.{hint}')
    if isinstance(store, ApiError) or "encryption" not in store["spec"] or "identitySecretName" in backup:
        return backup
    if secret := cluster["spec"].get("bootstrap", {}).get("restore", {}).get("identitySecretName"):
        return backup | {"identitySecretName": secret}
    warn(
        f"the store {name} encrypts its backups. Use --identity-secret to name a Secret with the private key in "
        "identity.txt"
    )
    return backup


def describe(health: Health, source: Source, restore: Json, context: str) -> None:
    """Print what the restore will do, to standard error. Staging may differ from production only by `context`."""
    stops_first = restore["spec"].get("stopFirst") or source.suffix == "from-volumes"
    outage = (
        "clients can't connect during the restore"
        if stops_first or not health.has_quorum
        else "the cluster keeps serving until the restored data is ready"
    )
    where = (" in the context ", Styled(context, BOLD)) if context else ()
    say("Restore ", Styled(f"{namespace_of(health.cluster)}/{health.name}", BOLD), *where, err=True)
    rows = (
        ("Source", source.description),
        ("Data loss", Styled(source.lost, WARN)),
        ("Duration", f"roughly {span(source.seconds)}; {outage}"),
        ("Kept", "the name, the Service, the client Secret and the old volumes"),
    )
    table(rows, indent="  ", err=True)
    if health.cluster["spec"].get("paused") or not health.cluster["spec"]["replicas"]:
        warn(f"{health.name} is paused or has 0 replicas. The restore won't start until you resume it or scale it up")


def confirm(name: str) -> None:
    """Ask for the cluster's name. Raises PluginError for any other answer."""
    say("Type the cluster's name to continue:", err=True, end=" ")
    answer = sys.stdin.readline()
    if not sys.stdin.isatty() or not answer:
        say(err=True)
    if answer.strip() != name:
        raise PluginError(f'the answer was not "{name}", so nothing was changed. In a script, use --yes')


def start(kube: Kube, health: Health, restore: Json, output: str | None, *, wait: bool, timeout: float) -> None:
    """Create the EtcdRestore. With `wait`, follow it, and raise PluginError unless it completes."""
    restore = kube.create("etcdrestores", restore)
    say(f"etcdrestore.etcd-operator.dev/{name_of(restore)} created", err=bool(output))
    await_result(kube, health, restore, output, wait=wait, timeout=timeout)


def await_result(kube: Kube, health: Health, restore: Json, output: str | None, *, wait: bool, timeout: float) -> None:
    """Follow an EtcdRestore with `wait`, and print its result. Raises PluginError unless it completes."""
    name = name_of(restore)

    def current() -> Json:
        try:
            return kube.get("etcdrestores", namespace_of(restore), name)
        except NotFoundError:
            raise PluginError(
                f"EtcdRestore {name} was deleted. That cancels the restore, unless it had already replaced the data"
            ) from None

    if wait:
        later = clusters.typed(kube, health.cluster, "get", "etcdrestore", name, "--watch")
        follow(lambda: progress(current()), timeout=timeout, later=later)
        restore = current()
    if output:
        document(restore, output)
    elif wait:
        say(Styled("Restored.", GOOD), f" Clients can connect. Data loss: {restore['status'].get('lost', 'unknown')}.")
        if health.cluster["spec"]["replicas"] > 1:
            say("The cluster may be Degraded until the remaining members have joined.")
        if "volumes" not in restore["spec"] or restore["spec"]["volumes"]["clusterID"] != restore["spec"]["clusterID"]:
            say(
                "To undo the restore: ",
                Styled(clusters.typed(kube, health.cluster, "etcd", "restore", health.name, "--undo"), BOLD),
            )


def progress(restore: Json) -> Progress:
    """Return how far a restore is. Raises PluginError if it was rejected."""
    status = restore.get("status", {})
    phase, stage = status.get("phase", "Pending"), status.get("progress", "")
    if phase == "Rejected":
        end = "can't complete" if "clusterID" in status else "was rejected, and nothing was changed"
        raise PluginError(f"the restore {end}: {status.get('message', '')}")
    percent = re.search(r"(\d+)%", stage)
    share = _SHARES.get(phase, 0) + (min(int(percent[1]), 100) / 100 * 0.2 if percent and phase != "Starting" else 0)
    if clusters.condition(restore, "Blocked").get("status") == "True" or phase == "Pending":
        return Progress(share, stage or phase, f"{phase}: {status.get('message', 'waiting for the operator')}")
    return Progress(share, stage, f"{phase}: {'downloading' if percent else stage}".removesuffix(": "))
