"""A backup comes from a member that has the data of the majority."""

from itertools import count

import pytest

from etcd_backup.commands import save
from etcd_backup.errors import EtcdError, RefusedError
from etcd_backup.etcd import compare
from etcd_backup.etcd.members import Access, KeyHash, Member
from etcd_backup.formats.manifest import Comparison
from tests.unit.backup.memory_store import MemoryStore


@pytest.fixture
def saved(monkeypatch):
    """Return a function that saves members with these hashes, and returns the source and its comparison."""

    def run(*hashes, revisions=None):
        members = [Member(name, "c1", name, "3.6.18", 7, is_leader=False) for name in "abcde"[: len(hashes)]]

        def hash_of(_access, member, _revision, **_):
            answer = hashes[members.index(member)]
            answer = answer() if callable(answer) else answer
            if answer is None:
                raise EtcdError("no answer")
            return answer if isinstance(answer, KeyHash) else KeyHash(answer, revision(None, member), 0)

        def revision(_access, member):
            return (revisions or {}).get(member.endpoint, 7)

        monkeypatch.setattr(compare, "hash_of", hash_of)
        monkeypatch.setattr(compare, "current_revision", revision)
        monkeypatch.setattr(save, "find_members", lambda _: members)
        run = "etcd_backup.commands.save._Attempt.run"
        monkeypatch.setattr(run, lambda self, _: (self.member.endpoint, self.comparison))
        access = Access(tuple(each.endpoint for each in members))
        return save.save(MemoryStore(), access, save.Request("orders", "new"), print)

    return run


@pytest.mark.parametrize(
    ("hashes", "source", "agreeing", "differing"),
    [
        ((1, 1, 1), "a", "b", ""),
        ((9, 1, 1), "b", "c", "a"),
        ((1, 9, 1), "a", "c", "b"),
        ((1, None, 1), "a", "c", ""),
        ((None, 1, 1), "b", "c", ""),
        ((1, None, None), "a", "", ""),
        ((9, 9, 1, 1, 1), "c", "de", "ab"),
    ],
)
def test_the_source_agrees_with_the_majority(saved, hashes, source, agreeing, differing):
    assert saved(*hashes) == (source, Comparison(tuple(agreeing), tuple(differing)))


@pytest.mark.parametrize("hashes", [(1, 2), (1, 2, 3), (1, 2, None), (None, 1, 2), (1, 1, 2, 2)])
def test_without_a_majority_there_is_no_backup(saved, hashes):
    with pytest.raises(RefusedError, match="no majority of the members has the same data"):
        saved(*hashes)


def test_a_single_member_is_not_hashed(saved):
    assert saved(pytest.fail) == ("a", None)


def test_a_member_that_lacks_writes_differs(saved):
    assert saved(1, 1, 1, revisions={"a": 6}) == ("b", Comparison(("c",), ("a",)))


def test_a_mismatch_must_repeat(saved):
    answers = iter((9, 1))
    assert saved(1, lambda: next(answers)) == ("a", Comparison(("b",), ()))


def test_hashes_from_different_compactions_are_not_compared(saved):
    compactions = count(1)
    assert saved(1, lambda: KeyHash(9, 7, next(compactions))) == ("a", Comparison((), ()))
