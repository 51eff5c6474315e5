"""Installs promtool from Debian's package of Prometheus. conda-forge lacks it, and compiling it takes many minutes."""

import hashlib
import io
import platform
import tarfile
from pathlib import Path

import requests

from e2e.cluster import cache, progress, versions
from e2e.cluster.errors import LocalClusterError

URL = f"http://deb.debian.org/debian/pool/main/p/prometheus/prometheus_{versions.PROMTOOL}_amd64.deb"
SHA256 = "81d59a24fce84f7fbe97a45a4f2914b6a5881b5cd1db2a6a0e129e515e1a5f55"


def install() -> Path:
    """Return the folder with promtool, which needs only the C library. Download it unless the cache has it.

    Raises LocalClusterError if the download fails or has another hash than the pinned one.
    """
    return cache.get_or_build("programs", f"promtool-{cache.digest(SHA256)}", _download)


def _download(into: Path) -> None:
    if platform.machine() != "x86_64":
        raise LocalClusterError(f"no promtool is pinned for {platform.machine()}: add one to e2e/cluster/promtool.py")
    with progress.step(f"Downloading promtool {versions.PROMTOOL}", usually=5):
        try:
            response = requests.get(URL, timeout=120)
            response.raise_for_status()
        except requests.RequestException as error:
            raise LocalClusterError(
                f"promtool can't be downloaded: {error}. If Debian has replaced the package, pin its successor in "
                "e2e/cluster/versions.py and promtool.py"
            ) from error
        if (found := hashlib.sha256(response.content).hexdigest()) != SHA256:
            raise LocalClusterError(f"the SHA-256 of {URL} is {found}, but {SHA256} is pinned")
        # A package is an `ar` archive. Its last member has the files, after a header of 60 bytes.
        files = response.content[response.content.index(b"data.tar.xz") + 60 :]
        with tarfile.open(fileobj=io.BytesIO(files)) as archive:
            program = archive.extractfile("./usr/bin/promtool")
            assert program is not None
            (into / "promtool").write_bytes(program.read())
        (into / "promtool").chmod(0o755)
