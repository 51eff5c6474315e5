"""What all scenarios use: the cluster, the operator, and a namespace that is empty before each run."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Self

from rich.console import Console

from e2e.bench.results import Goal, Result
from e2e.cluster import Cluster, current
from e2e.support.clusters import VERSION
from e2e.support.kube import Json, Kind, Kube
from e2e.support.operator import Operator
from e2e.support.waiting import eventually

NAMESPACE = "etcd-operator-bench"
GONE_WITHIN = 180.0


@dataclass(frozen=True, slots=True)
class Bench:
    """Where and how much to measure: `runs` on each side, or `seconds` in total for a stable cluster.

    `etcd` is the version on both sides.
    """

    cluster: Cluster
    kube: Kube
    operator: Operator
    console: Console
    runs: int
    seconds: float
    etcd: str = VERSION

    @classmethod
    def start(cls, console: Console, *, runs: int, seconds: float, etcd: str = VERSION) -> Self:
        """Start the cluster if necessary, install the operator of this checkout, and create the namespace."""
        cluster = current()
        cluster.start()
        # The goals were set with these volumes. The time to provision one is part of both sides of a ratio.
        cluster.set_volumes("local-path")
        kube = Kube(cluster.kubeconfig)
        operator = Operator.install(cluster, kube)
        if eventually(lambda: _namespace(kube), within=GONE_WITHIN) is None:
            kube.create(Kind.NAMESPACE, None, {"metadata": {"name": NAMESPACE}})
        bench = cls(cluster, kube, operator, console, runs, seconds, etcd)
        bench.clear()
        return bench

    def clear(self) -> None:
        """Delete everything in the namespace. Returns when the volumes are gone, too."""
        for kind in (Kind.CLUSTER, Kind.RESTORE, Kind.REVERT, Kind.STATEFUL_SET, Kind.SERVICE, Kind.CLAIM):
            for left in self.kube.list(kind, NAMESPACE):
                self.kube.delete(kind, NAMESPACE, left["metadata"]["name"])

        def check() -> None:
            kinds = (Kind.CLUSTER, Kind.POD, Kind.CLAIM, Kind.SERVICE, Kind.BUDGET)
            left = [found["metadata"]["name"] for kind in kinds for found in self.kube.list(kind, NAMESPACE)]
            volumes = self.kube.list(Kind.VOLUME)
            left += [
                volume["metadata"]["name"]
                for volume in volumes
                if volume["spec"].get("claimRef", {}).get("namespace") == NAMESPACE
            ]
            assert not left, f"still there: {', '.join(left)}"

        eventually(check, within=GONE_WITHIN)

    def end(self) -> None:
        """Delete the namespace. The operator and the cluster stay."""
        self.kube.delete(Kind.NAMESPACE, None, NAMESPACE)
        self.cluster.set_volumes("folders")

    @contextmanager
    def cleared(self) -> Iterator[None]:
        """Empty the namespace after the block, even if it fails."""
        try:
            yield
        finally:
            self.clear()


def _namespace(kube: Kube) -> Json | None:
    """Return the namespace, or None if there is none. Raises AssertionError while an earlier one is being deleted."""
    found = kube.find(Kind.NAMESPACE, None, NAMESPACE)
    assert found is None or "deletionTimestamp" not in found["metadata"], f"{NAMESPACE} is still being deleted"
    return found


@dataclass(frozen=True, slots=True)
class Scenario:
    """A benchmark: its title, its goals, and the function that measures it."""

    title: str
    goals: Sequence[Goal]
    measure: Callable[[Bench], Result]
