"""A set of names in 1.4 kB, however many they are (a Bloom filter).

Kubernetes limits the termination messages of a Pod to 12 KiB in total, and the names of a cluster's backups can be
longer. The operator only needs proof that a backup is gone, and a name that isn't in the filter is certainly gone. Each
filter has its own salt, so that a false positive disappears in a later one.
"""

from __future__ import annotations

import base64
import hashlib
import secrets
import zlib
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

_BITS = 8192
_SALT_LENGTH = 8

_MARK = "2:"
"""Precedes the salt. Sets without it come from the agent of release 0.1.0, which hashes with CRC-32.

CRC-32 is linear: two names of equal length that collide do so with every salt.
"""

_COMPRESSED = "3:"


def encode(names: Iterable[str]) -> str:
    """Return the encoded set of these names."""
    salt, bits = _filter(names)
    return _MARK + salt + base64.b64encode(bits).decode()


def compact(names: Iterable[str]) -> str:
    """As `encode`, but compressed: 100 names take about 250 characters, and 1000 about 800."""
    salt, bits = _filter(names)
    return _COMPRESSED + salt + base64.b64encode(zlib.compress(bits)).decode()


def _filter(names: Iterable[str]) -> tuple[str, bytearray]:
    salt, bits = secrets.token_hex(_SALT_LENGTH // 2), bytearray(_BITS // 8)
    for name in names:
        byte, bit = _place(_hash(f"{salt}{name}".encode()))
        bits[byte] |= bit
    return salt, bits


def may_have(encoded: str, name: str) -> bool:
    """Return False only if `name` is certainly not in a set returned by `encode`. An unreadable set may have any."""
    mark = next((each for each in (_MARK, _COMPRESSED) if encoded.startswith(each)), "")
    rest, hashed = encoded.removeprefix(mark), _hash if mark else zlib.crc32
    try:
        bits = base64.b64decode(rest[_SALT_LENGTH:], validate=True)
        bits = zlib.decompressobj().decompress(bits, _BITS) if mark == _COMPRESSED else bits
    except (ValueError, zlib.error):
        return True
    byte, bit = _place(hashed(f"{rest[:_SALT_LENGTH]}{name}".encode()))
    return len(bits) * 8 != _BITS or bool(bits[byte] & bit)


def _hash(data: bytes) -> int:
    return int.from_bytes(hashlib.sha256(data).digest()[:4])


def _place(hashed: int) -> tuple[int, int]:
    byte, bit = divmod(hashed % _BITS, 8)
    return byte, 1 << bit
