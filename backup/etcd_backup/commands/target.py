"""Where `fetch` writes a snapshot: to a file, or to standard output."""

from __future__ import annotations

import os
import shutil
import sys
import tempfile
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_backup.errors import InputError, LocalError
from etcd_backup.pipeline import BLOCK

if TYPE_CHECKING:
    from collections.abc import Iterator

STANDARD_OUTPUT = "-"


@contextmanager
def written(name: str, *, force: bool) -> Iterator[Path]:
    """Yield the file to create; raises InputError if `name` can't be used.

    For standard output that is a temporary file, which is copied when the block ends. The reader of a pipe doesn't
    see an exit code, so it gets no byte before all are checked.
    """
    if name != STANDARD_OUTPUT:
        file = Path(name)
        if (file.exists() and not file.is_file()) or name in ("/dev/stdout", "/dev/stderr"):
            raise InputError(f"{file} is a folder, a device or a pipe: name a file, or - for standard output")
        if file.exists() and not force:
            raise InputError(f"{file} exists: name another file, or add --force")
        yield file
        return
    if sys.stdout.isatty():
        raise InputError("standard output is a terminal: redirect it, or name a file")
    with tempfile.TemporaryDirectory(prefix="etcd-backup-") as folder:
        file = Path(folder, "snapshot.db")
        yield file
        _copy_to_standard_output(file)


def _copy_to_standard_output(file: Path) -> None:
    with file.open("rb") as snapshot:
        try:
            shutil.copyfileobj(snapshot, sys.stdout.buffer, BLOCK)
            sys.stdout.buffer.flush()
        except OSError as error:
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # Python flushes it again when it exits
            raise LocalError(f"standard output can't be written: {error.strerror}") from error
