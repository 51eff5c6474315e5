"""Programs are copied from their published image, and compiled if it can't be pulled."""

from __future__ import annotations

import json
import tarfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import TYPE_CHECKING

import pytest

from e2e.cluster import archives, builds, cache, engine, transfer
from e2e.support.ports import free_ports

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

PROGRAM = b"the published program"


@pytest.fixture(autouse=True)
def _no_cached_programs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    engine.ensure()
    monkeypatch.setattr(cache, "root", lambda: tmp_path)


@pytest.fixture
def published(tmp_path: Path) -> Iterator[str]:
    """The name of an image with PROGRAM, in a registry on this machine."""
    content = _registry_content(tmp_path)

    class Registry(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            body = content[self.path.rpartition("/")[2]]
            self.send_response(200)
            self.send_header("Content-Type", f"{transfer.IMAGE}.manifest.v1+json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            if self.command == "GET":
                self.wfile.write(body)

        do_HEAD = do_GET  # noqa: N815 - http.server requires this name

    with ThreadingHTTPServer(("127.0.0.1", 0), Registry) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        ref = f"127.0.0.1:{server.server_port}/pause:1"
        yield ref
        server.shutdown()
    engine.client().images.remove(ref)


def _registry_content(folder: Path) -> dict[str, bytes]:
    """Return the responses of a registry with one image, by the last part of their URL."""
    program, saved, layout = folder / "program", folder / "saved.tar", folder / "layout.tar"
    program.write_bytes(PROGRAM)
    archives.write(saved, "pause:1", entrypoint=["pause"], files={"/usr/local/bin/pause": program}, links={})
    transfer.write_missing_layers(saved, layout, ref="pause:1", present=frozenset())
    with tarfile.open(layout) as tar:
        files = {
            entry.name.removeprefix("blobs/").replace("/", ":"): file.read()
            for entry in tar
            if (file := tar.extractfile(entry))
        }
    (manifest,) = json.loads(files["index.json"])["manifests"]
    return {**files, "": b"{}", "1": files[manifest["digest"]]}


def test_programs_are_copied_from_an_image_that_can_be_pulled(published: str) -> None:
    program = builds.PAUSE.build(published=published) / "pause"
    assert program.read_bytes() == PROGRAM
    assert program.stat().st_mode & 0o111


def test_programs_are_compiled_if_the_registry_cannot_be_reached() -> None:
    (port,) = free_ports(1)
    program = builds.PAUSE.build(published=f"127.0.0.1:{port}/pause:1") / "pause"
    assert program.read_bytes().startswith(b"\x7fELF")
