"""A restore waits for each copy that may be newer, says how to continue without it, and never has it deleted."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.agent_api.reports import FoundBackup, RestoreReports
from etcd_operator.api.times import timestamp
from etcd_operator.observation import KnownRevision
from etcd_operator.observe.volumes import is_node_local
from etcd_operator.record import Replaced, RestorePhase, Rollback
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import UNREAD
from etcd_operator.status.unused_volumes import unused_volumes
from tests.builders import CLUSTER_ID, IDENTITY, NOW, a_node, having, with_record, without
from tests.unit.plan.decide import block_reasons, decide, steps_of, with_state
from tests.unit.plan.in_place import CHOSEN, ID, SERVING, A, B, C, a_new_claim, failed, log, ran, restored
from tests.unit.plan.test_volumes_as_source import FENCED, RECREATED, inspected, kept, source_of
from tests.unit.status.test_recovery import a_good_backup
from tests.unit.status.write import status_of

NEWEST = {"volumes": {"clusterID": ID, "orNewer": {"storeName": "prod", "path": "shop/orders/uid"}}}
FIND = IDENTITY.restore_pod


def wal(member=A, unapplied=0):
    return RestoreReports(log=replace(log(2, 90).log, unapplied=unapplied, member_id=member, voters=(A, B, C)))


def stored(revision, cluster_id=ID):
    return RestoreReports(
        found=FoundBackup(
            "shop/orders/uid/b", created_at=timestamp(NOW), size=1, revision=revision, cluster_id=cluster_id
        )
    )


def selected(observed):
    return decide(observed).record.in_place.other.restore


def with_lost_node(*, local, exists=False, **fields):
    claim, node = replace(FENCED.claims[C], node_local=local), a_node("node-3", exists=exists, ready=False)
    waiting = inspected(having(without(FENCED, Kind.CLAIM, B), claim, node), reports={A: wal(), C: None})
    return inspected(waiting, **fields)


@pytest.mark.parametrize(
    "observed",
    [
        pytest.param(with_lost_node(local=False), id="a network disk of a deleted node"),
        pytest.param(with_lost_node(local=None), id="an unknown disk of a deleted node"),
        pytest.param(with_lost_node(local=False, exists=True, stoppedNodes=["node-3"]), id="a stopped node"),
        pytest.param(with_lost_node(local=True, exists=True), id="a local disk of a silent node"),
    ],
)
def test_a_disk_that_may_come_back_is_waited_for(observed):
    (blocker,) = decide(observed).blocked
    assert blocker.message.endswith(f"""--type=merge -p '{{"spec":{{"skipVolumes":["{C}"]}}}}'""")


@pytest.mark.parametrize("observed", [with_lost_node(local=True), with_lost_node(local=False, skipVolumes=[C])])
def test_a_skipped_volume_is_recorded_as_unread(observed):
    assert (selected(observed).volume.claim, selected(observed).unread) == (A, (C,))


@pytest.mark.parametrize(
    ("key", "values", "local"),
    [
        ("kubernetes.io/hostname", ["host"], True),
        ("topology.topolvm.io/node", ["node-1"], True),
        ("kubernetes.io/hostname", ["node-1", "node-2"], False),
        ("topology.kubernetes.io/zone", ["a"], False),
    ],
)
def test_a_volume_is_local_only_if_its_affinity_names_one_node(key, values, local):
    term = {"matchExpressions": [{"key": key, "operator": "In", "values": values}]}
    assert is_node_local({"spec": {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}}, "node-1") is local
    assert not is_node_local({"spec": {}}, "node-1")


def test_an_unread_volume_is_marked_and_its_deletion_is_never_advised():
    restore = replace(CHOSEN, phase=RestorePhase.COMPLETE, unread=("new",))
    after = with_record(SERVING, restore=restore, former_clusters=(Replaced(7, "u", "3.6.18", 1),))
    steps = decide(kept(after, "uid", "7", ("old", "new"))).steps
    assert [each.name for each in steps if UNREAD in each.patch["metadata"].get("annotations", {})] == ["new"]
    released = kept(after, "uid.7", "7", ("old", "new"))
    claim = released.kept_claims["new"]
    released.kept_claims["new"] = replace(claim, meta=replace(claim.meta, annotations={UNREAD: "true"}))
    assert unused_volumes(released).startswith("keep new")
    assert unused_volumes(released).endswith("delete pvc old")


def last_volume(observed=FENCED, unapplied=0, **fields):
    return inspected(without(observed, Kind.CLAIM, B, C), NEWEST, reports={A: wal(unapplied=unapplied)}, **fields)


@pytest.mark.parametrize(
    ("report", "path"),
    [(stored(601), "shop/orders/uid/b"), (stored(600), f"claim {A}"), (failed("NotFound"), f"claim {A}")],
)
def test_the_newer_one_of_the_volume_and_the_store_is_restored(report, path):
    assert selected(ran(last_volume(), FIND, report)).path == path


def test_a_store_that_does_not_answer_is_not_empty():
    (blocker,) = decide(ran(last_volume(), FIND, failed("StoreUnavailable"))).blocked
    assert '{"spec":{"skipStore":true}}' in blocker.message
    assert source_of(last_volume(skipStore=True)) == (A, False)


def test_a_majority_does_not_wait_for_the_store():
    assert source_of(inspected(FENCED, NEWEST, reports={A: wal(), B: wal(B)})) == (B, True)


def test_the_store_is_not_preferred_for_writes_that_a_user_has_given_up():
    accepted = with_record(FENCED, rollback=Rollback(900, C, 500, NOW, accepted_at=NOW))
    replaced = with_record(FENCED, former_clusters=(Replaced(7, "u", "3.6.18", 1),))
    assert source_of(ran(last_volume(accepted), FIND, stored(901))) == (A, False)
    assert source_of(ran(last_volume(replaced), FIND, stored(800, "7"))) == (A, False)


@pytest.mark.parametrize(("replayed", "reasons"), [(601, ["NoUsableVolume"]), (602, [])])
def test_a_wal_that_may_have_more_than_the_store_has_to_prove_it(replayed, reasons):
    observed = ran(last_volume(unapplied=5), FIND, stored(602))
    observed = with_record(observed, in_place=decide(observed).record.in_place)
    first = observed.cluster.record.in_place.other.voters[0]
    observed = having(replace(observed, volume_pods={}, restore_pods={}), a_new_claim(first))
    assert block_reasons(decide(ran(observed, first, restored(replayed)))) == reasons


@pytest.mark.parametrize(("days", "revision", "proved"), [(0, 600, True), (0, 601, False), (2, 600, False)])
def test_a_deleted_cluster_is_complete_only_on_the_claims_that_the_operator_saw(days, revision, proved):
    seen = KnownRevision(A, revision, NOW - timedelta(days=days), CLUSTER_ID)
    assert source_of(inspected(replace(RECREATED, last_seen=seen), reports={A: wal(), B: wal(B)})) == (B, proved)


def test_volumes_of_two_deleted_clusters_are_not_ranked():
    recovery = status_of(kept(RECREATED, "later", "b", (C,), age=0))["recovery"]
    assert ("recommended" in recovery, recovery["diverged"][0]["clusterID"]) == (False, ID)


def test_no_member_starts_on_volumes_that_may_be_copies():
    plan = decide(with_record(FENCED, copied=True))
    assert (plan.steps, block_reasons(plan)) == ((), ["StatusLost"])
    assert steps_of(decide(with_record(SERVING, copied=True))) == {f"patch Pod {name}" for name in (A, B, C)}


def test_a_lost_member_list_does_not_change_what_the_claims_say():
    assert decide(with_record(with_state(FENCED, C, "MayBeNewer", 500), voters=())).steps == ()


def test_a_majority_that_is_older_than_a_backup_proves_nothing():
    observed = replace(without(FENCED, Kind.CLAIM, C), backups=(a_good_backup("b", 700),))
    assert selected(ran(inspected(observed, NEWEST, reports={A: wal(), B: wal(B)}), FIND, stored(700))).revision == 700


def test_a_claim_that_gets_its_volume_only_with_a_pod_is_read():
    assert f"create Pod {C}" in steps_of(decide(inspected(having(FENCED, replace(FENCED.claims[C], bound=False)))))


def test_a_recreated_cluster_is_not_offered_the_backup_that_a_rollback_has_discarded():
    backups = a_good_backup("discarded", 900), a_good_backup("current", 50, after_rollback=timestamp(NOW))
    assert "/current" in status_of(replace(RECREATED, earlier_backups=backups))["recovery"]["fromBackup"]
