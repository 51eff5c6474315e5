"""A backup is restored by hand with the commands of docs/guides/backups.md: aws, age, zstd and etcdutl."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING

import pyrage

from e2e.cluster import binaries, engine, images
from e2e.support.agent_command import run

if TYPE_CHECKING:
    from e2e.support.etcd_process import Cluster
    from etcd_backup.store.location import Location

GUIDE = Path(__file__).parents[3] / "docs" / "guides" / "backups.md"
STORE, DATA = "s3://backups/eu/PATH", "snapshot-….db.zst.age"
"""What users replace in the commands: the backup's path, and the file name that `aws s3 ls` shows."""


def test_a_backup_is_restored_as_the_guide_says(etcd: Cluster, location: Location, tmp_path: Path) -> None:
    identity = pyrage.x25519.Identity.generate()
    (tmp_path / "backup-key.txt").write_text(f"{identity}\n")
    saved = run(location, "save", "orders", f"--recipient={identity.to_public()}", *etcd.options())
    assert saved.exit_code == 0, saved.notes
    listing, download, restore = _commands()
    place = f"s3://{location.bucket}/{location.prefix}/{saved.document['path']}"
    listed = _in_container(listing.replace(STORE, place), location, tmp_path).split()
    (data,) = (name for name in listed if name.startswith("snapshot-"))
    _in_container(download.replace(STORE, place).replace(DATA, data), location, tmp_path)
    program, *arguments = restore.split()
    subprocess.run([binaries.ensure(program, version="3.6"), *arguments], cwd=tmp_path, check=True, capture_output=True)
    assert (tmp_path / "new" / "member").is_dir()


def _commands() -> list[str]:
    """Return the commands in the guide's section on restoring by hand."""
    section = GUIDE.read_text().partition("## Restore by hand")[2].partition("\n## ")[0]
    return [line.removeprefix("$ ") for line in section.splitlines() if line.startswith("$ ")]


def _in_container(command: str, location: Location, folder: Path) -> str:
    """Run a command of the guide with this machine's network, against a store that is not AWS."""
    engine.ensure()
    keys = {name: value for name, value in os.environ.items() if name.startswith("AWS_")}
    printed: bytes = engine.client().containers.run(
        images.restore_tools(),
        ["bash", "-o", "pipefail", "-c", command.replace("aws ", f"aws --endpoint-url={location.endpoint_url} ")],
        environment={**keys, "AWS_DEFAULT_REGION": "us-east-1"},
        network_mode="host",
        volumes={str(folder): {"bind": "/work", "mode": "rw"}},
        working_dir="/work",
        remove=True,
    )
    return printed.decode()
