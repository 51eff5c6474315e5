"""A restore from volumes takes the best log, and waits for every volume that may have a better one."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.agent_api.reports import RestoreReports
from etcd_operator.api.times import timestamp
from etcd_operator.observation import Cause, Problem, Unknown, UnownedObject
from etcd_operator.plan.model import CreateCA
from etcd_operator.record import Rollback
from etcd_operator.record.maintenance import HashCheck, Maintenance
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER_ID as ID_LABEL
from etcd_operator.resources.ownership import CLUSTER_UID, HELD
from tests.builders import (
    IDENTITY,
    NOW,
    Stage,
    a_backup,
    a_claim,
    a_kept_ca,
    an_observation,
    having,
    with_data,
    with_record,
    without,
)
from tests.unit.plan.decide import block_reasons, created_body, decide, steps_of, with_saved_states, with_state
from tests.unit.plan.in_place import (
    BACKUP,
    FIRST,
    ID,
    SERVING,
    VOLUMES,
    A,
    B,
    C,
    a_new_claim,
    a_request,
    asked,
    cut_off,
    failed,
    in_phase,
    log,
    phase_of,
    ran,
    restored,
    starting,
    stopped,
)

FENCED = stopped(SERVING)


def inspected(observed=FENCED, source=VOLUMES, phase="Restoring", reports=None, **fields):
    """Return the moment after the volumes in `reports` were inspected. None is a Pod that finds no node."""
    observed = in_phase(observed, phase, source=source, **fields)
    for name, report in (reports or {}).items():
        stuck = {"problem": Problem(Cause.UNSCHEDULABLE, "no node")} if report is None else {}
        observed = ran(observed, name, report, **stuck)
    return observed


def source_of(observed):
    restore = decide(observed).record.in_place.other.restore
    return restore and (restore.volume.claim, restore.volume.majority)


def test_each_volume_is_mounted_read_only_by_a_pod_with_the_name_of_its_member():
    plan = decide(inspected())
    assert steps_of(plan) == {f"create Pod {name}" for name in (A, B, C)}
    assert created_body(plan, "Pod", A)["spec"]["volumes"][0]["persistentVolumeClaim"] == {
        "claimName": A,
        "readOnly": True,
    }


def test_no_volume_is_inspected_while_a_member_may_write_to_one():
    assert steps_of(decide(inspected(stopped(SERVING, A, B)))) == {f"delete Pod {C}"}


@pytest.mark.parametrize(
    ("reports", "source"),
    [
        ({A: log(2, 90)}, None),
        ({A: log(2, 90), B: log(2, 80)}, (A, True)),
        ({A: log(3, 70), B: log(2, 80)}, (A, True)),
        ({A: log(2, 90), B: failed("Damaged")}, None),
        ({A: log(2, 90), B: failed("Damaged"), C: failed("NotFound")}, (A, False)),
        ({A: log(2, 90), B: failed("Damaged"), C: failed("LocalFailure")}, None),
        ({A: log(2, 90), B: failed("Damaged"), C: log(9, 99, cluster_id=5)}, (A, False)),
        ({A: log(2, 90), B: failed("Damaged"), C: None}, None),
    ],
    ids=["one", "longer", "later term", "damaged", "last one", "unreadable", "another cluster", "not mounted"],
)
def test_the_best_log_of_a_majority_or_of_all_that_are_left_is_the_source(reports, source):
    assert source_of(inspected(reports=reports)) == source


@pytest.mark.parametrize(
    ("found", "reports", "source"),
    [
        (500, {A: log(3, 80), B: log(3, 80)}, None),
        (500, {A: log(3, 80), B: log(3, 79), C: log(2, 90)}, (C, False)),
        (700, {A: log(3, 80), B: log(3, 79), C: log(2, 10)}, (A, False)),
    ],
    ids=["awaited", "newer", "even older"],
)
def test_after_a_rollback_the_source_is_a_volume_that_was_not_behind(found, reports, source):
    rolled_back = with_record(FENCED, rollback=Rollback(900, C, found, NOW, behind=(A, B), held=(C,)))
    assert source_of(inspected(rolled_back, reports=reports)) == source


def test_after_a_rollback_a_volume_that_was_not_compared_wins_by_its_revision():
    rolled_back = with_record(FENCED, rollback=Rollback(900, C, 500, NOW, behind=(A,)))
    newest = RestoreReports(log=replace(log(2, 90).log, revision=900))
    assert source_of(inspected(rolled_back, reports={A: log(3, 80), B: log(3, 80), C: newest})) == (C, False)


def test_the_history_that_a_user_has_given_up_is_no_source():
    accepted = with_record(FENCED, rollback=Rollback(900, C, 500, NOW, (A, B), held=(C,), accepted_at=NOW))
    claim = FENCED.claims[C]
    marked = having(FENCED, replace(claim, meta=replace(claim.meta, annotations={HELD: "true"})))
    for observed in (with_saved_states(accepted), marked):
        assert steps_of(decide(inspected(observed))) == {f"create Pod {A}", f"create Pod {B}"}


def test_after_a_rollback_a_quorum_does_not_make_the_restore_needless():
    rolled_back = with_record(SERVING, rollback=Rollback(900, C, 500, NOW, behind=(A, B)))
    assert phase_of(decide(replace(rolled_back, restores=(a_request(VOLUMES),)))) == "Preparing"


def test_the_log_of_a_member_that_was_removed_is_no_source():
    removed = RestoreReports(log=replace(log(2, 91).log, removed=True))
    assert source_of(inspected(reports={A: log(2, 90), C: removed, B: log(2, 89)})) == (A, True)


def test_a_volume_on_a_lost_node_is_waited_for_until_the_user_has_switched_it_off():
    observed, reports = cut_off(without(FENCED, Kind.CLAIM, B), 3), {A: log(2, 90), C: None}
    assert block_reasons(decide(inspected(observed, reports=reports))) == ["NoUsableVolume"]
    assert source_of(inspected(observed, reports=reports, stoppedNodes=["node-3"])) == (A, False)


def test_a_volume_of_a_stopped_node_counts_if_another_node_can_mount_it():
    observed = cut_off(without(FENCED, Kind.CLAIM, B), 3)
    assert source_of(inspected(observed, reports={A: log(2, 90)}, stoppedNodes=["node-3"])) is None
    assert source_of(inspected(observed, reports={A: log(2, 90), C: log(2, 91)}, stoppedNodes=["node-3"])) == (C, True)


def test_a_learner_can_be_the_last_copy_but_is_no_part_of_a_majority():
    observed = having(with_record(FENCED, joining=(FIRST,)), a_new_claim(FIRST))
    assert source_of(inspected(observed, reports={A: log(2, 8), FIRST: log(2, 9)})) is None
    assert source_of(inspected(without(observed, Kind.CLAIM, A, B, C), reports={FIRST: log(2, 9)})) == (FIRST, False)


def test_the_report_of_an_earlier_restore_does_not_count():
    observed = inspected(reports={A: log(2, 90), B: log(2, 90)})
    again = replace(observed, restores=(a_request(VOLUMES, name="again"),))
    again = with_record(again, in_place=replace(observed.cluster.record.in_place, uid="uid-of-again"))
    assert source_of(again) is None


def test_without_any_log_the_status_says_so():
    assert block_reasons(decide(inspected(without(FENCED, Kind.CLAIM)))) == ["NoUsableVolume"]


def replayed(revision, backup, source=VOLUMES):
    observed = inspected(without(FENCED, Kind.CLAIM, B, C), source, reports={A: log(2, 90)})
    observed = with_record(observed, in_place=decide(observed).record.in_place)
    first = observed.cluster.record.in_place.other.voters[0]
    observed = ran(having(replace(observed, volume_pods={}), a_new_claim(first)), first, restored(revision))
    return decide(replace(observed, source_backup=backup))


def test_the_revision_is_that_after_the_replay():
    restore = replayed(650, a_backup("old", revision=650)).record.in_place.other.restore
    assert (restore.phase, restore.revision) == ("Joining", 650)


@pytest.mark.parametrize("backup", [a_backup("newer", revision=651), Unknown("forbidden")], ids=["newer", "unknown"])
def test_a_volume_that_may_be_older_than_a_backup_is_used_only_if_it_is_named(backup):
    assert block_reasons(replayed(650, backup)) == ["NoUsableVolume"]
    assert block_reasons(replayed(650, backup, {"volumes": {"clusterID": ID, "claimName": A}})) == []


def kept(observed, uid="earlier", cluster_id=ID, members=(A, B), age=1):
    """Return `observed` with claims of another cluster."""
    for name in members:
        claim = replace(a_claim(name, node="node-1"), created=NOW - timedelta(days=age))
        claim = replace(claim, meta=replace(claim.meta, labels={CLUSTER_UID: uid, ID_LABEL: cluster_id}))
        observed = replace(observed, kept_claims={**observed.kept_claims, name: claim})
        observed = having(observed, UnownedObject("PersistentVolumeClaim", name, uid, NOW - timedelta(days=age)))
    return observed


RECREATED = kept(an_observation(Stage.EMPTY))


def test_only_the_newest_volumes_of_a_deleted_cluster_start_a_restore():
    assert phase_of(decide(asked(RECREATED, VOLUMES))) == "Preparing"
    assert phase_of(decide(asked(RECREATED, BACKUP))) == "Preparing"
    assert phase_of(decide(asked(RECREATED, BACKUP, clusterID="b"))) is None
    assert phase_of(decide(asked(kept(RECREATED, cluster_id="b", members=(C,), age=0), VOLUMES))) is None
    assert phase_of(decide(asked(kept(an_observation(Stage.EMPTY), f"earlier.{ID}"), VOLUMES))) is None


def test_naming_an_old_claim_does_not_get_around_newer_volumes():
    newer = kept(RECREATED, cluster_id="b", members=(C,), age=0)
    assert phase_of(decide(asked(newer, {"volumes": {"clusterID": ID, "claimName": A}}))) is None


def test_replaced_volumes_do_not_keep_a_later_cluster_from_starting():
    assert decide(kept(an_observation(Stage.EMPTY), f"earlier.{ID}")).action == "InitializeCluster"


def test_a_recreated_cluster_does_not_start_empty_while_a_restore_is_paused():
    plan = decide(in_phase(an_observation(Stage.EMPTY), "Preparing", source=VOLUMES, paused=True))
    assert (plan.record.voters, plan.steps) == ((), ())


def test_members_of_a_deleted_cluster_must_have_stopped_too():
    with_pod = having(RECREATED, UnownedObject("Pod", A, "earlier"))
    assert (decide(inspected(with_pod)).action, decide(inspected(with_pod)).steps) == ("StopCluster", ())
    assert block_reasons(decide(inspected(cut_off(RECREATED, 1)))) == ["MembersMayRun"]
    assert source_of(inspected(RECREATED, reports={A: log(2, 8)})) is None
    assert source_of(inspected(RECREATED, reports={A: log(2, 8), B: log(2, 9)})) == (B, False)


@pytest.mark.parametrize(("uid", "reused"), [("earlier", True), ("unrelated", False)])
def test_the_client_ca_of_the_deleted_cluster_is_used_again(uid, reused):
    ca = a_kept_ca()
    observed = replace(RECREATED, kept_cas={"kept": replace(ca, meta=replace(ca.meta, labels={CLUSTER_UID: uid}))})
    new = decide(inspected(observed, reports={A: log(2, 8), B: log(2, 9)})).record.in_place.other
    steps = decide(starting(observed, new, source=VOLUMES)).steps
    cas = {step.name: step.copy_of for step in steps if isinstance(step, CreateCA)}
    assert cas == {IDENTITY.peer_ca_secret: None, IDENTITY.client_ca_secret: "kept" if reused else None}


def with_states(observed, **states):
    for name, state in zip((A, B, C), (states.get("a"), states.get("b"), states.get("c")), strict=True):
        observed = with_state(observed, name, state, 500 if state == "Outdated" else 0) if state else observed
    return observed


@pytest.mark.parametrize(
    ("states", "reports", "source"),
    [
        ({"a": "Outdated"}, {A: log(9, 99), B: log(2, 80)}, None),
        ({"a": "Outdated"}, {A: log(9, 99), B: log(2, 80), C: log(2, 90)}, (C, True)),
        ({"a": "Outdated"}, {A: log(9, 99), B: log(2, 80), C: failed("NotFound")}, (B, False)),
        ({"a": "Damaged"}, {B: log(2, 80)}, None),
        ({"a": "Damaged"}, {B: log(2, 80), C: failed("NotFound")}, (B, False)),
        ({"a": "Damaged", "b": "Outdated"}, {B: log(2, 80), C: failed("NotFound")}, None),
        ({"a": "Disputed", "b": "Disputed", "c": "Disputed"}, {A: log(2, 9), B: log(2, 8), C: log(2, 7)}, None),
    ],
    ids=["no majority", "a majority", "the last good one", "awaited", "damaged", "only old data", "disputed"],
)
def test_a_bad_volume_is_neither_preferred_nor_counted(states, reports, source):
    assert source_of(inspected(with_states(FENCED, **states), reports=reports)) == source


def test_a_damaged_volume_is_used_only_if_it_is_named():
    damaged = with_states(without(FENCED, Kind.CLAIM, B, C), a="Damaged")
    message = decide(inspected(damaged)).blocked[0].message
    assert A in message
    assert "claimName" in message
    named = {"volumes": {"clusterID": ID, "claimName": A}}
    assert source_of(inspected(damaged, named, reports={A: log(2, 90)})) == (A, False)


def test_a_volume_below_its_minimum_revision_is_outdated_although_no_start_check_has_run():
    minimum = {"minimum-revision": b"700", "minimum-revision-at": timestamp(NOW).encode()}
    put_back = having(FENCED, with_data(FENCED.secrets[A], minimum))
    assert source_of(inspected(put_back, reports={A: log(2, 90), B: log(2, 80)})) is None


def test_while_the_members_differ_the_user_chooses_a_volume_before_any_member_stops():
    disputed = with_record(SERVING, maintenance=Maintenance(hashes=HashCheck(groups=((A, B), (C,)))))
    plan = decide(in_phase(disputed, "Preparing", source=VOLUMES))
    assert (phase_of(plan), block_reasons(plan)[-1]) == ("Preparing", "NoUsableVolume")
    named = {"volumes": {"clusterID": ID, "claimName": C}}
    assert phase_of(decide(in_phase(disputed, "Preparing", source=named))) == "Stopping"


@pytest.mark.parametrize(("claim", "phase"), [(A, None), ("orders-kept", "Preparing")])
def test_a_quorum_does_not_make_a_restore_from_a_removed_members_claim_needless(claim, phase):
    request = a_request({"volumes": {"clusterID": ID, "claimName": claim}})
    assert phase_of(decide(replace(SERVING, restores=(request,)))) == phase


def test_a_majority_of_good_voters_beats_the_higher_term_of_a_former_member():
    former = with_saved_states(having(FENCED, a_claim("orders-kept")))
    assert source_of(inspected(former, reports={"orders-kept": log(9, 9), A: log(2, 90), B: log(2, 80)})) == (A, True)


def test_no_volume_counts_as_good_while_a_difference_is_unexplained():
    hashes = HashCheck(unchecked=(C,), failure="no answer")
    in_doubt = with_saved_states(with_record(FENCED, maintenance=Maintenance(hashes=hashes)))
    assert source_of(inspected(in_doubt, reports={A: log(2, 9), B: log(2, 8), C: log(2, 7)})) is None
