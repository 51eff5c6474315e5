"""Ties a new backup to the change stream. The store and etcd decide that, so no caller passes anything stale."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from etcd_backup.catalog.listing import read_catalog
from etcd_backup.catalog.streams import newest_segment, read_timelines
from etcd_backup.errors import DamagedError, EtcdError, StoreError
from etcd_backup.etcd.members import connected
from etcd_backup.etcd.watch import MOST_BEHIND, GapError, events_at, head, users_of
from etcd_backup.formats.manifest import Link
from etcd_backup.formats.segment import LARGEST_RESPONSE, NO_DIGEST, digest

if TYPE_CHECKING:
    from etcd_backup.etcd.members import Access, Member
    from etcd_backup.formats.timeline import StreamPath
    from etcd_backup.store.s3 import Store

_PROOF = 15.0


def link_of(store: Store, path: StreamPath, access: Access, member: Member) -> Link | None:
    """Return the end of the newest timeline, unless `member` has another history. Call it before the snapshot.

    After a compaction or very many writes, the history isn't compared. Such a backup only counts if the stream goes on
    from that end without a gap, and a restore compares the two. No fault of the stream keeps a backup from being taken.
    """
    try:
        return _link(store, path, access, member)
    except (DamagedError, EtcdError, StoreError):
        return None


def _link(store: Store, path: StreamPath, access: Access, member: Member) -> Link | None:
    timelines = read_timelines(store, path)
    if not timelines or timelines[-1].cluster_id != member.cluster_id:
        return None
    timeline = timelines[-1]
    if (last := newest_segment(store, path, timeline.id, read_catalog(store, str(path))[0])) is None:
        return None
    with connected(access, member.endpoint, largest_message=LARGEST_RESPONSE) as connection:
        behind = head(connection).revision - last.name.last
        if behind < 0:
            return None
        with suppress(GapError):
            if last.name.digest != NO_DIGEST and behind <= MOST_BEHIND:
                events = events_at(connection, last.name.last, within=_PROOF)
                if digest(timeline.salt, events) != last.name.digest:
                    return None
        return Link(timeline.id, last.name.last, users_of(connection))
