"""The reconciler takes over a cluster of format 1, and writes both formats for it."""

import json
from copy import deepcopy
from itertools import count
from pathlib import Path

import pytest

from etcd_operator.format1.cluster import ROLE, VOTER
from etcd_operator.format1.read import DISMISSED, MADE_FROM
from etcd_operator.kube.errors import Unreachable
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER_ID, INSTANCE, SERVING
from etcd_operator.resources.settings import APPLIED_SETTINGS
from tests.builders import a_member, a_member_list
from tests.releases.interface import leaves
from tests.unit.runtime.test_reconcile import Harness

OLD_STATUS = Path(__file__).with_name("status_of_format1.json")
"""What the reconciler of 35b41e2 saves for the stable cluster of the same fakes."""

LONG_AGO = "2026-01-01T00:00:00Z"


async def a_new_cluster():
    stand = Harness()
    await stand.settled()
    stand.start_members()
    await stand.settled()
    return stand


async def an_old_cluster():
    """Return a stable cluster whose objects have the names of format 1, and a reconciler that hasn't seen it."""
    stand = await a_new_cluster()
    for (kind, _, _), body in stand.kube.objects.items():
        about = body["metadata"]
        if kind in {Kind.POD, Kind.CLAIM, Kind.SERVICE, Kind.SECRET, Kind.BUDGET}:
            about["labels"][INSTANCE] = "orders"
            about["labels"].pop(CLUSTER_ID, None)
        if kind is Kind.POD:
            text = about["annotations"].pop(APPLIED_SETTINGS)
            about["annotations"][MADE_FROM] = text.replace("IntervalMs", "Ms").replace("TimeoutMs", "Ms")
    for labels in (*pod_labels(stand), *selectors(stand)):
        del labels[SERVING]
        labels[ROLE] = VOTER
    status = json.loads(OLD_STATUS.read_text().replace("3.6.16", cluster(stand)["spec"]["version"]))
    status |= {"clusterID": stand.status["clusterID"], "members": []}
    status["membership"]["members"] = list(stand.members)
    for condition in status["conditions"]:
        condition["lastTransitionTime"] = LONG_AGO
    cluster(stand)["status"] = status
    cluster(stand)["spec"]["storage"] |= {"onDelete": "Retain", "onScaleIn": "Retain"}
    stand.restart()
    stand.kube.calls.clear()
    return stand


def cluster(stand):
    return stand.kube.objects[Kind.CLUSTER, "shop", "orders"]


def labels_of(stand, kind):
    return [stand.kube.objects[kind, "shop", name]["metadata"]["labels"] for name in sorted(stand.kube.named(kind))]


def pod_labels(stand):
    return labels_of(stand, Kind.POD)


def selectors(stand):
    service, budget = (stand.kube.objects[kind, "shop", "orders"]["spec"] for kind in (Kind.SERVICE, Kind.BUDGET))
    return service["selector"], budget["selector"]["matchLabels"]


def selected(stand):
    """Return how many Pods the client Service and the budget select."""
    return [sum(each.items() <= labels.items() for labels in pod_labels(stand)) for each in selectors(stand)]


def condition(stand, kind):
    return next(each for each in stand.status["conditions"] if each["type"] == kind)


def fields(status):
    return {path for path, _ in leaves(status)}


async def take_over(stand, *, crash_before):
    """Reconcile until nothing changes, with a crash before one write. Return whether there were that many."""
    writes, first = count(), deepcopy(selectors(stand))

    async def before(verb, _kind, _name):
        assert (selected(stand), selectors(stand)) == ([3, 3], first)
        if verb not in {"get", "list"} and next(writes) == crash_before:
            stand.kube.faults[None, None, None] = Unreachable("the process has ended")

    stand.kube.before = before
    while not stand.kube.faults:
        done = len(stand.kube.writes)
        await stand.reconcile(1)
        if len(stand.kube.writes) == done:
            return False
    stand.kube.faults.clear()
    stand.restart()
    await stand.settled()
    return True


async def test_the_cluster_keeps_its_pods_and_endpoints_with_a_crash_before_any_write():
    for number in count():
        stand = await an_old_cluster()
        crashed = await take_over(stand, crash_before=number)
        assert (stand.status["phase"], stand.status["plan"]["action"]) == ("Running", "Stable")
        assert {call[:2] for call in stand.kube.writes if call[1] != "Event"} == {
            ("patch status", "EtcdCluster"),
            ("patch", "Pod"),
            ("patch", "PersistentVolumeClaim"),
        }
        assert [(labels[ROLE], labels[SERVING]) for labels in pod_labels(stand)] == [(VOTER, "true")] * 3
        assert all(CLUSTER_ID in labels and INSTANCE not in labels for labels in labels_of(stand, Kind.CLAIM))
        if not crashed:
            break
    assert number > 6


async def test_the_status_keeps_its_fields_and_the_times_of_its_conditions():
    stand = await an_old_cluster()
    for name in stand.kube.named(Kind.CLAIM):
        stand.kube.objects[Kind.CLAIM, "shop", name]["status"] = {"capacity": {"storage": "8Gi"}}
    before = deepcopy(stand.status)
    await stand.settled()
    assert fields(before) - fields(stand.status) <= {".members", ".membership.oldestLog"}
    assert stand.status["membership"]["members"] == stand.status["membership"]["voters"]
    assert "etcd.heartbeatMs" in [each["setting"] for each in stand.status["tuning"]]
    for old in before["conditions"]:
        if old["type"] in {"Quorate", "NodeRepair"}:
            kept = condition(stand, old["type"])
            assert [kept[key] == old[key] for key in ("status", "reason", "lastTransitionTime")] == [True] * 3
    assert condition(stand, "HasQuorum")["lastTransitionTime"] == LONG_AGO


