"""`make drill`: runs drills on the local Kubernetes, several at a time."""

import secrets
import tempfile
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import ExitStack
from pathlib import Path
from typing import Annotated

import typer

from e2e.cluster import LocalClusterError
from e2e.cluster.local import LocalCluster
from e2e.cluster.progress import note
from e2e.drill import plans
from e2e.drill.run import TRANSCRIPTS, Result, run, shared_store
from e2e.support.kube import Kube
from e2e.support.operator import ROOT, Operator
from e2e.support.releases import Release


def main(
    names: Annotated[list[str] | None, typer.Argument(help="Seeds, or names of fixed drills.")] = None,
    seeds: Annotated[int, typer.Option(min=1, help="The number of seeds, if none is named.")] = 30,
    first: Annotated[int | None, typer.Option(min=0, help="The first seed. Default: a random one.")] = None,
    jobs: Annotated[int, typer.Option(min=1, help="The number of drills at the same time.")] = 5,
    release: Annotated[str, typer.Option(help="A commit whose operator and plugin are drilled.")] = "",
) -> None:
    """Cause random disasters, follow the product's advice, and check what it said and recovered."""
    first = secrets.randbelow(10**6) if first is None else first
    names = list(dict.fromkeys(names or map(str, range(first, first + seeds))))
    try:
        for name in names:
            plans.named(name)
        results = _run_all(names, jobs, release)
    except (ValueError, OSError, LocalClusterError) as error:
        typer.echo(f"error: {error}", err=True)
        raise typer.Exit(2) from None
    if len(results) == 1:
        print(results[0].transcript.read_text())
    failed = [each.name for each in results if not each.passed]
    print(f"{len(results) - len(failed)} of {len(results)} drills passed.")
    if failed:
        print(f"To repeat the others: make drill SEED='{' '.join(failed)}'", *([f"RELEASE={release}"] * bool(release)))
        raise typer.Exit(1)


def _run_all(names: list[str], jobs: int, release: str) -> list[Result]:
    with ExitStack() as stack:
        checkout, cluster = ROOT, LocalCluster()
        if release:
            checkout = Release(release).extract(Path(stack.enter_context(tempfile.TemporaryDirectory())))
        cluster.start(etcd=["3.6", "3.7"])
        kube = Kube(cluster.kubeconfig)
        operator = Operator.install(cluster, kube)
        if release:
            stack.enter_context(operator.replaced_by(checkout))
        store = stack.enter_context(shared_store(cluster, kube))
        pool = ThreadPoolExecutor(jobs)
        stack.callback(pool.shutdown, cancel_futures=True)
        runs = [pool.submit(run, name, cluster, store, checkout=checkout, into=TRANSCRIPTS / release) for name in names]
        for done in as_completed(runs):
            _report(done.result())
        return [each.result() for each in runs]


def _report(result: Result) -> None:
    title = f"{result.name} {'passed' if result.passed else 'FAILED'}: {plans.named(result.name)}"
    details = [*result.findings, *([] if result.passed else [result.transcript.relative_to(ROOT)])]
    note("\n           ".join((title, *map(str, details))))


if __name__ == "__main__":
    typer.run(main)
