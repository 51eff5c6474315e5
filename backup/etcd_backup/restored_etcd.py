"""Restores a snapshot with etcd's own programs, and runs etcd on the result where no other user can reach it."""

from __future__ import annotations

import os
import re
import subprocess
import tempfile
import time
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from etcd_backup.errors import DamagedError, EtcdError, LocalError
from etcd_backup.etcd import Access, find_members
from etcd_operator.agent_api import restored

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from etcd_backup.etcd import Member

_STOP = 10.0
_POLL = 0.1
_LOG_LINES = 3
_LONGEST_SOCKET = 100  # Linux takes 107 bytes


@dataclass(frozen=True, slots=True)
class Programs:
    """etcd's own programs, and until when they may run, on the monotonic clock.

    Their failures are DamagedError, since only the data can be the cause, except for LocalError: the program can't be
    run, was killed, ran out of space, or took too long.
    """

    etcd: str
    etcdutl: str
    deadline: float

    def check_version(self, needed: str) -> str:
        """Return the version of etcd; raises LocalError if its minor version is older than that of `needed`."""
        found = re.search(r"(\d+)\.(\d+)\.\d+", self._run([self.etcd, "--version"]))
        if found is None:
            raise LocalError(f"{self.etcd} isn't etcd: its --version names none")
        if [int(found[1]), int(found[2])] < [int(part) for part in needed.split(".")[:2]]:
            raise LocalError(
                f"{self.etcd} is version {found[0]}, but the backup comes from {needed}: "
                "name programs of that minor version or a newer one with --etcd and --etcdutl"
            )
        return found[0]

    def restore(self, snapshot: Path, data: Path) -> None:
        """Make a data directory of a snapshot, as a cluster of one member. This checks its hash again."""
        self._run([self.etcdutl, *restored.restore_arguments(str(snapshot), str(data))])

    @contextmanager
    def serving(self, data: Path) -> Iterator[Access]:
        """Run etcd on a data directory; yields how to reach it as soon as it serves."""
        with tempfile.TemporaryDirectory(prefix="etcd-backup-") as name:
            private = Path(name)
            if len(f"{name}/client") > _LONGEST_SOCKET:
                raise LocalError(f"{private} is too long a path for a socket: set TMPDIR to a shorter one")
            write_certificate(private)
            access = access_to(private)
            log = private / "log"
            with log.open("wb") as output:
                process = subprocess.Popen(  # noqa: S603 - the program that the user names
                    [self.etcd, *restored.serve_arguments(str(data), name)],
                    cwd=private,
                    env=_environment(),
                    stdout=output,
                    stderr=subprocess.STDOUT,
                )
            try:
                self._await_start(process, access, log)
                yield access
            except DamagedError as error:
                if process.poll() is not None:  # it may have been killed, which says nothing about the data
                    raise _failure(self.etcd, process.returncode, log.read_text()) from error
                raise
            finally:
                _stop(process)

    def _await_start(self, process: subprocess.Popen[bytes], access: Access, log: Path) -> None:
        def check() -> None:
            if process.poll() is not None:
                raise _failure(self.etcd, process.returncode, log.read_text())

        await_etcd(access, self.deadline, check)

    def _run(self, command: Sequence[str]) -> str:
        """Run a program to its end; returns what it printed."""
        within = max(0.0, self.deadline - time.monotonic())
        try:
            done = subprocess.run(  # noqa: S603 - as above
                command, env=_environment(), capture_output=True, text=True, check=False, timeout=within
            )
        except subprocess.TimeoutExpired as error:
            raise LocalError(f"{command[0]} was not done within --timeout") from error
        except OSError as error:
            raise LocalError(
                f"{command[0]} can't be run: {error.strerror}. Name etcd's programs with --etcd and --etcdutl"
            ) from error
        if done.returncode:
            raise _failure(command[0], done.returncode, done.stdout + done.stderr)
        return done.stdout


def write_certificate(folder: Path) -> None:
    """Write the certificate with which etcd and its only client recognize each other."""
    certificate, key = _root_certificate()
    (folder / restored.CERTIFICATE).write_bytes(certificate)
    (folder / restored.KEY).write_bytes(key)


def access_to(folder: Path) -> Access:
    """How to reach the etcd that serves in `folder`."""
    certificate, key = ((folder / name).read_bytes() for name in (restored.CERTIFICATE, restored.KEY))
    url = restored.client_url(str(folder))
    return Access((url,), ca=certificate, certificate=certificate, key=key, server_name=restored.SERVER_NAME)


def await_etcd(access: Access, deadline: float, check: Callable[[], None]) -> Member:
    """Wait until etcd serves; returns the member.

    `check` is called before each attempt but the first, and may raise an error. Raises LocalError after `deadline`, on
    the monotonic clock.
    """
    while True:
        try:
            return find_members(access)[0]
        except EtcdError as error:
            check()
            if time.monotonic() > deadline:
                raise LocalError(f"etcd didn't serve the restored data within --timeout: {error}") from error
            time.sleep(_POLL)


def _stop(process: subprocess.Popen[bytes]) -> None:
    process.terminate()
    try:
        process.wait(_STOP)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


def _failure(program: str, exit_code: int, output: str) -> LocalError | DamagedError:
    """The error for a program that failed. A signal (for lack of memory) or a full disk says nothing about the data."""
    last = " | ".join(output.strip().splitlines()[-_LOG_LINES:])
    if exit_code < 0 or "no space left on device" in output:
        return LocalError(f"{program} lacked memory or disk space, or was killed: {last}")
    return DamagedError(f"{program} failed on the restored data: {last}")


def _environment() -> dict[str, str]:
    """What etcd gets: it would read flags from variables, and needs no credentials of the store."""
    return {"PATH": os.environ.get("PATH", os.defpath)}


def _root_certificate() -> tuple[bytes, bytes]:
    """A certificate for both sides, which is its own CA, and its key; both PEM."""
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "root")])
    now = datetime.now(UTC)
    certificate = (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(name)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - timedelta(days=1))
        .not_valid_after(now + timedelta(days=1))
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(restored.SERVER_NAME)]), critical=False)
        .sign(key, hashes.SHA256())
    )
    private = key.private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    return certificate.public_bytes(serialization.Encoding.PEM), private
