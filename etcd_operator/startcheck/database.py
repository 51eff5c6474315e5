"""Reads the size and the revision of etcd's database."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.etcd.pages import MALFORMED, Database, PagesError, newest_meta, read_head

if TYPE_CHECKING:
    from pathlib import Path


def database_bytes(path: Path) -> int:
    """Return the size of the database's pages as the quota counts it, or the file size if there is no meta page.

    The file is larger, because bbolt extends it in advance.
    """
    with path.open("rb") as file:
        try:
            return read_head(file).size
        except PagesError:
            return path.stat().st_size


def database_revision(path: Path) -> int | None:
    """Return the revision of the database; None if it is missing or damaged, which etcd itself reports."""
    try:
        with path.open("rb") as file:
            return Database(file, newest_meta(file)).revision()
    except (FileNotFoundError, PagesError, *MALFORMED):
        return None
