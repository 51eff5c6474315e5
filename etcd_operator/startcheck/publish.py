"""Turns a restored data directory into a member's data directory. Runs last in the Pod that restores a backup.

`etcdutl` writes a log before it has finished, and etcd would start on an incomplete directory, without parts of the
data. So it is created next to the member's own, and moved there by renaming it, which is atomic. The links without
which etcd can't be started (check.py) are created before that.

Standard library only, because it runs in isolated mode: `python3 -I -m etcd_operator.startcheck.publish`.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_operator.startcheck.check import TERMINATION_LOG, create_links, has_log, owner_of
from etcd_operator.startcheck.database import database_bytes

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence


RESTORED_PREFIX = "restore-"
"""The name prefix of `etcdutl`'s working directories. The directory of an interrupted run can't be used."""

_RESTORED_RECORDS = 6
"""The records that `etcdutl` writes to the log: checksum, member, empty snapshot, entry, HardState and snapshot."""


def publish(member: str, data_dir: Path, restored: Path, *, etcd: Path) -> dict[str, object]:
    """Move the data in `restored` to `data_dir`. Return the size of its database, and whether it is `earlier` data.

    If `member` has data already, an earlier Pod has restored it, and etcd may have run since. Then that data stays, and
    the new one is deleted. It is `used` unless etcd has certainly not run on it. Raises OSError if the volume can't be
    written, and ValueError if `restored` is incomplete or the volume has the data of another member.
    """
    home, source = data_dir / "member", restored / "member"
    owner = owner_of(home)
    earlier = has_log(home)
    if earlier and owner != member:
        raise ValueError(f"the volume of {member} already has the data of {owner or 'another etcd'}")
    if not earlier:
        if home.exists() or not has_log(source):
            raise ValueError(f"{home if home.exists() else source} has no write-ahead log")
        create_links(member, source, etcd=etcd)
        _sync(source)
        source.rename(home)
        sync_entry(data_dir)
    for unfinished in data_dir.glob(f"{RESTORED_PREFIX}*"):
        shutil.rmtree(unfinished)
    size = database_bytes(home / "snap" / "db")
    return {"databaseBytes": size, "earlier": earlier, "used": earlier and not _is_unused(home)}


def _is_unused(home: Path) -> bool:
    """Return whether the log is as `etcdutl` left it. etcd appends its election before it serves."""
    try:
        (segment,) = (home / "wal").glob("*.wal")
        content = segment.read_bytes()
    except (OSError, ValueError):
        return False
    offset = 0
    for _ in range(_RESTORED_RECORDS):
        # Seven bytes hold the size of a record, and the eighth holds the size of its padding.
        size = int.from_bytes(content[offset : offset + 7], "little")
        if not size:
            return False
        offset += 8 + size + -size % 8
    first = segment.name.startswith(f"{0:016x}-")
    return first and offset <= len(content) and content.count(0, offset) == len(content) - offset


def _sync(directory: Path) -> None:
    """Write everything in `directory` to disk."""
    for folder, _, files in os.walk(directory):
        for name in files:
            sync_entry(Path(folder, name))
        sync_entry(Path(folder))


def sync_entry(path: Path) -> None:
    """Write a file, or the names in a directory, to disk."""
    if path.is_symlink():
        return
    descriptor = os.open(path, os.O_RDONLY)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def main(arguments: Sequence[str] | None = None, *, termination_log: Path = TERMINATION_LOG) -> int:
    """Publish the data, and write the result or the error as the termination message."""
    options = _options(arguments)
    return report(lambda: publish(options.name, options.data_dir, options.restored, etcd=options.etcd), termination_log)


def report(work: Callable[[], dict[str, object]], termination_log: Path) -> int:
    """Do `work`, and write its result or its error as the termination message. Return the exit code."""
    try:
        message, code = json.dumps(work()), 0
    except (OSError, ValueError) as error:
        message, code = json.dumps({"error": {"reason": "LocalFailure", "message": str(error)}}), 1
    print(message, flush=True)  # noqa: T201 - standard output is this container's log
    termination_log.write_text(message)
    return code


def _options(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="publish", description=__doc__)
    parser.add_argument("--name", required=True, help="the member's name")
    parser.add_argument("--data-dir", required=True, type=Path, help="etcd's data directory, on the member's volume")
    parser.add_argument("--restored", required=True, type=Path, help="the data directory that etcdutl has created")
    parser.add_argument("--etcd", required=True, type=Path, help="the program to start")
    return parser.parse_args(arguments)


if __name__ == "__main__":
    sys.exit(main())
