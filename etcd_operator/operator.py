"""Starts and stops the operator, and connects watches, leader election and workers.

It makes no decisions about clusters.
"""

from __future__ import annotations

import asyncio
import itertools
import os
import secrets
import signal
import ssl
from contextlib import aclosing
from dataclasses import dataclass
from http import HTTPStatus
from typing import TYPE_CHECKING, Any

import aiohttp
import kopf
import structlog

from etcd_operator.api import GROUP, VERSION
from etcd_operator.api.backup import BackupPhase
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from etcd_operator.events import Recorder
from etcd_operator.http import serve
from etcd_operator.kube.client import READ_TIMEOUT, connect
from etcd_operator.kube.errors import KubeError
from etcd_operator.kube.fence import FencedKube
from etcd_operator.lease import Leadership
from etcd_operator.lease_thread import LeaseThread
from etcd_operator.metrics import Metrics
from etcd_operator.reconcile_backup import BackupReconciler
from etcd_operator.reconcile_cluster import ClusterReconciler
from etcd_operator.resources.backup_job import BACKUP
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER
from etcd_operator.status.last_known import HighestRevisions, LastKnownState
from etcd_operator.turns import Turns
from etcd_operator.workers import Key, Workers

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from etcd_operator.kube.client import KubeClient
    from etcd_operator.resources.pod import StartCheckImage

log = structlog.get_logger()

WATCHED = (
    ("", "pods"),
    ("", "persistentvolumeclaims"),
    ("", "secrets"),
    ("", "services"),
    ("policy", "poddisruptionbudgets"),
)
"""API group and plural of the watched resources.

With the group, kopf doesn't query other APIs, which may be unavailable.
"""

JOBS = ("batch", "v1", "jobs")
"""The Jobs of backups. They have a label, and their owner is the EtcdBackup."""

BACKUP_RESYNC = 300.0
"""Seconds between two lists of all EtcdBackups. There may be thousands, and most need no work."""

LOGIN_PAUSE = 2.0
"""Seconds before credentials that the API server rejected are read again."""


@dataclass(frozen=True, slots=True)
class Settings:
    """The command-line options. Without `namespaces`, the operator watches all namespaces."""

    namespaces: tuple[str, ...]
    lease_namespace: str
    lease_name: str
    http_port: int
    start_check: StartCheckImage


class _Backoff:
    """kopf's delays between attempts to reach the API server.

    They never end, because the API server may be down for any time.
    """

    def __iter__(self) -> Iterator[float]:
        return itertools.chain((0.5, 1.0, 2.0), itertools.repeat(5.0))


class _NoDiffs(kopf.DiffBaseStorage):
    """Keeps kopf from copying every object that changes, to compare it later. No handler needs the differences."""

    def build(self, **_: Any) -> kopf.BodyEssence:
        return kopf.BodyEssence()

    def fetch(self, **_: Any) -> None:
        return None

    def store(self, **_: Any) -> None:
        return None


async def run(settings: Settings) -> None:
    """Run the operator until SIGTERM or SIGINT. Then the steps end first, the Lease is released, and the watches stop.

    If the watches or the leader election fail, their exception is raised, and the process should exit.
    """
    metrics, ever, watching, stop_watching = Metrics(), HighestRevisions(), asyncio.Event(), asyncio.Event()
    # kopf derives the default from the user name, which doesn't exist in the operator's image.
    identity: Any = f"{os.environ.get('POD_NAME', os.uname().nodename)}_{secrets.token_hex(4)}"
    async with connect(on_call=metrics.on_call) as kube:
        lease = LeaseThread(
            # A renewal that takes longer is useless.
            connect=lambda: connect(on_call=metrics.on_call, write_timeout=READ_TIMEOUT),
            make=lambda kube: Leadership(
                kube, namespace=settings.lease_namespace, name=settings.lease_name, identity=identity, lease_data=ever
            ),
        )
        async with serve(settings.http_port, registry=metrics.registry, ready=watching):
            await _wait_for_definition(kube, settings)
            workers = _workers(kube, lease, ever, settings, metrics, identity)
            if not await _backups_are_defined(kube, settings):
                del workers[Kind.BACKUP]
            leading = asyncio.create_task(_lead(lease, workers, metrics), name="leadership")
            stop = asyncio.create_task(_stop(watching), name="stop")
            watches = asyncio.create_task(
                kopf.operator(
                    registry=_registry(workers),
                    settings=_kopf_settings(),
                    standalone=True,
                    identity=identity,
                    clusterwide=not settings.namespaces,
                    namespaces=settings.namespaces,
                    ready_flag=watching,
                    stop_flag=stop_watching,
                ),
                name="watches",
            )
            try:
                await asyncio.wait((leading, watches, stop), return_when=asyncio.FIRST_COMPLETED)
            finally:
                failed = leading.exception() if leading.done() else None
                leading.cancel()
                await asyncio.gather(leading, return_exceptions=True)
                await _release(lease)
        # kopf waits for all newer tasks, including those of open HTTP connections, so they must have ended.
        stop_watching.set()
        stop.cancel()
        await watches
        if failed is not None:
            raise failed


