"""The last known revisions of members, which the status reports while there is no quorum."""

from __future__ import annotations

import base64
import json
import random
import uuid
import zlib
from dataclasses import replace
from datetime import datetime, timedelta
from typing import TYPE_CHECKING

import pytest

from etcd_operator.observation import Unknown
from etcd_operator.resources.merge_patch import merge_patch
from etcd_operator.runtime import lease
from etcd_operator.status.last_known import (
    DELETED_KEPT,
    HighestRevisions,
    KnownRevision,
    LastKnownState,
    of_all,
    of_member,
)
from etcd_operator.status.warnings import warnings
from tests.builders import (
    CLUSTER_ID,
    IDENTITY,
    MEMBERS,
    NOW,
    Stage,
    an_observation,
    losing,
    not_responding,
    reporting,
    with_record,
    with_status,
)
from tests.unit.status.write import status_of

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Observation

A, B, C = MEMBERS[:3]
MAX_BYTES = 100_000
STABLE = an_observation(Stage.STABLE)


def at(observed: Observation, seconds: float) -> Observation:
    """Return `observed`, but so many seconds later."""
    return replace(observed, at=NOW + timedelta(seconds=seconds))


def written(observed: Observation, **revisions: int) -> Observation:
    """Return `observed`, but with these revisions on the members a, b and c."""
    for letter, revision in revisions.items():
        observed = reporting(observed, {"a": A, "b": B, "c": C}[letter], revision=revision)
    return observed


def only_survivor(observed: Observation) -> Observation:
    """Return `observed`, but only C is left and finds no quorum."""
    observed = losing(observed, A, B)
    survivor = replace(observed.etcd.views[C], agreed=Unknown("no leader"))
    return replace(observed, etcd=replace(observed.etcd, views={C: survivor}, members=Unknown("no leader")))


def moment(text: str) -> datetime:
    """Return a time on the day of these tests."""
    return datetime.fromisoformat(f"2026-11-22T{text}Z")


BEFORE = written(STABLE, a=300, b=300, c=100)
LOST = only_survivor(BEFORE)


def state_after(*moments: Observation) -> LastKnownState:
    """Return the state of a process that has made these observations."""
    memory = LastKnownState()
    for observed in moments:
        memory.learn(observed)
    return memory


def lease_data(*moments: Observation) -> str:
    """Return the Lease data of a leader that has made these observations."""
    text, left_out = state_after(*moments).ever.text(max_bytes=MAX_BYTES)
    assert left_out == 0
    return text


def state_from(text: str) -> LastKnownState:
    """Return the state of a new process that has read this Lease data."""
    memory = LastKnownState()
    memory.ever.take_over(text)
    return memory


def of_another_cluster(observed: Observation, uid: str) -> Observation:
    """Return `observed`, but of a cluster with another UID."""
    meta = replace(observed.cluster.meta, uid=uid)
    return replace(observed, cluster=replace(observed.cluster, meta=meta))


def test_the_highest_revision_is_remembered_with_its_member_and_time() -> None:
    memory = state_after(written(STABLE, a=5, b=7, c=6), at(written(STABLE, a=6, b=6, c=6), 9))
    assert memory.highest == KnownRevision(B, 7, NOW, CLUSTER_ID)


def test_the_time_of_the_highest_revision_is_when_it_was_first_observed() -> None:
    memory = state_after(written(STABLE, a=7), at(written(STABLE, a=7, b=7), 9))
    assert memory.highest == KnownRevision(A, 7, NOW, CLUSTER_ID)


def test_the_last_revision_of_each_member_is_remembered() -> None:
    memory = state_after(BEFORE, at(not_responding(written(STABLE, a=301), C), 9))
    assert memory.last == {
        A: KnownRevision(A, 301, moment("12:00:09"), CLUSTER_ID),
        B: KnownRevision(B, 1, moment("12:00:09"), CLUSTER_ID),
        C: KnownRevision(C, 100, NOW, CLUSTER_ID),
    }


def test_the_time_of_a_healthy_members_revision_is_always_the_current_one() -> None:
    assert state_after(STABLE, at(STABLE, 9)).last[C].at == moment("12:00:09")


def test_the_time_of_a_revision_without_a_quorum_changes_only_with_the_revision() -> None:
    assert state_after(LOST, at(LOST, 9)).last[C].at == NOW
    moved = at(written(LOST, c=101), 9)
    assert state_after(LOST, moved).last[C] == KnownRevision(C, 101, moment("12:00:09"), CLUSTER_ID)


def test_a_member_that_never_responded_has_no_known_revision() -> None:
    memory = state_after(not_responding(STABLE))
    assert (memory.last, memory.highest) == ({}, None)
    assert of_member(memory, A, {}) is None
    assert of_all(memory, {}) is None


def test_the_status_has_the_last_known_revisions_when_the_quorum_is_lost() -> None:
    status = status_of(at(LOST, 9), memory=state_after(BEFORE))
    assert status["phase"] == "NoQuorum"
    assert status["lastKnownRevision"] == {"revision": 300, "member": A, "at": "2026-11-22T12:00:00Z"}
    assert {entry["name"]: entry["lastKnownRevision"]["revision"] for entry in status["members"]} == {
        A: 300,
        B: 300,
        C: 100,
    }


