"""Takes access keys from files, which a running process can read again."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from pathlib import Path

ACCESS_KEY = "AWS_ACCESS_KEY_ID"
_NAMES = (ACCESS_KEY, "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN")


def load_credentials(folder: Path) -> bool:
    """Copy the keys in `folder` to the environment, and return whether they differ from the previous ones.

    Clients read them there, and messages are redacted by them. Without both keys, nothing changes.
    """
    found = dict.fromkeys(_NAMES, "")
    for name in _NAMES:
        with suppress(OSError, UnicodeError):
            found[name] = (folder / name).read_text("utf-8-sig").strip()
    is_usable = all(found[name] for name in _NAMES[:2]) and all(each.isprintable() for each in found.values())
    if not is_usable or all(os.environ.get(name, "") == value for name, value in found.items()):
        return False
    os.environ.update(found)
    return True
