"""`kubectl etcd recover` and the recovery options return the newest data that exists."""

import pytest

from etcd_operator.resources.data_state import state_in
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER_ID
from kubectl_etcd.commands.recover_plan import ChoiceNeededError, loss_of_keeping
from tests.simulation import events
from tests.simulation.lineage import writes_in
from tests.simulation.triggers import at_once
from tests.simulation.walk import plugin
from tests.simulation.walk.cluster import new_cluster

SETTLE = ("settle",)


def after(*steps, **settings):
    """Return the cluster after these actions, and the writes that it has acknowledged."""
    cluster = new_cluster(pace=3, **settings)
    for step in steps:
        assert cluster.do(*step), step
    return cluster, set(cluster.world.history.acknowledged)


def served(cluster):
    cluster.settle()
    assert cluster.conditions["Available"] == "True"
    return writes_in(cluster.world.etcd.leaders[0].data)


def test_a_later_claim_wins_over_a_majority_of_exported_volumes():
    later = (("replace member", 0), SETTLE, ("write", 3), SETTLE)
    cluster, acknowledged = after(("export",), *later, ("bring back", "old volumes"), SETTLE)
    assert plugin.recover(cluster, "volumes").loss.certainty != "None"
    assert served(cluster) >= acknowledged


@pytest.mark.parametrize("source", ["stream", "newest"])
def test_the_stream_is_restored_although_exported_members_form_a_quorum(source):
    later = (("hours", 20), ("write", 3), SETTLE)
    exported = (("stream", True), SETTLE, ("export",))
    cluster, acknowledged = after(*exported, *later, ("bring back", "volumes and pods"), SETTLE)
    assert acknowledged - writes_in(cluster.world.etcd.leaders[0].data)
    with pytest.raises(ChoiceNeededError):
        plugin.recover(cluster)
    plugin.recover(cluster, source)
    assert served(cluster) >= acknowledged


@pytest.mark.parametrize("accident", [[("status lost",)], [("delete cluster", "orphan"), ("create cluster",)]])
def test_the_original_members_keep_running(accident):
    cluster, acknowledged = after(("write", 3), SETTLE, *accident, SETTLE)
    running = set(cluster.world.etcd.processes)
    assert plugin.recover(cluster).loss.certainty == "None"
    assert served(cluster) >= acknowledged
    assert set(cluster.world.etcd.processes) == running


def test_an_adopted_cluster_that_is_applied_again_says_how_to_get_its_data_back():
    cluster, acknowledged = after(("stage", "Finish"), SETTLE, ("delete cluster", "background"), SETTLE, adopts="three")
    cluster.do("create cluster")
    cluster.settle()
    assert cluster.reasons == {"EarlierVolumes"}
    assert "without bootstrap.adopt" in cluster.world.status["recovery"]["plan"]
    cluster.recover()
    assert served(cluster) >= acknowledged


def test_the_members_of_an_unfinished_restore_are_not_said_to_have_everything():
    cluster, acknowledged = after(("backup",), ("write", 2), ("restore", "backup"))
    cluster.until(lambda world: any(leader.member in world.lineage.attempts for leader in world.etcd.leaders))
    cluster.do("status lost")
    cluster.settle()
    assert loss_of_keeping(plugin.examine(cluster.world)).certainty == "Known"
    cluster.recover()
    assert served(cluster) >= acknowledged


def test_the_volume_of_a_learner_is_read_although_its_claim_has_no_cluster_id_yet():
    cluster = new_cluster(maintenance="no repair", pace=3)
    for step in (("backup",), ("export",), ("copy",), ("wait", 1), ("volume gone", 1), ("wait", 8)):
        cluster.do(*step)
    cluster.do("bring back", "old volumes")
    cluster.recover()
    assert {*cluster.world.history.acknowledged[:5]} <= cluster.world.lineage.inherited


def test_the_volumes_of_an_earlier_cluster_are_restored_although_exported_pods_run_on_them():
    cluster, acknowledged = after(("backup",), ("write", 2), ("export",))
    claim = cluster.world.members[0]
    for step in (("restore", "backup"), SETTLE, ("bring back", "volumes and pods"), SETTLE):
        assert cluster.do(*step), step
    plugin.recover(cluster, "volumes", claim=claim)
    assert served(cluster) >= acknowledged


def test_a_learner_that_a_rollback_has_hidden_is_given_up_with_the_lost_writes():
    resize = (("backup",), ("copy",), ("wait", 1), ("replicas", 5), ("wait", 5), ("replicas", 3), ("wait", 1))
    cluster, _ = after(*resize, ("put back", 2), SETTLE, accepts_loss=True)
    cluster.recover()
    world = cluster.world
    kept = [each["metadata"] for each in world.server.list(Kind.CLAIM) if each["metadata"]["name"] not in world.members]
    assert world.record.accepted_rollback
    assert {state_in(each["annotations"]) for each in kept} == {"Superseded"}


def test_the_tokens_of_an_adoption_come_from_etcd_although_the_spec_has_changed():
    cluster, _ = after(SETTLE, ("auth", True), SETTLE, ("status lost",), SETTLE, adopts="two")
    plugin.recover(cluster)
    cluster.settle()
    assert cluster.reasons == {"OnHold"}


def test_a_restore_waits_for_an_unreachable_quorum_although_a_learner_looks_like_a_voter():
    cluster, _ = after(("backup",), SETTLE, ("replicas", 5))
    cluster.until(
        lambda world: sum(CLUSTER_ID in it["metadata"]["labels"] for it in world.server.list(Kind.CLAIM)) == 4
    )
    assert sum(not each.is_learner for each in cluster.world.etcd.leaders[0].data.log.members) == 3
    for event in (events.hide_from_operator(0, 1, when=at_once), events.cut_off(2, 3, when=at_once)):
        event.do(cluster.world)
    for step in (("node cut off", 0), ("node cut off", 1), ("status lost",), SETTLE):
        assert cluster.do(*step), step
    plugin.recover(cluster, "backup")
    assert len(cluster.world.record.voters) == 4
    cluster.settle()
    assert "MembersMayRun" in cluster.reasons


def test_a_restore_waits_for_an_unreachable_quorum_whose_pods_and_status_are_gone():
    cluster, _ = after(("backup",), SETTLE, ("node cut off", 0), ("node cut off", 1), ("cut off", 2), SETTLE)
    events.hide_from_operator(0, 1, when=at_once).do(cluster.world)
    for step in (("force delete", 0), ("force delete", 1), ("status lost",), SETTLE):
        assert cluster.do(*step), step
    plugin.recover(cluster, "backup")
    cluster.settle()
    assert "MembersMayRun" in cluster.reasons


def test_a_recovered_seal_is_completed_although_a_node_is_off():
    cluster, _ = after(("stream", True), SETTLE, ("seal", "request"))
    cluster.until(lambda world: world.record.is_sealed)
    cluster.do("node off", 2)
    cluster.until(lambda world: not world.etcd.processes)
    cluster.do("status lost")
    cluster.settle()
    plugin.recover(cluster)
    assert cluster.world.record.unconfirmed
    cluster.settle()
    assert cluster.world.status["seal"]["phase"] == "Sealed"
