"""Draws the pictures in docs/images from real output on the local Kubernetes: `python -m e2e.demo.pictures`."""

import io
import re
import time
from functools import partial

from rich.console import Console
from rich.terminal_theme import MONOKAI
from rich.text import Text

from e2e.cluster import current
from e2e.demo import preview
from e2e.support import dashboards
from e2e.support.clusters import VERSION, EtcdCluster
from e2e.support.kube import Kind, Kube
from e2e.support.operator import Operator
from e2e.support.plugin import ROOT, Plugin
from e2e.support.prometheus import install_operator
from e2e.support.service import service
from e2e.support.stack import Stack
from e2e.support.store import Store
from e2e.support.writer import Writer

NAMESPACE = "shop"
IMAGES = ROOT / "docs" / "images"
SHOWN, SETTLES = 240, 300
"""The seconds that the dashboard shows, and those before, in which its rates forget the cluster's start."""

_SVG = """<svg viewBox="0 0 {width} {height}" xmlns="http://www.w3.org/2000/svg">
<style>
.{unique_id}-matrix {{ font: {char_height}px Menlo, Consolas, "DejaVu Sans Mono", monospace; }}
{styles}
</style>
<defs>{lines}</defs>
{chrome}
<g transform="translate({terminal_x}, {terminal_y})">{backgrounds}<g class="{unique_id}-matrix">{matrix}</g></g>
</svg>
"""
"""Rich's own template loads a font from the internet."""


def screen(received: str) -> str:
    """Return what stays on a terminal: a progress bar erases its line before it draws again."""
    return re.sub(r"[^\n]*\r\x1b\[K", "", received).rstrip("\n")


def drawn(command: str, received: str) -> str:
    """Return the SVG of a terminal that has `received` the output of `command`."""
    text = Text.from_ansi(f"\x1b[1m$ {command}\x1b[0m\n{screen(received)}")
    console = Console(file=io.StringIO(), record=True, width=max(map(len, text.plain.splitlines())) + 1)
    console.print(text)
    return console.export_svg(title="", theme=MONOKAI, code_format=_SVG, unique_id="terminal")


def _draw(plugin: Plugin, *arguments: str, stdin: str = "") -> None:
    arguments = (*arguments, "-n", NAMESPACE)
    received = plugin.on_terminal(*arguments, stdin=stdin)
    print(screen(received))
    (IMAGES / f"kubectl-etcd-{arguments[0]}.svg").write_text(drawn(" ".join(plugin.command(*arguments)), received))


def _draw_dashboard(orders: EtcdCluster, stack: Stack) -> None:
    stack.scrapes(NAMESPACE, orders.name)
    with Writer(service(orders), interval=0.05):
        time.sleep(SETTLES + SHOWN)
        end = time.time()
    variables, start = {"namespace": NAMESPACE, "cluster": orders.name}, end - SHOWN
    answer = partial(dashboards.answer, stack.replica(0), variables=variables, start=start, end=end)
    dashboard = next(each for each in dashboards.DASHBOARDS if each["uid"] == "etcd-cluster")
    (IMAGES / "etcd-cluster.svg").write_text(preview.drawn(dashboard, answer, start, end))


def main() -> None:
    """Create a cluster with a backup in a new namespace, show it, restore it, and delete the namespace."""
    cluster = current()
    cluster.start(etcd=[VERSION])
    kube, plugin = Kube(cluster.kubeconfig), Plugin(cluster.kubeconfig)
    Operator.install(cluster, kube)
    install_operator(cluster, kube)
    kube.create(Kind.NAMESPACE, None, {"metadata": {"name": NAMESPACE}})
    try:
        Store(kube, NAMESPACE).start(cluster)
        stack = Stack(kube, NAMESPACE).install()
        orders = EtcdCluster(kube, NAMESPACE).apply(backup={"storeName": "prod"}).becomes_healthy()
        _write(orders, 200)
        plugin.run("backup", "orders", "--name=before-migration", "--wait", "-n", NAMESPACE)
        orders.becomes("BackupHealthy", "True")
        _write(orders, 42)
        _draw(plugin, "status", "orders")
        _draw(plugin, "restore", "orders", "--from-backup", stdin="orders\n")
        _draw_dashboard(orders, stack)
    finally:
        kube.delete(Kind.NAMESPACE, None, NAMESPACE)


def _write(orders: EtcdCluster, keys: int) -> None:
    with orders.etcd() as etcd:
        for number in range(keys):
            etcd.put(f"/orders/{number}", "x" * 2**14)


if __name__ == "__main__":
    main()
