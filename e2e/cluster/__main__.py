"""Manages the local cluster: `python -m e2e.cluster up|down|build|image|load|env`."""

import os
import sys
from typing import Annotated

import typer

from e2e.cluster import LocalClusterError, binaries, cache, current, engine, operator_image, progress, versions
from e2e.cluster.local import LocalCluster, prepare
from e2e.cluster.settings import Settings

app = typer.Typer(no_args_is_help=True, add_completion=False, pretty_exceptions_enable=False, help=__doc__)


def _check_etcd(wanted: list[str]) -> list[str]:
    try:
        return [versions.etcd_release(version) for version in wanted]
    except ValueError as error:
        raise typer.BadParameter(str(error)) from error


Etcd = Annotated[
    list[str],
    typer.Option(default_factory=lambda: ["3.6"], callback=_check_etcd, show_default="3.6", help="Can be repeated."),
]


@app.command()
def up(etcd: Etcd) -> None:
    """Start the cluster, or check the one that $KUBECONFIG names. Print the path of its kubeconfig."""
    cluster = current()
    cluster.start(etcd=etcd)
    _link("kubectl")
    print(cluster.kubeconfig)


@app.command()
def down(
    *, engine_too: Annotated[bool, typer.Option("--all", help="Also stop the Docker engine that `up` started.")] = False
) -> None:
    """Remove the cluster and its extra clusters, with all their data. Cached programs and images are kept."""
    settings = Settings.from_environment()
    for each in (settings, *settings.extra_clusters):
        LocalCluster(each).stop()
    if engine_too:
        engine.stop()


@app.command()
def build(etcd: Etcd) -> None:
    """Build all programs and images that the cluster needs. Starts a Docker engine if necessary, but no cluster."""
    prepare(etcd)
    _link("kubectl")


@app.command()
def image(*, load: Annotated[bool, typer.Option(help="Also load it into the nodes.")] = False) -> None:
    """Build the operator's image and print its name."""
    engine.ensure()
    image_id = operator_image.build()
    if load:
        LocalCluster().load_image(operator_image.REF, image_id)
    print(operator_image.REF)


@app.command("load")
def load_images(refs: list[str]) -> None:
    """Load images of the local Docker engine into the nodes."""
    for ref in refs:
        LocalCluster().load_image(ref)


@app.command()
def env() -> None:
    """Print the settings for a shell: `eval "$(python -m e2e.cluster env)"`."""
    _link("kubectl")
    _link("helm")
    print(f"export KUBECONFIG={current().kubeconfig}")
    print(f"export PATH={cache.folder('bin')}:$PATH")


def _link(program: str) -> None:
    """Link to the pinned program from the folder that `env` adds to PATH."""
    wanted, link = binaries.ensure(program), cache.folder("bin") / program
    if not link.is_symlink() or link.readlink() != wanted:
        # Renaming a new link replaces the old one atomically, so the program is never missing.
        fresh = link.with_name(f".{program}-{os.getpid()}")
        fresh.symlink_to(wanted)
        fresh.rename(link)


def main() -> None:
    """Run the command line. Errors that a user can fix are printed without a traceback."""
    try:
        app()
    except LocalClusterError as error:
        progress.note(f"error: {error}")
        sys.exit(1)


if __name__ == "__main__":
    main()