def test_the_last_known_revisions_are_written_once() -> None:
    memory = state_after(BEFORE)
    saved = status_of(at(LOST, 9), memory=memory)
    later = status_of(with_status(at(LOST, 3600), saved), memory=memory)
    assert merge_patch(saved, later) == {}


def test_a_new_process_that_sees_only_the_survivor_keeps_the_revisions_in_the_status() -> None:
    saved = status_of(at(LOST, 9), memory=state_after(BEFORE))
    later = status_of(with_status(at(LOST, 3600), saved), memory=LastKnownState())
    assert later["lastKnownRevision"] == saved["lastKnownRevision"]
    assert {entry["name"]: entry["lastKnownRevision"]["revision"] for entry in later["members"]} == {
        A: 300,
        B: 300,
        C: 100,
    }


def test_a_new_process_keeps_the_revisions_in_the_status_while_no_member_responds() -> None:
    saved = status_of(at(LOST, 9), memory=state_after(BEFORE))
    later = status_of(with_status(at(not_responding(BEFORE), 60), saved), memory=LastKnownState())
    assert later["phase"] == "Unknown"
    assert later["lastKnownRevision"] == saved["lastKnownRevision"]
    assert {entry["name"]: entry["lastKnownRevision"]["revision"] for entry in later["members"]} == {
        A: 300,
        B: 300,
        C: 100,
    }


def test_a_higher_revision_replaces_the_one_in_the_status() -> None:
    reported: Json = {"lastKnownRevision": {"revision": 200, "member": B, "at": "2026-11-22T11:00:00Z"}}
    found = of_all(state_after(BEFORE), reported)
    assert found == {"revision": 300, "member": A, "at": "2026-11-22T12:00:00Z"}


@pytest.mark.parametrize("revision", [300, 301])
def test_the_revision_in_the_status_is_kept_if_no_higher_one_is_known(revision: int) -> None:
    reported: Json = {"lastKnownRevision": {"revision": revision, "member": B, "at": "2026-11-22T11:00:00Z"}}
    assert of_all(state_after(BEFORE), reported) == reported["lastKnownRevision"]


def test_no_last_known_revision_is_reported_while_there_is_a_quorum() -> None:
    saved = status_of(at(LOST, 9), memory=state_after(BEFORE))
    status = status_of(with_status(at(not_responding(BEFORE, C), 60), saved), memory=state_after(BEFORE))
    assert "lastKnownRevision" not in status
    assert all("lastKnownRevision" not in entry for entry in status["members"])


def test_no_last_known_revision_is_reported_before_the_cluster_has_bootstrapped() -> None:
    assert "lastKnownRevision" not in status_of(
        not_responding(an_observation(Stage.STARTED)), memory=state_after(BEFORE)
    )


def test_the_lease_data_is_short_and_has_no_names_of_clusters() -> None:
    assert lease_data(BEFORE) == f'{{"{IDENTITY.uid}":[300,"{A}",{int(NOW.timestamp())},"{CLUSTER_ID:x}"]}}'
    assert lease_data() == "{}"


def test_the_next_leader_reports_the_highest_revision_from_the_lease_data() -> None:
    status = status_of(at(LOST, 60), memory=state_from(lease_data(BEFORE)))
    assert status["lastKnownRevision"] == {"revision": 300, "member": A, "at": "2026-11-22T12:00:00Z"}
    assert {entry["name"]: entry.get("lastKnownRevision", {}).get("revision") for entry in status["members"]} == {
        A: None,
        B: None,
        C: 100,
    }


def test_a_leader_hands_over_the_revisions_that_it_has_received() -> None:
    second = state_from(lease_data(BEFORE))
    for observed in (BEFORE, LOST):
        second.learn(at(observed, 60))
        assert second.ever.text(max_bytes=MAX_BYTES) == (lease_data(BEFORE), 0)


def test_the_higher_one_of_the_observed_and_the_received_revision_counts() -> None:
    memory = state_from(lease_data(BEFORE))
    memory.learn(at(written(STABLE, b=299), 9))
    assert memory.highest == KnownRevision(A, 300, NOW, CLUSTER_ID)
    memory.learn(at(written(STABLE, b=301), 18))
    assert memory.highest == KnownRevision(B, 301, moment("12:00:18"), CLUSTER_ID)
    memory.ever.take_over(lease_data(BEFORE))
    memory.learn(at(written(STABLE, b=301), 27))
    assert memory.highest == KnownRevision(B, 301, moment("12:00:18"), CLUSTER_ID)


def test_a_new_cluster_with_the_same_name_does_not_get_the_earlier_revisions() -> None:
    recreated = of_another_cluster(at(written(STABLE, a=5), 9), "another")
    for memory in (state_from(lease_data(BEFORE)), state_after(BEFORE)):
        memory.learn(recreated)
        assert memory.highest == KnownRevision(A, 5, moment("12:00:09"), CLUSTER_ID)
        assert memory.last[C] == KnownRevision(C, 1, moment("12:00:09"), CLUSTER_ID)