async def _stop(watching: asyncio.Event) -> None:
    """Wait for a signal. Handles it instead of kopf, which would let the workers continue for seconds."""
    await watching.wait()
    stopping = asyncio.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        asyncio.get_running_loop().add_signal_handler(number, stopping.set)
    await stopping.wait()


async def _wait_for_definition(kube: KubeClient, settings: Settings) -> None:
    """Wait until the API server serves EtcdClusters. kopf looks for the CRD only once."""
    while True:
        try:
            await kube.list(Kind.CLUSTER, settings.namespaces[0] if settings.namespaces else None)
        except KubeError as error:
            if error.code == HTTPStatus.NOT_FOUND:
                hint = "EtcdCluster is not defined: apply crds/etcdcluster.yaml, or install the chart with its CRDs"
                log.warning(hint)
            else:
                log.warning("EtcdClusters can't be listed", error=error.message)
        else:
            return
        await asyncio.sleep(2)


async def _backups_are_defined(kube: KubeClient, settings: Settings) -> bool:
    """Return whether the API server serves EtcdBackups. Clusters must also work if an update left out the new CRDs."""
    try:
        await kube.list(Kind.BACKUP, settings.namespaces[0] if settings.namespaces else None, limit=1)
    except KubeError as error:
        if error.code == HTTPStatus.NOT_FOUND:
            log.warning("EtcdBackup is not defined: apply crds/etcdbackup.yaml and restart the operator for backups")
            return False
        log.warning("EtcdBackups can't be listed", error=error.message)
    return True


def _workers(
    kube: KubeClient, lease: LeaseThread, ever: HighestRevisions, settings: Settings, metrics: Metrics, identity: str
) -> dict[Kind, Workers]:
    fenced = FencedKube(kube, remaining=lease.remaining)
    recorder, turns = Recorder(fenced, identity), Turns[Key]()

    def cluster(namespace: str, name: str) -> ClusterReconciler:
        return ClusterReconciler(
            kube=fenced,
            etcd=GrpcEtcdClient(),
            recorder=recorder,
            metrics=metrics,
            start_check=settings.start_check,
            namespace=namespace,
            name=name,
            remaining=lease.remaining,
            memory=LastKnownState(ever),
        )

    def backup(namespace: str, name: str) -> BackupReconciler:
        return BackupReconciler(
            kube=fenced, recorder=recorder, metrics=metrics, agent=settings.start_check, namespace=namespace, name=name
        )

    common: Any = {"namespaces": settings.namespaces, "metrics": metrics, "turns": turns}
    return {
        Kind.CLUSTER: Workers(fenced, Kind.CLUSTER, start=cluster, retain_only=ever.retain_only, **common),
        Kind.BACKUP: Workers(fenced, Kind.BACKUP, start=backup, wanted=_is_unfinished, resync=BACKUP_RESYNC, **common),
    }


def _is_unfinished(backup: Mapping[str, Any]) -> bool:
    """Return whether an EtcdBackup needs a worker. Finished ones don't."""
    return (backup.get("status") or {}).get("phase") not in {BackupPhase.COMPLETE, BackupPhase.FAILED}


async def _serve(workers: Mapping[Kind, Workers]) -> None:
    async with asyncio.TaskGroup() as group:
        for each in workers.values():
            group.create_task(each.lead())


