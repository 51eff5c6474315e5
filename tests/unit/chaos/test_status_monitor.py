"""What a comparison reads from Kubernetes, and from members that respond quickly, late or never."""

import asyncio
import threading
from base64 import b64encode
from dataclasses import dataclass, field
from typing import cast

import pytest

from e2e.chaos.contradictions import Answer
from e2e.chaos.status_monitor import AT_ONCE, SILENT_AFTER, StatusComparer, answer, read_kubernetes
from e2e.support.kube import Json, Kind, Kube, KubeError
from etcd_operator.etcd.client import Endpoint, EtcdClient, MemberList, Status
from etcd_operator.etcd.errors import UnansweredError
from etcd_operator.observe.etcd import DEADLINE
from etcd_operator.resources.ownership import MEMBER, SERVING, TRUE
from tests.builders import MEMBERS, a_member, a_member_list, a_status
from tests.unit import virtual_time

ONE = a_member(MEMBERS[0])
AT = Endpoint(ONE.name, "10.0.0.1:2379", None)


@dataclass
class Slow:
    """A member that takes `seconds` for each response."""

    seconds: float

    async def _respond(self, within: float) -> None:
        await asyncio.sleep(min(self.seconds, within))
        if self.seconds > within:
            raise UnansweredError(ONE.name, "no answer before the deadline")

    async def status(self, _: Endpoint, *, within: float) -> Status:
        """Return the member's status."""
        await self._respond(within)
        return a_status(ONE, leader=ONE)

    async def member_list(self, _: Endpoint, *, within: float) -> MemberList:
        """Return the member list."""
        await self._respond(within)
        return a_member_list(ONE)

    async def check_health(self, _: Endpoint, *, within: float) -> None:
        """Serve a read."""
        await self._respond(within)


def asked(seconds: float) -> tuple[Answer, float]:
    """Return the answer of a member that takes `seconds` per response, and how long the question took."""

    async def ask() -> tuple[Answer, float]:
        return await answer(cast("EtcdClient", Slow(seconds)), AT, admitted=True), virtual_time.now()

    return virtual_time.run(ask())


def test_all_answers_of_a_fast_member_count() -> None:
    assert asked(0.5) == (Answer(a_status(ONE, leader=ONE), (ONE,), reads=True, admitted=True), 0.5)


def test_late_answers_do_not_count() -> None:
    assert asked(DEADLINE + 0.1)[0] == Answer(None, None, reads=None, admitted=True)


def test_a_member_counts_as_silent_only_after_the_operators_own_timeout() -> None:
    found, took = asked(60.0)
    assert found == Answer(None, None, reads=False, admitted=True)
    assert took == SILENT_AFTER > DEADLINE > AT_ONCE


def pod(name: str, *, role: str = TRUE, ready: str = "True", deleting: bool = False) -> Json:
    metadata: Json = {"name": name, "labels": {MEMBER: name, SERVING: role}}
    if deleting:
        metadata["deletionTimestamp"] = "2026-11-22T12:00:00Z"
    return {
        "metadata": metadata,
        "status": {"conditions": [{"type": "Ready", "status": ready}], "podIP": "10.0.0.1"},
    }


@dataclass
class Objects:
    """A Kubernetes with one EtcdCluster, or one that `fails`. `asked` is set when the EtcdCluster is read."""

    status: Json | None = None
    lease: Json | None = None
    pods: list[Json] = field(default_factory=list)
    fails: Exception | None = None
    asked: threading.Event = field(default_factory=threading.Event)

    def get(self, kind: Kind, _: str, name: str) -> Json:
        """Return the EtcdCluster, or the Secret for applications."""
        if kind is Kind.CLUSTER:
            self.asked.set()
            if self.fails is not None:
                raise self.fails
            assert name == "orders"
            return {} if self.status is None else {"status": self.status}
        assert (kind, name) == (Kind.SECRET, "orders-client")
        return {"data": {"endpoints": b64encode(b"http://orders.shop.svc:2379").decode()}}

    def find(self, kind: Kind, _: str, __: str) -> Json | None:
        """Return the operators' Lease."""
        assert kind is Kind.LEASE
        return None if self.lease is None else {"spec": self.lease}

    def list(self, kind: Kind, _: str, *, labels: str) -> list[Json]:
        """Return the Pods that have the selected role. All of them are members of the cluster."""
        assert kind is Kind.POD
        wanted = dict(each.split("=") for each in labels.split(",") if each.startswith(f"{SERVING}="))
        return [each for each in self.pods if wanted.items() <= each["metadata"]["labels"].items()]


def test_clients_reach_only_selected_and_ready_pods_that_are_not_being_deleted() -> None:
    pods = [pod("a"), pod("b", ready="False"), pod("c", role="learner"), pod("d", deleting=True)]
    state = read_kubernetes(cast("Kube", Objects(status={"clusterID": "1f"}, pods=pods)), "shop", "orders")
    assert state.admitted == {"a"}
    assert list(state.members) == ["a", "b", "c", "d"]
    assert {at.cluster_id for at in state.members.values()} == {0x1F}


@pytest.mark.parametrize("lease", [None, {}, {"holderIdentity": None, "renewTime": None}, {"holderIdentity": ""}])
def test_no_operator_is_active_without_a_lease_or_a_holder(lease: Json | None) -> None:
    state = read_kubernetes(cast("Kube", Objects(lease=lease)), "shop", "orders")
    assert (state.leader, state.renewal, state.status) == ("", "", {})


def test_the_holder_and_the_renewal_time_come_from_the_lease() -> None:
    lease = {"holderIdentity": "operator-1_a", "renewTime": "2026-11-22T12:00:00.000000Z"}
    state = read_kubernetes(cast("Kube", Objects(lease=lease)), "shop", "orders")
    assert (state.leader, state.renewal) == ("operator-1_a", "2026-11-22T12:00:00.000000Z")


def watched(kube: Objects) -> StatusComparer:
    """Return a closed comparer that has read from `kube` at least once."""
    with StatusComparer(cast("Kube", kube), "shop", "orders") as comparer:
        assert kube.asked.wait(10)
    return comparer


def test_the_status_of_a_cluster_without_pods_is_compared_too() -> None:
    status = {"conditions": [{"type": "HasQuorum", "status": "True"}]}
    lease = {"holderIdentity": "operator-1_a", "renewTime": "2026-11-22T12:00:00.000000Z"}
    first = watched(Objects(status=status, lease=lease)).comparisons()[0]
    assert first.contradictions == {"HasQuorum is True, but no member can reach a quorum"}
    assert (first.leader, first.renewal) == ("operator-1_a", "2026-11-22T12:00:00.000000Z")
    assert first.began <= first.found


def test_no_operator_is_known_to_be_active_while_the_api_server_does_not_respond() -> None:
    first = watched(Objects(fails=KubeError("silence"))).comparisons()[0]
    assert (first.leader, first.contradictions) == ("", frozenset())


def test_an_error_that_ended_the_witness_is_raised_by_comparisons() -> None:
    comparer = watched(Objects(fails=ValueError("no JSON")))
    with pytest.raises(ExceptionGroup) as ended:
        comparer.comparisons()
    assert ended.group_contains(ValueError, match="no JSON")
