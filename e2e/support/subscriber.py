"""An application that keeps one watch and one lease open with etcd's own client, which reconnects by itself."""

import json
import os
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from e2e.support.waiting import eventually

LEASE_SECONDS = 15
_LEASED = "leased"


@dataclass(frozen=True, slots=True)
class Subscriber:
    """`etcdctl` is the command line that connects. `log` has what the watch of `prefix` has received."""

    etcdctl: Sequence[str]
    prefix: str
    log: Path

    def run(self, *arguments: str) -> str:
        """Run a command with a new connection, and return its output."""
        done = subprocess.run(
            [*self.etcdctl, *arguments], capture_output=True, text=True, env={"PATH": os.defpath}, check=False
        )
        assert not done.returncode, done.stderr
        return done.stdout

    def lost_events(self, keys: Sequence[str]) -> list[str]:
        """Return those of the written `keys` that the watch hasn't received, although it has had time to catch up."""
        self.run("put", f"{self.prefix}/last", "")

        def is_caught_up() -> None:
            assert f"{self.prefix}/last" in self.log.read_text()

        with suppress(AssertionError):
            eventually(is_caught_up)
        received = set(self.log.read_text().splitlines())
        return [key for key in keys if key not in received]

    def has_lease(self) -> bool:
        """Return whether the key with the lease still exists."""
        return bool(self.run("get", _LEASED, "--keys-only").strip())


@contextmanager
def subscribed(etcdctl: Sequence[str], prefix: str, folder: Path) -> Iterator[Subscriber]:
    """Watch the keys with `prefix`, and keep a lease alive, during the block."""
    subscriber = Subscriber(etcdctl, prefix, folder / "watch.log")
    granted = json.loads(eventually(lambda: subscriber.run("lease", "grant", str(LEASE_SECONDS), "--write-out=json")))
    lease = f"{granted['ID']:x}"
    subscriber.run("put", _LEASED, "", f"--lease={lease}")
    commands = {
        subscriber.log: ("watch", "--prefix", prefix, f"--rev={granted['revision']}"),
        folder / "lease.log": ("lease", "keep-alive", lease),
    }
    with ExitStack() as stack:
        for file, command in commands.items():
            log = stack.enter_context(file.open("w"))
            process = subprocess.Popen([*etcdctl, *command], stdout=log, stderr=log, env={"PATH": os.defpath})
            stack.enter_context(process)
            stack.callback(process.kill)
        yield subscriber
