"""Members are defragmented by need and on request, one at a time, and a full database is repaired."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.api.backup import BackupPhase
from etcd_operator.api.conditions import BlockReason
from etcd_operator.observe import parse
from etcd_operator.observe.container_problem import container_problem
from etcd_operator.plan.graceful_stop import TRAFFIC_STOP_DELAY
from etcd_operator.plan.model import Compact, DisarmAlarms
from etcd_operator.record.maintenance import Maintenance, Round, RoundCause, Turn, maintenance_status, read_maintenance
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import DEFRAGMENT
from etcd_operator.resources.start_options import DEFRAGMENT_AT_START, INITIAL_CHECK, SKIP_DEFRAGMENTATION, USUAL
from tests.builders import (
    NOW,
    a_backup,
    a_claim,
    a_pod,
    deleting,
    having,
    not_responding,
    reporting,
    with_joining,
    with_record,
    without,
)
from tests.unit.plan.decide import block_reasons, created_body, decide, steps_of
from tests.unit.plan.maintained import (
    AGREED,
    CALM,
    MI,
    A,
    B,
    C,
    D,
    E,
    all_report,
    changed,
    found,
    maintained,
    recorded,
    settings,
)

FRAGMENTED = all_report(CALM, db_size=600 * MI, db_size_in_use=100 * MI)
ALARM = ("memberID:1 alarm:NOSPACE",)
FULL = all_report(CALM, db_size=1025 * MI, db_size_in_use=1000 * MI, errors=ALARM)
COMPACTED = found(all_report(FULL, db_size_in_use=100 * MI), compacted=1)
ADMITTED = {"containers": [{"name": "etcd", "args": [f"--quota-backend-bytes={1024 * MI}"]}]}
RUNS_WITH_1GI = having(FULL, replace(FULL.pods[A], admitted=ADMITTED))
NIGHT = {"schedule": "0 2 * * *", "duration": "3h", "timeZone": "Etc/UTC"}
ROUND = Round(RoundCause.FRAGMENTED, NOW, (A, B, C))
TURN = Turn(B, CALM.pods[B].meta.uid, 600 * MI, NOW)


def round_of(observed):
    return decide(observed).record.maintenance.round


def in_turn(observed=FRAGMENTED, **changes):
    return recorded(observed, round=replace(ROUND, turn=replace(TURN, **changes)))


def annotated(observed, value):
    meta = replace(observed.cluster.meta, annotations={DEFRAGMENT: value})
    return replace(observed, cluster=replace(observed.cluster, meta=meta))


def with_options(observed, **changes):
    pod = observed.pods[B]
    annotations = {
        **pod.meta.annotations,
        DEFRAGMENT_AT_START: "1",
        SKIP_DEFRAGMENTATION: "false",
        INITIAL_CHECK: "false",
    }
    return having(observed, replace(pod, meta=replace(pod.meta, annotations=annotations), **changes))


def test_a_round_begins_if_more_than_half_is_free():
    assert round_of(FRAGMENTED) == ROUND


NO_ROUND = {
    "no maintenance": changed(FRAGMENTED, maintenance=None),
    "outside the window": settings(FRAGMENTED, window=NIGHT),
    "a higher threshold": settings(FRAGMENTED, defragAbovePercent=90),
    "a small file": all_report(CALM, db_size=90 * MI, db_size_in_use=MI),
    "space that was used today": found(FRAGMENTED, peak_in_use=500 * MI),
    "one member": all_report(maintained(1), db_size=600 * MI, db_size_in_use=100 * MI),
    "an unhealthy member": not_responding(FRAGMENTED, C),
    "a joining member": with_joining(changed(FRAGMENTED, replicas=5), D, E, ready=False),
    "a backup": replace(FRAGMENTED, backups=(replace(a_backup("b"), phase=BackupPhase.SAVING),)),
    "a rollout": changed(FRAGMENTED, resources={"requests": {"cpu": "1", "memory": "1Gi"}}),
    "a claim that is being deleted": having(FRAGMENTED, replace(CALM.claims[C], meta=deleting(CALM.claims[C].meta))),
    "different hashes": recorded(FRAGMENTED, hashes=replace(AGREED, tried_at=NOW, groups=((A,), (B,), (C,)))),
}


@pytest.mark.parametrize("observed", NO_ROUND.values(), ids=NO_ROUND)
def test_no_round_begins_with(observed):
    assert round_of(observed) is None


@pytest.mark.parametrize(("hours", "begins"), [(5, False), (24, True)])
def test_routine_rounds_are_a_day_apart(hours, begins):
    then = NOW - timedelta(hours=hours)
    for last in (replace(ROUND, freed=1), replace(ROUND, failure="no")):
        ended = replace(last, started_at=then, finished_at=then)
        assert (round_of(recorded(FRAGMENTED, round=ended)) != ended) is begins


def test_a_round_that_restarted_no_member_says_so_and_delays_no_other():
    decision = decide(recorded(CALM, round=ROUND))
    assert decision.message == "the defragmentation has finished: no member needed it"
    assert round_of(recorded(FRAGMENTED, round=decision.record.maintenance.round)) == ROUND


@pytest.mark.parametrize(
    ("observed", "end"),
    [
        (found(FULL, compacted=1), "set etcd.quota to 2Gi"),
        (changed(found(FULL, compacted=1), storage={"size": "3Gi"}), "2Gi and storage.size to at least 5Gi"),
        (changed(found(RUNS_WITH_1GI, compacted=1), etcd={"quota": "2Gi"}), "have restarted with the quota of 2Gi"),
        (in_turn(not_responding(COMPACTED, B), pod_uid="old", started=True), "The members are being defragmented"),
    ],
    ids=["a large volume", "a small volume", "the quota is raised", "a planned restart"],
)
def test_a_full_database_asks_only_for_what_is_missing(observed, end):
    assert next(each.message for each in decide(observed).blocked if each.reason == "NoSpace").endswith(end)


def test_a_nearly_full_file_does_not_wait_for_the_window():
    assert round_of(settings(all_report(CALM, db_size=1000 * MI, db_size_in_use=800 * MI), window=NIGHT))


def test_each_value_of_the_annotation_starts_one_round():
    asked = annotated(changed(CALM, maintenance=None), "1")
    asked = recorded(asked, hashes=Maintenance().hashes)
    assert round_of(asked).cause is RoundCause.REQUESTED
    assert round_of(recorded(asked, request="1")) is None


@pytest.mark.parametrize(
    ("observed", "reason", "words"),
    [
        (all_report(FRAGMENTED, version="3.6.4"), BlockReason.DEFRAGMENTATION, "set version to 3.6.18"),
        (
            having(FRAGMENTED, replace(CALM.claims[B], capacity=700 * MI, size=700 * MI)),
            "CannotDefragment",
            "storage.size",
        ),
        (settings(FRAGMENTED, window=NIGHT | {"schedule": "0 2 30 2 *"}), BlockReason.INVALID_WINDOW, "never matches"),
        (settings(FRAGMENTED, window=NIGHT | {"timeZone": "Mars"}), BlockReason.INVALID_WINDOW, '"Mars" is unknown'),
    ],
    ids=["a known defect", "no room", "no such day", "no such zone"],
)
def test_bad_input_gets_a_sentence_and_no_round(observed, reason, words):
    decision = decide(observed)
    assert decision.record.maintenance.round is None
    assert any(each.reason == reason and words in each.message for each in decision.blocked), decision.blocked


def test_the_leader_comes_last():
    assert round_of(recorded(FRAGMENTED, round=ROUND)).turn == TURN
    assert round_of(recorded(FRAGMENTED, round=replace(ROUND, pending=(A,)))).turn.member == A


def test_the_next_member_waits_until_all_are_healthy():
    assert round_of(recorded(not_responding(FRAGMENTED, C), round=ROUND)).turn is None


def test_a_routine_round_waits_for_its_last_member_only_within_the_window():
    away = recorded(not_responding(FRAGMENTED, C), round=replace(ROUND, pending=(C,)))
    assert (round_of(away).finished_at, round_of(settings(away, window=NIGHT)).finished_at) == (None, NOW)


def test_a_routine_round_ends_with_its_window():
    assert round_of(recorded(settings(FRAGMENTED, window=NIGHT), round=ROUND)).finished_at == NOW


def test_the_member_loses_its_clients_first():
    assert steps_of(decide(in_turn())) == {f"patch Pod {B}"}


def test_a_turn_is_given_up_if_something_else_begins_before_the_restart():
    assert round_of(in_turn(NO_ROUND["a backup"])).turn is None


@pytest.mark.parametrize("started", [False, True])
def test_only_the_first_new_pod_defragments(started):
    body = created_body(decide(without(not_responding(in_turn(started=started), B), Kind.POD, B)), "Pod", B)
    assert body["metadata"]["annotations"].get(DEFRAGMENT_AT_START) == (None if started else "1")
    gates = [each for each in body["spec"]["containers"][0]["args"] if "InitialCorruptCheck" in each]
    assert gates == [
        f"--feature-gates=InitialCorruptCheck={'true' if started else '$(INITIAL_CHECK)'},CompactHashCheck=true"
    ]


@pytest.mark.parametrize(
    ("observed", "resets"),
    [
        (with_options(CALM), True),
        (with_options(not_responding(CALM, B)), False),
        (with_options(not_responding(CALM, B), restarts=1), True),
    ],
    ids=["served", "defragments", "exited"],
)
def test_the_options_are_reset_when_etcd_has_served_or_exited(observed, resets):
    assert [step.patch for step in decide(observed).steps] == [{"metadata": {"annotations": USUAL}}] * resets


def test_the_volume_is_checked_before_it_is_defragmented():
    observed = changed(without(not_responding(in_turn(), B), Kind.POD, B), maintenance=None)
    body = created_body(decide(recorded(observed, hashes=Maintenance().hashes)), "Pod", B)
    assert [each["name"] for each in body["spec"]["initContainers"]] == ["start-check", "defragment"]


def failing(observed):
    ended = {"exitCode": 128, "reason": "StartError", "message": "etcdutl: no such file or directory"}
    problem = container_problem({"name": "defragment", "state": {"terminated": ended}})
    return with_options(not_responding(observed, B), problem=problem, running=False)


def test_a_failure_ends_the_round_and_the_member_starts_without_it():
    after = round_of(failing(in_turn(pod_uid="old", started=True)))
    assert (after.finished_at, "no such file" in after.failure) == (NOW, True)
    assert f"delete Pod {B}" in steps_of(decide(failing(CALM)))


def test_a_failed_pod_stays_while_it_keeps_its_claim_alive():
    plan = decide(having(failing(CALM), a_claim(B, deleting=True)))
    plan = decide(with_record(having(failing(CALM), a_claim(B, deleting=True)), joining=plan.record.joining))
    assert {f"delete Pod {B}", f"patch Pod {B}"} & steps_of(plan) == {f"patch Pod {B}"}


def test_new_settings_do_not_delete_a_defragmenting_pod_that_keeps_its_claim_alive():
    observed = without(not_responding(in_turn(), B), Kind.POD, B)
    body = created_body(decide(observed), "Pod", B)
    status = {"initContainerStatuses": [{"name": "defragment", "state": {"running": {}}}]}
    about = {**body["metadata"], "uid": "new", "resourceVersion": "1"}
    pod = parse.pod({**body, "metadata": about, "status": status})
    observed = having(not_responding(in_turn(started=True), B), pod, a_claim(B, deleting=True))
    observed = changed(observed, etcd={"quota": "2Gi"})
    observed = with_record(observed, joining=decide(observed).record.joining)
    assert f"delete Pod {B}" not in steps_of(decide(observed))


def test_the_status_adds_up_what_was_freed():
    after = round_of(in_turn(reporting(FRAGMENTED, B, db_size=100 * MI), pod_uid="old", started=True))
    assert (after.freed, after.pending, after.turn) == (500 * MI, (A, C), None)


def test_a_member_that_frees_nothing_ends_the_round():
    after = round_of(in_turn(pod_uid="old", started=True))
    assert (after.finished_at, "no smaller" in after.failure) == (NOW, True)


def test_a_full_database_is_compacted_on_every_member_at_any_time():
    (step,) = decide(settings(FULL, window=NIGHT)).steps
    assert (type(step), step.members) == (Compact, (A, B, C))


@pytest.mark.parametrize(
    ("observed", "words"),
    [
        (recorded(changed(FULL, maintenance=None), hashes=Maintenance().hashes), "Set spec.maintenance"),
        (settings(FULL, compactOnNoSpace=False), "compactOnNoSpace is false"),
        (found(FULL, compacted=1), "set etcd.quota to 2Gi"),
        (recorded(COMPACTED, repairs=(NOW - timedelta(hours=3),) * 3), "3 times within a day"),
        (not_responding(all_report(FULL, db_size=MI), C), f"waiting for {C}"),
    ],
    ids=["no maintenance", "no compaction", "live data", "too often", "a member that may be full"],
)
def test_a_full_database_stays_blocked_with(observed, words):
    decision = decide(observed)
    assert (decision.steps, decision.record, block_reasons(decision)) == ((), observed.cluster.record, ["NoSpace"])
    assert words in decision.blocked[0].message


def test_keys_that_a_user_deletes_are_compacted_too():
    (step,) = decide(all_report(found(FULL, compacted=1), revision=2)).steps
    assert step.revision == 2


def test_after_the_compaction_only_full_members_are_defragmented():
    after = decide(reporting(COMPACTED, C, db_size=200 * MI)).record.maintenance
    assert (after.round.cause, after.round.pending, after.repairs) == (RoundCause.NO_SPACE, (A, B), (NOW,))


def test_a_member_restarts_although_its_file_exceeds_the_quota():
    observed = recorded(COMPACTED, round=replace(ROUND, cause=RoundCause.NO_SPACE, turn=TURN))
    assert steps_of(decide(observed)) == {f"patch Pod {B}"}


@pytest.mark.parametrize(
    ("observed", "cause", "steps"),
    [(COMPACTED, RoundCause.NO_SPACE, {f"delete Pod {B}"}), (FRAGMENTED, RoundCause.FRAGMENTED, set())],
    ids=["a full database", "a routine round"],
)
def test_only_a_full_database_restarts_after_the_short_wait_for_the_proxies(observed, cause, steps):
    observed = having(observed, replace(a_pod(B), traffic_stopped_at=NOW - TRAFFIC_STOP_DELAY))
    assert steps_of(decide(recorded(observed, round=replace(ROUND, cause=cause, turn=TURN)))) == steps


def test_only_nospace_is_cleared_when_all_have_room():
    (step,) = decide(all_report(COMPACTED, db_size=100 * MI)).steps
    assert (type(step), step.only) == (DisarmAlarms, "NOSPACE")


def test_everything_survives_in_the_status():
    hashes = replace(
        AGREED, during_alarm=True, failure="no", groups=((A, B), (C,)), damaged=(C,), repaired_at=NOW, unchecked=(B,)
    )
    whole = Maintenance(replace(ROUND, turn=TURN, freed=5, finished_at=NOW, failure="no"), "1", (NOW,), hashes)
    assert read_maintenance(maintenance_status(whole)) == whole


def test_no_further_member_restarts_until_one_that_lagged_was_compared():
    lagged = recorded(FRAGMENTED, round=ROUND, hashes=replace(AGREED, trusted=(A, C)))
    assert (round_of(lagged).turn, steps_of(decide(lagged))) == (None, {"compare all"})


def test_a_full_database_does_not_wait_for_members_that_find_no_node():
    assert round_of(with_joining(changed(COMPACTED, replicas=5), D, E, ready=False))


def test_a_retention_that_never_ends_is_no_error():
    etcd = {"quota": "1Gi", "autoCompaction": {"mode": "Periodic", "retention": "99999999999h"}}
    assert decide(changed(CALM, etcd=etcd)).record == CALM.cluster.record