async def test_the_last_known_revision_survives_an_upgrade_without_a_quorum():
    stand = await an_old_cluster()
    first = stand.status["membership"]["members"][0]
    known = {"revision": 900, "at": LONG_AGO}
    stand.status.update(lastSeen={**known, "member": first}, members=[{"name": first, "lastSeen": known}])
    stand.etcd.lists, stand.etcd.statuses = {}, {}
    await stand.settled()
    assert stand.status["lastKnownRevision"] == stand.status["lastSeen"] == {**known, "member": first}
    assert stand.status["members"][0]["lastKnownRevision"] == stand.status["members"][0]["lastSeen"] == known
    assert condition(stand, "Quorate")["reason"] == "CannotAsk"


@pytest.mark.parametrize("saved", ["removing", "left"])
async def test_on_scale_in_retain_keeps_the_volume_of_a_member_that_was_being_removed(saved):
    stand = await an_old_cluster()
    *staying, leaving = stand.status["membership"]["members"]
    cluster(stand)["spec"]["replicas"] = 1
    stand.kube.objects[Kind.CLAIM, "shop", leaving]["status"] = {"phase": "Bound"}
    stand.status["membership"].update(
        {"removing": {"member": leaving, "cause": "ScaleIn", "reason": "too many"}}
        if saved == "removing"
        else {"members": staying, "left": [{"member": leaving, "keepClaim": True}]}
    )
    stand.etcd.lists = dict.fromkeys(staying, a_member_list(*map(a_member, staying)))
    await stand.reconcile(1)
    assert stand.status["membership"]["left"] == [{"member": leaving, "keepClaim": True}]
    await stand.reconcile(8)
    assert leaving not in stand.kube.named(Kind.POD) | stand.kube.named(Kind.SECRET)
    assert leaving in stand.kube.named(Kind.CLAIM)


async def test_a_member_loses_both_labels_in_one_write_before_it_restarts():
    stand = await an_old_cluster()
    cluster(stand)["spec"]["etcd"]["heartbeatMs"] = 150
    await stand.reconcile(1)
    (stopped,) = (name for name in stand.members if DISMISSED in stand.pod(name)["metadata"]["annotations"])
    assert not {ROLE, SERVING} & stand.pod(stopped)["metadata"]["labels"].keys()
    assert [call for call in stand.kube.writes if call[2] == stopped and call[1] == "Pod"] == [
        ("patch", "Pod", stopped)
    ]
    assert selected(stand) == [2, 2]


async def test_a_recreated_pod_gets_the_old_labels_and_todays_annotation():
    stand = await an_old_cluster()
    await stand.settled()
    member = stand.members[0]
    del stand.kube.objects[Kind.POD, "shop", member]
    await stand.reconcile(1)
    about = stand.pod(member)["metadata"]
    assert (about["labels"][INSTANCE], ROLE in about["labels"]) == ("orders", False)
    assert json.loads(about["annotations"][APPLIED_SETTINGS])
    stand.start_members()
    await stand.settled()
    assert selected(stand) == [3, 3]


async def test_a_pod_that_an_old_operator_took_out_of_the_service_stays_out():
    stand = await an_old_cluster()
    await stand.settled()
    labels = pod_labels(stand)[0]
    del labels[ROLE]
    stand.etcd.lists, stand.etcd.statuses = {}, {}
    await stand.settled()
    assert not {ROLE, SERVING} & pod_labels(stand)[0].keys()


async def test_a_deleted_service_selects_the_pods_again():
    stand = await an_old_cluster()
    del stand.kube.objects[Kind.SERVICE, "shop", "orders"]
    stand.etcd.lists, stand.etcd.statuses = {}, {}
    await stand.settled()
    assert selected(stand) == [3, 3]


async def test_the_selectors_stay_after_the_manifest_is_updated_and_the_conditions_are_lost():
    stand = await an_old_cluster()
    cluster(stand)["spec"] = Harness().kube.objects[Kind.CLUSTER, "shop", "orders"]["spec"]
    del stand.status["conditions"]
    assert not await take_over(stand, crash_before=-1)


async def test_a_paused_cluster_gets_no_labels():
    stand = await an_old_cluster()
    cluster(stand)["spec"]["paused"] = True
    await stand.settled()
    assert {call[1] for call in stand.kube.writes} <= {"EtcdCluster", "Event"}


async def test_a_new_cluster_has_nothing_of_format_1_until_it_uses_an_old_field():
    stand = await a_new_cluster()
    stored = json.dumps(list(stand.kube.objects.values()))
    assert [word for word in (ROLE, INSTANCE, "Quorate", "tuning") if word in stored] == []
    cluster(stand)["spec"]["storage"]["onDelete"] = "Retain"
    assert not await take_over(stand, crash_before=-1)
    del cluster(stand)["spec"]["storage"]["onDelete"]
    await stand.settled()
    assert condition(stand, "Quorate")["status"] == "True"
    assert [(labels[ROLE], labels[INSTANCE]) for labels in pod_labels(stand)] == [(VOTER, "orders")] * 3


async def test_all_objects_but_claims_get_the_instance_label():
    stand = Harness()
    cluster(stand)["spec"]["storage"]["onDelete"] = "Retain"
    await stand.settled()
    for kind in (Kind.POD, Kind.SERVICE, Kind.SECRET, Kind.BUDGET):
        assert {labels[INSTANCE] for labels in labels_of(stand, kind)} == {"orders"}
    assert ("patch", "PersistentVolumeClaim") not in {call[:2] for call in stand.kube.writes}
    assert [INSTANCE in labels for labels in labels_of(stand, Kind.CLAIM)] == [False] * 3
