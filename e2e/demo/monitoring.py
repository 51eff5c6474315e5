"""Installs the monitoring stack, and kills a member of the demo's cluster."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json
from e2e.support.receiver import Receiver
from e2e.support.stack import Stack

ALERT = "EtcdMemberDown"


def values(receiver: Receiver) -> Json:
    """Return the values of the chart."""
    return {"receivers": [receiver.value], "alerts": {"for": {ALERT: "15s"}}}


def install(orders: EtcdCluster, receiver: Receiver) -> tuple[Stack, float]:
    """Install the stack. Return it with the seconds until Prometheus has scraped all members."""
    began = time.monotonic()
    stack = Stack(orders.kube, orders.namespace).install(**values(receiver))
    stack.scrapes(orders.namespace, orders.name)
    return stack, time.monotonic() - began


@contextmanager
def member_killed(orders: EtcdCluster) -> Iterator[dict[str, str]]:
    """Kill a follower, and keep its node cordoned during the block. Yield the output of each command."""
    member = min(set(orders.members()) - {orders.status()["leader"]})
    node = orders.pod(member)["spec"]["nodeName"]
    commands = (("cordon", node), ("delete", "pod", member, "--now"))
    option = f"--namespace={orders.namespace}"
    try:
        yield {f"kubectl {' '.join(command)}": orders.kube.kubectl(*command, option).strip() for command in commands}
    finally:
        orders.kube.kubectl("uncordon", node)


def wait_for_alert(receiver: Receiver) -> str:
    """Wait until the receiver has the alert, and describe it."""
    began = time.monotonic()
    alert = receiver.gets(ALERT)
    return (
        f"After {time.monotonic() - began:.0f} s, the receiver gets {ALERT} ({alert['labels']['severity']}):\n"
        f"    {alert['annotations']['summary']}\n    {alert['annotations']['runbook']}"
    )
