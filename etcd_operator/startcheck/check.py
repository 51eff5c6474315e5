"""Decides whether etcd may start on the data directory that it finds. Runs before etcd in member Pods.

A member that lost its data has also lost entries that it acknowledged. If it restarted empty, it could help elect a
leader without them, and acknowledged writes would silently disappear (docs/adr/0004-start-guard.md).

Standard library only, because it runs in isolated mode: `python3 -I -m etcd_operator.startcheck`.
"""

from __future__ import annotations

import argparse
import json
import os
import sys
from contextlib import suppress
from dataclasses import dataclass
from enum import IntEnum
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

TERMINATION_LOG = Path("/dev/termination-log")

MINIMUM_REVISION_VARIABLE = "MINIMUM_REVISION"
"""The environment variable with a revision that the member's database certainly had."""


class ExitCode(IntEnum):
    """The exit codes, numbered as in sysexits.h. argparse exits with 2 if the arguments are invalid."""

    PASSED = 0
    DATA_LOST = 65
    VOLUME_UNREADABLE = 74

    @property
    def word(self) -> str:
        """Return the name used in the termination message, such as DataLost."""
        return self.name.title().replace("_", "")


@dataclass(frozen=True, slots=True)
class Verdict:
    """The result of the check, with a message for users. `revision` is set if the database is too old."""

    code: ExitCode
    message: str
    revision: int | None = None

    def to_json(self) -> str:
        """Return the container's termination message, a single line."""
        found = {} if self.revision is None else {"revision": self.revision}
        return json.dumps({"verdict": self.code.word, "message": self.message, **found})


def verdict_of(termination_message: str) -> Verdict | None:
    """Parse a termination message. Returns None if the start check didn't write it."""
    try:
        found = json.loads(termination_message)
        code = next(code for code in ExitCode if code.word == found["verdict"])
        revision = found.get("revision")
        return Verdict(
            code, str(found["message"]), revision if type(revision) is int and 0 < revision < 2**63 else None
        )
    except (ValueError, KeyError, TypeError, StopIteration, RecursionError):
        return None


def members_of(initial_cluster: str) -> frozenset[str]:
    """Return the names in a value of etcd's `--initial-cluster`.

    Raises ValueError if it is invalid. An unreadable value neither allows a first start nor proves that data is lost.
    """
    items = [item.partition("=") for item in initial_cluster.split(",")]
    if any(not name or "://" not in url for name, _, url in items):
        raise ValueError(f'"{initial_cluster}" is not a list of members: use name=url, separated by commas')
    return frozenset(name for name, _, _ in items)


def never_started() -> bool:
    """The default for `ever_started` if there are no peers to ask."""
    return False


def check(
    member: str,
    data_dir: Path,
    *,
    may_bootstrap: frozenset[str],
    etcd: Path,
    ever_started: Callable[[], bool] = never_started,
) -> Verdict:
    """Decide whether `member` may start on `data_dir`. If so, create the link `member/start-<member>` that starts it.

    It may not start on another member's data. `member/owner`, created before the first start, has the name of the
    owner.

    If there is a write-ahead log, the member may start. That is also how etcd detects an initialized directory
    (wal.Exist). No peer is asked, so the cluster can come back while the operator is down.

    Without a write-ahead log, it may start only if its name is in `may_bootstrap` and it has never started.
    `ever_started` asks the other members, and blocks until they know (docs/adr/0006-joining.md). A database file alone
    doesn't mean that etcd has run: a first start that can't reach its peers creates one before the log (tested with
    3.5.35, 3.6.16 and 3.7.3). A snapshot file does, because it is created from a log.

    Raises OSError if the volume can't be read or written, because that doesn't mean it is empty. Never deletes data.
    """
    home = data_dir / "member"
    _names(data_dir.parent)
    owner = owner_of(home)
    if owner not in (None, member):
        return Verdict(ExitCode.DATA_LOST, f"the volume of {member} holds the data of {owner}")
    if has_log(home):
        with suppress(OSError):  # a full disk must not keep a member from starting
            _link(home / "owner", Path(member))
        _link(home / f"start-{member}", etcd)
        return Verdict(ExitCode.PASSED, f"{member} starts on the data it has")
    remains = _names_or_none(home / "snap")
    if member not in may_bootstrap or any(name.endswith((".snap", ".snap.db")) for name in remains):
        return Verdict(ExitCode.DATA_LOST, _loss(member, home, remains, because="it is not a first start"))
    if ever_started():
        return Verdict(ExitCode.DATA_LOST, _loss(member, home, remains, because="etcd lists it as started"))
    home.mkdir(mode=0o700, parents=True, exist_ok=True)
    create_links(member, home, etcd=etcd)
    return Verdict(ExitCode.PASSED, f"{member} starts for the first time")


