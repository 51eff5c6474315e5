"""Lists and deletes change streams, also those of clusters that no longer exist."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from etcd_backup.catalog.streams import (
    Segment,
    gaps_of,
    is_arriving,
    last_of,
    read_test_result,
    read_timelines,
    runs_of,
    scan_segments,
    stream_of,
    windows_of,
)
from etcd_backup.errors import DamagedError, NotFoundError, RefusedError, RejectedError
from etcd_backup.formats.layout import STREAMS
from etcd_backup.formats.segment import parse_name
from etcd_backup.formats.timeline import TEST_REQUEST, TEST_RESULT, TIMELINES, StreamPath, described_id, split_key
from etcd_backup.store import successors

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from etcd_backup.catalog.listing import Backup
    from etcd_backup.catalog.streams import Run
    from etcd_backup.store.s3 import Listing, Store, StoredObject

_CONNECTIONS = 8


@dataclass(slots=True)
class _Totals:
    segments: int = 0
    size: int = 0
    runs: list[Run] = field(default_factory=list)
    last: Segment | None = None

    def add(self, segment: Segment) -> None:
        self.segments, self.size = self.segments + 1, self.size + segment.size
        self.runs, self.last = runs_of([segment.name], self.runs), last_of([segment, self.last or segment])


def list_streams(store: Store, path: str, backups: Sequence[Backup], listing: Listing) -> list[dict[str, Any]]:
    """Return a document for each stream below `path`, whose `backups` come from `listing`."""
    found: dict[StreamPath, dict[str, _Totals]] = {}
    for item in _objects(store, path, backups, listing):
        if (parts := split_key(item.key)) is not None:
            totals, (timeline, _, file) = found.setdefault(parts[0], {}), parts[1].partition("/")
            if name := parse_name(file):
                segment = Segment(parts[0].key(timeline), name, item.size, item.modified)
                totals.setdefault(timeline, _Totals()).add(segment)
    return [_document(store, each, found[each], backups, listing) for each in sorted(found)]


def _objects(store: Store, path: str, backups: Sequence[Backup], listing: Listing) -> Iterator[StoredObject]:
    """The path doesn't say which of its parts is a cluster's name, so this tries the last two."""
    for folder in listing.streams:
        yield from store.scan(folder)
    parts = path.split("/") if path else []
    linked = [stream_of(each.manifest).folder for each in backups if each.manifest and each.manifest.link]
    for name in range(max(0, len(parts) - 2), len(parts)):
        folder = "/".join((*parts[:name], STREAMS, *parts[name:]))
        try:
            yield from store.scan(folder)
        except RejectedError:  # a policy may allow only the namespace's folder
            if any(f"{each}/".startswith(f"{folder}/") for each in linked):
                raise


def _document(
    store: Store, path: StreamPath, totals: dict[str, _Totals], backups: Sequence[Backup], listing: Listing
) -> dict[str, Any]:
    test, problem = read_test_result(store, path), None
    try:
        timelines = read_timelines(store, path)
    except DamagedError as error:
        timelines, problem = [], str(error)
    own = {each: totals.get(each.id, _Totals()) for each in timelines}
    return {
        "path": str(path),
        "problem": problem,
        "segments": sum(each.segments for each in totals.values()),
        "sizeBytes": sum(each.size for each in totals.values()),
        "arriving": any(is_arriving(each.last, listing.time) for each in totals.values()),
        "timelines": [{"id": each.id, "parent": each.parent, "gaps": gaps_of(own[each].runs)} for each in timelines],
        "windows": [it.to_json() for each in timelines for it in windows_of(each.id, own[each].runs, backups)],
        "streamTest": test and test.to_json(),
    }


def delete_stream(store: Store, path: StreamPath, *, force: bool) -> int:
    """Delete all of a stream, and no backup; return the number of segments.

    Raises RefusedError if a streamer still adds to it, unless `force` is true.
    """
    files = {item.key.removeprefix(path.key("")): None for item in store.scan(path.folder)}
    ids = dict.fromkeys(file.partition("/")[0] for file in files if parse_name(file.partition("/")[2]))
    described = [file for file in files if described_id(file)]
    if not ids and not described:
        raise NotFoundError(f"there is no change stream at {path}: write CLUSTER/UID, as `etcd-backup list` shows it")
    segments, now = [list(scan_segments(store, path, each)) for each in ids], store.list(path.key(TIMELINES)).time
    if not force and any(is_arriving(last_of(each), now) for each in segments):
        raise RefusedError(f"segments of {path} still arrive: stop its streamer, or add --force")
    # From the beginning: if this is interrupted, the stream doesn't seem to end earlier than it did.
    delete_segments(store, (segment for each in segments for segment in each))
    for file in (*described, TEST_REQUEST, TEST_RESULT):
        successors.delete(store, path.key(file))
    return sum(map(len, segments))


def delete_segments(store: Store, segments: Iterable[Segment]) -> None:
    """Delete segments roughly in their order, and stop at the first failure."""
    keys = [each.key for each in segments]
    with ThreadPoolExecutor(_CONNECTIONS) as pool:
        for start in range(0, len(keys), _CONNECTIONS):
            list(pool.map(store.delete, keys[start : start + _CONNECTIONS]))
