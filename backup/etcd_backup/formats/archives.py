"""Unpacks a snapshot that another tool has compressed. The content decides which format it is, not the name."""

from __future__ import annotations

import gzip
import zipfile
import zlib
from contextlib import contextmanager
from typing import IO, TYPE_CHECKING, Any

from etcd_backup.codecs import zstd
from etcd_backup.errors import DamagedError
from etcd_backup.pipeline import BLOCK

if TYPE_CHECKING:
    from collections.abc import Iterator

HEAD = 512
"""How many bytes show the format."""

_GZIP, _ZIP = b"\x1f\x8b", (b"PK\x03\x04", b"PK\x05\x06")
_ZSTD = (b"\x28\xb5\x2f\xfd", b"\x50\x2a\x4d\x18")  # pzstd begins with a skippable frame
_IS_ENCRYPTED = 1
_TAR_MARK = slice(257, 262)
_OTHER_FORMATS = {
    _GZIP: "it is compressed twice",
    _ZIP[0]: "it is compressed twice",
    _ZSTD[0]: "it is compressed twice",
    b"\xfd7zXZ": "it is compressed with xz",
    b"BZh": "it is compressed with bzip2",
    b"\x04\x22\x4d\x18": "it is compressed with lz4",
    b"7z\xbc\xaf": "it is a 7z archive",
    b"age-encryption.org/": "it is encrypted with age",
    b"-----BEGIN AGE": "it is encrypted with age",
    b"-----BEGIN PGP": "it is encrypted with PGP",
    b"Salted__": "it is encrypted with OpenSSL",
}
_MALFORMED = (OSError, EOFError, ValueError, NotImplementedError, zipfile.BadZipFile, zlib.error, zstd.ZstdError)


def is_packed(head: bytes) -> bool:
    """Return whether a file that begins with `head` is one for `unpacked`."""
    return head.startswith((_GZIP, *_ZIP, *_ZSTD))


def refuse_other_formats(head: bytes) -> None:
    """Raise DamagedError if `head` shows a format that the user has to unpack."""
    known = (words for mark, words in _OTHER_FORMATS.items() if head.startswith(mark))
    if found := "it is a tar archive" if head[_TAR_MARK] == b"ustar" else next(known, ""):
        raise DamagedError(found, "store the snapshot itself, as it is or in zip, gzip or zstd")


def unpacked(file: Any) -> Iterator[bytes]:
    """Yield the content of a compressed file in full blocks; raises DamagedError if it is damaged or cut off."""
    try:
        with _opened(file) as content:
            while block := content.read(BLOCK):
                yield block
    except _MALFORMED as error:
        raise DamagedError(f"it can't be unpacked: {error}") from error


@contextmanager
def _opened(file: Any) -> Iterator[IO[bytes] | gzip.GzipFile | zstd.ZstdFile]:
    file.seek(0)
    head = file.read(HEAD)
    file.seek(0)
    if head.startswith(_ZIP):
        with zipfile.ZipFile(file) as archive, archive.open(_only_file(archive)) as content:
            yield content
    else:
        with gzip.GzipFile(fileobj=file, mode="rb") if head.startswith(_GZIP) else zstd.ZstdFile(file) as stream:
            yield stream


def _only_file(archive: zipfile.ZipFile) -> zipfile.ZipInfo:
    """Return the one file of an archive. Folders and what macOS adds don't count."""
    files = [
        each
        for each in archive.infolist()
        if not (each.filename.startswith("__MACOSX/") or each.filename.endswith(("/", ".DS_Store")))
    ]
    if len(files) != 1:
        raise DamagedError(f"the zip archive has {len(files)} files", "store one with the snapshot alone")
    if files[0].flag_bits & _IS_ENCRYPTED:
        raise DamagedError("the zip archive is protected by a password", "store one without it")
    if files[0].compress_type not in (zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED):  # others are unpacked without a limit
        raise DamagedError("the zip archive isn't compressed with deflate", "store the snapshot itself")
    return files[0]
