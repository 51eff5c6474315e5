"""A base and the change stream give exactly the source's data, for random histories on each version of etcd."""

import random

import pytest

from etcd_operator.etcd import rpc_pb2 as rpc
from tests.integration.backup.streams import call, compact, head, now, pairs, streamed
from tests.integration.backup.survivors import until

LONG = 3000


def put(key, value=b"", lease=0):
    return rpc.RequestOp(request_put=rpc.PutRequest(key=key, value=value, lease=lease))


def delete(key, end=b""):
    return rpc.RequestOp(request_delete_range=rpc.DeleteRangeRequest(key=key, range_end=end))


def transact(member, *operations):
    return call(member, "KV/Txn", rpc.TxnRequest(success=operations)).header.revision


def grant(member, lease, seconds):
    call(member, "Lease/LeaseGrant", rpc.LeaseGrantRequest(ID=lease, TTL=seconds))


def granted(member, lease):
    return call(member, "Lease/LeaseTimeToLive", rpc.Lease(ID=lease), rpc.LeaseTimeToLiveResponse).grantedTTL


def hash_of(member):
    found = call(member, "Maintenance/HashKV", rpc.HashKVRequest(), rpc.HashKVResponse)
    return found.hash, found.compact_revision, found.header.revision


class History:
    """Random writes of all kinds."""

    def __init__(self, member, seed):
        self.member, self.random, self.leases = member, random.Random(seed), []  # noqa: S311

    def key(self):
        """Return one of few keys. Some are long, or not text."""
        number = self.random.randrange(200)
        return b"k%03d" % number + {0: b"\xff\0", 1: b"x" * 300}.get(number % 20, b"")

    def step(self):
        """Send one request."""
        member, choice, key = self.member, self.random.random(), self.key()
        value = self.random.randbytes(self.random.choice((0, 1, 100, 1000, 5000, 40_000)))
        if choice < 0.45:
            transact(member, put(key, value, self.random.choice((0, *self.leases[-1:]))))
        elif choice < 0.6:
            transact(member, delete(key))
        elif choice < 0.65:
            transact(member, delete(key, key[:3] + b"~"))
        elif choice < 0.8:
            keys = sorted({self.key() for _ in range(20)})
            transact(member, *(put(each, value[:200]) if self.random.random() < 0.7 else delete(each) for each in keys))
        elif choice < 0.83:
            transact(member, *(put(b"many/%d" % number, value[:10]) for number in range(self.random.randrange(5000))))
        elif choice < 0.86:
            transact(member, delete(b"many/", b"many0"))
        elif choice < 0.9:
            transact(member, put(b"z", value), delete(b"z", b"\0"))
        elif choice < 0.96 or not self.leases:
            self.leases.append(self.random.randrange(-(2**63), 2**63))
            grant(member, self.leases[-1], LONG + self.leases[-1] % 100)
        else:
            call(member, "Lease/LeaseRevoke", rpc.Lease(ID=self.leases.pop(self.random.randrange(len(self.leases)))))

    def run(self, steps):
        """Send requests, and return the revision after them."""
        for _ in range(steps):
            self.step()
        return head(self.member)


@pytest.mark.parametrize("seed", [1, 2])
def test_each_target_has_the_data_and_the_hash_of_the_source(site, location, tmp_path, seed):
    (member,) = site.cluster(1, "--max-txn-ops=10000")
    history, expected = History(member, seed), {}
    compact(member, history.run(60))
    history.run(30)
    with streamed(location, tmp_path, [member]) as agent:
        streamer = agent.begin()
        for last in (put(b"last"), delete(b"last"), put(b"many/1", bytes(1_400_000))):
            history.run(70)
            streamer.reach(revision := transact(member, last))
            compact(member, revision)  # a restored member has no history either
            expected[revision] = hash_of(member), pairs(member)
            if len(expected) == seed:
                agent.save()
        assert streamer.stop() == 0
        base = agent.run("list").document["backups"][-1]["path"]
        for revision, (hashed, keys) in expected.items():
            with agent.restored(site, f"--to-revision={revision}", path=base) as (restored, report):
                assert (report["revision"], report["targetRevision"]) == (revision, revision)
                assert pairs(restored) == keys
                until(lambda hashed=hashed: hash_of(restored) == hashed)
                assert all(granted(restored, lease) > 0 for lease in {each.lease for each in keys} - {0})
        with agent.restored(site, flags=("--bump-revision=1000000", "--mark-compacted")) as (restored, report):
            assert report["path"] != base
            assert (head(restored), pairs(restored)) == (revision + 1_000_000, keys)
            compact(restored, transact(restored, delete(b"\0", b"\0")))
            compact(restored, transact(restored, put(b"only")))
            restored.ctl("defrag")
            assert list(restored.values()) == ["only"]


def test_a_time_means_the_writes_before_it_and_leases_go_on(site, location, tmp_path):
    (member,) = site.cluster(1)
    with streamed(location, tmp_path, [member]) as agent:
        streamer = agent.begin()
        grant(member, 7, 777)
        grant(member, 8, 5)
        streamer.reach(revision := transact(member, put(b"long", lease=7), put(b"short", lease=8)))
        moment = now()
        transact(member, delete(b"\0", b"\0"))
        described = agent.run("describe", "shop/orders", f"--to-time={moment}", agent.identity).document
        assert (described["targetRevision"], described["targetTime"], described["arriving"]) == (revision, moment, True)
        assert described["usersAsOf"] == described["manifest"]["createdAt"]
        with agent.restored(site, f"--to-revision={revision}", path=described["path"]) as (restored, _):
            assert [each.key for each in pairs(restored, revision)] == [b"long", b"short"]
            assert granted(restored, 7) == 777
            until(lambda: list(restored.values()) == ["long"])
