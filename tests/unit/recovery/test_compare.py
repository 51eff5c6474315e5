"""The best copy is the newest of one history, and only a proven majority loses nothing."""

from dataclasses import replace

import pytest

from etcd_operator.agent_api.reports import VolumeLog
from etcd_operator.record import Doubt
from etcd_operator.recovery.compare import compare
from etcd_operator.recovery.copies import Copy, History, Medium
from etcd_operator.recovery.loss import NOTHING, UNTIL_READ
from etcd_operator.resources.data_state import DataState, Verdict

RECORDED = History("7", highest=100, voters=("a", "b", "c"))
DELETED = replace(RECORDED, voters=())
COPIED = replace(RECORDED, doubt=Doubt.COPIED)


def volume(name, revision=100, *, term=2, unapplied=0, voters=("a", "b", "c"), state=None):
    log = VolumeLog(7, term, revision + unapplied, revision, 1, 1, "", member_id=name, voters=voters)
    return replace(unread(name, state), revision=revision, ceiling=revision + unapplied, log=log)


def unread(name, state=None):
    return Copy(Medium.VOLUME, name, "7", verdict=state and Verdict(DataState(state)))


def backup(revision, cluster_id="7", **fields):
    return Copy(Medium.BACKUP, "backup", cluster_id, revision, revision, **fields)


def members(revision):
    return Copy(Medium.MEMBERS, "members", "7", revision, revision)


@pytest.mark.parametrize(
    ("history", "copies"),
    [
        (RECORDED, [members(100)]),
        (RECORDED, [volume("a"), volume("b", 90)]),
        (DELETED, [volume("a"), volume("b", 90)]),
        (DELETED, [volume("a", voters=("a",))]),
    ],
)
def test_a_proven_majority_loses_nothing_and_waits_for_nothing(history, copies):
    found = compare(history, [*copies, unread("c"), Copy(Medium.STREAM, "stream", "7")])
    assert (found.best, found.loss, found.unexamined) == (copies[0], NOTHING, ())


@pytest.mark.parametrize(
    ("history", "copies"),
    [
        pytest.param(COPIED, [members(100)], id="a copied quorum"),
        pytest.param(COPIED, [volume("a"), volume("b")], id="copied volumes"),
        pytest.param(RECORDED, [members(99)], id="a quorum that is behind"),
        pytest.param(RECORDED, [volume("a", 99), volume("b", 99)], id="volumes that are behind"),
        pytest.param(RECORDED, [volume("a", voters=("a",))], id="a volume from when it was alone"),
        pytest.param(replace(RECORDED, voters=("a",)), [volume("a")], id="a record that lacks voters"),
        pytest.param(DELETED, [volume("a")], id="a minority"),
        pytest.param(DELETED, [volume("a"), volume("learner")], id="a learner"),
        pytest.param(DELETED, [volume("a"), volume("b", state="Outdated")], id="a marked volume"),
        pytest.param(DELETED, [volume("a", voters=()), volume("b", voters=())], id="unknown voters"),
    ],
)
def test_without_proof_an_unread_copy_may_be_newer(history, copies):
    found = compare(history, [*copies, unread("c")])
    assert (found.majority, found.loss.certainty, found.unexamined) == (False, "Unknown", (unread("c"),))


def test_a_loss_is_known_once_every_copy_is_read():
    loss = compare(RECORDED, [volume("a", 90), backup(80)]).loss
    assert (loss.certainty, loss.after_revision, loss.min_revisions) == ("Known", 90, 10)


def test_a_preview_promises_no_majority_of_learners_or_marked_volumes():
    others = unread("b"), unread("learner"), unread("b", "Outdated")
    assert [compare(RECORDED, [unread("a"), each]).loss == UNTIL_READ for each in others] == [True, False, False]


def test_old_copies_do_not_win_by_an_election_of_their_own():
    assert compare(COPIED, [volume("a", 50, term=9), volume("b", 50, term=9), volume("d")]).best.name == "d"


@pytest.mark.parametrize(
    ("stored", "unapplied", "best"), [(91, 0, "backup"), (90, 0, "a"), (91, 2, "a"), (92, 2, "backup")]
)
def test_the_store_wins_only_if_it_has_everything_that_the_wal_may_have(stored, unapplied, best):
    assert compare(RECORDED, [volume("a", 90, unapplied=unapplied), backup(stored)]).best.name == best


def test_another_history_is_listed_but_never_ranked():
    found = compare(RECORDED, [backup(10**15, "8"), backup(5)])
    assert (found.best, found.diverged) == (backup(5), (backup(10**15, "8"),))


@pytest.mark.parametrize(
    "copy",
    [
        backup(99, replaced=True),
        backup(99, flaw="failed"),
        volume("a", state="Damaged"),
        volume("a", state="Superseded"),
    ],
)
def test_a_copy_that_is_bad_or_replaced_is_never_the_best(copy):
    found = compare(RECORDED, [copy])
    assert (found.best, found.diverged) == (None, ())
