"""Pulls images if their registry can be reached. Builds Debian base images with mmdebstrap if it can't."""

import io
import os
import shutil
import tarfile
import tempfile
from collections.abc import Iterable, Sequence
from contextlib import closing
from pathlib import Path

import docker
import requests
from docker.errors import APIError, ImageNotFound

from e2e.cluster import cache, engine, progress
from e2e.cluster.commands import output, run_logged
from e2e.cluster.errors import LocalClusterError
from e2e.cluster.prerequisites import require

MINIMAL = (
    "--variant=minbase",
    "--hook-dir=/usr/share/mmdebstrap/hooks/maybe-merged-usr",  # otherwise Debian 12 installs Perl to merge /usr
    "--dpkgopt=force-unsafe-io",
    *(f"--dpkgopt=path-exclude=/usr/share/{folder}/*" for folder in ("doc", "info", "locale", "man")),
)
"""Options of mmdebstrap for a small image that is built quickly."""


def has_image(ref: str) -> bool:
    """Return whether the engine has the image `ref`."""
    try:
        engine.client().images.get(ref)
    except ImageNotFound:
        return False
    return True


def try_pull(ref: str) -> bool:
    """Return whether the engine has the image `ref`. Pull it first if its registry offers it within 10 s."""
    if has_image(ref):
        return True
    try:
        with closing(docker.from_env(timeout=10)) as client:
            client.api.inspect_distribution(ref)
    except (APIError, requests.RequestException):
        progress.note(f"{ref} can't be pulled, so it is built here")
        return False
    with progress.step(f"Pulling {ref}", usually=20):
        engine.client().images.pull(ref)
    return True


def copy_programs(ref: str, programs: Iterable[str], into: Path) -> None:
    """Copy `programs`, which are paths in the engine's image `ref`, to the folder `into`."""
    container = engine.client().containers.create(ref, command="true")
    try:
        for program in programs:
            chunks, _ = container.get_archive(program)
            copy = into / Path(program).name
            with tarfile.open(fileobj=io.BytesIO(b"".join(chunks))) as tar:
                found = tar.extractfile(copy.name)
                if found is None:
                    raise LocalClusterError(f"{program} in {ref} is not a file")
                copy.write_bytes(found.read())
            copy.chmod(0o755)
    finally:
        container.remove()


def build_debian(ref: str, *, release: str, packages: Sequence[str], usually: float) -> None:
    """Build the image `ref` of a minimal Debian `release` with `packages`. `usually` is the duration in seconds.

    Raises LocalClusterError if this isn't Debian or we aren't root.
    """
    if os.geteuid() != 0:
        raise LocalClusterError(f"{ref} can't be pulled, and only root can build it with mmdebstrap: run this as root")
    require("mmdebstrap")
    log = cache.log_file(f"mmdebstrap-{release}")
    log.unlink(missing_ok=True)
    # mmdebstrap creates device files, which some file systems forbid, often that of /tmp.
    with (
        tempfile.TemporaryDirectory(dir=cache.folder("tmp")) as folder,
        progress.step(f"Building an image of Debian {release}", usually=usually),
    ):
        archive = Path(folder, "image.tar")
        command = ["mmdebstrap", *MINIMAL, f"--include={','.join(packages)}", release, str(archive), *_mirror()]
        run_logged(command, log=log, env={"TMPDIR": folder})
        repository, _, tag = ref.rpartition(":")
        engine.client().api.import_image_from_file(str(archive), repository=repository, tag=tag)


def _mirror() -> list[str]:
    """Return the Debian mirror that apt uses here. Without apt, return nothing: mmdebstrap then uses its default."""
    if shutil.which("apt-get") is None:
        return []
    mirrors = output(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Created-By: Packages"]).split()
    return [uri for uri in mirrors if uri.rstrip("/").endswith("/debian")][:1]
