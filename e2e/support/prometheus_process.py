"""Runs a real Prometheus, and servers for it to ask, on loopback."""

import subprocess
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import requests
import yaml

from e2e.cluster import binaries
from e2e.support.kube import Json
from e2e.support.ports import free_ports
from e2e.support.prometheus import Prometheus
from e2e.support.waiting import eventually

_NAMES = {"sourceLabels": "source_labels", "targetLabel": "target_label"}


@dataclass(frozen=True, slots=True)
class Server:
    """A running Prometheus."""

    address: str
    pid: int
    data: Path

    @property
    def api(self) -> Prometheus:
        """Its HTTP API."""
        return Prometheus(lambda path: fetch(f"http://{self.address}{path}").decode())


def fetch(url: str, method: str = "GET") -> bytes:
    """Return the body of a response. Raises AssertionError for an error, so that `eventually` tries again."""
    try:
        with requests.Session() as session:
            session.trust_env = False  # no proxy
            response = session.request(method, url, timeout=60)
    except requests.ConnectionError as error:
        raise AssertionError(error) from error
    assert response.ok, response.text
    return response.content


def relabelings(entries: Sequence[Json]) -> list[Json]:
    """Return relabelings of the Prometheus Operator in the format of Prometheus."""
    return [{_NAMES.get(key, key): value for key, value in entry.items()} for entry in entries]


@contextmanager
def running(folder: Path, config: Json, *flags: str, env: Mapping[str, str] | None = None) -> Iterator[Server]:
    """Run Prometheus with `config` and only the variables `env`. Its data and its log are in the new `folder`."""
    folder.mkdir()
    (folder / "prometheus.yml").write_text(yaml.safe_dump(config))
    address = f"127.0.0.1:{free_ports(1)[0]}"
    command = [str(binaries.ensure("prometheus")), f"--web.listen-address={address}", *flags]
    with (
        (folder / "log").open("wb") as log,
        subprocess.Popen(command, cwd=folder, stdout=log, stderr=log, env=env or {}) as process,
    ):

        def ready() -> None:
            if process.poll() is not None:
                raise RuntimeError(f"Prometheus has ended: {(folder / 'log').read_text()}")
            fetch(f"http://{address}/-/ready")

        try:
            eventually(ready)
            yield Server(address, process.pid, folder / "data")
        finally:
            process.kill()


@contextmanager
def serving(answer: Callable[[str, bytes], bytes]) -> Iterator[int]:
    """Run an HTTP server that responds with `answer(path, body)`, and yield its port."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = answer(self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))))
            self.send_response(200)
            self.send_header("Content-Type", "text/plain")
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_GET  # noqa: N815 - the name that the base class looks for

        def log_message(self, *_: object) -> None:
            """Log nothing."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server.server_port
        finally:
            server.shutdown()
