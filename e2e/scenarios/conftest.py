"""Scenarios share a Kubernetes and its installed operator. Each has a namespace of its own."""

from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager
from enum import Enum
from typing import Any

import pytest

from e2e.cluster import Cluster, ExistingClusterError, cache, current
from e2e.cluster.local import LocalCluster
from e2e.cluster.settings import Settings
from e2e.support import report
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kube
from e2e.support.namespaces import Namespaces
from e2e.support.operator import Operator

REMAINING = pytest.StashKey[list[tuple[str, str]]]()
"""Titles and texts about namespaces that weren't deleted in time."""

Once = Callable[[str, Callable[[], object]], None]


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add `--soak` and `--kubernetes-per-worker`."""
    parser.addoption("--kubernetes-per-worker", action="store_true", help="start a local Kubernetes for each worker")
    parser.addoption("--soak", action="store_true", help="run all repetitions, which takes hours instead of minutes")


def pytest_configure(config: pytest.Config) -> None:
    """Declare the scenarios' markers."""
    config.addinivalue_line(
        "markers", "serial: needs the Kubernetes for itself; all other scenarios run at the same time"
    )
    config.addinivalue_line(
        "markers", "repeated(argument, all, few): run for a few values, or with --soak for all of them"
    )


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run a scenario marked `repeated` for `few` of its values, or with --soak for all of them."""
    for marker in metafunc.definition.iter_markers("repeated"):
        argument, values = marker.args
        chosen = values if metafunc.config.getoption("soak") else marker.kwargs["few"]
        metafunc.parametrize(argument, chosen, ids=_identifier)


def _identifier(value: object) -> str:
    match value:
        case tuple():
            return "+".join(map(_identifier, value))
        case Enum():
            return value.name.lower()
        case _:
            return str(value)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add the cluster's objects and the operator's log to the report of a failure."""
    found = yield
    fixtures = getattr(item, "funcargs", {})
    if found.failed and "namespaces" in fixtures:
        found.sections.extend(report.sections(fixtures["kube"], fixtures["operator"], fixtures["namespaces"].live))
    return found


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call() -> Generator[None, object, object]:
    """Skip scenarios that must control the nodes, if the cluster doesn't allow that."""
    with _skip_on_existing_cluster():
        return (yield)


@contextmanager
def _skip_on_existing_cluster() -> Iterator[None]:
    try:
        yield
    except ExistingClusterError as error:
        pytest.skip(str(error))


@pytest.fixture(scope="session")
def kubernetes_number(pytestconfig: pytest.Config, worker_id: str) -> int:
    """0 if this worker uses the usual Kubernetes, or else the number of its extra one."""
    if worker_id == "master" or not pytestconfig.getoption("kubernetes_per_worker"):
        return 0
    return int(worker_id.removeprefix("gw"))


@pytest.fixture(scope="session")
def once(tmp_path_factory: pytest.TempPathFactory, worker_id: str, kubernetes_number: int) -> Once:
    """Return a function that does something once for each Kubernetes of this run, in one worker at a time."""
    mine = tmp_path_factory.getbasetemp()
    shared = mine if worker_id == "master" else mine.parent

    def do(what: str, work: Callable[[], object]) -> None:
        with cache.lock(f"scenarios-{what}"):
            done = shared / f"{what}-{kubernetes_number}.done"
            if not done.exists():
                work()
                done.touch()

    return do


@pytest.fixture(scope="session")
def cluster(once: Once, kubernetes_number: int, etcd_versions: tuple[str, ...]) -> Iterator[Cluster]:
    """The Kubernetes in $KUBECONFIG, or else a local one. It is running. An extra one is removed afterwards."""
    if kubernetes_number:
        extra = LocalCluster(Settings.from_environment().extra_cluster(kubernetes_number))
        extra.start(etcd=etcd_versions)
        yield extra
        extra.stop()
    else:
        usual = current()
        once("cluster", lambda: usual.start(etcd=etcd_versions))
        yield usual


@pytest.fixture(scope="session")
def kube(cluster: Cluster) -> Kube:
    """An administrator's client for the Kubernetes."""
    return Kube(cluster.kubeconfig)


@pytest.fixture(scope="session", autouse=True)
def operator(cluster: Cluster, kube: Kube, once: Once) -> Operator:
    """The installed operator of this checkout."""
    once("operator", lambda: Operator.install(cluster, kube))
    return Operator(cluster, kube)


@pytest.fixture(scope="session", autouse=True)
def namespaces(kube: Kube, operator: Operator, pytestconfig: pytest.Config) -> Iterator[Namespaces]:
    """Creates the scenarios' namespaces. The summary reports those that aren't deleted in time."""
    namespaces = Namespaces(kube)
    yield namespaces
    if remaining := namespaces.remaining():
        _keep_for_summary(pytestconfig, list(report.sections(kube, operator, remaining)))


def _keep_for_summary(config: pytest.Config, remaining: list[tuple[str, str]]) -> None:
    """Keep the texts for the summary, which the main process prints, not a worker."""
    if hasattr(config, "workeroutput"):
        config.workeroutput["remaining"] = remaining
    else:
        config.stash.setdefault(REMAINING, []).extend(remaining)


@pytest.hookimpl(optionalhook=True)
def pytest_testnodedown(node: Any) -> None:
    """Take over a worker's texts for the summary. A crashed worker has none."""
    _keep_for_summary(node.config, getattr(node, "workeroutput", {}).get("remaining", []))


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Show the namespaces that weren't deleted in time, with their objects."""
    for title, text in terminalreporter.config.stash.get(REMAINING, ()):
        terminalreporter.section(f"not deleted in time: {title}")
        terminalreporter.write_line(text)


@pytest.fixture(autouse=True)
def recovered_operator(operator: Operator, request: pytest.FixtureRequest) -> None:
    """Start a serial scenario only after the operator has recovered from the previous one."""
    if request.node.get_closest_marker("serial"):
        operator.becomes_ready()


@pytest.fixture
def namespace(namespaces: Namespaces, request: pytest.FixtureRequest) -> Iterator[str]:
    """A namespace for this scenario only."""
    with namespaces.new(request.node.name.removeprefix("test_")) as name:
        yield name


@pytest.fixture
def orders(kube: Kube, namespace: str) -> EtcdCluster:
    """The EtcdCluster "orders" of this scenario. It isn't created yet."""
    return EtcdCluster(kube, namespace)


@pytest.fixture
def nodes(cluster: Cluster, kube: Kube) -> Iterator[None]:
    """Skip the scenario if it may not drain the nodes. Uncordon all nodes afterwards."""
    try:
        cluster.heal()
    except ExistingClusterError as error:
        pytest.skip(str(error))
    yield
    for node in cluster.nodes:
        kube.kubectl("uncordon", node)


@pytest.fixture
def powered(cluster: Cluster) -> Iterator[None]:
    """Power all nodes on after the scenario."""
    yield
    for node in cluster.nodes:
        cluster.power_on(node)
    cluster.wait_ready()


@pytest.fixture
def caching_dns(cluster: Cluster) -> Iterator[None]:
    """Cache DNS responses for 30 s, including NXDOMAIN, as real clusters do."""
    with _skip_on_existing_cluster():
        cluster.set_dns("caching")
    yield
    cluster.set_dns("plain")
