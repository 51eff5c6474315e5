"""Runs commands as they were printed, answers their confirmation, and writes everything to the transcript."""

import shlex
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import yaml

from e2e.drill.judge import Fault, Finding
from e2e.drill.site import NAME, Site
from e2e.support.plugin import Plugin
from e2e.support.polling import DEADLINE


class StuckError(Exception):
    """The user can't continue."""

    def __init__(self, fault: Fault, evidence: str) -> None:
        super().__init__(evidence)
        self.finding = Finding(fault, evidence)


class Terminal:
    """A shell in `folder`, with the drill's namespace as the default, and the plugin of `checkout`."""

    def __init__(self, site: Site, checkout: Path, folder: Path) -> None:
        self._site, self._folder = site, folder
        config = yaml.safe_load(site.kube.kubeconfig.read_text())
        config["contexts"][0]["context"]["namespace"] = site.namespace
        (folder / "kubeconfig").write_text(yaml.safe_dump(config))
        (folder / "answer").write_text(f"{NAME}\n")
        self._environment = Plugin(folder / "kubeconfig", checkout=checkout).environment()

    def run(self, command: str, meanwhile: Callable[[str, float], None] | None = None) -> str:
        """Return a command's output. Raises StuckError if it fails, or prints nothing new for minutes.

        `meanwhile` is called repeatedly with the output so far, and the seconds since it last changed.
        """
        self._site.note(f"$ {command}")
        with tempfile.NamedTemporaryFile(dir=self._folder) as screen, (self._folder / "answer").open() as answer:
            process = subprocess.Popen(
                shlex.split(command),
                cwd=self._folder,
                env=self._environment,
                stdin=answer,
                stdout=screen,
                stderr=screen,
            )
            try:
                has_ended = _watch(process, Path(screen.name), meanwhile)
            finally:
                process.kill()
                process.wait()
                output = Path(screen.name).read_text()
                self._site.note(output)
        last = output.rstrip().rpartition("\n")[2].strip()
        if not has_ended:
            raise StuckError(Fault.NO_WAY_OUT, f"`{command}` doesn't finish: {last}")
        if process.returncode:
            raise StuckError(Fault.COMMAND_FAILED, f"`{command}`: {output.partition('error: ')[2].strip() or last}")
        return output


def _watch(process: subprocess.Popen[bytes], screen: Path, meanwhile: Callable[[str, float], None] | None) -> bool:
    """Return whether the process ends in time."""
    shown, began = "", time.monotonic()
    changed = began
    while process.poll() is None:
        time.sleep(0.5)
        now, output = time.monotonic(), screen.read_text()
        if output != shown:
            shown, changed = output, now
        if now - changed > DEADLINE or now - began > 4 * DEADLINE:
            return False
        if meanwhile:
            meanwhile(shown, now - changed)
    return True