def test_only_the_clusters_that_were_deleted_last_are_remembered() -> None:
    deleted = (at(of_another_cluster(BEFORE, f"{number:03}"), number) for number in range(DELETED_KEPT + 1))
    ever = state_after(BEFORE, *deleted).ever
    ever.retain_only({IDENTITY.uid})
    assert [uid for uid in ("000", "001", IDENTITY.uid) if ever.learn(uid, None)] == ["001", IDENTITY.uid]
    assert ever.text(max_bytes=len(lease_data(BEFORE)))[0] == lease_data(BEFORE)


@pytest.mark.parametrize(("changes", "revision"), [({}, 300), ({"recovered": False}, None), ({"cluster_id": 7}, None)])
def test_a_recovered_cluster_has_to_reach_the_revision_of_its_earlier_uid(changes, revision) -> None:
    recovered = with_record(of_another_cluster(BEFORE, "new"), replaces=(IDENTITY.uid,), recovered=True)
    expected = state_after(BEFORE).expected(with_record(recovered, **changes).cluster)
    assert (expected and expected.revision) == revision


def test_a_cluster_that_was_forgotten_by_mistake_is_back_after_its_next_reconcile() -> None:
    memory = state_after(BEFORE)
    memory.ever.forget(IDENTITY.uid)
    memory.learn(at(LOST, 60))
    assert memory.ever.text(max_bytes=MAX_BYTES) == (lease_data(BEFORE), 0)


def fleet(count):
    chance, ever = random.Random(count), HighestRevisions()  # noqa: S311
    for number in range(count):
        member, at = f"etcd-main-{chance.getrandbits(20):05x}", NOW + timedelta(seconds=number % 5)
        found = KnownRevision(member, chance.randrange(10**6, 10**9), at, chance.getrandbits(64))
        ever.learn(str(uuid.UUID(int=chance.getrandbits(128), version=4)), found)
    return ever


def test_the_revisions_of_3000_clusters_reach_the_next_leader():
    ever, next_leader = fleet(3000), HighestRevisions()
    text, left_out = ever.text(max_bytes=lease.MAX_BYTES)
    next_leader.take_over(text)
    assert (left_out, next_leader) == (0, ever)


def test_the_long_uncompressed_text_of_an_earlier_release_is_read():
    ever = HighestRevisions()
    ever.take_over(json.dumps({f"uid-{number}": [number, "orders-bbbbb", 1764331200] for number in range(1, 2000)}))
    assert ever.learn("uid-1999", None).revision == 1999


def test_exactly_the_clusters_that_do_not_fit_count_as_unsaved():
    ever, next_leader = fleet(1000), HighestRevisions()
    text, left_out = ever.text(max_bytes=40_000)
    ever.saved(left_out=left_out)
    next_leader.take_over(text)
    assert len(text) <= 40_000
    assert 0 < len(ever.unsaved) == left_out < 500
    assert not any(next_leader.learn(uid, None) for uid in ever.unsaved)
    ever.saved(left_out=None)
    assert len(ever.unsaved) == 1000
    ever.saved(left_out=0)
    assert not ever.unsaved


def test_a_cluster_whose_revision_is_unsaved_has_a_warning():
    assert [each.reason for each in warnings(replace(STABLE, revision_unsaved=True))] == ["RevisionNotSaved"]


@pytest.mark.parametrize(
    "text",
    [
        "",
        "300",
        "null",
        "not JSON",
        "zlib:not Base64",
        "zlib:AAAA",
        "zlib:" + base64.b64encode(zlib.compress(b"{" + b" " * 5 * 2**20 + b"}")).decode(),
        '{"one":',
        "[" * 200_000,
        f'{{"one":[{"9" * 5000},"a",1]}}',
        '{"one":null}',
        '{"one":[300]}',
        '{"one":[300,"a","2026-11-22T12:00:00Z"]}',
        '{"one":["300","a",1]}',
        '{"one":[300,null,1]}',
        '{"one":[0,"a",1]}',
        '{"one":[3e2,"a",1]}',
        '{"one":[NaN,"a",1]}',
        '{"one":[9223372036854775808,"a",1]}',
        '{"one":[300,"a",-1]}',
        '{"one":[300,"a",253402300800]}',
    ],
    ids=lambda text: text[:40],
)
def test_invalid_lease_data_is_rejected_as_a_whole(text: str) -> None:
    ever = HighestRevisions()
    with_another = text.replace('{"one"', '{"another":[7,"a",1],"one"')
    for found in (text, with_another):
        with pytest.raises(ValueError, match=r"."):
            ever.take_over(found)
    assert ever == HighestRevisions()


@pytest.mark.parametrize("entry", ['[9223372036854775807,"a",253402300799]', '[true,"a",true]'])
def test_extreme_values_in_the_lease_data_can_be_reported(entry: str) -> None:
    memory = state_from(f'{{"{IDENTITY.uid}":{entry}}}')
    memory.learn(not_responding(STABLE))
    reported = of_all(memory, {})
    assert reported is not None
    assert type(reported["revision"]) is int
    assert datetime.fromisoformat(reported["at"])
