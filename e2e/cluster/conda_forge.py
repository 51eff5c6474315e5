"""Downloads and unpacks one package of conda-forge: `python conda_forge.py FILE SHA256 FOLDER`.

It is a program of its own because the threads of py-rattler can crash the interpreter as it exits.
"""

import asyncio
import os
import sys
from pathlib import Path

from rattler import Channel, Client, package_streaming


def unpack(file: str, sha256: str, into: Path) -> None:
    """Unpack the package `file`, such as `linux-64/a-1-0.conda`. Raises ValueError if it has another hash."""
    url = Channel("conda-forge").base_url + file
    # With its argument `expected_sha`, this function still accepts a package that has another hash.
    found, _ = asyncio.run(package_streaming.download_and_extract(Client(), url, into))
    if found.hex() != sha256:
        raise ValueError(f"its SHA-256 is {found.hex()}, but {sha256} is pinned")


if __name__ == "__main__":
    try:
        unpack(sys.argv[1], sys.argv[2], Path(sys.argv[3]))
    except Exception as error:  # noqa: BLE001 - the errors of py-rattler have no common base class
        print(f"{sys.argv[1]} of conda-forge can't be installed: {error}", file=sys.stderr, flush=True)
        os._exit(1)
    os._exit(0)
