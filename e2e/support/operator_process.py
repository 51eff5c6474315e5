"""Runs the operator as its image does, as a process on this machine, with the API server of the tests."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
import urllib.error
import urllib.request
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING, Self

from e2e.support.ports import free_ports

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator
    from pathlib import Path

    from e2e.support.apiserver import ApiServer, Json

DEADLINE = 120.0
"""Seconds to wait for something that must happen. These tests don't measure how long it takes."""

POLL_SECONDS = 0.1
LEASE = "/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases/etcd-operator"


def eventually(condition: Callable[[], object], *, what: str, within: float = DEADLINE) -> None:
    """Wait until `condition` holds. Fail after `within` seconds; `what` describes the condition."""
    deadline = time.monotonic() + within
    while not condition():
        assert time.monotonic() < deadline, f"not within {within} s: {what}"
        time.sleep(POLL_SECONDS)


@dataclass(slots=True)
class OperatorProcess:
    """A replica of the operator. Its log has one JSON object per line."""

    process: subprocess.Popen[bytes]
    log: Path
    port: int

    @classmethod
    def started(
        cls,
        server: ApiServer,
        directory: Path,
        *,
        lease_namespace: str,
        namespaces: tuple[str, ...],
        flags: tuple[str, ...] = (),
    ) -> Self:
        """Start a replica with the administrator's credentials."""
        (port,) = free_ports(1)
        command = [
            *(sys.executable, "-m", "etcd_operator", "run", "--start-check-image=example.com/etcd-operator:1"),
            *(f"--lease-namespace={lease_namespace}", f"--http-port={port}"),
            *(f"--namespace={namespace}" for namespace in namespaces),
            *flags,
        ]
        log = directory / f"operator-{port}.log"
        environment = {name: value for name, value in os.environ.items() if not name.startswith("KUBERNETES_")}
        with log.open("wb") as output:
            process = subprocess.Popen(
                command,
                stdout=output,
                stderr=output,
                stdin=subprocess.DEVNULL,
                env={**environment, "KUBECONFIG": str(server.kubeconfig), "MALLOC_ARENA_MAX": "2"},
            )
        return cls(process, log, port)

    @property
    def running(self) -> bool:
        """Whether the process is running."""
        return self.process.poll() is None

    def ready(self) -> bool:
        """Return whether the readiness probe succeeds."""
        return self.running and self.get("/readyz")[0] == 200

    def get(self, path: str) -> tuple[int, str]:
        """Return the status code and body of the response to a GET; 0 if there is none."""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}{path}", timeout=30) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read().decode()
        except OSError:
            return 0, ""

    def metric(self, start: str) -> float:
        """Return the sum of the samples whose line begins with `start`."""
        lines = [line for line in self.get("/metrics")[1].splitlines() if line.startswith(start)]
        return sum(float(line.rpartition(" ")[2]) for line in lines)

    def terminate(self) -> int:
        """Stop the process as a kubelet does. Return its exit code.

        Raises TimeoutExpired if a kubelet would kill it.
        """
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(30)

    def lines(self) -> list[Json]:
        """Return its log so far, without a line that is still being written."""
        return [json.loads(line) for line in self.log.read_text().split("\n")[:-1]]

    def logged(self, event: str, **fields: str) -> bool:
        """Return whether its log has a line with this event and these fields."""
        wanted = {"event": event, **fields}
        return any(wanted.items() <= line.items() for line in self.lines())


@contextmanager
def operator(
    server: ApiServer,
    directory: Path,
    *,
    lease_namespace: str = "default",
    namespaces: tuple[str, ...] = (),
    flags: tuple[str, ...] = (),
) -> Iterator[OperatorProcess]:
    """Run a replica. It is ready inside the context, and is killed at the end."""
    replica = OperatorProcess.started(
        server, directory, lease_namespace=lease_namespace, namespaces=namespaces, flags=flags
    )
    try:
        eventually(lambda: replica.ready() or not replica.running, what="the operator is ready")
        assert replica.running, replica.log.read_text()[-2000:]
        yield replica
    finally:
        if replica.running:
            replica.process.kill()
        replica.process.wait()
