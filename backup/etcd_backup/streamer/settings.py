"""What a streamer is asked to do."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from etcd_backup.etcd.members import Access
    from etcd_backup.formats.timeline import StreamPath


@dataclass(frozen=True, slots=True)
class Settings:
    """`access` reads the certificates again with each call. `interval` and `window` are in seconds.

    With `discover`, the endpoints are only asked for the list of members. With a `cluster_id`, the streamer follows no
    other cluster. `note` writes a line to the log.
    """

    path: StreamPath
    access: Callable[[], Access]
    note: Callable[[str], None]
    interval: float
    window: int
    recipients: tuple[str, ...] = ()
    epoch: str = ""
    cluster_id: str | None = None
    credentials: Path | None = None
    discover: bool = False
