"""`verify`, `save`, `prune`, `list` and `delete` cover the change stream."""

import threading
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta

import pyrage
import pytest

from e2e.support.agent_command import programs
from etcd_backup.catalog.streams import read_timelines, scan_segments
from etcd_backup.codecs import read_identities
from etcd_backup.formats import segment
from etcd_backup.formats.key_hashes import hash_kv
from etcd_backup.formats.timeline import TEST_REQUEST, StreamPath
from etcd_operator.agent_api.stream import Method, StreamTest
from tests.integration.backup.streams import CLUSTER, Streamed, compact, streamed, write
from tests.integration.backup.test_stream_exactness import History, hash_of

pytestmark = pytest.mark.one_etcd

STREAM = StreamPath(CLUSTER, "u1")


@pytest.fixture
def agent(etcd, location, tmp_path):
    with Streamed(location, tmp_path, etcd.options()) as created:
        yield created


@contextmanager
def writing(member):
    done = threading.Event()

    def run():
        while not done.wait(0.05):
            member.put("busy")

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def segments_of(store):
    return list(scan_segments(store, STREAM, read_timelines(store, STREAM)[-1].id))


def test_the_hash_of_a_file_is_that_of_etcd(site, tmp_path):
    (member,) = site.cluster(1, "--max-txn-ops=10000")
    history, file = History(member, seed=3), tmp_path / "snapshot.db"
    for distance in (None, 30, 0, 10):
        revision = history.run(60)
        member.ctl("snapshot", "save", str(file))
        if distance is not None:
            compact(member, revision - distance)
        hashed, compacted, _ = hash_of(member)
        assert hash_kv(file, compacted) == hashed
        member.ctl("snapshot", "save", str(file))
        assert hash_kv(file, compacted) == hashed


def test_save_tests_a_sample_without_the_private_key(site, store, location, tmp_path):
    (member,) = site.cluster(1)
    with streamed(location, tmp_path, [member]) as agent:
        streamer = agent.begin()
        compact(member, write(member, 5))
        with writing(member):
            test = StreamTest.parse(agent.save("--verify", *programs(site.version)))
        assert (test.passed, test.method, test.revisions > 0) == (True, Method.SAMPLE, True)
        assert streamer.until(lambda report: report.test).test == test
        assert store.get(STREAM.key(TEST_REQUEST)) is None
        streamer.stop()
        (tmp_path / "work").mkdir()
        assert StreamTest.parse(agent.save(f"--prepare={tmp_path / 'work'}")).method == Method.NAMES
        assert StreamTest.parse(agent.run("list").document["streams"][0]) == test


def test_a_request_in_the_store_alone_opens_no_segment(agent, etcd, store):
    other = pyrage.x25519.Identity.generate()
    store.put(STREAM.key(TEST_REQUEST), str(other.to_public()).encode())
    streamer = agent.stream()
    streamer.until(lambda report: etcd.ctl("put", "confidential", "value") and report.uploaded_segments > 4)
    for each in segments_of(store):
        with pytest.raises(pyrage.DecryptError):
            pyrage.decrypt(store.get(each.key), [other])


def test_verify_compares_the_stream_with_the_next_backup(site, store, location, tmp_path):
    (member,) = site.cluster(1)
    with streamed(location, tmp_path, [member]) as agent:
        streamer = agent.begin()
        verify = ("verify", CLUSTER, agent.identity, *programs(site.version))
        member.put("money", b"amount=1000")
        streamer.reach(write(member, 4))
        test = StreamTest.parse(agent.run(*verify).document)
        assert (test.passed, test.method, test.revisions) == (True, Method.REPLAY, 5)
        agent.save()
        streamer.reach(write(member, 2))
        streamer.stop()
        test = StreamTest.parse(agent.run(*verify).document)
        assert (test.passed, test.method, test.revisions) == (True, Method.SNAPSHOTS, 7)

        identities = read_identities(tmp_path / "identity")
        for each in segments_of(store):
            name = "/".join(each.key.split("/")[-2:])
            frames = segment.unpack(name, store.get(each.key), identities, each.name.size)
            changed = frames.replace(b"amount=1000", b"amount=9000")
            store.put(each.key, segment.pack(name, [changed], [identities[0].to_public()]))
        failed = agent.run(*verify)
        assert (failed.exit_code, failed.document["state"]) == (6, "Verified")
        assert "leads to other data" in StreamTest.parse(failed.document).message


def test_prune_keeps_the_window_and_removes_what_is_before_it(agent, etcd, location, proxy):
    streamer = agent.begin("--window=1h")
    revisions = []
    for _ in range(2):
        etcd.ctl("put", "key", "value")
        revisions.append(agent.save()["manifest"]["snapshot"]["revision"])
        etcd.ctl("put", "key", "value")
        streamer.reach(revisions[-1] + 1)
    streamer.stop()
    pruned = agent.run("prune", f"{CLUSTER}/u1", "--keep-last=1").document
    assert (len(pruned["kept"]), len(pruned["expired"]), pruned["deletedSegments"]) == (2, 1, 0)
    assert agent.fetch(f"--to-revision={revisions[0] - 1}").exit_code == 0
    agent.location, proxy.ahead = replace(location, endpoint_url=proxy.url), timedelta(hours=8)
    try:
        assert agent.run("prune", f"{CLUSTER}/u1", "--keep-last=1", "--window=9h").document["deletedSegments"] == 0
        assert agent.run("prune", f"{CLUSTER}/u1", "--keep-last=1").document["deletedSegments"] > 0
    finally:
        proxy.ahead = timedelta()
    assert agent.fetch(f"--to-revision={revisions[0] - 1}").exit_code == 10
    assert agent.fetch().document["revision"] == revisions[-1] + 1


def test_list_and_delete_cover_a_stream_without_backups(agent, store):
    streamer = agent.begin()
    for path in ("", "shop", CLUSTER, f"{CLUSTER}/u1"):
        listed = agent.run("list", path).document
        ((backup,), (stream,)) = listed["backups"], listed["streams"]
        assert (stream["path"], stream["arriving"], stream["windows"][0]["base"]) == (str(STREAM), True, backup["path"])
    assert agent.run("delete", "--stream", str(STREAM)).exit_code == 7
    streamer.stop()
    assert agent.run("delete", backup["path"]).exit_code == 0
    assert agent.run("list", CLUSTER).document["streams"][0]["windows"] == []
    assert agent.run("delete", "--stream", str(STREAM)).document["deletedSegments"] > 0
    assert list(store.scan("shop")) == []
    assert agent.run("delete", "--stream", str(STREAM)).exit_code == 5


def test_a_listing_of_backups_reads_one_page_of_a_stream(store, monkeypatch):
    keys = ["shop/Upper/u1/b/manifest.json", *(f"shop/_streams/orders/u1/t/{each}" for each in range(9)), "shop/z/file"]
    for key in keys:
        store.put(key, b"x")
    ask, pages = store._ask, []  # noqa: SLF001
    monkeypatch.setattr(
        store, "_ask", lambda operation, **more: pages.append(more) or ask(operation, MaxKeys=3, **more)
    )
    listing = store.list()
    assert ([each.key for each in listing.objects], listing.streams) == ([keys[0], keys[-1]], ("shop/_streams",))
    assert len(pages) == 2
    assert [each.key for each in store.scan("shop/_streams", after=keys[4])] == keys[5:-1]
