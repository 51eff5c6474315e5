"""Measures whether the length of a change stream decides what it costs: 30 days against 3, with a write each 5 s.

Needs no Kubernetes. The segments and the manifests of their daily bases are generated in a store in memory. Only the
newest segments have content, so a command that read others would fail. etcd is real, and at the stream's last revision.
"""

import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path

from e2e.bench.backups import VERSION, LocalScenario, Setup
from e2e.bench.memory_s3 import MemoryS3
from e2e.bench.results import Goal, Result, Run, median_of
from e2e.cluster import binaries
from e2e.support import etcd_process, seaweedfs
from e2e.support.streamer import Streamer
from e2e.support.waiting import eventually
from etcd_backup.etcd.members import Access, connected, find_members
from etcd_backup.etcd.watch import users_of
from etcd_backup.formats import segment
from etcd_backup.formats.layout import MANIFEST, BackupPath
from etcd_backup.formats.manifest import DataObject, Link, Manifest, Snapshot, Source, encode
from etcd_backup.formats.segment import NO_DIGEST, SECOND, Name
from etcd_backup.formats.timeline import StreamPath, Timeline
from etcd_operator.etcd import rpc_pb2

SHORT, LONG = 52_000, 520_000
_INTERVAL, _PER_DAY, _WITH_CONTENT = 5, 17_280, 500
_IDLE_MINUTES, _SETTLING = 3, 70
_PATH = StreamPath("orders", "bench")


def _measure(runs: int) -> Result:
    os.environ.update(AWS_ACCESS_KEY_ID=seaweedfs.ACCESS_KEY, AWS_SECRET_ACCESS_KEY=seaweedfs.SECRET_KEY)
    short, long = _run(SHORT, runs), _run(LONG, runs)
    figures = {
        "history_growth": round(long["history_cpu_seconds"] / short["history_cpu_seconds"], 2),
        "peak_mib": max(long[f"{each}_peak_mib"] for each in ("history", "list", "prune")),
        "idle_requests_per_minute": long["idle_requests_per_minute"],
    }
    return Result("long-stream", [long], [short], figures)


def _run(count: int, runs: int) -> Run:
    with tempfile.TemporaryDirectory() as name, MemoryS3() as s3, _etcd(Path(name), count) as etcd:
        setup, end = Setup(etcd, s3.location, Path(name)), _generate(s3, etcd, count)
        since = f"--since={segment.time_text((end - 600) * SECOND)}"
        history = ("history", "--prefix=/", "--path=orders", since, *etcd.options())
        measured = {
            "history": [setup.agent(*history) for _ in range(runs)],
            "list": [setup.agent("list")],
            "prune": [setup.agent("prune", str(_PATH), "--keep-all", f"--window={count // _PER_DAY * 24 - 12}h")],
        }
        found = {"idle_requests_per_minute": _idle_requests(s3, setup)} if count == LONG else {}
        s3.shutdown()
    for command, each in measured.items():
        found[f"{command}_cpu_seconds"] = median_of(each, "cpu_seconds")
        found[f"{command}_peak_mib"] = median_of(each, "peak_rss_mib")
    return found


@contextmanager
def _etcd(folder: Path, revisions: int) -> Iterator[etcd_process.Cluster]:
    (folder / "new").mkdir()
    with etcd_process.running(VERSION, folder / "new") as etcd:
        etcd.ctl("put", "key", "value")
        etcd.ctl("snapshot", "save", str(folder / "snapshot.db"))
    restore = (binaries.ensure("etcdutl", version=VERSION), "snapshot", "restore", folder / "snapshot.db")
    flags = (f"--data-dir={folder / 'm0'}", f"--bump-revision={revisions}", "--mark-compacted")
    subprocess.run([*restore, *flags], check=True, capture_output=True)
    with etcd_process.running(VERSION, folder) as etcd:
        yield etcd


def _generate(s3: MemoryS3, etcd: etcd_process.Cluster, count: int) -> int:
    """Store a stream that ends at etcd's revision, and return the time of its end in seconds."""
    access, end = Access(tuple(etcd.endpoints)), int(time.time())
    (member,) = find_members(access)
    with connected(access, member.endpoint) as connection:
        users = users_of(connection)
    source = Source(member.endpoint, member.cluster_id, member.member_id, member.version)
    began = datetime.fromtimestamp(end - count * _INTERVAL, UTC)
    timeline = Timeline("0" * 16, 1, None, began, member.cluster_id, "", "salt", count * _INTERVAL)
    s3.store(_PATH.key(timeline.file), timeline.encode(), end)
    for age in reversed(range(count)):
        revision, date = member.revision - age, end - age * _INTERVAL
        file, content = _segment(timeline.id, revision, date * SECOND, has_content=age < _WITH_CONTENT)
        s3.store(_PATH.key(file), content, date)
        if age == count - 1 or age % _PER_DAY == _PER_DAY - 1000:
            path, data = BackupPath(_PATH.cluster, _PATH.uid, f"b{revision}"), DataObject("snapshot-0.db.zst", 1, "")
            created, link = datetime.fromtimestamp(date, UTC), Link(timeline.id, revision, users)
            base = Manifest(path, created, 0, Snapshot(1, "", revision), data, source, link=link)
            s3.store(path.key(MANIFEST), encode(base), date)
            s3.store(path.key(data.file), b"-", date)
    return end


def _segment(timeline: str, revision: int, at: int, *, has_content: bool) -> tuple[str, bytes]:
    frames = []
    if has_content:
        event = rpc_pb2.Event(kv=rpc_pb2.KeyValue(key=b"/key", value=b"value", mod_revision=revision))
        response = rpc_pb2.WatchResponse(events=[event]).SerializeToString()
        frames = [segment.frame(segment.LIVE, at, response), segment.mark(at, revision)]
    file = f"{timeline}/{Name(revision, revision, at, at, sum(map(len, frames)), NO_DIGEST, '0' * 8)}"
    return file, segment.pack(file, frames, ()) if frames else b"-"


def _idle_requests(s3: MemoryS3, setup: Setup) -> float:
    """Return the requests per minute of a streamer that has finished its first listings."""
    with Streamer(s3.location, setup.folder / "spool", "orders", "--uid=bench", *setup.etcd.options()) as streamer:
        eventually(lambda: _require_open(streamer), within=1200)
        time.sleep(_SETTLING)
        before = s3.requests
        time.sleep(60 * _IDLE_MINUTES)
        _require_open(streamer)
        return round((s3.requests - before) / _IDLE_MINUTES, 1)


def _require_open(streamer: Streamer) -> None:
    report = streamer.report()
    assert report.is_open, streamer.log
    assert (report.store_error, report.etcd_error) == ("", ""), report


SCENARIO = LocalScenario(
    f"a change stream of {LONG:,} segments; baseline: one of {SHORT:,}",
    (Goal("history_growth", "≤", 1.5), Goal("peak_mib", "≤", 150), Goal("idle_requests_per_minute", "≤", 6)),
    _measure,
)
