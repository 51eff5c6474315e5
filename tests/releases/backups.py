"""Runs the `etcd-backup` of any checkout against a real etcd and a real store."""

import json
import subprocess
import sys
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import pyrage
import pytest

from e2e.support import etcd_process, seaweedfs
from e2e.support.agent_command import programs
from etcd_backup.store.location import Location
from tests.releases.interface import importing, leaves

CREDENTIALS = {
    "AWS_ACCESS_KEY_ID": seaweedfs.ACCESS_KEY,
    "AWS_SECRET_ACCESS_KEY": seaweedfs.SECRET_KEY,
    "AWS_EC2_METADATA_DISABLED": "true",
}
DATA = {"/orders/1": "bread", "/orders/2": "cheese", "/orders/3": "wine"}
PLAIN, ENCRYPTED = "shop/orders/first/plain", "shop/orders/first/encrypted"


@contextmanager
def store_server(folder):
    """Run an S3 server, with its credentials in the environment."""
    with pytest.MonkeyPatch.context() as patch:
        for name, value in CREDENTIALS.items():
            patch.setenv(name, value)
        with seaweedfs.running(folder) as server:
            yield server


@dataclass(frozen=True)
class Agent:
    """The `etcd-backup` of `checkout`. It works in `folder`."""

    checkout: Path
    location: Location
    folder: Path

    @property
    def environment(self):
        """The environment of its processes."""
        return importing(self.checkout) | CREDENTIALS

    def command(self, *arguments):
        """Return a command line with the options for the store."""
        store = [f"--store={self.location}", f"--s3-endpoint={self.location.endpoint_url}", "--output=json"]
        return [sys.executable, "-m", "etcd_backup", *arguments, *store]

    def run(self, *arguments, exit_code=0):
        """Run a command, check its exit code, and return its JSON."""
        done = subprocess.run(
            self.command(*arguments),
            cwd=self.folder,
            env=self.environment,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == exit_code, done.stderr
        return json.loads(done.stdout)

    def save(self):
        """Save DATA as PLAIN and as ENCRYPTED, whose key is thrown away. Return the JSON by command."""
        with etcd_process.running("3.6", self.folder) as etcd:
            for key, value in DATA.items():
                etcd.ctl("put", key, value)
            save = ("save", "shop/orders", "--uid=first", *etcd.options())
            recipient = pyrage.x25519.Identity.generate().to_public()
            return {
                "save --recipient": self.run(*save, "--name=encrypted", f"--recipient={recipient}", "--keep=forever"),
                "save --verify": self.run(*save, "--name=plain", '--context={"a": 1}', "--verify", *programs("3.6")),
            }

    def use(self):
        """Read the two backups and then delete one. Return the JSON by command."""
        return {
            "list": self.run("list"),
            "describe": self.run("describe", PLAIN),
            "describe encrypted": self.run("describe", ENCRYPTED),
            "describe missing": self.run("describe", "shop/none", exit_code=5),
            "fetch": self.run("fetch", PLAIN, "snapshot.db"),
            "verify": self.run("verify", PLAIN, "--no-record", *programs("3.6")),
            "prune": self.run("prune", "shop/orders", "--keep-last=1", "--dry-run"),
            "delete": self.run("delete", ENCRYPTED),
        }


def fields(reports):
    """Return each field of the JSON of each command, with the type of its value."""
    kinds = {int: "number", float: "number"}
    found = {f"{path[1:]} {kinds.get(type(value), type(value).__name__)}" for path, value in leaves(reports)}
    return sorted(found)
