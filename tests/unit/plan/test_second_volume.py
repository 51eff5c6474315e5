"""The second member of a restore in place gets its volume before the outage, and apart from the first one."""

from dataclasses import replace

import pytest

from etcd_operator.observation import Cause, Problem, Unknown
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CREATED_FOR
from tests.builders import a_member_secret, a_node, a_pod, a_service, having, with_spec, without
from tests.unit.plan.decide import created_body, decide, steps_of
from tests.unit.plan.in_place import (
    FIRST,
    PREPARED,
    SECOND,
    SELECTED,
    SERVING,
    a_new_claim,
    in_phase,
    phase_of,
    ran,
    starting,
)
from tests.unit.plan.rotating import annotated

POD, ZONE = f"{SECOND}-volume", "topology.kubernetes.io/zone"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
OTHER_NODE = [{"key": "metadata.name", "operator": "NotIn", "values": ["node-1"]}]


def unbound(member):
    return replace(a_new_claim(member), bound=False)


def downloading(observed=SERVING, node="node-1"):
    return ran(in_phase(observed, "Preparing", SELECTED), FIRST, node=node)


def terms(observed):
    body = created_body(decide(having(downloading(observed), unbound(SECOND))), "Pod", POD)
    assert not any(each.get("volumeMounts") for each in body["spec"]["containers"])
    return body["spec"]["affinity"]["nodeAffinity"][REQUIRED]["nodeSelectorTerms"]


def test_the_claim_names_its_restore():
    body = created_body(decide(downloading()), "PersistentVolumeClaim", SECOND)
    assert body["metadata"]["annotations"][CREATED_FOR] == "undo"


@pytest.mark.parametrize(("zones", "excluded"), [("aaa", []), ("abc", ["a"]), (("a", "", ""), ["a"])])
def test_it_avoids_the_node_and_the_zone_of_the_first_member(zones, excluded):
    observed = having(SERVING, *(a_node(f"node-{n}", zone=zone) for n, zone in enumerate(zones, start=1)))
    expressions = [{"key": ZONE, "operator": "NotIn", "values": [each]} for each in excluded]
    assert terms(observed) == [{"matchFields": OTHER_NODE, "matchExpressions": expressions}]


def test_each_term_of_the_users_node_affinity_is_kept():
    own = [{"matchExpressions": [{"key": key, "operator": "Exists"}]} for key in ("ssd", "nvme")]
    observed = with_spec(SERVING, pod={"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [*own, {}]}}}})
    assert terms(observed) == [{**each, "matchFields": OTHER_NODE} for each in own]


@pytest.mark.parametrize(
    "observed",
    [
        downloading(node=None),
        downloading(replace(SERVING, nodes=Unknown("forbidden"))),
        downloading(replace(SERVING, nodes={"node-1": a_node()})),
        downloading(with_spec(SERVING, pod={"affinity": {"podAntiAffinity": {REQUIRED: [{"topologyKey": "rack"}]}}})),
        having(downloading(), a_new_claim(SECOND)),
        having(downloading(), annotated(a_new_claim("orders-zzzzz"), {CREATED_FOR: "cancelled"})),
    ],
    ids=["the first has no node", "unreadable nodes", "one node", "spread over racks", "bound", "an earlier attempt"],
)
def test_nothing_is_created(observed):
    assert [step for step in steps_of(decide(observed)) if SECOND in step] == []


def test_a_pod_without_a_node_neither_blocks_nor_delays_the_restore():
    observed = ran(having(downloading(), unbound(SECOND)), POD, problem=Problem(Cause.UNSCHEDULABLE, "no room"))
    assert (decide(observed).steps, decide(observed).blocked) == ((), ())
    assert phase_of(decide(in_phase(observed, "Preparing", PREPARED))) == "Stopping"


def test_a_member_without_a_volume_gets_its_pod_after_those_with_one():
    third = "orders-zzzzz"
    objects = (each for name in (FIRST, SECOND, third) for each in (a_member_secret(name, ""), a_service(name)))
    observed = having(
        starting(new=replace(PREPARED, joining=(SECOND, third))), *objects, a_new_claim(SECOND), unbound(third)
    )
    observed = having(observed, a_pod(FIRST), a_pod(SECOND))
    assert f"create Pod {third}" in steps_of(decide(observed))
    assert f"create Pod {third}" not in steps_of(decide(without(observed, Kind.POD, SECOND)))
