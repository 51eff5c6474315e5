"""The command `etcd-operator run`."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import Annotated

import typer

from etcd_operator.api.certificates import DEFAULT_CLUSTER_DOMAIN, is_dns_name
from etcd_operator.operator import Settings
from etcd_operator.operator import run as run_operator
from etcd_operator.resources.pod import OperatorImage
from etcd_operator.runtime import logs

app = typer.Typer(
    add_completion=False, no_args_is_help=True, pretty_exceptions_enable=False, help="Runs etcd clusters on Kubernetes."
)


@app.callback()
def main() -> None:
    """Runs etcd clusters on Kubernetes."""


def _domain(value: str) -> str:
    if not is_dns_name(value):
        raise typer.BadParameter("write a domain in lower case, without a final dot, such as cluster.local")
    return value


@app.command()
def run(  # noqa: PLR0913 - one argument for each flag
    *,
    start_check_image: Annotated[
        str, typer.Option(help="The operator's own image, for the start check in member Pods.")
    ],
    lease_namespace: Annotated[str, typer.Option(envvar="POD_NAMESPACE", help="Where the leader's Lease is kept.")],
    namespace: Annotated[list[str] | None, typer.Option(help="Watch only this namespace; repeatable.")] = None,
    lease_name: Annotated[str, typer.Option(help="The leader's Lease.")] = "etcd-operator",
    operator_namespace: Annotated[
        str | None, typer.Option(envvar="POD_NAMESPACE", help="Where the operator runs, for NetworkPolicies.")
    ] = None,
    cluster_domain: Annotated[
        str, typer.Option(callback=_domain, help="The DNS domain of Kubernetes, for server certificates.")
    ] = DEFAULT_CLUSTER_DOMAIN,
    http_port: Annotated[int, typer.Option(help="Port of /livez, /readyz and /metrics.")] = 8080,
    start_check_pull_policy: Annotated[str, typer.Option(help="imagePullPolicy of the start check.")] = "IfNotPresent",
    start_check_pull_secret: Annotated[
        list[str] | None, typer.Option(help="Pull Secret of the start check's image; repeatable.")
    ] = None,
    log_level: Annotated[str, typer.Option(help="debug, info, warning or error.")] = "info",
    log_format: Annotated[logs.Format, typer.Option(help="json or text.")] = logs.Format.JSON,
) -> None:
    """Run the operator until SIGTERM."""
    logs.configure(level=log_level, form=log_format)
    start_check = OperatorImage(start_check_image, start_check_pull_policy, tuple(start_check_pull_secret or ()))
    settings = Settings(tuple(namespace or ()), lease_namespace, lease_name, http_port, start_check, operator_namespace)
    asyncio.run(run_operator(replace(settings, cluster_domain=cluster_domain)))


if __name__ == "__main__":
    app()
