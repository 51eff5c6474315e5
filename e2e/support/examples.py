"""Runs the examples of docs/guides/connect.md as processes on this machine, which see what a Pod would see."""

import base64
import os
import re
import signal
import subprocess
import sys
import sysconfig
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from e2e.cluster import builds, cache
from e2e.cluster.commands import output, run_logged, tail
from e2e.cluster.prerequisites import require
from e2e.support.kube import Json
from e2e.support.waiting import DEADLINE

ROOT = Path(__file__).parents[2]
GUIDE = ROOT / "docs/guides/connect.md"
PINS = ROOT / "constraints/examples.txt"

# Only the process sees these mounts. It isn't root in its user namespace, because PostgreSQL refuses to run as root.
_LIKE_A_POD = """
mount --bind hosts /etc/hosts
mount --types tmpfs tmpfs /var/run
mkdir /var/run/secrets
ln --symbolic "$PWD/secret" /var/run/secrets/etcd
exec unshare --map-user=65534 --map-group=65534 "$@"
"""


def examples(heading: str, language: str) -> list[str]:
    """Return the code blocks in `language` of one section of the guide."""
    section = GUIDE.read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(f"^```{language}\n(.*?)^```$", section, re.MULTILINE | re.DOTALL)


@dataclass(frozen=True, slots=True)
class Application:
    """Runs commands in `folder`. They find a Secret in /var/run/secrets/etcd, and can resolve its endpoint."""

    folder: Path
    programs: Sequence[Path]
    """The folders that are added to PATH."""

    def mount(self, secret: Json, address: str) -> None:
        """Provide the files of `secret`, and resolve the name in its `endpoints` to `address`."""
        (self.folder / "secret").mkdir(parents=True)
        for name, content in secret["data"].items():
            (self.folder / "secret" / name).write_bytes(base64.b64decode(content))
        host = urlsplit((self.folder / "secret/endpoints").read_text()).hostname
        (self.folder / "hosts").write_text(f"127.0.0.1 localhost\n{address} {host}\n")

    def run(self, *command: str | Path) -> str:
        """Run a command and return its output. Raises LocalClusterError with its error output."""
        return output(self._like_a_pod(command), timeout=DEADLINE)

    @contextmanager
    def running(self, *command: str | Path) -> Iterator[None]:
        """Run a command during the block. An error in the block gets the end of its output as a note."""
        log = self.folder / "log"
        with log.open("w") as file:
            process = subprocess.Popen(self._like_a_pod(command), stdout=file, stderr=file, start_new_session=True)
        try:
            yield
        except Exception as error:
            error.add_note(f"{log} ends:\n{tail(log)}")
            raise
        finally:
            process.terminate()  # Patroni then stops PostgreSQL, which has a session of its own
            with suppress(subprocess.TimeoutExpired):
                process.wait(DEADLINE)
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def _like_a_pod(self, command: Sequence[str | Path]) -> list[str | Path]:
        path = os.pathsep.join([*map(str, self.programs), os.defpath])
        environment = ("env", "--ignore-environment", f"--chdir={self.folder}", f"PATH={path}", f"HOME={self.folder}")
        return [*environment, "unshare", "--mount", "sh", "-ec", _LIKE_A_POD, "sh", *command]


def compile_go(source: str, into: Path) -> Path:
    """Compile a Go program with the client of etcd 3.6, and return its path."""
    require("go")
    module = builds.etcd("3.6")
    (into / "main.go").write_text(source)
    build: list[str | Path] = ["go", "build", *module.flags, "-o", into / "example", into / "main.go"]
    run_logged(build, cwd=builds.MODULES / module.folder, env=builds.ENVIRONMENT, log=into / "build.log")
    return into / "example"


def install_python_clients(into: Path) -> Path:
    """Create a virtual environment with the examples' Python packages, and return the folder of its programs."""
    uv, log = Path(sysconfig.get_path("scripts"), "uv"), cache.log_file("examples")
    log.unlink(missing_ok=True)
    run_logged([sys.executable, "-m", "venv", "--without-pip", into], log=log)
    run_logged([uv, "pip", "install", "--system-certs", f"--python={into}", "--require-hashes", "-r", PINS], log=log)
    return into / "bin"
