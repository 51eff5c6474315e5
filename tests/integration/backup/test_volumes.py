"""`inspect`, `copy-volume` and `save-copy` on the data of real members."""

import json
import os
import select
import socket
from contextlib import ExitStack, suppress
from datetime import UTC, datetime
from pathlib import Path

import grpc
import pytest

from e2e.support.ports import free_ports
from etcd_backup import wal_pb2
from etcd_backup.formats.volume import opened
from etcd_backup.wal_records import Cursor, Kind, encode_record, read_records
from etcd_operator.etcd import rpc_pb2
from etcd_operator.startcheck.check import ExitCode, check, create_links
from etcd_operator.startcheck.mark import mark
from etcd_operator.startcheck.publish import publish
from tests.integration.backup.survivors import DEADLINE, Member, agent, fingerprint, log_of, until

ETCD = Path("/usr/local/bin/etcd")


def fill(member, count=30, prefix="key"):
    written = {f"{prefix}{number}": os.urandom(1500) for number in range(count)}
    for key, value in written.items():
        member.put(key, value)
    return written


def stopped_member(site, *flags):
    (member,) = site.cluster(1, *flags)
    written = fill(member)
    member.kill()
    return member, written


def catch_up(member, leader):
    index = leader.status().raftIndex
    until(lambda: member.status().raftAppliedIndex >= index)


def join_as_learner(site, voter):
    learner = Member(site, "learner")
    until(lambda: voter.ctl("member", "add", learner.name, "--learner", f"--peer-urls={learner.peer_url}"))
    learner.start([voter, learner], "--initial-cluster-state=existing")
    catch_up(learner, voter)
    return learner


def overwrite(file, offset, data):
    with file.open("r+b") as content:
        content.seek(offset)
        content.write(data)


def append_entries(member, entries):
    """Add entries with these fields to a stopped member's log, as if no other member had received them."""
    log = log_of(member)
    offset, crc = log.end.offset, log.end.crc
    for index, fields in enumerate(entries, log.last.number + 1):
        entry = wal_pb2.Entry(term=log.last.term, index=index, **fields)
        record, crc = encode_record(Kind.ENTRY, entry.SerializeToString(), crc)
        overwrite(log.end.segment, offset, record)
        offset += len(record)


def end_log_before(member, is_first_lost):
    """Cut a log of one segment off before the first record for which the function is true."""
    segment = log_of(member).end.segment
    cursor, end = Cursor(segment), 0
    for kind, data in read_records([segment], cursor):
        if is_first_lost(kind, data):
            break
        end = cursor.offset
    os.truncate(segment, end)


def has_opened(process, file):
    with suppress(FileNotFoundError):
        return any(link.readlink() == file for link in Path(f"/proc/{process.pid}/fd").iterdir())


def refusal(*arguments):
    error = agent(*arguments).document["error"]
    return f"{error['reason']}: {error['message']}"


def test_a_single_member_is_inspected_and_restored(site):
    began = datetime.now(UTC).replace(microsecond=0)
    (member,) = site.cluster(1, "--snapshot-count=10")
    written, status = fill(member), member.status()
    member.process.terminate()
    member.process.wait()
    before = fingerprint(member.data)
    report = agent("inspect", member.data).document
    assert fingerprint(member.data) == before
    assert report == site.copy(member)
    assert began <= datetime.fromisoformat(report.pop("modifiedAt")) <= datetime.now(UTC)
    assert report.pop("dataBytes") > sum(file.stat().st_size for file in site.work.rglob("*"))
    assert report == {
        "clusterID": f"{status.header.cluster_id:x}",
        "memberID": f"{status.header.member_id:x}",
        "term": status.raftTerm,
        "index": status.raftIndex,
        "revision": status.header.revision,
        "databaseBytes": (member.data / "member/snap/db").stat().st_size,
        "storageVersion": status.storageVersion,
        "removed": False,
        "unapplied": 0,
        "voters": [f"{status.header.member_id:x}"],
    }
    saved, restored = site.recover(member)
    assert (saved["revision"], saved["alarms"], saved["authentication"]) == (status.header.revision, [], False)
    assert restored.values() == written
    assert not restored.ctl("alarm", "list")
    restored.put("new")
    assert json.loads(site.run("etcdutl", "snapshot", "status", site.snapshot, "-w=json"))["totalKey"]


