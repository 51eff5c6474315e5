"""The requested version is recorded when there is a safe way to it. Until then no member runs it."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import pytest

from etcd_operator.api.conditions import BlockReason
from etcd_operator.observation import Cause, Problem
from etcd_operator.plan.model import Downgrade
from etcd_operator.plan.rules.pods import ensure_pods
from etcd_operator.plan.rules.versions import prepare_downgrade, set_version
from etcd_operator.plan.state import REQUEUE_SOON
from etcd_operator.record import Removal, RemovalCause
from etcd_operator.resources.kinds import Kind
from tests.builders import (
    MEMBERS,
    Stage,
    a_member,
    a_pod,
    a_spec,
    an_observation,
    having,
    led_by,
    listing,
    not_responding,
    not_serving_clients,
    reporting,
    with_joining,
    with_learner,
    with_record,
    with_spec,
    without,
)
from tests.unit.plan.decide import cluster_state, created_body, decide, restart

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.observation import Observation

A, B, C, D = MEMBERS[:4]
STABLE = an_observation(Stage.STABLE)
LISTED = tuple(a_member(name) for name in (A, B, C))


def running(*versions: str, accepted: str, asked: str) -> Observation:
    """Return three members that run these versions, where `accepted` is recorded and `asked` is requested."""
    observed = with_spec(with_record(STABLE, target_version=accepted), version=asked)
    for name, version in zip((A, B, C), versions, strict=True):
        observed = reporting(observed, name, version=version)
    return observed


def accepted(observed: Observation) -> str | None:
    """Return the recorded version after this reconcile."""
    plan = set_version(cluster_state(observed))
    return observed.cluster.record.target_version if plan is None else plan.record.target_version


def all_run(version: str, *, asked: str) -> Observation:
    """Return three members that run the same version, while another one is requested."""
    return running(version, version, version, accepted=version, asked=asked)


UP = all_run("3.5.37", asked="3.6.18")

ACCEPTED: dict[str, Observation] = {
    "an unsafe release, if the user allows it": with_spec(
        all_run("3.6.11", asked="3.6.8"), version="3.6.8", allowUnsafeVersion=True
    ),
    "back to an unsafe release that a member still runs": running(
        "3.6.18", "3.6.8", "3.6.18", accepted="3.6.18", asked="3.6.8"
    ),
    "a newer release": all_run("3.6.15", asked="3.6.18"),
    "an untested release": all_run("3.6.18", asked="3.6.99"),
    "an older release": all_run("3.6.18", asked="3.6.15"),
    "the next minor version": UP,
    "the next minor version, from the lowest possible release": with_record(
        all_run("3.6.11", asked="3.7.5"), oldest_log_version="3.6.11"
    ),
    "another release, with a member down": not_responding(all_run("3.6.15", asked="3.6.18"), C),
    "back to a minor version that a member still runs": running(
        "3.6.18", "3.6.18", "3.5.37", accepted="3.6.18", asked="3.5.37"
    ),
    "forward again, after a rollback has started": running(
        "3.6.18", "3.5.37", "3.5.37", accepted="3.5.37", asked="3.6.18"
    ),
}


@pytest.mark.parametrize("observed", ACCEPTED.values(), ids=ACCEPTED)
def test_a_version_with_a_safe_way_is_recorded_before_any_step_runs(observed: Observation) -> None:
    plan = set_version(cluster_state(observed))
    assert plan is not None
    assert plan.record.target_version == observed.cluster.spec.version
    assert (plan.steps, plan.requeue_after) == ((), 0)


REJECTED: dict[str, tuple[Observation, str]] = {
    "two minor versions at once": (
        all_run("3.5.37", asked="3.7.5"),
        "etcd is upgraded one minor version at a time, and 3.5.37 runs: use 3.6.18 first, then 3.7.5",
    ),
    "from a release that is too old for the upgrade": (
        all_run("3.5.31", asked="3.6.18"),
        "before etcd 3.6 all members must run 3.5.32 or newer, and 3.5.31 runs: use 3.5.37 first",
    ),
    "while one member runs a release that is too old": (
        running("3.6.18", "3.6.10", "3.6.18", accepted="3.6.18", asked="3.7.5"),
        "before etcd 3.7 all members must run 3.6.11 or newer, and 3.6.10 runs: use 3.6.18 first",
    ),
    "two minor versions up, in the middle of an upgrade": (
        running("3.6.18", "3.5.37", "3.5.37", accepted="3.6.18", asked="3.7.5"),
        "etcd is upgraded one minor version at a time, and 3.5.37 runs: use 3.6.18 first, then 3.7.5",
    ),
    "to a release with a known issue": (
        all_run("3.6.11", asked="3.6.8"),
        (
            "with etcd 3.6.8 a member whose process was paused may return old data, fixed in 3.6.9: use "
            "3.6.18, or spec.allowUnsafeVersion: true to run it anyway"
        ),
    ),
    "down two minor versions at once": (
        all_run("3.7.5", asked="3.5.37"),
        "etcd is downgraded one minor version at a time, and 3.7.5 runs: use 3.6.18 first, then 3.5.37",
    ),
    "down with a member down": (
        not_responding(all_run("3.7.5", asked="3.6.18"), C),
        f"all members must be ready before the minor version changes: 2 of 3 voters healthy; waiting for {C}",
    ),
    "with a member that serves no clients yet": (
        not_serving_clients(UP, C),
        f"all members must be ready before the minor version changes: 3 of 3 voters healthy; waiting for {C}",
    ),
    "with a member down": (
        not_responding(UP, C),
        f"all members must be ready before the minor version changes: 2 of 3 voters healthy; waiting for {C}",
    ),
    "with a member that is being drained": (
        having(UP, a_pod(B, spec=a_spec(version="3.5.37"), voter=True, deleting=True)),
        f"all members must be ready before the minor version changes: 3 of 3 voters healthy; waiting for {B}",
    ),
    "with an alarm": (
        reporting(UP, B, errors=("memberID:1 alarm:NOSPACE ",)),
        "etcd reports memberID:1 alarm:NOSPACE. The minor version will change once the alarm is cleared",
    ),
    "while a learner catches up": (
        reporting(with_learner(with_joining(UP, D), D), D, version="3.5.37"),
        "members are being added or removed. The minor version will change after that",
    ),
    "while a joining member is not ready": (
        with_joining(UP, D, ready=False),
        "members are being added or removed. The minor version will change after that",
    ),
    "while a member is being removed": (
        with_record(UP, removing=Removal(C, RemovalCause.SCALE_DOWN, "chosen")),
        "members are being added or removed. The minor version will change after that",
    ),
    "with an unmanaged member": (
        listing(UP, *LISTED, replace(a_member("guest", learner=True), peer_urls=("https://10.0.0.9:2380",))),
        "members are being added or removed. The minor version will change after that",
    ),
}


@pytest.mark.parametrize("observed", [observed for observed, _ in REJECTED.values()], ids=REJECTED)
def test_members_keep_their_version_while_there_is_no_safe_way_to_the_requested_one(observed: Observation) -> None:
    assert set_version(cluster_state(observed)) is None
    assert cluster_state(observed).spec.version == observed.cluster.record.target_version


@pytest.mark.parametrize(("observed", "words"), list(REJECTED.values())[:12], ids=list(REJECTED)[:12])
def test_the_status_says_why_a_version_is_rejected_and_what_to_write(observed: Observation, words: str) -> None:
    reported = [block for block in decide(observed).blocked if block.reason is BlockReason.VERSION_REJECTED]
    assert [block.action for block in reported] == [f"run etcd {observed.cluster.spec.version}"]
    assert [block.message for block in reported] == [f"still on etcd {observed.cluster.record.target_version}: {words}"]


def writing_snapshots(observed: Observation, *members: str) -> Observation:
    """Return `observed` while members write snapshots. The Pods of `members` already make them do so."""
    observed = with_record(observed, force_snapshots=True)
    made = cluster_state(observed).spec
    return having(observed, *(a_pod(member, spec=made, voter=True) for member in members))


TO_3_7 = all_run("3.6.18", asked="3.7.5")
OLD_LOG = with_record(TO_3_7, oldest_log_version="3.5.37")


@pytest.mark.parametrize("oldest", ["3.5.37", None], ids=["entries of 3.5", "unknown entries"])
def test_before_3_7_members_write_snapshots_if_their_logs_may_have_entries_of_3_5(oldest: str | None) -> None:
    plan = set_version(cluster_state(with_record(TO_3_7, oldest_log_version=oldest)))
    assert plan is not None
    assert (plan.action, plan.record.target_version, plan.record.force_snapshots) == ("PrepareUpgrade", "3.6.18", True)
    assert plan.message == "each member writes a snapshot with etcd 3.6.18: etcd 3.7.5 can't read log entries of 3.5"


def test_a_flag_of_the_requested_version_is_left_out_until_that_version_is_recorded() -> None:
    flags = {"warning-apply-duration": "1s", "max-txn-ops": "9"}
    observed = with_spec(with_record(STABLE, target_version="3.5.37"), version="3.6.18", etcd={"extraArgs": flags})
    assert cluster_state(observed).spec.etcd.extra_args == {"max-txn-ops": "9"}
    assert cluster_state(with_record(observed, target_version="3.6.18")).spec.etcd.extra_args == flags


def test_a_cluster_that_started_with_3_6_needs_no_snapshots_before_3_7() -> None:
    assert accepted(with_record(TO_3_7, oldest_log_version="3.6.11")) == "3.7.5"


def test_members_write_snapshots_with_the_running_version() -> None:
    spec = cluster_state(writing_snapshots(OLD_LOG)).spec
    assert (spec.version, spec.etcd.snapshot_count) == ("3.6.18", 1)


@pytest.mark.parametrize("members", [(), (A, B)], ids=["none", "two of three"])
def test_3_7_waits_until_every_member_has_written_a_snapshot(members: tuple[str, ...]) -> None:
    assert set_version(cluster_state(writing_snapshots(OLD_LOG, *members))) is None


def test_3_7_waits_while_a_member_has_no_pod_or_does_not_serve() -> None:
    assert set_version(cluster_state(without(writing_snapshots(OLD_LOG, A, B, C), Kind.POD, C))) is None
    assert set_version(cluster_state(not_responding(writing_snapshots(OLD_LOG, A, B, C), C))) is None


def test_3_7_is_recorded_when_every_member_has_written_a_snapshot() -> None:
    plan = set_version(cluster_state(writing_snapshots(OLD_LOG, A, B, C)))
    assert plan is not None
    assert plan.record == replace(
        OLD_LOG.cluster.record,
        target_version="3.7.5",
        previous_version="3.6.18",
        oldest_log_version="3.6.18",
        force_snapshots=False,
    )


def test_members_stop_writing_snapshots_if_the_running_version_is_requested_again() -> None:
    observed = with_spec(writing_snapshots(OLD_LOG, A), version="3.6.18")
    plan = set_version(cluster_state(observed))
    assert plan is not None
    assert plan.record == replace(observed.cluster.record, force_snapshots=False)
    assert set_version(cluster_state(with_record(observed, force_snapshots=False))) is None


def test_members_do_not_start_to_write_snapshots_while_one_is_down() -> None:
    assert set_version(cluster_state(not_responding(OLD_LOG, C))) is None


def test_the_oldest_log_version_is_the_lowest_version_that_ever_ran() -> None:
    for first, asked, oldest in (("3.5.37", "3.6.18", "3.5.37"), ("3.6.18", "3.6.15", "3.6.15")):
        plan = set_version(cluster_state(with_record(all_run(first, asked=asked), oldest_log_version=first)))
        assert plan is not None
        assert plan.record.oldest_log_version == oldest


DOWN = all_run("3.7.5", asked="3.6.18")


def converting(observed: Observation, *stored: str, job: str = "3.6.0") -> Observation:
    """Return `observed` while etcd converts data for the version `job`. The members in `stored` have finished."""
    for name in (A, B, C):
        version = job if name in stored else "3.7.0"
        observed = reporting(observed, name, downgrade_to=job, storage_version=version)
    return observed


def test_before_a_downgrade_the_leader_is_asked_to_let_members_convert_their_data() -> None:
    assert set_version(cluster_state(DOWN)) is None
    plan = prepare_downgrade(cluster_state(led_by(DOWN, B)))
    assert plan is not None
    why = "members convert their data so that etcd 3.6 can read it, before one of them runs 3.6.18"
    assert (plan.steps, plan.requeue_after) == ((Downgrade(B, "3.6", why),), REQUEUE_SOON)


@pytest.mark.parametrize("stored", [(), (A, C)], ids=["none", "two of three"])
def test_a_downgrade_waits_until_all_members_have_converted_their_data(stored: tuple[str, ...]) -> None:
    observed = converting(DOWN, *stored)
    assert set_version(cluster_state(observed)) is None
    plan = prepare_downgrade(cluster_state(observed))
    assert plan is not None
    waiting = ", ".join(name for name in (A, B, C) if name not in stored)
    assert (plan.steps, plan.message) == ((), f"waiting for {waiting} to convert their data for etcd 3.6")


def test_a_downgrade_is_recorded_when_all_members_have_converted_their_data() -> None:
    observed = converting(DOWN, A, B, C)
    assert prepare_downgrade(cluster_state(observed)) is None
    plan = set_version(cluster_state(observed))
    assert plan is not None
    assert (plan.record.target_version, plan.record.oldest_log_version) == ("3.6.18", "3.6.18")


def test_converted_data_counts_only_while_the_downgrade_is_enabled_in_etcd() -> None:
    observed = converting(DOWN, A, B, C)
    for name in (A, B, C):
        observed = reporting(observed, name, downgrade_to="")
    assert set_version(cluster_state(observed)) is None


def test_a_conversion_is_cancelled_if_there_is_no_way_to_the_requested_version() -> None:
    observed = with_spec(converting(all_run("3.7.5", asked="3.7.5"), A), version="3.6.9")
    plan = prepare_downgrade(cluster_state(observed))
    assert plan is not None
    why = "etcd 3.6.9 is requested: data needn't be converted for etcd 3.6 any more"
    assert plan.steps == (Downgrade(A, None, why),)


def test_a_conversion_for_another_version_is_cancelled_first() -> None:
    observed = converting(all_run("3.7.5", asked="3.6.18"), A, job="3.5.0")
    plan = prepare_downgrade(cluster_state(observed))
    assert plan is not None
    assert [(type(step), getattr(step, "version", "")) for step in plan.steps] == [(Downgrade, None)]


def test_the_way_back_stays_open_if_another_release_of_the_new_minor_version_is_tried() -> None:
    begun = with_record(
        running("3.6.18", "3.5.37", "3.5.37", accepted="3.6.18", asked="3.6.15"), previous_version="3.5.37"
    )
    plan = set_version(cluster_state(begun))
    assert plan is not None
    assert (plan.record.target_version, plan.record.previous_version) == ("3.6.15", "3.5.37")


def test_no_member_restarts_while_etcd_converts_its_data() -> None:
    going = converting(all_run("3.7.5", asked="3.6.18"), A)
    changed = with_spec(going, version="3.6.18", resources={"requests": {"cpu": "1"}})
    assert restart(cluster_state(changed)) is None
    assert (
        restart(cluster_state(with_spec(all_run("3.7.5", asked="3.7.5"), version="3.7.5", etcd={"snapshotCount": 5})))
        is not None
    )


@pytest.mark.parametrize(
    "observed",
    [
        converting(all_run("3.7.5", asked="3.7.5"), A),
        converting(running("3.6.18", "3.7.5", "3.7.5", accepted="3.7.5", asked="3.7.5"), A, B, C),
    ],
    ids=["no member runs 3.6 yet", "a member runs 3.6"],
)
def test_a_conversion_that_is_no_longer_requested_is_cancelled(observed: Observation) -> None:
    plan = prepare_downgrade(cluster_state(observed))
    assert plan is not None
    why = "etcd 3.7.5 is requested: data needn't be converted for etcd 3.6 any more"
    assert plan.steps == (Downgrade(A, None, why),)


@pytest.mark.parametrize(
    "observed",
    [
        converting(running("3.6.18", "3.7.5", "3.7.5", accepted="3.6.18", asked="3.6.18"), A, B, C),
        converting(running("3.6.18", "3.7.5", "3.7.5", accepted="3.6.18", asked="3.7.5"), A, B, C),
        all_run("3.7.5", asked="3.7.5"),
        not_responding(DOWN),
        not_responding(DOWN, C),
        UP,
    ],
    ids=[
        "during restarts",
        "way back not accepted yet",
        "same version",
        "no member list",
        "a member is down",
        "upgrade",
    ],
)
def test_etcd_is_not_asked_to_start_or_cancel_a_conversion_without_need(observed: Observation) -> None:
    assert prepare_downgrade(cluster_state(observed)) is None


def test_a_downgrade_can_be_reverted_while_a_member_runs_the_higher_version() -> None:
    observed = converting(running("3.6.18", "3.7.5", "3.7.5", accepted="3.6.18", asked="3.7.5"), A, B, C)
    assert accepted(with_record(observed, oldest_log_version="3.6.18")) == "3.7.5"


def test_logs_may_still_have_entries_of_3_5_while_a_member_does_not_serve() -> None:
    observed = not_responding(with_record(all_run("3.7.2", asked="3.7.5"), oldest_log_version="3.5.37"), C)
    plan = set_version(cluster_state(observed))
    assert plan is not None
    assert (plan.record.target_version, plan.record.oldest_log_version) == ("3.7.5", "3.5.37")


HALF_UPGRADED = with_record(
    running("3.6.18", "3.5.37", "3.5.37", accepted="3.6.18", asked="3.6.18"), previous_version="3.5.37"
)

BACK: dict[str, tuple[str, bool]] = {
    "the previous version": ("3.5.37", True),
    "another release of the accepted minor version": ("3.6.15", True),
    "another release of the previous minor version": ("3.5.34", False),
    "the next minor version": ("3.7.5", False),
    "an unsafe release": ("3.6.8", False),
}


@pytest.mark.parametrize(("asked", "possible"), BACK.values(), ids=BACK)
def test_without_a_quorum_only_the_way_back_and_other_releases_are_possible(asked: str, *, possible: bool) -> None:
    observed = with_spec(not_responding(HALF_UPGRADED), version=asked)
    assert accepted(observed) == (asked if possible else "3.6.18")
    reported = [block.message for block in decide(observed).blocked if block.reason is BlockReason.VERSION_REJECTED]
    words = "there is no quorum. Until the quorum is back, you can only request 3.5.37 or another release of etcd 3.6"
    assert reported == ([] if possible else [f"still on etcd 3.6.18: {words}"])


def test_without_a_quorum_another_release_is_accepted_and_a_new_minor_version_is_not() -> None:
    assert accepted(not_responding(UP)) == "3.5.37"
    assert accepted(not_responding(all_run("3.6.15", asked="3.6.18"))) == "3.6.18"


def test_another_release_is_accepted_although_the_first_upgraded_member_does_not_start() -> None:
    observed = not_responding(running("3.7.5", "3.6.18", "3.6.18", accepted="3.7.5", asked="3.7.2"), A)
    assert accepted(with_record(observed, oldest_log_version="3.6.18")) == "3.7.2"


@pytest.mark.parametrize(
    ("asked", "ends"),
    [("3.7.9", False), ("3.7.2", False), ("3.5.37", True), ("3.6.15", True)],
    ids=["untested release of 3.7", "another release of 3.7", "downgrade", "another release of 3.6"],
)
def test_members_stop_writing_snapshots_if_the_new_version_needs_none_or_is_rejected(asked: str, *, ends: bool) -> None:
    plan = set_version(cluster_state(with_spec(writing_snapshots(OLD_LOG, A), version=asked)))
    assert (plan is not None and not plan.record.force_snapshots) is ends


def test_members_keep_writing_snapshots_while_one_is_down() -> None:
    assert set_version(cluster_state(not_responding(writing_snapshots(OLD_LOG, A), C))) is None


UNUSED = running("3.6.18", "3.6.18", "3.6.18", accepted="3.5.37", asked="3.5.37")


def test_a_lower_version_is_dropped_when_no_member_runs_it_any_more() -> None:
    plan = set_version(cluster_state(UNUSED))
    assert plan is not None
    assert plan.record == replace(UNUSED.cluster.record, target_version="3.6.18", previous_version=None)
    assert plan.message == "no member runs etcd 3.5.37 any more, and no data has its format"
    again = prepare_downgrade(cluster_state(with_record(UNUSED, target_version="3.6.18")))
    assert again is not None
    assert [type(step) for step in again.steps] == [Downgrade]


CRASHING = replace(a_pod(C, running=False, problem=Problem(Cause.CRASHING, "invalid downgrade")), etcd_has_run=True)


def test_a_version_that_no_member_runs_yet_is_dropped_if_a_third_one_is_requested() -> None:
    plan = set_version(cluster_state(all_as("3.6.18", accepted="3.5.37", asked="3.7.5")))
    assert plan is not None
    assert (plan.record.target_version, plan.record.previous_version) == ("3.6.18", None)
    assert plan.message == "no member runs etcd 3.5.37 yet, and 3.7.5 is requested"


@pytest.mark.parametrize(
    "observed",
    [
        lambda: not_responding(all_as("3.5.37", accepted="3.6.18", asked="3.7.5"), C),
        lambda: running("3.6.18", "3.5.37", "3.5.37", accepted="3.6.18", asked="3.7.5"),
        lambda: all_as("3.5.37", accepted="3.6.18", asked="3.6.15"),
    ],
    ids=["a member may run it", "a member runs it", "another release of it is requested"],
)
def test_a_recorded_version_is_not_dropped_for_a_third_one_without_need(observed: Callable[[], Observation]) -> None:
    assert accepted(observed()) != "3.5.37"


def all_as(version: str, *, accepted: str, asked: str) -> Observation:
    """Return three members that run the same version, while another one is recorded and a third one requested."""
    return converting(running(version, version, version, accepted=accepted, asked=asked), A, B, C, job="3.5.0")


def test_a_lower_version_with_which_a_member_does_not_start_is_dropped_too() -> None:
    plan = set_version(cluster_state(having(not_responding(UNUSED, C), CRASHING)))
    assert plan is not None
    assert plan.record.target_version == "3.6.18"


@pytest.mark.parametrize(
    "observed",
    [
        not_responding(UNUSED, C),
        having(not_responding(UNUSED, C), replace(CRASHING, etcd_just_exited=True)),
        having(not_responding(UNUSED, C), replace(CRASHING, problem=Problem(Cause.INJECTED, "proxy exited with 1"))),
        without(not_responding(UNUSED, C), Kind.POD, C),
        running("3.6.18", "3.6.18", "3.5.37", accepted="3.5.37", asked="3.5.37"),
        converting(running("3.7.5", "3.7.5", "3.7.5", accepted="3.6.18", asked="3.6.18"), A, B, C),
    ],
    ids=[
        "a member may still run it",
        "a member is about to start again",
        "an injected container keeps a member from starting",
        "a member has no Pod",
        "a member runs it",
        "data was converted for it",
    ],
)
def test_a_lower_version_is_kept_while_a_member_or_its_data_may_need_it(observed: Observation) -> None:
    assert set_version(cluster_state(observed)) is None


def test_a_record_without_a_version_gets_the_running_one_and_not_the_requested_one() -> None:
    assert accepted(with_record(all_run("3.5.37", asked="3.7.5"), target_version=None)) == "3.5.37"
    unheard = not_responding(with_spec(with_record(STABLE, target_version=None), version="3.7.5"))
    assert accepted(unheard) == "3.6.18"
    nothing_known = without(unheard, Kind.POD)
    assert accepted(nothing_known) is None
    assert BlockReason.VERSION_REJECTED not in {block.reason for block in decide(nothing_known).blocked}


def test_before_bootstrap_any_version_is_accepted() -> None:
    observed = with_spec(with_record(an_observation(Stage.STARTED), target_version="3.5.37"), version="3.7.5")
    assert accepted(observed) == "3.7.5"
    unwritten = set_version(cluster_state(observed))
    assert unwritten is not None
    assert unwritten.record.oldest_log_version == "3.7.5"
    written = set_version(cluster_state(with_record(observed, oldest_log_version="3.5.37")))
    assert written is not None
    assert written.record.oldest_log_version == "3.5.37"


def test_the_version_is_recorded_together_with_the_first_member_names() -> None:
    record = decide(with_spec(an_observation(Stage.EMPTY), version="3.5.37")).record
    assert (record.target_version, record.oldest_log_version) == ("3.5.37", "3.5.37")


def test_a_record_without_a_version_gets_one_if_members_run_the_requested_version() -> None:
    assert accepted(with_record(STABLE, target_version=None)) == "3.6.18"


def test_a_recreated_pod_runs_the_recorded_version_and_not_the_requested_one() -> None:
    observed = without(not_responding(all_run("3.5.31", asked="3.6.18"), C), Kind.POD, C)
    plan = ensure_pods(cluster_state(observed))
    assert plan is not None
    (container,) = created_body(plan, "Pod", C)["spec"]["containers"]
    assert container["image"].endswith(":v3.5.31")


def test_the_plan_mentions_the_way_back_when_a_new_minor_version_starts() -> None:
    plan = set_version(cluster_state(UP))
    assert plan is not None
    assert plan.message == (
        "changing etcd from 3.5.37 to 3.6.18; you can go back to 3.5.37 until all members have changed"
    )
    newer = set_version(cluster_state(ACCEPTED["a newer release"]))
    assert newer is not None
    assert newer.message == "changing etcd from 3.6.15 to 3.6.18"


def test_the_previous_version_is_forgotten_when_all_members_run_the_new_minor_version() -> None:
    done_with = with_record(all_run("3.6.18", asked="3.6.18"), previous_version="3.5.37")
    plan = set_version(cluster_state(done_with))
    assert plan is not None
    assert plan.record == replace(done_with.cluster.record, previous_version=None)
    assert plan.message == "every member runs etcd 3.6.18: going back to 3.5.37 now requires a downgrade"


@pytest.mark.parametrize(
    "observed",
    [
        HALF_UPGRADED,
        not_responding(with_record(all_run("3.6.18", asked="3.6.18"), previous_version="3.5.37"), MEMBERS[0]),
        with_record(all_run("3.6.18", asked="3.6.18"), previous_version="3.6.15"),
    ],
    ids=["a member runs it", "a member does not respond", "it is a release of the same minor version"],
)
def test_the_previous_version_is_kept_while_a_member_may_run_it(observed: Observation) -> None:
    plan = set_version(cluster_state(observed))
    assert plan is None or plan.record.previous_version == observed.cluster.record.previous_version