def too_old(member: str, revision: int | None, *, minimum: int) -> Verdict | None:
    """Return the verdict for a database from an earlier time. Its member has forgotten writes that it acknowledged."""
    if revision is None or revision >= minimum:
        return None
    message = f"the volume of {member} is from an earlier time: it has revision {revision}, but had reached {minimum}"
    return Verdict(ExitCode.DATA_LOST, message, revision)


def has_log(home: Path) -> bool:
    """Return whether the directory `member` has a write-ahead log, without which etcd starts over."""
    return any(name.endswith(".wal") for name in _names_or_none(home / "wal"))


def owner_of(home: Path) -> str | None:
    """Return the member whose data is in the directory `member`; None if it doesn't say."""
    owner = _target(home / "owner")
    return None if owner is None else str(owner)


def create_links(member: str, home: Path, *, etcd: Path) -> None:
    """Create the links in the directory `member` that say whose data it is, and that start `etcd` on it."""
    _link(home / "owner", Path(member))
    _link(home / f"start-{member}", etcd)


def lend_certificate(data_dir: Path, certificate: Path, key: Path) -> None:
    """Make `--peer-auto-tls` present this certificate. etcd generates one only if it finds none in this folder."""
    folder = data_dir / "fixtures" / "peer"
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)
    _link(folder / "cert.pem", certificate)
    _link(folder / "key.pem", key)


def _names(directory: Path) -> list[str]:
    return [entry.name for entry in directory.iterdir()]


def _names_or_none(directory: Path) -> list[str]:
    try:
        return _names(directory)
    except FileNotFoundError:
        return []


def _loss(member: str, home: Path, remains: Sequence[str], *, because: str) -> str:
    if remains:
        return (
            f"the write-ahead log of {member} is gone from {home / 'wal'}, but other data is still in {home / 'snap'}"
        )
    return f"the data of {member} is gone: {home} is empty, and {because}"


def _target(link: Path) -> Path | None:
    return link.readlink() if link.is_symlink() else None


def _link(link: Path, target: Path) -> None:
    """Create a symbolic link atomically. It disappears with the data if the volume is emptied.

    Writes nothing if the link already exists, so a full disk doesn't keep a member from starting.
    """
    if _target(link) == target:
        return
    unfinished = link.parent / f"{link.name}.new"
    unfinished.unlink(missing_ok=True)
    unfinished.symlink_to(target)
    unfinished.replace(link)


def main(arguments: Sequence[str] | None = None, *, termination_log: Path = TERMINATION_LOG) -> ExitCode:
    """Run the check and print the result. If etcd must not start, it is also written to the termination message."""
    options = _options(arguments)
    try:
        verdict = _from_earlier_time(options) or check(
            options.name,
            options.data_dir,
            may_bootstrap=options.initial_cluster,
            etcd=options.etcd,
            ever_started=partial(_ask, options) if options.peers else never_started,
        )
        if verdict.code is ExitCode.PASSED and options.auto_certificate:
            lend_certificate(options.data_dir, options.auto_certificate, options.auto_key)
    except OSError as error:
        verdict = Verdict(ExitCode.VOLUME_UNREADABLE, f"the volume of {options.name} cannot be used: {error}")
    _log(verdict.message)
    if verdict.code is not ExitCode.PASSED:
        _write_termination_message(verdict, termination_log)
    return verdict.code


