"""A set of names in 1.4 kB, however many they are (a Bloom filter).

Kubernetes limits the termination messages of a Pod to 12 KiB in total, and the names of a cluster's backups can be
longer. The operator only needs proof that a backup is gone, and a name that isn't in the filter is certainly gone. Each
filter has its own salt, so that a false positive disappears in a later one.
"""

from __future__ import annotations

import base64
import secrets
import zlib
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable

_BITS = 8192


def encode(names: Iterable[str]) -> str:
    """Return the encoded set of these names."""
    salt, bits = secrets.token_hex(4), bytearray(_BITS // 8)
    for name in names:
        byte, bit = _place(salt, name)
        bits[byte] |= bit
    return salt + base64.b64encode(bits).decode()


def may_have(encoded: str, name: str) -> bool:
    """Return False only if `name` is certainly not in a set returned by `encode`."""
    byte, bit = _place(encoded[:8], name)
    return bool(base64.b64decode(encoded[8:])[byte] & bit)


def _place(salt: str, name: str) -> tuple[int, int]:
    byte, bit = divmod(zlib.crc32(f"{salt}{name}".encode()) % _BITS, 8)
    return byte, 1 << bit