async def _lead(lease: LeaseThread, workers: Mapping[Kind, Workers], metrics: Metrics) -> None:
    """Run the workers while this replica holds the Lease."""
    serving: asyncio.Task[None] | None = None
    try:
        async with aclosing(lease.hold()) as tries:
            async for leads in tries:
                metrics.leader.set(int(leads))
                if serving is not None and serving.done():
                    serving.result()
                if leads and serving is None:
                    log.info("leading")
                    serving = asyncio.create_task(_serve(workers), name="workers")
                elif not leads and serving is not None:
                    log.warning("no longer leading")
                    serving.cancel()
                    await asyncio.gather(serving, return_exceptions=True)
                    serving = None
    finally:
        if serving is not None:
            serving.cancel()
            await asyncio.gather(serving, return_exceptions=True)


async def _release(lease: LeaseThread) -> None:
    try:
        await lease.release()
    except KubeError as error:
        log.warning("the Lease could not be released; it expires", error=error.message)


def _registry(workers: Mapping[Kind, Workers]) -> kopf.OperatorRegistry:
    registry, logins = kopf.OperatorRegistry(), itertools.count()

    async def login(**kwargs: Any) -> kopf.AiohttpSession | None:
        await asyncio.sleep(LOGIN_PAUSE if next(logins) else 0)
        found = kopf.login_with_service_account(**kwargs) or kopf.login_with_kubeconfig(**kwargs)
        return None if found is None else _session(found)

    async def cluster_changed(namespace: str | None, name: str | None, event: kopf.RawEvent, **_: Any) -> None:
        _wake(workers, Kind.CLUSTER, namespace, name, event)

    async def object_changed(namespace: str | None, labels: kopf.Labels, event: kopf.RawEvent, **_: Any) -> None:
        _wake(workers, Kind.CLUSTER, namespace, labels.get(CLUSTER), event)

    kopf.on.login(registry=registry)(login)
    kopf.on.event(GROUP, VERSION, "etcdclusters", registry=registry)(cluster_changed)
    for group, plural in WATCHED:
        kopf.on.event(group, "v1", plural, registry=registry)(object_changed)
    if Kind.BACKUP in workers:
        _watch_backups(registry, workers)
    return registry


def _watch_backups(registry: kopf.OperatorRegistry, workers: Mapping[Kind, Workers]) -> None:
    async def backup_changed(
        namespace: str | None, name: str | None, body: kopf.Body, event: kopf.RawEvent, **_: Any
    ) -> None:
        _wake(workers, Kind.CLUSTER, namespace, body.get("spec", {}).get("clusterName"), event)
        if _is_unfinished(body):
            _wake(workers, Kind.BACKUP, namespace, name, event)

    async def job_changed(namespace: str | None, meta: kopf.Meta, event: kopf.RawEvent, **_: Any) -> None:
        for owner in meta.get("ownerReferences", ()):
            _wake(workers, Kind.BACKUP, namespace, owner["name"], event)

    kopf.on.event(GROUP, VERSION, "etcdbackups", registry=registry)(backup_changed)
    kopf.on.event(*JOBS, registry=registry)(job_changed)


def _wake(
    workers: Mapping[Kind, Workers], kind: Kind, namespace: str | None, name: str | None, event: kopf.RawEvent
) -> None:
    """Wake the worker of an object. Events without a type come from the initial list of a watch."""
    if namespace and name:
        workers[kind].wake(namespace, name, changed=event["type"] is not None)


def _session(found: kopf.ConnectionInfo) -> kopf.AiohttpSession:
    """Return the HTTP session for kopf.

    kopf gives up if the API server rejects credentials that are equal to rejected ones, which also happens while its
    etcd is down. No two sessions are equal. Also, Python 3.13 and later reject the certificates of older installations,
    because they lack an authority key identifier (see kube/client.py).
    """
    context = found.as_ssl_context()
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    session = aiohttp.ClientSession(
        connector=aiohttp.TCPConnector(limit=0, ssl=context), headers=found.as_http_headers(), proxy=found.proxy_url
    )
    return kopf.AiohttpSession(server=found.server, default_namespace=found.default_namespace, aiohttp_session=session)


def _kopf_settings() -> kopf.OperatorSettings:
    settings = kopf.OperatorSettings()
    settings.posting.enabled = False
    settings.scanning.disabled = True
    settings.networking.error_backoffs = _Backoff()
    settings.persistence.diffbase_storage = _NoDiffs()
    for group, plural in WATCHED:
        settings.watching.label_selectors[group, "v1", plural] = CLUSTER
    settings.watching.label_selectors[JOBS] = BACKUP
    return settings
