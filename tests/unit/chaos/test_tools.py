"""A fault reaches its target although the status of a Pod lags behind."""

from unittest.mock import Mock

from e2e.chaos.faults import Fault, Kind, Target
from e2e.chaos.tools import Tools


def test_a_member_that_serves_before_kubernetes_reports_its_container_is_killed():
    statuses = (
        {},
        {"containerStatuses": [{"name": "etcd"}]},
        {"containerStatuses": [{"name": "etcd", "containerID": "containerd://new"}]},
    )
    pods = [{"metadata": {"name": "orders-a"}, "spec": {"nodeName": "one"}, "status": each} for each in statuses]
    cluster, target = Mock(), Mock(pod=Mock(side_effect=pods))
    Tools(cluster, Mock(), target, Mock()).do(Target(Fault(1, Kind.KILL, seconds=0, pause=0, pick=0), pod="orders-a"))
    ((node, command),) = (call.args for call in cluster.exec_on_node.call_args_list)
    assert (node, command[-2:]) == ("one", ["--signal=SIGKILL", "new"])
