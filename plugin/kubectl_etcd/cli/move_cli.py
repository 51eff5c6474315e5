"""The commands `move`, `seal` and `export-secrets`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from kubectl_etcd.cli import options
from kubectl_etcd.cli.options import Command, connect
from kubectl_etcd.terminal import document, say

if TYPE_CHECKING:
    from kubectl_etcd.commands.move.side import Side
    from kubectl_etcd.kube.client import Json


def _value(_context: click.Context, _option: click.Parameter, value: str | None) -> str:
    options.check_values(value)
    if value is not None and not value.strip():
        raise click.BadParameter("it is empty: is a variable unset?")
    return value or ""


def _patch(_context: click.Context, _option: click.Parameter, value: str | None) -> Json | None:
    if value is None:
        return None
    import json

    import yaml

    try:
        found = json.loads(json.dumps(yaml.safe_load(value.expandtabs())))  # JSON may be indented with tabs
    except (yaml.YAMLError, TypeError, ValueError):
        found = None
    if not isinstance(found, dict) or found.keys() != {"spec"} or not isinstance(found["spec"], dict):
        raise click.BadParameter("write a merge patch of the spec in JSON or YAML, such as '{spec: {replicas: 5}}'")
    return found["spec"]


_to_namespace = click.option(
    "--to-namespace", metavar="NAMESPACE", callback=_value, help="The destination's namespace. Default: the source's."
)
_yes = click.option("-y", "--yes", is_flag=True, help="Don't ask for confirmation.")


def _source(name: str, timeout: float = 0) -> tuple[Side, Json]:
    kube = connect()
    from kubectl_etcd.cluster import clusters
    from kubectl_etcd.commands.move.side import Side

    cluster = clusters.find(kube, name)
    return Side(kube, kube.namespace, name, "the source", kube.kubectl.context(), timeout), cluster


def _destination(source: Side, context: str, namespace: str) -> Side:
    from kubectl_etcd.commands.move.side import Side

    namespace = namespace or source.namespace
    kube = connect(instead={"context": [context], "namespace": [namespace], "cluster": [], "user": []})
    return Side(kube, namespace, source.name, "the destination", context, source.timeout)


@click.command(cls=Command)
@options.name
@click.option("--to-context", required=True, metavar="CONTEXT", callback=_value, help="The destination's context.")
@_to_namespace
@click.option(
    "--to-store",
    metavar="STORE",
    callback=_value,
    help="The EtcdBackupStore there. Default: the same name as the source's store.",
)
@click.option(
    "--identity-secret", metavar="SECRET", callback=_value, help="The Secret there with the store's private key."
)
@click.option("--patch", metavar="PATCH", callback=_patch, help="A merge patch for the spec of the new EtcdCluster.")
@click.option("--check", is_flag=True, help="Stop after the trial restore and the plan.")
@click.option("--manifest", type=click.Choice(["trial", "seal", "restore"]), help="Only print this step, for GitOps.")
@click.option("--copy-secrets", is_flag=True, help="Only copy the Secrets, which the manifests don't contain.")
@_yes
@options.timeout
def move(name: str, **flags: Any) -> None:
    """Move a cluster to another Kubernetes without losing a write.

    It first restores a trial copy at the destination, shows the plan, and asks. Then it copies the clients'
    credentials, seals the source, and restores it. Run it again after an interruption. Moving back is the same command.
    """
    if sum(bool(flags[each]) for each in ("check", "manifest", "copy_secrets")) > 1:
        raise click.UsageError("choose one of --check, --manifest and --copy-secrets")
    side, source = _source(name, flags["timeout"])
    to = _destination(side, flags["to_context"], flags["to_namespace"])
    from kubectl_etcd.commands.move import command, manifests

    wanted = manifests.Options(flags["to_store"], flags["identity_secret"], flags["patch"])
    if flags["manifest"]:
        command.Move.checked(side, source, to, wanted).print_manifest(flags["manifest"])
    elif flags["copy_secrets"]:
        command.Move.checked(side, source, to, wanted).copy_secrets(yes=flags["yes"])
    else:
        command.move(side, source, to, wanted, only_check=flags["check"], yes=flags["yes"])


@click.command(cls=Command)
@options.name
@click.option("--undo", is_flag=True, help="Stop the destination, and let this cluster serve again.")
@click.option("--to-context", metavar="CONTEXT", callback=_value, help="The destination. Default: that of the move.")
@_to_namespace
@click.option("--skip-destination", is_flag=True, help="Undo without proof that no other cluster has served.")
@_yes
@options.output
@options.timeout
def seal(name: str, **flags: Any) -> None:
    """Stop a cluster at a revision that its change stream has, or undo that.

    It prints the target from which another cluster can restore every write. --undo refuses if the destination has
    admitted clients.
    """
    context, namespace, unchecked = flags["to_context"], flags["to_namespace"], flags["skip_destination"]
    if (context or namespace or unchecked) and not flags["undo"]:
        raise click.UsageError("--to-context, --to-namespace and --skip-destination need --undo")
    if (context or namespace) and unchecked:
        raise click.UsageError("either name the destination, or use --skip-destination")
    if flags["output"] and flags["undo"]:
        raise click.UsageError("--undo prints no document, so remove -o")
    side, source = _source(name, flags["timeout"])
    from kubectl_etcd.cluster import moves
    from kubectl_etcd.commands.move import seal as sealing
    from kubectl_etcd.commands.move import undo

    if not flags["undo"]:
        sealing.seal(side, source, flags["output"] or "yaml", yes=flags["yes"])
        return
    if not unchecked and (note := moves.note_of(source)):
        context, namespace = context or note.context, namespace or note.namespace
    if namespace and not context:
        raise click.UsageError("--to-namespace needs --to-context")
    to = _destination(side, context, namespace) if context else None
    undo.undo(side, source, to, unchecked=unchecked, yes=flags["yes"])


@click.command("export-secrets", cls=Command)
@options.name
@options.output
def export_secrets(name: str, output: str | None) -> None:
    """Print the Secrets with which clients keep their credentials after a restore elsewhere.

    The output has private keys and passwords, and gives root access to etcd. Encrypt it, keep it outside this
    Kubernetes, and export it again after each rotation and each new EtcdUser.
    """
    side, cluster = _source(name)
    from kubectl_etcd.commands.move import export

    found = export.secrets(side, cluster, side.naming("etcdusers"))
    document({"apiVersion": "v1", "kind": "List", "items": found}, output or "yaml")
    say(f"In the new EtcdCluster, set bootstrap.takeOver to [{', '.join(export.offered(found))}].", err=True)


COMMANDS = (move, seal, export_secrets)