def _from_earlier_time(options: argparse.Namespace) -> Verdict | None:
    minimum = os.environ.get(MINIMUM_REVISION_VARIABLE, "")
    if not minimum.isdecimal():
        return None
    from etcd_operator.startcheck.database import database_revision  # most clusters don't need it

    return too_old(options.name, database_revision(options.data_dir / "member/snap/db"), minimum=int(minimum))


def _ask(options: argparse.Namespace) -> bool:
    from etcd_operator.startcheck.peers import (  # members with data don't need it
        Question,
        TLSFiles,
        ever_started,
    )

    files = TLSFiles(options.ca, options.certificate, options.key) if options.certificate else None
    question = Question(options.peer_url, options.cluster_id, files)
    return ever_started(question, options.peers, wait=options.wait, log=lambda line: _log(f"{options.name}: {line}"))


def _log(message: str) -> None:
    print(message, flush=True)  # noqa: T201 - standard output is this container's log


def _write_termination_message(verdict: Verdict, termination_log: Path) -> None:
    """Write the result for the operator. The exit code has the same meaning, so a failure is only logged."""
    try:
        termination_log.write_text(verdict.to_json())
    except OSError as error:
        print(f"cannot write the termination message: {error}", file=sys.stderr)  # noqa: T201 - the container's log


def _options(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="startcheck", description=__doc__)
    parser.add_argument("--name", required=True, help="the member's name")
    parser.add_argument("--data-dir", required=True, type=Path, help="etcd's data directory, on the member's volume")
    parser.add_argument(
        "--initial-cluster",
        required=True,
        type=_member_names,
        help="name=url,…: who may start on an empty data directory",
    )
    parser.add_argument("--etcd", type=Path, default=Path("/usr/local/bin/etcd"), help="the program to start")
    parser.add_argument("--auto-tls-cert-file", dest="auto_certificate", type=Path, help="for etcd's --peer-auto-tls")
    parser.add_argument("--auto-tls-key-file", dest="auto_key", type=Path, help="likewise")
    asking = parser.add_argument_group("before a start on an empty data directory")
    asking.add_argument("--peers", type=_urls, default=(), help="url,…: peer URLs of other members to ask")
    asking.add_argument("--ask", dest="peers", type=_urls, default=(), help="deprecated: use --peers")
    asking.add_argument("--wait", action="store_true", help="wait until they list this member, and as not started")
    asking.add_argument("--peer-url", help="the peer URL of this member")
    asking.add_argument("--cluster-id", type=_cluster_id, help="in hexadecimal; other clusters' responses are ignored")
    asking.add_argument("--peer-trusted-ca-file", dest="ca", type=Path, help="as etcd's, for peers that speak https")
    asking.add_argument("--peer-cert-file", dest="certificate", type=Path, help="likewise")
    asking.add_argument("--peer-key-file", dest="key", type=Path, help="likewise")
    asking.add_argument("--peer-unverified", action="store_true", help="instead of a CA: trust any peer, like auto-TLS")
    options = parser.parse_args(arguments)
    if bool(options.auto_certificate) != bool(options.auto_key):
        parser.error("give both --auto-tls-cert-file and --auto-tls-key-file")
    if options.wait and not options.peers:
        parser.error("--wait needs --peers: name at least one other member's peer URL")
    if options.peers and not options.peer_url:
        parser.error("--peers needs --peer-url: the members know this one by it")
    encrypted = any(url.startswith("https://") for url in options.peers)
    given = {bool(each) for each in (options.ca or options.peer_unverified, options.certificate, options.key)}
    if given not in ({True}, {encrypted}):
        parser.error("give --peer-trusted-ca-file, --peer-cert-file and --peer-key-file to ask https, or none of them")
    return options


def _member_names(text: str) -> frozenset[str]:
    try:
        return members_of(text)
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from error


def _urls(text: str) -> tuple[str, ...]:
    urls = tuple(text.split(",")) if text else ()
    if any("://" not in url for url in urls):
        raise argparse.ArgumentTypeError(f'"{text}" is not a list of URLs: use url,url')
    return urls


def _cluster_id(text: str) -> int:
    try:
        return int(text, 16)
    except ValueError as error:
        raise argparse.ArgumentTypeError(f'"{text}" is not a cluster ID: use hexadecimal digits') from error
