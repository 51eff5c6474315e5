"""Injects random faults into a cluster, and checks that no acknowledged write is lost: `make chaos`."""

import secrets
import signal
import sys
import time
from itertools import islice
from typing import Annotated

import typer
from rich.console import Console

from e2e.chaos import results
from e2e.chaos.faults import Kind, random_faults
from e2e.chaos.run import Environment, run
from e2e.cluster import LocalClusterError, current
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kube, KubeError
from e2e.support.namespaces import Namespaces
from e2e.support.operator import Operator

app = typer.Typer(add_completion=False)


@app.command(help=__doc__)
def chaos(
    *,
    seconds: Annotated[int, typer.Option(min=1, help="How long to inject faults.")] = 300,
    seed: Annotated[
        str, typer.Option(help="Repeats the faults of the run that printed this seed. By default, a new one.")
    ] = "",
    only: Annotated[list[Kind] | None, typer.Option(help="Inject only this kind of fault. Can be repeated.")] = None,
    faults: Annotated[int | None, typer.Option(min=1, help="The maximum number of faults.")] = None,
) -> None:
    """Run the test, print the report and write it to build/chaos/. `conclude` sets the exit code."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))  # like Ctrl-C, so that all nodes are powered on again
    console = Console()
    chosen = seed or secrets.token_hex(4)
    console.print(f"seed {chosen}", highlight=False)
    cluster = current()
    cluster.start()
    kube = Kube(cluster.kubeconfig)
    operator = Operator.install(cluster, kube)

    def say(line: str) -> None:
        console.print(f"{time.strftime('%H:%M:%S')} {line}", highlight=False, markup=False, soft_wrap=True)

    with Namespaces(kube).new("chaos") as namespace:
        environment = Environment(cluster, operator, EtcdCluster(kube, namespace))
        planned = islice(random_faults(chosen, only or tuple(Kind)), faults)
        result = run(environment, planned, seconds=seconds, seed=chosen, say=say)
        results.show(console, result)
        console.print(f"written to {results.write(result)}")
    conclude(result, seconds=seconds, chosen=bool(only) or faults is not None)


def conclude(result: results.Result, *, seconds: int, chosen: bool) -> None:
    """Exit with 1 if a check failed, or with 2 if a long run covered too little.

    `chosen` is whether the user chose the kinds of faults or their number. Such a run has no minimum.
    """
    if not result.passed:
        raise typer.Exit(1)
    little = "" if chosen else results.missing_coverage(result, seconds=seconds)
    if little:
        print(f"error: the test covered too little: {little}", file=sys.stderr)
        raise typer.Exit(2)


def main() -> None:
    """Run the command line. An error that prevents the test is printed as one sentence."""
    try:
        app()
    except (AssertionError, KubeError, LocalClusterError) as error:
        print(f"error: the test couldn't finish: {error}", file=sys.stderr)
        sys.exit(2)


if __name__ == "__main__":
    main()
