"""Builds change streams and their backups in a store in memory."""

from dataclasses import replace
from datetime import timedelta

from etcd_backup.catalog.listing import read_catalog
from etcd_backup.catalog.streams import scan_segments
from etcd_backup.formats import segment
from etcd_backup.formats.manifest import Link, encode
from etcd_backup.formats.segment import Name, nanoseconds
from etcd_backup.formats.timeline import StreamPath, Timeline
from etcd_operator.etcd.rpc_pb2 import Event, KeyValue, WatchResponse
from tests.unit.backup.backups import manifest
from tests.unit.backup.memory_store import NOW, MemoryStore

PATH = StreamPath("shop/orders", "a1")


def put(revision, key=b"key", value=b"value", **more):
    return Event(kv=KeyValue(key=key, value=value, mod_revision=revision, **more))


def response(*events):
    return WatchResponse(events=events).SerializeToString()


def at(seconds):
    """Return the time of the stream so long after the store was created."""
    return nanoseconds(NOW + timedelta(seconds=seconds))


class Stream:
    """A stream whose clock, in `seconds`, is that of its store. `last` is its newest revision."""

    def __init__(self, window=3600):
        self.store, self.last, self.window, self.timeline = MemoryStore(), 1, window, None
        self.path, self.cluster_id, self.replaces = PATH, "c1", ()
        self.begin()

    @property
    def seconds(self):
        """The age of the store."""
        return (self.store.now - NOW).total_seconds()

    def wait(self, seconds):
        """Let time pass."""
        self.store.now += timedelta(seconds=seconds)

    def begin(self, last=1):
        """Begin a timeline."""
        number, parent = (self.timeline.number + 1, self.timeline.id) if self.timeline else (1, None)
        self.timeline = Timeline(
            f"{self.path.uid}{100 - number:014}",
            number,
            parent,
            self.store.now,
            self.cluster_id,
            "",
            "salt",
            self.window,
        )
        self.store.put(self.path.key(self.timeline.file), self.timeline.encode())
        self.last = last
        self.write(0)

    def recreate(self, last, *, cluster_id="c1", replaces=("a1",)):
        """Continue a minute later under the UID b2."""
        self.path, self.cluster_id, self.replaces = StreamPath(PATH.cluster, "b2"), cluster_id, replaces
        self.timeline = None
        self.wait(60)
        self.begin(last)

    def write(self, count, *, kind=segment.LIVE, value=b"value"):
        """Add a segment with a revision and a mark in each second. Return its key."""
        opened, first, frames = at(self.seconds), self.last + 1, []
        for revision in range(first, first + count):
            self.wait(1)
            frames.append(segment.frame(kind, at(self.seconds), response(put(revision, value=value))))
            frames.append(segment.mark(at(self.seconds), revision))
        self.last += count
        return self.add(first, self.last, [*frames, segment.mark(at(self.seconds), self.last)], opened)

    def add(self, first, last, frames, opened=0, recipients=()):
        """Add a segment with any frames. Return its key."""
        random, size = f"{len(self.store.objects):08x}", sum(map(len, frames))
        name = Name(last, first, opened, at(self.seconds), size, segment.NO_DIGEST, random, True, bool(recipients))  # noqa: FBT003
        key = f"{self.timeline.id}/{name}"
        self.store.put(self.path.key(key), segment.pack(key, frames, recipients))
        return self.path.key(key)

    def save(self, name, *, linked=True, ahead=0):
        """Add a backup. Return its path."""
        link = Link(self.timeline.id, self.last, "1/disabled") if linked else None
        saved = manifest(name, uid=self.path.uid, revision=self.last + ahead, link=link, replaces=self.replaces)
        saved = replace(
            saved, created=self.store.now, seconds=0, source=replace(saved.source, cluster_id=self.cluster_id)
        )
        self.store.put(saved.path.key("manifest.json"), encode(saved))
        self.store.put(saved.path.key(saved.data.file), bytes(saved.data.size))
        return str(saved.path)

    @property
    def segments(self):
        """Those of the newest timeline."""
        return list(scan_segments(self.store, self.path, self.timeline.id))

    @property
    def backups(self):
        """All backups, newest first."""
        return read_catalog(self.store)[0]
