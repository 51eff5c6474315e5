"""Reads one cluster."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator.observe import etcd as etcd_reader
from etcd_operator.observe import kubernetes
from etcd_operator.observe.restore import download_progress

if TYPE_CHECKING:
    from collections.abc import Awaitable, Callable, Mapping
    from datetime import datetime

    from etcd_operator.etcd.client import EtcdClient
    from etcd_operator.kube.port import Kube
    from etcd_operator.observation import Cluster, KnownRevision, Observation
    from etcd_operator.observe.backups import Backups
    from etcd_operator.observe.nodes import Nodes


async def observe(  # noqa: PLR0913 - one argument for each source
    kube: Kube,
    nodes: Nodes,
    etcd: EtcdClient,
    *,
    namespace: str,
    name: str,
    now: datetime,
    unsaved_nodes: Mapping[str, str] | None = None,
    backups: Backups | None = None,
    progress: Callable[[str], Awaitable[int | None]] = download_progress,
    highest: Callable[[Cluster], KnownRevision | None] = lambda _: None,
) -> Observation:
    """Read one cluster from Kubernetes and etcd.

    `unsaved_nodes` are the nodes of members since the status was last saved. `progress` asks a Pod for the progress of
    its download, and `highest` returns the highest revision observed so far. Raises NotFound if the EtcdCluster is
    gone, another KubeError if Kubernetes couldn't be read, and KeyError or ValueError if the installed CRD is a
    different one. What etcd didn't answer is `Unknown`.
    """
    observed = await kubernetes.read(
        kube, nodes, namespace, name, now=now, unsaved_nodes=unsaved_nodes, backups=backups
    )
    return replace(
        observed,
        etcd=await etcd_reader.read(etcd, observed, highest(observed.cluster)),
        restore_pods={
            name: pod if pod.ip is None else replace(pod, downloaded=await progress(pod.ip))
            for name, pod in observed.restore_pods.items()
        },
    )
