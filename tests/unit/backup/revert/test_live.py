"""A revert never writes to another history, and each write is conditional."""

from contextlib import nullcontext

import pytest

from etcd_backup.errors import RefusedError
from etcd_backup.etcd.members import Access, Connection
from etcd_backup.revert import live
from etcd_operator.etcd import rpc_pb2

WRITE = live.Write(b"/a", b"1", 5)


@pytest.fixture
def member(monkeypatch):
    """What the only member says, and under "sent" the transactions that it gets."""
    state = {"cluster_id": 0xA, "revision": 9, "errors": [], "sent": []}

    def call(_connection, _name, request, reply, _within):
        state["sent"] += [request] if reply is rpc_pb2.TxnResponse else []
        header = rpc_pb2.ResponseHeader(cluster_id=state["cluster_id"], revision=state["revision"])
        more = {"leader": 1, "errors": state["errors"]} if reply is rpc_pb2.StatusResponse else {}
        return reply(header=header, **more)

    monkeypatch.setattr(live, "_call", call)
    monkeypatch.setattr(live, "connected", lambda _, endpoint, **__: nullcontext(Connection(endpoint, None)))
    return state


@pytest.mark.parametrize(
    ("change", "words"),
    [({"cluster_id": 0xB}, "before a restore"), ({"revision": 8}, "rolled back"), ({"errors": ["CORRUPT"]}, "CORRUPT")],
)
def test_a_new_connection_is_checked_before_the_first_write(member, change, words):
    member.update(change)
    with live.Live(Access(("http://member:2379",)), "a") as etcd:
        etcd.revision = 9
        with pytest.raises(RefusedError, match=words):
            etcd.transact([WRITE])
    assert member["sent"] == []


def test_a_write_compares_the_revision_of_its_key(member):
    with live.Live(Access(("http://member:2379",))) as etcd:
        assert etcd.transact([WRITE]) is None
    assert list(member["sent"][0].compare) == [rpc_pb2.Compare(target="MOD", key=b"/a", mod_revision=5)]
