"""The command `adopt`."""

from __future__ import annotations

import sys
from typing import Any

import click

from kubectl_etcd import options
from kubectl_etcd.options import Command, connect


@click.command(cls=Command)
@click.argument("source")
@click.option("--name", help="The name of the new EtcdCluster. Default: the source's name without -etcd.")
@click.option(
    "--to-namespace", metavar="NAMESPACE", help="The namespace of the new EtcdCluster. Default: the source's."
)
@click.option("--credentials", metavar="SECRET", help="A Secret with username, password, ca.crt, tls.crt or tls.key.")
@click.option("--create-secrets", is_flag=True, help="Create the Secrets that the manifest names.")
@click.option(
    "--peer-ca", metavar="SECRET", help="With --create-secrets: a Secret with the source's peer CA and its key."
)
@click.option("--consent", is_flag=True, help="Allow the applied EtcdCluster to join, by writing a key to the source.")
@click.option("--clean-up", is_flag=True, help="Remove the members of a deleted EtcdCluster from the source.")
@click.option("-y", "--yes", is_flag=True, help="With --clean-up: don't ask for confirmation.")
def adopt(source: str, **flags: Any) -> None:
    """Prepare moving a running etcd to the operator, without downtime.

    SOURCE is statefulset/NAME or etcdcluster/NAME. Without an action, this command only reads. It prints an EtcdCluster
    with the source's settings, and lists the hazards on standard error. It exits with 1 if one must be fixed first.
    """
    options.check_values(flags["name"], flags["to_namespace"], flags["credentials"], flags["peer_ca"])
    if flags["create_secrets"] + flags["consent"] + flags["clean_up"] > 1:
        raise click.UsageError("choose one of --create-secrets, --consent and --clean-up")
    kube = connect()
    from kubectl_etcd.adopt import command

    found = command.inspect(
        kube, source, name=flags["name"], namespace=flags["to_namespace"], credentials=flags["credentials"]
    )
    if flags["create_secrets"]:
        command.create_secrets(found, flags["peer_ca"])
    elif flags["consent"]:
        command.consent(found)
    elif flags["clean_up"]:
        command.clean_up(found, yes=flags["yes"])
    elif not command.print_manifest(found):
        sys.exit(1)
