"""Checks that the machine has the programs that the cluster needs, and installs missing ones if possible."""

import os
import shutil

from e2e.cluster import cache, progress
from e2e.cluster.commands import output, run_logged
from e2e.cluster.errors import LocalClusterError

PACKAGES = {
    "dockerd": "docker.io",
    "go": "golang-go",
    "ip": "iproute2",
    "iptables": "iptables",
    "mmdebstrap": "mmdebstrap",
}
ADMIN_FOLDERS = ("/usr/local/go/bin", "/usr/local/sbin", "/usr/sbin", "/sbin")
MIN_GO_VERSION = (1, 21)


def require(*tools: str) -> None:
    """Install those of `tools` that are missing, if this is Debian and we are root.

    Otherwise, raises LocalClusterError with the missing tools and the command that installs them.
    """
    _extend_path()
    missing = [tool for tool in tools if shutil.which(tool) is None]
    if missing:
        install(sorted({PACKAGES[tool] for tool in missing}), ", ".join(missing))
    if still_missing := [tool for tool in missing if shutil.which(tool) is None]:
        raise LocalClusterError(f"apt did not install {', '.join(still_missing)}; the log is {cache.log_file('apt')}")
    if "go" in tools:
        _check_go()


def can_install() -> bool:
    """Return whether packages can be installed here without asking the user."""
    return os.geteuid() == 0 and shutil.which("apt-get") is not None


def _extend_path() -> None:
    # The PATH of a service or a user often lacks the folders of dockerd, iptables and Go.
    folders = os.environ["PATH"].split(os.pathsep)
    os.environ["PATH"] = os.pathsep.join([*folders, *(name for name in ADMIN_FOLDERS if name not in folders)])


def install(packages: list[str], missing: str) -> None:
    """Install Debian's `packages`, or raise LocalClusterError, which says that `missing` is missing."""
    command = f"apt-get install -y --no-install-recommends {' '.join(packages)}"
    if not can_install():
        raise LocalClusterError(f"missing: {missing}. Install it, on Debian with `sudo {command}`")
    log = cache.log_file("apt")
    quiet = {"DEBIAN_FRONTEND": "noninteractive"}
    with cache.lock("apt"), progress.step(f"Installing {', '.join(packages)}", usually=30):
        run_logged(["apt-get", "update", "-qq"], log=log)
        run_logged(command.split(), log=log, env=quiet)


def _check_go() -> None:
    found = output(["go", "env", "GOVERSION"]).strip().removeprefix("go")
    major, minor = (int(part) for part in found.split(".")[:2])
    if (major, minor) < MIN_GO_VERSION:
        raise LocalClusterError(f"Go {found} is too old: install 1.26 or later from https://go.dev/dl/")