@pytest.mark.parametrize("lost", [3, 4])
def test_five_members_are_restored_from_those_that_are_left(site, lost):
    members = site.cluster(5)
    written = fill(members[0])
    catch_up(members[-1], members[0])
    site.close()
    _, restored = site.recover(max(members[lost:], key=lambda member: log_of(member).last))
    assert restored.values() == written


def test_of_two_survivors_only_the_longer_log_is_accepted(site):
    leader, ahead, behind = site.cluster(3)
    early = fill(leader, prefix="early")
    catch_up(behind, leader)
    behind.kill()
    late = fill(leader, prefix="late")
    site.close()
    best = agent("inspect", ahead.data).document
    expected = (f"--cluster-id={best['clusterID']}", f"--at-least={best['term']}/{best['index']}")
    assert refusal("copy-volume", behind.data, site.work, *expected).startswith("Refused: the log in")
    assert "not of 1a" in refusal("copy-volume", ahead.data, site.work, "--cluster-id=1A")
    assert not list(site.work.iterdir())
    assert agent("copy-volume", ahead.data, site.work, *expected).exit_code == 0
    assert site.recover(ahead)[1].values() == early | late
    assert site.recover(behind)[1].values() == early


def test_entries_that_a_new_leader_has_overwritten_are_not_applied(site):
    members = site.cluster(3)
    written = fill(members[0], 3)
    site.close()
    *others, old = sorted(members, key=lambda member: log_of(member).last)
    append_entries(old, [{"data": b"etcd would panic on this"}] * 100)
    for member in others:
        member.start(members)
    others[0].put("after", b"1")
    old.start(members)
    until(lambda: "after" in old.values())
    site.close()
    assert log_of(old).last.number < 100
    assert site.recover(old)[1].values() == {**written, "after": b"1"}


def test_the_voters_are_those_at_the_end_of_the_log_or_unknown(site):
    (voter,) = site.cluster(1)
    join_as_learner(site, voter).kill()
    voter.process.terminate()
    voter.process.wait()
    report = agent("inspect", voter.data).document
    assert report["voters"] == [report["memberID"]]
    append_entries(voter, [{"type": 1, "data": wal_pb2.ConfChange(member_id=7).SerializeToString()}])
    later = agent("inspect", voter.data).document
    assert (later["voters"], later["unapplied"]) == ([], report["unapplied"] + 1)


def test_a_learner_is_the_last_copy_and_the_replay_may_be_restarted(site):
    (voter,) = site.cluster(1)
    written = fill(voter)
    learner = join_as_learner(site, voter)
    site.close()
    site.copy(learner)
    for _ in range(3):
        replay = site.replay()
        site.save()
        replay.kill()
        replay.wait()
    assert site.serve().values() == written


def test_a_joining_member_whose_log_ends_before_it_was_added_has_the_writes_until_then(site):
    (voter,) = site.cluster(1)
    written = fill(voter)
    index = voter.status().raftIndex
    learner = join_as_learner(site, voter)
    site.close()
    if max(log_of(learner).snapshots).number:
        pytest.skip("this version has sent a snapshot instead of the entries")
    (learner.data / "member/snap/db").unlink()
    end_log_before(learner, lambda kind, data: kind == Kind.ENTRY and wal_pb2.Entry.FromString(data).index > index)
    assert site.recover(learner)[1].values() == written


def test_a_database_that_is_only_in_a_received_snapshot_is_used(site):
    member, written = stopped_member(site, "--snapshot-count=10")
    member.start([member])
    member.values()
    member.process.terminate()
    member.process.wait()
    snap = member.data / "member/snap"
    (snap / "db").rename(snap / f"{max(log_of(member).snapshots).number:016x}.snap.db")
    assert site.recover(member)[1].values() == written
    for file in snap.glob("*.snap.db"):
        file.unlink()
    assert "has no database" in refusal("inspect", member.data)


def test_the_log_of_a_removed_member_is_refused(site):
    (voter,) = site.cluster(1)
    learner = join_as_learner(site, voter)
    identifier = learner.status().header.member_id
    site.close()
    append_entries(learner, [{"type": 1, "data": wal_pb2.ConfChange(type=1, member_id=identifier).SerializeToString()}])
    assert agent("inspect", learner.data).document["removed"]
    assert "removes its own member" in refusal("copy-volume", learner.data, site.work)


