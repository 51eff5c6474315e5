"""The backups and the stream of an earlier UID stay reachable, but a revert never reads across a rollback."""

import shutil
from contextlib import contextmanager

import pytest

from e2e.support.keys import KeyClient
from tests.integration.backup import streams
from tests.integration.backup.streams import CLUSTER, head, now, pairs
from tests.integration.backup.survivors import Member

pytestmark = pytest.mark.one_etcd

FAST = ("--heartbeat-interval=20", "--election-timeout=200")


class Shop:
    """One member, and the agent's commands for it under any UID."""

    def __init__(self, member, agent):
        self.member, self.agent = member, agent
        self.start()

    def start(self):
        """Start the member, and connect `keys` to it."""
        self.member.start([self.member], *FAST)
        head(self.member)
        self.keys = self.agent.enter_context(KeyClient.of(f"127.0.0.1:{self.member.client_port}"))

    def copy(self, source, target):
        """Copy a data directory while the member is down."""
        self.member.kill()
        shutil.rmtree(target, ignore_errors=True)
        shutil.copytree(source, target)
        self.start()

    @contextmanager
    def streaming(self, uid, *lineage):
        """Stream the writes of the block, after a base backup that is named like the UID."""
        streamer = self.agent.stream(f"--uid={uid}")
        streamer.until(lambda report: report.need)
        self.save(uid, *lineage)
        yield
        assert streamer.stop() == 0

    def save(self, uid, *more):
        """Take a backup that is named like the UID."""
        self.agent.save(f"--uid={uid}", f"--name={uid}", *more)

    def run(self, *arguments, code=0):
        """Return the JSON of `history` or `revert`, or the message of the expected error."""
        source = (f"--endpoints=127.0.0.1:{self.member.client_port}", f"--path={CLUSTER}", self.agent.identity)
        done = self.agent.run(*arguments, "--prefix=/app/", *source)
        assert done.exit_code == code, (done.notes, done.document)
        return done.document["error"]["message"] if code else done.document


@pytest.fixture
def shop(site, location, tmp_path):
    member = Member(site, "a")
    with streams.streamed(location, tmp_path, [member]) as agent:
        yield Shop(member, agent)


def test_history_revert_and_restores_reach_the_streams_of_two_earlier_uids(shop, site):
    keys = shop.keys
    with shop.streaming("u1"):
        good = keys.write(dict.fromkeys((b"/app/a", b"/app/b", b"/app/c"), b"good"))
        expected, then = pairs(shop.member), now()
        mistake = keys.delete_prefix(b"/app/")
        handover = keys.write({b"/other": b"x"})
    keys.compact()
    with shop.streaming("u2", "--replaces=u1"):
        keys.write({b"/app/b": b"newer"})
        streamed = keys.write({b"/app/b": None})
    keys.write({b"/app/c": b"not streamed"})
    keys.write({b"/app/c": None})
    with shop.streaming("u3", "--replaces=u2"):
        keys.write({b"/other": b"y"})
    keys.compact()
    pruned = shop.agent.run("prune", f"{CLUSTER}/u3", "--keep-last=1").document
    assert (pruned["expired"], pruned["deletedSegments"]) == ([], 0)

    history = shop.run("history", f"--since={then}")
    assert (history["largest"]["firstRevision"], history["warnings"]) == (mistake, [])
    assert history["gaps"] == [[streamed + 1, streamed + 2]]
    done = shop.run("revert", f"--to-time={then}", f"--until-revision={mistake}", "--confirm")
    assert (done["target"], done["gapUntil"], done["keys"]["skippedNewer"]) == (good, 0, 2)
    assert keys.read(b"/app/") == {b"/app/a": b"good"}

    for target in (f"--to-time={then}", f"--to-revision={good}"):
        with shop.agent.restored(site, target) as (restored, _):
            assert pairs(restored) == expected
    assert shop.agent.fetch(f"--to-revision={handover}").document["targetRevision"] == handover


@pytest.mark.parametrize("writes", [0, 2, 5], ids=["behind", "level", "ahead"])
def test_members_on_an_older_copy_of_their_volumes_get_nothing_from_the_discarded_history(shop, tmp_path, writes):
    shop.keys.write({b"/app/a": b"copied"})
    shop.copy(shop.member.data, tmp_path / "copy")
    with shop.streaming("u1"):
        discarded = shop.keys.write({b"/app/b": b"discarded"})
        then = now()
        shop.save("u1", "--name=discarded")
        shop.keys.write({b"/app/b": None})
    shop.copy(tmp_path / "copy", shop.member.data)
    for number in range(writes):
        shop.keys.write({b"/other/%d" % number: b""})

    def is_refused():
        for target in (f"--to-time={then}", "--from-backup=discarded"):
            assert "rolled back" in shop.run("revert", target, "--uid=u2", code=5)
        history = shop.run("history", "--each-key", "--uid=u2")
        assert ("/app/b" in str(history["events"]), len(history["warnings"])) == (False, 1)

    is_refused()
    with shop.streaming("u2", "--replaces=u1"):
        for _ in range(3):
            shop.keys.write({b"/other/0": b""})
    shop.keys.compact()
    is_refused()
    if writes <= 2:
        nearest = shop.agent.fetch(f"--to-revision={discarded + 1}").document["error"]["nearest"]
        assert [each["path"] for each in nearest] == [f"{CLUSTER}/u2/u2", f"{CLUSTER}/u1/discarded"]


def test_a_backup_of_an_earlier_uid_counts_as_far_as_a_common_write_proves(shop):
    keys = shop.keys
    good = keys.write({b"/app/a": b"good", b"/constant": b""})
    keys.write({b"/heartbeat": b"1"})
    shop.save("u1")
    until = f"--until-revision={keys.write({b'/app/a': b'mistake'})}"
    keys.compact()
    assert shop.run("revert", "--from-backup=u1", until, "--uid=u2")["source"] == f"backup {CLUSTER}/u1/u1"

    keys.write({b"/heartbeat": b"2"})
    keys.compact()
    for target in ("--from-backup=u1", f"--to-revision={good + 1}"):
        assert f"isn't used after revision {good}" in shop.run("revert", target, until, "--uid=u2", code=5)
    shop.run("revert", f"--to-revision={good}", until, "--uid=u2", "--confirm")
    assert keys.read(b"/app/") == {b"/app/a": b"good"}


@pytest.mark.parametrize("is_restored", [True, False], ids=["restored", "empty"])
def test_a_time_before_a_re_creation_is_restored_but_not_reverted_to(shop, site, tmp_path, is_restored):
    with shop.streaming("u1"):
        shop.keys.write({b"/app/a": b"good"})
        expected, then = pairs(shop.member), now()
        shop.keys.write({b"/app/a": b"mistake"})
    member = Member(site, "b")
    if is_restored:
        assert shop.agent.fetch().exit_code == 0
        streams.restore(site, member, tmp_path / "fetched.db", "--bump-revision=1000", "--mark-compacted")
        member.kill()
    shop.member.kill()
    shop.agent.options.append(f"--endpoints=127.0.0.1:{member.client_port}")
    shop = Shop(member, shop.agent)
    with shop.streaming("u2", *([f"--restored-from={CLUSTER}/u1/u1"] if is_restored else [])):
        shop.keys.write({b"/other": b""})

    with shop.agent.restored(site, f"--to-time={then}") as (restored, _):
        assert pairs(restored) == expected
    assert "before the oldest window" in shop.run("revert", f"--to-time={then}", code=10)
