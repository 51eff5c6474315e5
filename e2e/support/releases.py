"""The releases that must keep working, and what is recorded of them (tests/releases/README.md)."""

import io
import json
import subprocess
import tarfile
from dataclasses import dataclass
from pathlib import Path

import yaml

ROOT = Path(__file__).parents[2]
FOLDER = ROOT / "tests/releases"


@dataclass(frozen=True)
class Release:
    """A release. Its folder is named after its commit."""

    commit: str

    def __str__(self):
        return self.commit

    @property
    def folder(self):
        """The folder with what is recorded."""
        return FOLDER / self.commit

    def manifest(self):
        """Return an EtcdCluster as a user of this release wrote it."""
        return yaml.safe_load((self.folder / "manifest.yaml").read_text())

    def read(self, name):
        """Return the content of a recorded JSON file."""
        return json.loads((self.folder / name).read_text())

    def write(self, name, content):
        """Record `content` as a JSON file."""
        (self.folder / name).write_text(json.dumps(content, indent=1, sort_keys=True) + "\n")

    def extract(self, into):
        """Write the files of the commit to a folder, and return it. Raises OSError if git doesn't have the commit."""
        command = ["git", f"--git-dir={ROOT / '.git'}", "archive", self.commit]
        done = subprocess.run(command, capture_output=True, timeout=60, check=False)
        if done.returncode:
            raise OSError(f"git can't read {self.commit}: {done.stderr.decode().strip()}")
        with tarfile.open(fileobj=io.BytesIO(done.stdout)) as files:
            files.extractall(into, filter="data")
        return into


RELEASES = tuple(Release(manifest.parent.name) for manifest in sorted(FOLDER.glob("*/manifest.yaml")))
FORMAT_1 = Release("35b41e2")


def having(name):
    """Return the releases of which this file or folder is recorded."""
    return [release for release in RELEASES if (release.folder / name).exists()]
