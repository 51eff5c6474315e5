"""The streamer records while the store refuses it, and takes corrected keys without a restart."""

from dataclasses import replace

import pytest

from e2e.support import seaweedfs, store_faults
from e2e.support.store_profiles import Denying, Profile
from etcd_backup.formats.segment import parse_name
from tests.integration.backup.streams import compact, pairs, streamed, write

pytestmark = pytest.mark.parametrize("site", ["3.6"], indirect=True)


@pytest.fixture
def proxy(server):
    with store_faults.between(server.port) as running:
        yield running


def await_spooled(streamer, folder, revision):
    def has_it(_):
        names = (parse_name(each.name.rpartition("+")[2]) for each in folder.glob("*/*"))
        return any(name and name.last >= revision for name in names)

    streamer.until(has_it)


@pytest.mark.parametrize("waiting", [0, 2], ids=["an empty spool", "waiting segments"])
def test_a_restarted_streamer_records_while_the_store_denies_access(site, location, proxy, tmp_path, waiting):
    (member,) = site.cluster(1)
    with streamed(replace(location, endpoint_url=proxy.url), tmp_path, [member]) as agent:
        streamer = agent.begin(spool="kept")
        streamer.reach(write(member, 1))
        proxy.profile = Denying()
        if waiting:
            await_spooled(streamer, tmp_path / "kept", write(member, waiting))
        streamer.kill()
        streamer = agent.stream(spool="kept")
        revision, expected = write(member, 3, b"during the outage"), pairs(member)
        await_spooled(streamer, tmp_path / "kept", last := write(member, 2))
        compact(member, last)
        proxy.profile = Profile()
        assert streamer.reach(last).last_gap is None
        with agent.restored(site, f"--to-revision={revision}") as (restored, _):
            assert pairs(restored) == expected


@pytest.mark.parametrize("restarts", [False, True])
def test_a_spool_that_another_streamer_has_overtaken_adds_nothing_unchecked(site, location, proxy, tmp_path, restarts):
    (member,) = site.cluster(1)
    with streamed(replace(location, endpoint_url=proxy.url), tmp_path, [member]) as agent:
        assert agent.begin(spool="old").stop() == 0
        other = agent.stream()
        other.reach(write(member, 3))
        assert other.stop() == 0
        proxy.profile = Denying()
        streamer = agent.stream(spool="old")
        await_spooled(streamer, tmp_path / "old", revision := write(member, 3, b"later"))
        if restarts:
            streamer.kill()
            streamer = agent.stream(spool="old")
        proxy.profile = Profile()
        streamer.reach(revision)
        assert "recording starts again at its end" in streamer.log
        with agent.restored(site) as (restored, _):
            assert pairs(restored) == pairs(member)


def test_corrected_keys_take_effect_in_the_running_process(site, location, tmp_path):
    (member,), keys = site.cluster(1), tmp_path / "keys"
    keys.mkdir()
    (keys / "AWS_ACCESS_KEY_ID").write_text(f"{seaweedfs.ACCESS_KEY}\n")
    (keys / "AWS_SECRET_ACCESS_KEY").write_text("wrong")
    with streamed(location, tmp_path, [member]) as agent:
        streamer = agent.stream(f"--credentials-dir={keys}")
        streamer.until(lambda report: report.store_error)
        (keys / "AWS_SECRET_ACCESS_KEY").write_text(f"{seaweedfs.SECRET_KEY}\r\n")
        streamer.reach(write(member, 1))
        assert (streamer.stop(), seaweedfs.SECRET_KEY in streamer.log) == (0, False)
