"""What an EtcdRestore reports about its cluster."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.controllers.restore.status import RestoreObservation, build_restore_status
from etcd_operator.record import (
    Replaced,
    RestorePhase,
    SourceVolume,
    read_record,
)
from tests.builders import (
    NOW,
    Stage,
    an_observation,
    not_responding,
    with_record,
    with_spec,
)
from tests.unit.plan.in_place import (
    CHOSEN,
    FIRST,
    ID,
    PREPARED,
    SELECTED,
    SERVING,
    VOLUMES,
    A,
    a_request,
    asked,
    failed,
    in_phase,
    ran,
    stopped,
)
from tests.unit.status.write import condition, status_of


def report(observed, request=None, status=None, others=()):
    request = request or observed.restores[0]
    saved = status_of(observed)
    cluster = replace(observed.cluster, status=saved, record=read_record(saved))
    return build_restore_status(
        RestoreObservation(request.meta, 1, request.spec, status or {}, NOW, cluster, frozenset(others))
    )


@pytest.mark.parametrize(
    ("observed", "phase", "words"),
    [
        (asked(SERVING, clusterID="abc"), "Rejected", f"has the ID {ID}"),
        (asked(SERVING, VOLUMES), "Pending", "a quorum serves: checking"),
        (asked(with_spec(SERVING, paused=True)), "Pending", "is paused"),
        (asked(stopped(with_spec(SERVING, replicas=0))), "Pending", "is hibernated"),
        (asked(an_observation(Stage.EMPTY)), "Pending", "no cluster ID yet"),
    ],
)
def test_a_restore_that_does_not_begin_says_why(observed, phase, words):
    status = report(observed)
    assert (status["phase"], words in status["message"]) == (phase, True)


def test_a_second_restore_is_rejected_unless_the_first_one_was_deleted():
    observed, second = in_phase(SERVING, "Preparing", SELECTED), a_request(name="second")
    assert report(observed, second, others={"uid-of-undo"})["phase"] == "Rejected"
    assert report(observed, second)["phase"] == "Pending"


def test_a_rejected_restore_stays_rejected():
    assert report(asked(SERVING), status={"phase": "Rejected"}) == {"phase": "Rejected"}


def test_a_paused_restore_says_what_would_be_lost():
    observed = in_phase(SERVING, "Preparing", PREPARED, paused=True)
    status = report(with_record(observed, in_place=replace(observed.cluster.record.in_place, last_revision=814)))
    assert (status["progress"], status["authentication"]) == ("paused", "Disabled")
    assert status["lost"] == "writes after 2026-11-22T11:00:00Z, at least 114 revisions"


def test_only_blockers_of_the_restore_are_reported_while_it_prepares():
    preparing = in_phase(not_responding(SERVING), "Preparing", SELECTED)
    assert condition(report(preparing), "Blocked") == ("False", "NotBlocked")
    status = report(ran(preparing, FIRST, failed("StoreUnavailable"), error="the store is away"))
    assert (condition(status, "Blocked"), status["message"]) == (("True", "StoreUnavailable"), "the store is away")


@pytest.mark.parametrize(
    ("majority", "source", "last", "lost"),
    [
        (True, "7", 700, "nothing"),
        (False, "7", 700, "possibly the last writes"),
        (False, "7", 703, "at least 3 revisions"),
        (False, "6", 703, "all writes to cluster 7"),
    ],
)
def test_a_complete_restore_from_volumes_says_what_is_lost(majority, source, last, lost):
    volume = SourceVolume(A, 2, 90, 1, majority)
    restore = replace(CHOSEN, phase=RestorePhase.COMPLETE, volume=volume, source_cluster_id=source)
    observed = with_record(SERVING, restore=restore, replaced=(Replaced(7, "uid-of-undo", "3.6.18", last),))
    status = report(asked(observed, {"volumes": {"clusterID": source}}, clusterID="7"))
    assert (condition(status, "Complete")[0], status["clusterID"], status["lost"]) == ("True", ID, lost)


def test_a_quorum_rejects_a_restore_from_volumes_once_the_status_cannot_be_old():
    observed = asked(SERVING, VOLUMES)
    pending = report(observed)
    assert report(observed, status=pending)["phase"] == "Pending"
    pending["conditions"][0]["lastTransitionTime"] = (NOW - timedelta(seconds=10)).isoformat()
    assert report(observed, status=pending)["phase"] == "Rejected"
