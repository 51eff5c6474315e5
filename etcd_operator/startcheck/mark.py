"""Marks the volume of a replaced cluster's member, so that etcd never starts on it again. Its data stays.

The start check (check.py) refuses a volume whose link `owner` names another member, and etcd's container can only start
through a link `start-<member>`.

Standard library only, because it runs in isolated mode: `python3 -I -m etcd_operator.startcheck.mark`.
"""

from __future__ import annotations

import argparse
import sys
from pathlib import Path
from typing import TYPE_CHECKING

from etcd_operator.startcheck.check import TERMINATION_LOG, owner_of
from etcd_operator.startcheck.publish import report, sync_entry

if TYPE_CHECKING:
    from collections.abc import Sequence

REPLACED = "a replaced cluster"
"""The owner of a marked volume. No member can have this name, and the start check's message ends with it."""


def mark(data_dir: Path) -> dict[str, object]:
    """Change the owner of the data in `data_dir`, and remove its start links. Does nothing if there is no data.

    Raises OSError if the volume can't be read or written.
    """
    home = data_dir / "member"
    try:
        links = [entry for entry in home.iterdir() if entry.name.startswith("start-")]
    except FileNotFoundError:
        data_dir.parent.stat()  # a volume that isn't mounted may have data
        return {"marked": True}
    # The owner comes first: otherwise a start check could create the start link again.
    if owner_of(home) != REPLACED:
        unfinished = home / "owner.new"
        unfinished.unlink(missing_ok=True)
        unfinished.symlink_to(REPLACED)
        unfinished.replace(home / "owner")
    for link in links:
        link.unlink()
    sync_entry(home)
    return {"marked": True}


def main(arguments: Sequence[str] | None = None, *, termination_log: Path = TERMINATION_LOG) -> int:
    """Mark the volume, and write the result or the error as the termination message."""
    parser = argparse.ArgumentParser(prog="mark", description=__doc__)
    parser.add_argument("--data-dir", required=True, type=Path, help="etcd's data directory, on the member's volume")
    options = parser.parse_args(arguments)
    return report(lambda: mark(options.data_dir), termination_log)


if __name__ == "__main__":
    sys.exit(main())
