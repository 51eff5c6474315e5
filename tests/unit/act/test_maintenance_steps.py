"""Hashes count only if they are comparable, and a difference must repeat."""

import pytest

from etcd_operator.act.maintenance import IncomparableError, compare_hashes
from etcd_operator.etcd.client import Endpoint, KeyspaceHash
from tests.builders import a_member, a_status

MEMBERS = [Endpoint(name, name, None) for name in "abc"]


class Hashes:
    """An etcd at revision 5 that is written to, whose member c gives these answers in turn, and then the last one."""

    def __init__(self, *answers):
        self.answers = list(answers)

    async def status(self, at, *, within):  # noqa: ARG002
        """See `EtcdClient.status`."""
        return a_status(a_member("orders-bbbbb"), leader=a_member("orders-bbbbb"), revision=5)

    async def hash_kv(self, at, revision, *, within):  # noqa: ARG002
        """See `EtcdClient.hash_kv`."""
        if at.member != "c":
            return KeyspaceHash(1, 2, 9)
        return KeyspaceHash(*(self.answers.pop(0) if len(self.answers) > 1 else self.answers[0]), 9)


async def test_a_difference_that_repeats_counts():
    assert await compare_hashes(Hashes((7, 2)), MEMBERS) == (("a", "b"), ("c",))


async def test_a_difference_that_does_not_repeat_is_ignored():
    assert await compare_hashes(Hashes((7, 2), (1, 2)), MEMBERS) == (("a", "b", "c"),)


async def test_hashes_after_different_compactions_say_nothing():
    with pytest.raises(IncomparableError, match="different revisions"):
        await compare_hashes(Hashes((7, 3)), MEMBERS)
