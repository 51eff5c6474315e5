"""Measures a team's monitoring stack: how soon it finds members and reports a failure, and what it costs."""

import time

from e2e.bench.harness import NAMESPACE, Bench, Scenario
from e2e.bench.process import Usage
from e2e.bench.results import Result, Run, median_of
from e2e.demo.monitoring import ALERT, install, member_killed
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kind
from e2e.support.prometheus import install_operator
from e2e.support.receiver import NAME, Receiver
from e2e.support.service import service
from e2e.support.stack import Stack
from e2e.support.writer import Writer

_SCRAPED = 'scrape_samples_scraped{job="EtcdCluster"}'
_KEPT = 'scrape_samples_post_metric_relabeling{job="EtcdCluster"}'


def measure(bench: Bench) -> Result:
    """Install a new stack for each run, beside a cluster that a client writes to."""
    install_operator(bench.cluster, bench.kube)
    runs = list[Run]()
    for number in range(1, bench.runs + 1):
        with bench.cleared():
            orders = EtcdCluster(bench.kube, NAMESPACE).apply(version=bench.etcd).becomes_healthy()
            try:
                with Writer(service(orders), interval=0.05):
                    runs.append(_run(bench, orders))
            finally:
                Stack(bench.kube, NAMESPACE).uninstall()
                bench.kube.delete(Kind.POD, NAMESPACE, NAME)
        bench.console.print(f"run {number}: {runs[-1]}")
    return Result("monitoring", runs, figures={field: median_of(runs, field) for field in runs[0]})


def _run(bench: Bench, orders: EtcdCluster) -> Run:
    receiver = Receiver(bench.kube, NAMESPACE)
    receiver.start(bench.operator.image())
    run = {"unscraped_operator_millicores": _operator_millicores(bench)}
    stack, run["install_seconds"] = install(orders, receiver)
    run["scraped_operator_millicores"] = _operator_millicores(bench)
    run["exported_series"] = stack.prometheus().value(f"max({_SCRAPED})")
    run["kept_series"] = stack.prometheus().value(f"max({_KEPT})")

    with member_killed(orders):
        began = time.monotonic()
        receiver.gets(ALERT)
        run["alert_seconds"] = time.monotonic() - began
    orders.becomes_healthy()

    began = time.monotonic()
    another = EtcdCluster(bench.kube, NAMESPACE, "accounts").apply(version=bench.etcd)
    stack.scrapes(NAMESPACE, another.name)
    run["discovery_seconds"] = time.monotonic() - began

    for replicas in (5, 3):
        orders.scale(replicas)
        stack.scrapes(NAMESPACE, orders.becomes_healthy().name, replicas)
    run["most_kept_series"] = stack.prometheus().value(f"max(max_over_time({_KEPT}[1h]))")
    return {name: round(value, 1) for name, value in run.items()}


def _operator_millicores(bench: Bench) -> float:
    leader = bench.operator.leader()
    before, began = Usage.read(bench.kube, leader), time.monotonic()
    time.sleep(bench.seconds / bench.runs)
    return 1000 * (Usage.read(bench.kube, leader).cpu_seconds - before.cpu_seconds) / (time.monotonic() - began)


SCENARIO = Scenario(title="a monitoring stack finds members and reports a failed one", goals=(), measure=measure)