def test_the_copy_reaches_no_peer(site):
    survivor, *others = site.cluster(3)
    # Go never uses a proxy for 127.0.0.1. This address leads there too, but is treated like that of a Service.
    (port,) = free_ports(1)
    until(lambda: survivor.ctl("member", "add", "tls", "--learner", f"--peer-urls=https://0.0.0.0:{port}"))
    fill(survivor)
    site.close()
    with ExitStack() as stack:
        ports = (port, *(member.peer_port for member in others))
        listeners = [stack.enter_context(socket.create_server(("127.0.0.1", each))) for each in ports]
        site.recover(survivor)[1].values()
        assert not select.select(listeners, [], [], 0)[0]
        survivor.start([survivor])
        for listener in listeners:
            assert select.select([listener], [], [], DEADLINE)[0], "the member itself reaches each of them"


def test_a_torn_record_is_cut_off_and_other_damage_is_refused(site):
    member, written = stopped_member(site)
    log = log_of(member)
    entry = wal_pb2.Entry(term=log.last.term, index=log.last.number + 1, data=b"x" * 3000)
    record, _ = encode_record(Kind.ENTRY, entry.SerializeToString(), log.end.crc)
    overwrite(log.end.segment, log.end.offset, record[:1024])
    assert log_of(member).last == log.last
    assert site.recover(member)[1].values() == written
    overwrite(log.end.segment, log.end.offset // 2, b"damage")
    for command in (("inspect", member.data), ("copy-volume", member.data, site.work)):
        assert refusal(*command).startswith("Damaged: the log")


def test_a_damaged_database_and_a_log_that_is_behind_it_are_refused(site):
    (member,) = site.cluster(1)
    fill(member)
    member.process.terminate()
    member.process.wait()
    database = member.data / "member/snap/db"
    intact = database.read_bytes()
    for damaged in (intact[:16384], intact[:8192] + bytes(len(intact) - 8192), b"x" * len(intact)):
        database.write_bytes(damaged)
        assert refusal("inspect", member.data).startswith(f"Damaged: {database} is damaged")
    database.write_bytes(intact)
    end_log_before(member, lambda kind, data: kind == Kind.ENTRY and wal_pb2.Entry.FromString(data).index > 20)
    assert "ends at index 20" in refusal("inspect", member.data)


def test_large_requests_and_transactions_in_several_segments_are_replayed(site):
    (member,) = site.cluster(1, "--max-request-bytes=9000000", "--max-txn-ops=500")
    large = os.urandom(8_000_000)
    for _ in range(9):
        member.put("large", large)
    member.ctl("txn", text="\n" + "".join(f"put key{number} value\n" for number in range(300)) + "\n\n")
    member.kill()
    (member.data / "member/snap/db").unlink()  # so that every entry is applied again
    first, _ = sorted(member.data.glob("member/wal/*.wal"))
    assert site.recover(member)[1].values() == {"large": large, **{f"key{n}": b"value" for n in range(300)}}
    overwrite(first, 1_000_000, bytes(4096))
    assert refusal("inspect", member.data).startswith(f"Damaged: the log {first}")
    first.unlink()
    assert "has neither the entries 1 to" in refusal("inspect", member.data)


@pytest.mark.soak
def test_a_database_above_the_default_quota_raises_no_alarm(site):
    (member,) = site.cluster(1, "--max-request-bytes=9000000", f"--quota-backend-bytes={2**32}", "--snapshot-count=50")
    large = os.urandom(8_000_000)
    while member.status().dbSize < 2**31 + 2**26:
        member.put("large", large)
    member.put("last")
    revision = member.status().header.revision
    member.kill()
    site.copy(member)
    site.replay()
    saved = site.save(gigabytes=2.2)
    assert (saved["revision"], saved["alarms"]) == (revision, [])


def test_under_nospace_the_same_writes_are_applied_and_the_alarm_stays(site):
    (member,) = site.cluster(1, "--quota-backend-bytes=1000000")

    def is_full():
        with suppress(grpc.RpcError):
            request = rpc_pb2.PutRequest(key=os.urandom(8).hex().encode(), value=bytes(100_000))
            member.call("KV/Put", request, rpc_pb2.PutResponse)
        return any("NOSPACE" in error for error in member.status().errors)

    until(is_full)
    is_full()
    member.ctl("del", next(iter(member.values())))
    expected = member.values()
    member.kill()
    (member.data / "member/snap/db").unlink()
    saved, restored = site.recover(member)
    assert saved["alarms"] == ["NOSPACE"]
    assert restored.values() == expected


def test_with_the_alarm_corrupt_the_copy_is_saved_and_the_alarm_is_reported(site):
    (member,) = site.cluster(1)
    fill(member, 3)
    status = member.status()
    alarm = rpc_pb2.AlarmRequest(action="ACTIVATE", memberID=status.header.member_id, alarm="CORRUPT")
    member.call("Maintenance/Alarm", alarm, rpc_pb2.AlarmResponse)
    member.kill()
    saved, _ = site.recover(member)
    assert (saved["revision"], saved["alarms"]) == (status.header.revision, ["CORRUPT"])


def test_users_and_their_writes_are_restored(site):
    (member,) = site.cluster(1, "--bcrypt-cost=4")
    for command in (
        "user add root:secret", "user grant-role root root", "user add app:secret", "role add app",
        "role grant-permission app readwrite key", "user grant-role app app", "auth enable",
        "--user=app:secret put key last",
    ):  # fmt: skip
        member.ctl(*command.split())
    member.kill()
    (member.data / "member/snap/db").unlink()
    saved, restored = site.recover(member)
    assert (saved["authentication"], saved["users"]) == (True, ["app", "root"])
    assert restored.value_for("app:secret", "key") == b"last"


def test_no_lease_expires_during_the_replay(site):
    (member,) = site.cluster(1)

    def write():
        lease = member.ctl("lease", "grant", "2").split()[1]
        return json.loads(member.ctl("put", "leased", "value", f"--lease={lease}", "-w=json"))["header"]["revision"]

    revision = until(write)
    member.kill()
    # On a busy machine, the lease may have expired before the member was killed.
    segment = log_of(member).end.segment
    cursor = Cursor(segment)
    os.truncate(segment, max(cursor.offset for _, data in read_records([segment], cursor) if b"leased" in data))
    (member.data / "member/snap/db").unlink()
    site.copy(member)
    site.replay()
    until(lambda: "failed to revoke lease" in (site.folder / "replay.log").read_text())
    assert site.save()["revision"] == revision


def test_data_is_not_read_while_etcd_runs_and_etcd_waits_while_it_is_read(site):
    (member,) = site.cluster(1)
    written = fill(member, 3)
    for command in (("inspect", member.data), ("copy-volume", member.data, site.work)):
        assert refusal(*command).startswith("LocalFailure: an etcd is running")
    member.kill()
    with opened(member.data):
        assert agent("inspect", member.data).exit_code == 0
        files = [member.data / "member/snap/db", *member.data.glob("member/wal/*.wal")]
        before = [file.read_bytes() for file in files]
        member.start([member])
        until(lambda: has_opened(member.process, files[0]))
        assert [file.read_bytes() for file in files] == before
    assert member.values() == written


def test_a_marked_volume_does_not_start_but_can_be_restored(site):
    member, written = stopped_member(site)
    create_links(member.name, member.data / "member", etcd=ETCD)
    mark(member.data)
    assert check(member.name, member.data, may_bootstrap=frozenset(), etcd=ETCD).code is ExitCode.DATA_LOST
    assert site.recover(member)[1].values() == written


def test_published_data_is_used_once_etcd_has_run_on_it(site):
    site.copy(stopped_member(site)[0])
    site.replay()
    site.save()
    member = site.restore()
    source, member.data = member.data, site.folder / "volume"
    member.data.mkdir()
    assert not publish(member.name, member.data, source, etcd=ETCD)["used"]
    again = publish(member.name, member.data, source, etcd=ETCD)
    assert (again["earlier"], again["used"]) == (True, False)
    assert log_of(member).last == (1, 1)
    member.start([member])
    member.values()
    member.kill()
    assert publish(member.name, member.data, source, etcd=ETCD)["used"]
