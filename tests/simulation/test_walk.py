"""The random walk with fixed seeds. `make walk` runs new ones."""

import os
import re
import subprocess
import sys

import pytest

from tests.simulation.walk import coverage
from tests.simulation.walk.histories import History, draw
from tests.simulation.walk.runner import run, run_seeds
from tests.simulation.walk.shrink import shrink

SEEDS = range(256)

RARE = (
    (("when scaled", "Retain"), ("pause", True), ("wait", 1)),
    (("stream", True), ("seal", "request"), ("wait", 8)),
    (("lose", 0), ("cordon", 1), ("pod", 1), ("settle",), ("restore", "printed"), ("settle",), ("skip",)),
)
"""Histories with what the walk can draw, but half of the seeds may miss."""


@pytest.fixture(scope="module")
def results(request):
    """`make test` runs the second half, which has the histories that begin with an adoption."""
    return dict(run_seeds(SEEDS[len(SEEDS) // 2 :] if request.config.getoption("disturb") == "main" else SEEDS))


def test_no_history_breaks_a_rule(results):
    failed = [f"make walk SEED={seed}: {result.failure}" for seed, result in results.items() if result.failure]
    assert not failed, "\n".join(failed)


def test_every_action_rule_and_kind_of_step_occurs(results):
    rare = [run(History({}, steps)) for steps in RARE]
    assert not [result.failure for result in rare if result.failure]
    missing = coverage.expected().difference(*(result.occurred for result in (*results.values(), *rare)))
    assert not missing, f"add an action, or a process in walk/histories.py, that leads to {sorted(missing)}"


def test_a_cluster_that_was_restored_with_one_member_grows_like_any_other():
    loss = (("backup",), ("copy",), ("wait", 1), ("lose", 0), ("lose", 1), ("settle",), ("restore", "printed"))
    resizes = (("wait", 16), ("replicas", 1), ("wait", 2), ("replicas", 3), ("wait", 2), ("cordon others", 1))
    assert not run(History({"auth": True, "pace": 3, "accepts_loss": True}, (*loss, *resizes))).failure


def test_the_offered_restore_inspects_the_kept_volume_of_a_former_learner():
    rollback = (("copy",), ("replicas", 3), ("wait", 8), ("put back", 2), ("settle",), ("accept",))
    assert not run(History({"replicas": 1}, (*rollback, ("lose", 0)))).failure


def test_the_volume_of_a_removed_member_stays_if_its_only_successor_loses_its_own():
    assert not run(History({"replicas": 1, "pace": 3}, (("storage", "fast"), ("wait", 18), ("lose", 0)))).failure


def test_a_restore_may_begin_between_a_stage_of_the_tls_modes_and_the_secret_that_announces_it():
    steps = (("backup",), ("tls", "plain"), ("wait", 20), ("restore", "backup paused"))
    assert not run(History({"pace": 6}, steps)).failure


@pytest.mark.parametrize("failed", [(0,), (0, 1)])
def test_a_queued_rotation_does_not_hide_failed_members(failed):
    queued = (("other clusters restart", True), ("rotate",), ("wait", 2))
    assert not run(History({}, (*queued, *(("cut off", number) for number in failed), ("settle",)))).failure


def test_a_needless_restore_is_rejected_while_the_cluster_is_only_probed():
    assert not run(History({}, (("restore", "volumes"), ("wait", 8), ("settle",)))).failure


def test_a_learner_that_is_given_up_does_not_degrade_the_cluster():
    assert not run(History({}, (("replicas", 5), ("learner runs",), ("replicas", 3)))).failure


def test_retain_also_keeps_the_claim_of_a_member_that_has_just_left():
    assert not run(History({}, (("replicas", 1), ("member leaves",), ("when scaled", "Retain")))).failure


def test_a_hibernated_cluster_lists_the_requests_that_wait():
    asked = (("version", "3.7"), ("tls", "server"), ("defragment",), ("replace member", 0))
    assert not run(History({"pace": 6}, (("replicas", 0), ("settle",), *asked, ("settle",)))).failure


def test_a_defragmentation_that_waits_for_a_paused_restore_has_not_stalled():
    steps = (("backup",), ("restore", "backup paused"), ("settle",), ("defragment",), ("wait", 20))
    assert not run(History({"pace": 6}, steps)).failure


def test_there_is_a_way_out_if_the_node_of_a_member_with_disputed_data_is_deleted():
    steps = (("damage", 1), ("alarm",), ("wait", 2), ("disarm",), ("node deleted", 1), ("wait", 1))
    assert not run(History({"maintenance": "off", "pace": 3}, steps)).failure


def test_no_pod_waits_to_mark_a_volume_of_a_deleted_node():
    restore = (("node deleted", 0), ("node deleted", 1), ("settle",), ("restore", "printed"), ("wait", 19))
    assert not run(History({"pace": 6}, (("backup",), *restore, ("nodes forbidden",), ("wait", 8)))).failure


def test_a_waiting_backup_is_not_taken_while_the_next_restore_starts_its_members():
    restore = (("stream", True), ("settle",), ("lose", 0), ("lose", 1), ("settle",), ("restore", "printed"))
    assert not run(History({}, (*restore, ("wait", 20), ("wait", 6), ("lose", 1)))).failure


def test_a_slow_operator_rests_between_its_attempts_to_read_a_store():
    stores = (("backup",), ("stream", True), ("second store", True), ("settle",), ("backup", "offsite"), ("wait", 2))
    loss = (("store down",), ("lose", 0), ("lose", 1), ("lose", 2), ("settle",), ("restore", "fromNewest"), ("settle",))
    assert not run(History({"pace": 6}, (*stores, *loss))).failure


def test_a_restore_asks_before_it_takes_a_learner_instead_of_damaged_voters():
    repair = (("backup",), ("wait", 1), ("damage", "leader"), ("storage", "fast"), ("wait", 25))
    result = run(History({"pace": 6}, (*repair, ("lose", 0), ("lose", 1), ("settle",), ("restore", "printed"))))
    assert not result.failure
    assert "may be older than the damaged data" in str(result.log)


@pytest.mark.parametrize(("steps", "way_out"), [((), "member remove"), ((("pod", 0),), "cancelling")])
def test_there_is_a_way_out_if_members_find_different_data_during_an_adoption(steps, way_out):
    result = run(History({"adopts": "simple tokens", "replicas": 5}, (("settle",), ("damage", 1), *steps)))
    assert not result.failure
    assert way_out in str(result.log)


def test_a_member_that_missed_a_repair_is_replaced_if_its_node_is_gone():
    steps = (("wait", 1), ("damage", "follower"), ("hours", 2), ("wait", 1), ("node deleted", 0), ("node off", 2))
    result = run(History({"replicas": 5, "pace": 3}, steps))
    assert not result.failure
    assert "delete PersistentVolumeClaim" not in str(result.log)


@pytest.mark.parametrize("removal", [(("damage", 2), ("alarm",)), (("when scaled", "Retain"), ("replace member", 2))])
@pytest.mark.parametrize("decision", [(), (("accept",), ("settle",))])
def test_recover_starts_no_former_member_that_a_rollback_has_listed_again(removal, decision):
    rollback = (("copy",), ("wait", 1), *removal, ("settle",), ("put back", 2), ("settle",), ("others start",))
    steps = (*rollback, ("wait", 6), *decision, ("status lost",), ("settle",), ("run recover",))
    assert not run(History({"pace": 3, "accepts_loss": True}, steps)).failure


def test_the_stream_since_an_accepted_rollback_counts_as_a_copy():
    rollback = (("copy",), ("stream", True), ("settle",), ("write", 2), ("put back", 2), ("settle",), ("accept",))
    loss = (("settle",), ("write", 2), ("wait", 3), ("lose", 0), ("lose", 1), ("settle",))
    result = run(History({}, (*rollback, *loss, ("restore", "fromNewest"))))
    assert not result.failure
    assert "inspecting the store" in str(result.log)
    assert "a rollback has discarded its writes" not in str(result.log)


def test_a_rotation_waits_while_the_client_ca_is_offered_for_a_takeover():
    steps = (("rotate",), ("settle",), ("confirm",), ("offer secrets",), ("wait", 5))
    assert not run(History({"auth": True}, steps)).failure


def test_authentication_that_waits_for_the_end_of_an_adoption_is_reported():
    steps = (("settle",), ("pod", 0), ("auth", True), ("settle",))
    assert not run(History({"adopts": "two"}, steps)).failure


def test_the_kept_volume_of_a_learner_that_was_given_up_at_once_is_offered():
    resize = (("wait", 1), ("replicas", 5), ("wait", 5), ("replicas", 3), ("damage", "follower"), ("hours", 25))
    result = run(
        History({"maintenance": "no repair", "pace": 6}, (*resize, ("settle",), *(("lose", n) for n in range(3))))
    )
    assert not result.failure
    assert "applies status.recovery.fromVolumes" in str(result.log)


def test_a_rollback_keeps_the_claim_of_a_learner_whose_start_it_hides():
    resize = (("backup",), ("copy",), ("wait", 1), ("replicas", 5), ("wait", 5), ("replicas", 3), ("wait", 1))
    assert not run(History({"pace": 3, "accepts_loss": True}, (*resize, ("put back", 2), ("settle",)))).failure


def _without_digests(log):
    """Keys are random, and so are the IDs of rotations and the names of the events about them."""
    return re.sub(r"\b[0-9a-f]{8,}\b", "", log).splitlines()


def test_a_seed_has_the_same_log_in_another_process():
    command = [sys.executable, "-m", "tests.simulation.walk", "--show", "1"]
    other = subprocess.run(
        command, env=os.environ | {"PYTHONHASHSEED": "7"}, capture_output=True, text=True, check=False
    )
    own = "\n".join(run(draw(1)).log)
    assert _without_digests(other.stdout.partition("\n\n")[0]) == _without_digests(own)


def test_a_history_shrinks_to_what_its_failure_needs_and_prints_as_a_test():
    steps = (("rotate",), ("damage", "leader"), ("wait", 3), ("replicas", 1), ("power cut",))
    history = History({"replicas": 5, "auth": True}, steps)
    short = shrink(history, lambda each: {steps[1], steps[3]} <= {*each.steps} and each.settings["auth"])
    assert str(short).splitlines() == [
        "cluster = new_cluster(auth=True)",
        'cluster.do("damage", "leader")',
        'cluster.do("replicas", 1)',
        "cluster.recover()",
    ]
