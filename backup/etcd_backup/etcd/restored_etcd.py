"""Restores a snapshot with etcd's own programs, and runs etcd on the result where no other user can reach it."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import tempfile
import time
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import NameOID

from etcd_backup.errors import DamagedError, EtcdError, LocalError
from etcd_backup.etcd.members import Access, count_keys, find_members, snapshot_at
from etcd_backup.pipeline import Pipeline
from etcd_operator.agent_api import restored
from etcd_operator.agent_api.untrusted import printable

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from etcd_backup.etcd.members import Member

_STOP = 10.0
_EXIT = 2.0
_POLL = 0.1
_LOG_LINES = 3
_LOG_BYTES = 1024 * 1024
_LONGEST_QUOTE = 600
_LONGEST_WAIT = 7 * 24 * 3600.0  # `subprocess` can't wait for more than 24 days
_CAUSE = re.compile(r'^(panic|fatal error|Error): |"level":"(panic|fatal)"')
_OPTIONS = "name etcd's programs with --etcd and --etcdutl"
_LONGEST_SOCKET = 100  # Linux takes 107 bytes


@dataclass(frozen=True, slots=True)
class Programs:
    """etcd's own programs, and until when they may run, on the monotonic clock.

    A failure is LocalError if a program can't be run, was killed, lacked something of this machine, or took too long.
    Any other is DamagedError, which counts against the data only after `confirm_damage`.
    """

    etcd: str
    etcdutl: str
    deadline: float

    def check_version(self, needed: str) -> str:
        """Return the version of etcd; raises LocalError if a program's minor version is older than that of `needed`."""
        version = self._version(self.etcd, "--version", "etcd")
        for program, found in ((self.etcd, version), (self.etcdutl, self._version(self.etcdutl, "version", "etcdutl"))):
            if _minor(found) < _minor(needed):
                raise LocalError(
                    f"{program} is version {found}, but the backup comes from {needed}: "
                    "name programs of that minor version or a newer one with --etcd and --etcdutl"
                )
        return version

    def restore(self, snapshot: Path, data: Path) -> None:
        """Make a data directory of a snapshot, as a cluster of one member. This checks its hash again."""
        self._run(self.etcdutl, restored.restore_arguments(str(snapshot), str(data)))
        if not (data / "member/snap/db").exists():
            raise LocalError(f"{self.etcdutl} has restored nothing", _OPTIONS)

    def confirm_damage(self, failure: DamagedError, needed: str, folder: Path) -> None:
        """Raise LocalError unless only the data of etcd `needed` can have caused `failure`.

        For that, the programs must be of the same minor version, and must restore a new database in `folder`.
        """
        versions = (self._version(self.etcd, "--version", "etcd"), self._version(self.etcdutl, "version", "etcdutl"))
        if any(_minor(version) != _minor(needed) for version in versions):
            remedy = f"to see whether the backup is the cause, test it with --etcd and --etcdutl of version {needed}"
            raise LocalError(str(failure), remedy) from failure
        snapshot = folder / "control.db"
        try:
            with self.serving(folder / "new") as (access, member):
                pipeline = Pipeline(stall=_LONGEST_WAIT, deadline=self.deadline)
                snapshot.write_bytes(b"".join(block for block, _ in snapshot_at(access, member.endpoint, pipeline)))
            self.restore(snapshot, folder / "control")
            with self.serving(folder / "control") as (access, member):
                count_keys(access, member.endpoint, within=self._seconds_left())
        except (DamagedError, EtcdError) as error:
            cause = f"even a new database can't be restored here, so this says nothing about the backup ({error})"
            raise LocalError(cause, "check --etcd, --etcdutl and --folder") from error

    @contextmanager
    def serving(self, data: Path) -> Iterator[tuple[Access, Member]]:
        """Run etcd on a data directory; yields how to reach it, and the member, as soon as it serves."""
        with tempfile.TemporaryDirectory(prefix="etcd-backup-") as name:
            private = Path(name).absolute()
            if len(os.fsencode(private / "client")) > _LONGEST_SOCKET:
                raise LocalError(f"{private} is too long a path for a socket: set TMPDIR to a shorter one")
            write_certificate(private)
            access = access_to(private)
            log = private / "log"
            with log.open("wb") as output, _started(self.etcd):
                process = subprocess.Popen(  # noqa: S603 - the program that the user names
                    [_found(self.etcd), *restored.serve_arguments(str(data.absolute()), str(private))],
                    cwd=private,
                    env=_environment(),
                    stdout=output,
                    stderr=subprocess.STDOUT,
                )

            def check() -> None:
                if process.poll() is not None:
                    raise _failure(self.etcd, process.returncode, _end_of(log))

            try:
                yield access, await_etcd(access, self.deadline, check)
            except DamagedError:
                with suppress(subprocess.TimeoutExpired):  # its connections end before its exit code is known
                    process.wait(_EXIT)
                check()  # it may have been killed, which says nothing about the data
                raise
            finally:
                _stop(process)

    def _version(self, program: str, argument: str, name: str) -> str:
        try:
            found = re.search(r"^etcd\w* [Vv]ersion: (\d+\.\d+\.\d+)", self._run(program, [argument]), re.MULTILINE)
        except DamagedError:
            found = None
        if found is None:
            raise LocalError(f"{program} isn't {name}: its `{argument}` names no version of it", _OPTIONS)
        return found[1]

    def _seconds_left(self) -> float:
        return min(max(0.0, self.deadline - time.monotonic()), _LONGEST_WAIT)

    def _run(self, program: str, arguments: Sequence[str]) -> str:
        """Run a program to its end; returns what it printed."""
        try:
            with _started(program):
                done = subprocess.run(  # noqa: S603 - as above
                    [_found(program), *arguments],
                    env=_environment(),
                    stdin=subprocess.DEVNULL,
                    capture_output=True,
                    errors="replace",
                    check=False,
                    timeout=self._seconds_left(),
                )
        except subprocess.TimeoutExpired as error:
            raise LocalError(f"{program} was not done within --timeout") from error
        if done.returncode:
            raise _failure(program, done.returncode, done.stdout + done.stderr)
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


def _found(program: str) -> str:
    """The absolute path of a program, because etcd runs in another folder."""
    found = shutil.which(program)
    return program if found is None else str(Path(found).absolute())


@contextmanager
def _started(program: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise LocalError(f"{program} can't be run: {error.strerror}", _OPTIONS) from error


def _minor(version: str) -> list[int]:
    return [int(part) for part in version.split(".")[:2]]


def _end_of(log: Path) -> str:
    with log.open("rb") as file:
        file.seek(max(0, log.stat().st_size - _LOG_BYTES))
        return file.read().decode(errors="replace")


def _failure(program: str, exit_code: int, output: str) -> LocalError | DamagedError:
    """The error for a program that has ended, with the line that says why, or else its last lines."""
    lines = output.strip().splitlines()
    said = printable(next(filter(_CAUSE.search, lines), " | ".join(lines[-_LOG_LINES:])), _LONGEST_QUOTE)
    if not restored.may_be_damage(exit_code, output):
        cause = f"{program} was killed, lacked memory, space or a permission, or is the wrong program"
        return LocalError(f"{cause} (exit code {exit_code}): {said}")
    return DamagedError(f"{program} failed on the restored data: {said}")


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
