"""Reads the small text files that options name, as any editor or shell may have saved them."""

from __future__ import annotations

import codecs
import sys
from typing import TYPE_CHECKING

from etcd_backup.errors import InputError

if TYPE_CHECKING:
    from pathlib import Path

_LARGEST = 4 * 1024 * 1024
_MARKS = (
    ((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE), "utf-32"),
    ((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE), "utf-16"),  # what `>` writes in Windows PowerShell
)


def read_text(file: Path, option: str, *, errors: str = "strict") -> str:
    """Return the text of a file, without a byte order mark; "-" is standard input.

    `errors` is that of `bytes.decode`. Raises InputError, which names `option` and quotes nothing of the file.
    """
    try:
        if str(file) == "-":
            content = sys.stdin.buffer.read(_LARGEST + 1)
        else:
            with file.open("rb") as opened:
                content = opened.read(_LARGEST + 1)
    except OSError as error:
        raise InputError(f"{option} {file} can't be read: {error.strerror}") from error
    if len(content) > _LARGEST:
        raise InputError(f"{option} {file} is larger than {_LARGEST // 2**20} MiB", "check that it is the right file")
    encoding = next((name for marks, name in _MARKS if content.startswith(marks)), "utf-8-sig")
    try:
        return content.decode(encoding, errors)
    except UnicodeError:
        raise InputError(f"{option} {file} is not text", "save it as UTF-8") from None


def read_lines(file: Path, option: str) -> list[str]:
    """Return the lines of a file with keys or certificates, without empty ones, comments and surrounding spaces.

    Keys are ASCII, so the encoding of comments doesn't matter. Joined files may have several byte order marks.
    """
    text = read_text(file, option, errors="replace").replace("\ufeff", "")
    lines = (line.strip() for line in text.splitlines())
    return [line for line in lines if line and not line.startswith("#")]
