"""Measures the memory and disk that Prometheus needs for a number of clusters: `python -m e2e.bench.sizing`.

Three real members run on loopback under load. Each Prometheus scrapes their metrics once for each simulated cluster,
with the keep-list and the rules of deploy/monitoring.
"""

import json
import tempfile
import time
from contextlib import ExitStack
from functools import lru_cache
from pathlib import Path
from typing import Annotated

import typer
import yaml

from deploy.render import OBSERVABILITY, OLDEST_KUBERNETES, STACK
from e2e.bench.process import cpu_seconds, peak_rss_mib
from e2e.cluster import binaries
from e2e.cluster.commands import output
from e2e.support import etcd_process, prometheus_process
from e2e.support.kube import Json
from e2e.support.prometheus_process import Server, fetch, relabelings, serving
from e2e.support.writer import Writer
from etcd_operator.etcd.client import Endpoint

CLUSTERS = (10, 50, 200)
MEMBERS = 3


def measure(minutes: Annotated[float, typer.Option(help="For how long to scrape.")] = 16) -> None:
    """Print the series, memory, CPU and disk of a Prometheus for 10, 50 and 200 clusters."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        etcd = stack.enter_context(etcd_process.running("3.6", folder, size=MEMBERS, fsync=True))
        endpoints = {url: Endpoint(url, url.removeprefix("http://"), None) for url in etcd.endpoints}
        stack.enter_context(Writer(endpoints, interval=0.05))

        @lru_cache(maxsize=2 * MEMBERS)
        def metrics(member: int, _period: float) -> bytes:
            return fetch(f"{etcd.endpoints[member]}/metrics")

        port = stack.enter_context(serving(lambda path, _: metrics(int(path[1:]), time.monotonic() // 5)))
        servers = {
            clusters: stack.enter_context(
                prometheus_process.running(folder / str(clusters), _config(clusters, port), "--web.enable-admin-api")
            )
            for clusters in CLUSTERS
        }
        time.sleep(60 * minutes)
        for clusters, server in servers.items():
            print(f"{clusters} clusters: {_figures(server, 60 * minutes)}")


def _config(clusters: int, port: int) -> Json:
    rendered = output([binaries.ensure("helm"), "template", "size", STACK, f"--kube-version={OLDEST_KUBERNETES}"])
    (monitor,) = (each for each in yaml.safe_load_all(rendered) if each["metadata"]["name"] == "size-members")
    targets = [
        {
            "targets": [f"127.0.0.1:{port}"],
            "labels": {"__metrics_path__": f"/{member}", "namespace": "shop", "cluster": f"orders-{cluster}"}
            | dict.fromkeys(("pod", "instance"), f"orders-{cluster}-{member}")
            | {"container": "etcd", "endpoint": "metrics"},
        }
        for cluster in range(clusters)
        for member in range(MEMBERS)
    ]
    keep = relabelings(monitor["spec"]["podMetricsEndpoints"][0]["metricRelabelings"])
    return {
        "global": {"scrape_interval": "15s", "evaluation_interval": "15s"},
        "rule_files": [str(OBSERVABILITY / "rules.yaml")],
        "scrape_configs": [{"job_name": "EtcdCluster", "static_configs": targets, "metric_relabel_configs": keep}],
    }


def _figures(server: Server, seconds: float) -> str:
    memory = peak_rss_mib(Path(f"/proc/{server.pid}/status").read_text())
    cores = cpu_seconds(Path(f"/proc/{server.pid}/stat").read_text()) / seconds
    log = _size(server.data / "wal")
    fetch(f"http://{server.address}/api/v1/admin/tsdb/snapshot", "POST")
    (block,) = server.data.glob("snapshots/*/*")
    stats = json.loads((block / "meta.json").read_text())["stats"]
    samples = stats["numSamples"]
    return (
        f"{stats['numSeries']} series, peak memory {memory:.0f} MiB, {cores:.3f} cores, "
        f"bytes for a sample: {_size(block / 'chunks') / samples:.1f} in chunks, {log / samples:.1f} in the log"
    )


def _size(folder: Path) -> int:
    return sum(file.stat().st_size for file in folder.rglob("*") if file.is_file())


if __name__ == "__main__":
    typer.run(measure)
