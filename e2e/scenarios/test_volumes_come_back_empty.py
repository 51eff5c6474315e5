"""If a majority of the volumes comes back empty, the cluster stays down instead of losing acknowledged writes.

If these members started, two of three would form a quorum without the acknowledged writes. All three would form an
empty cluster with the same IDs (etcd-behavior.md#bootstrap-and-identity). test_repair.py covers a single empty volume.
"""

from dataclasses import dataclass
from enum import Enum

import pytest

from e2e.cluster import Cluster
from e2e.support.clusters import EtcdCluster
from e2e.support.damage import Volume
from e2e.support.etcd import CALL_TIMEOUT
from e2e.support.invariants import all_members_have_the_same_data
from e2e.support.kube import Json, Kind, Kube
from e2e.support.nodes import kill_sandbox, signal_container
from e2e.support.waiting import eventually, throughout
from etcd_operator.etcd.errors import EtcdError
from etcd_operator.resources.pod import ETCD_CONTAINER, START_CHECK_CONTAINER
from etcd_operator.startcheck.check import ExitCode

WATCHED = 8.0
"""Seconds for which members with emptied volumes must stay down after each attempt to restart them."""

KEYS = [f"order/{number}" for number in range(50)]


class RestartMethod(Enum):
    """How a member's processes are restarted."""

    IN_PLACE = "container restarted in place"
    SANDBOX = "Pod sandbox restarted on its node"
    REPLACED = "Pod deleted and recreated"


EVERY_WAY = (RestartMethod.IN_PLACE, RestartMethod.SANDBOX, RestartMethod.REPLACED)


@dataclass(frozen=True, slots=True)
class Loss:
    """Empties the volumes of `victims`, and restarts these members in several ways."""

    cluster: Cluster
    kube: Kube
    orders: EtcdCluster
    victims: tuple[str, ...]

    def empty(self) -> None:
        """Empty the volumes. Pause etcd first, so that it doesn't write what it still has in memory."""
        for victim in self.victims:
            signal_container(self.cluster, self.orders.pod(victim), ETCD_CONTAINER, "SIGSTOP")
        for victim in self.victims:
            Volume.of(self.cluster, self.kube, self.orders.claim(victim)).empty()

    def start_again(self, way: RestartMethod) -> None:
        """Restart the victims, and wait until each attempt has failed."""
        before = [self.orders.pod(victim) for victim in self.victims]
        for pod in before:
            match way:
                case RestartMethod.IN_PLACE:
                    signal_container(self.cluster, pod, ETCD_CONTAINER, "SIGKILL")
                case RestartMethod.SANDBOX:
                    kill_sandbox(self.cluster, pod)
                case RestartMethod.REPLACED:
                    self.kube.delete(Kind.POD, self.orders.namespace, pod["metadata"]["name"], grace_seconds=1)

        def all_failed() -> None:
            for pod in before:
                self._failed(pod, way)

        eventually(all_failed)

    def _failed(self, before: Json, way: RestartMethod) -> None:
        """Check that the start check has rejected the restart of this member. `before` is its previous Pod."""
        pod = self.orders.pod(before["metadata"]["name"])
        replaced = pod["metadata"]["uid"] != before["metadata"]["uid"]
        # After a rejected restart in place, the operator may recreate the Pod to check the volume.
        assert replaced or way is not RestartMethod.REPLACED, "the Pod is still the same"
        assert not replaced or way is not RestartMethod.SANDBOX, "the Pod was recreated"
        check = _container(pod, "initContainerStatuses", START_CHECK_CONTAINER)
        ended = check["state"].get("terminated") or check["lastState"]["terminated"]
        assert ended["exitCode"] == ExitCode.DATA_LOST, f"the start check ended with another result: {ended}"


@pytest.mark.repeated(
    ("lost", "ways"),
    [(lost, ways) for ways in (EVERY_WAY, *((way,) for way in RestartMethod)) for lost in (2, 3)],
    few=[(lost, EVERY_WAY) for lost in (2, 3)],
)
def test_members_with_emptied_volumes_stay_down_and_the_status_says_why(
    orders: EtcdCluster, cluster: Cluster, kube: Kube, lost: int, ways: tuple[RestartMethod, ...]
) -> None:
    """A cluster that lost all its data must neither report `Available` nor start again on empty volumes."""
    orders.apply().becomes_healthy()
    cluster_id = orders.status()["clusterID"]
    with orders.etcd() as etcd:
        for key in KEYS:
            etcd.put(key, key)
        leader = etcd.leader()
    all_members_have_the_same_data(orders)
    # The leader first, because its loss is the worst case.
    leader_first = sorted(orders.members(), key=lambda member: (member != leader, member))
    victims, survivors = tuple(leader_first[:lost]), leader_first[lost:]

    def the_status_has_the_reason() -> None:
        blocked = orders.status()["plan"]["blocked"]
        of_data = [block for block in blocked if block["reason"] == "DataLost"]
        reported = {block["action"].removeprefix("start ") for block in of_data}
        assert reported == set(victims), f"{victims} have lost their data, reported is {blocked}"
        assert all("The member can't rejoin" in block["message"] for block in of_data), blocked

    def they_stay_down() -> None:
        with orders.etcd() as etcd:
            for victim in set(victims) & set(etcd.members()):
                with pytest.raises(EtcdError):
                    etcd.status(victim)
            for survivor in survivors:
                assert [etcd.get(key, member=survivor, serializable=True) for key in KEYS] == KEYS
        assert orders.status()["clusterID"] == cluster_id
        assert sorted(orders.members()) == sorted(leader_first)
        assert len(orders.claims()) == 3

    loss = Loss(cluster, kube, orders, victims)
    loss.empty()
    for way in ways:
        loss.start_again(way)
        eventually(the_status_has_the_reason)
        orders.becomes_blocked("NoQuorum", "recovery options")
        throughout(they_stay_down, seconds=WATCHED, every=1)
    reports_no_quorum_and_accepts_no_writes(orders, survivors)


def reports_no_quorum_and_accepts_no_writes(orders: EtcdCluster, survivors: list[str]) -> None:
    """Check that the survivors accept no writes, and that the status reports the lost quorum."""
    orders.becomes("HasQuorum", "False", reason="NoQuorum")
    orders.becomes("Available", "False", reason="NoQuorum")
    with orders.etcd() as etcd:
        for survivor in survivors:
            with pytest.raises(EtcdError):
                etcd.put("after", "the loss", member=survivor, within=CALL_TIMEOUT)


def _container(pod: Json, group: str, name: str) -> Json:
    found: Json = next(status for status in pod["status"][group] if status["name"] == name)
    return found
