"""Provisions the second member's volume while the first one is restored, because clients wait for both members.

The restore never waits for it. If the volume doesn't exist in time, the member's own Pod provisions it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.observation import Unknown
from etcd_operator.plan.model import Create
from etcd_operator.resources.claim import member_claim
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER_ID, CREATED_FOR
from etcd_operator.resources.placement import has_own_topology
from etcd_operator.resources.provision_pod import provision_pod, provision_pod_name

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.plan.state import ClusterState


def provision_second(new: ClusterState) -> Iterator[Create]:
    """Yield the next step, once the first member has a node. Its own volumes then have their share of any quota."""
    observed, record = new.observed, new.record
    if not (record.restoring and record.joining) or isinstance(observed.nodes, Unknown) or has_own_topology(new.spec):
        return
    node = observed.nodes.get(_node_of(new, record.voters[0]) or "")
    if node is None or len(observed.nodes) == 1:
        return
    member = record.joining[0]
    claim, name = observed.claims.get(member), provision_pod_name(member)
    if claim is None:
        if not _has_leftovers(new):
            body = member_claim(new.identity, member, new.spec.storage)
            yield Create(Kind.CLAIM, member, body, f"the data of {member}", optional=True)
    elif not (claim.bound or claim.lost or claim.meta.deleting or name in observed.restore_pods):
        has_zones = any(each.zone != node.zone for each in observed.nodes.values())
        body = provision_pod(new.identity, new.spec, member, node=node.name, zone=node.zone if has_zones else "")
        yield Create(Kind.POD, name, body, f"provisioning the volume of {member}", optional=True)


def _has_leftovers(new: ClusterState) -> bool:
    """Return whether an earlier attempt has left claims. More of them could use up a quota."""
    others = (claim.meta for name, claim in new.observed.claims.items() if name not in new.record.all_members)
    return any(CREATED_FOR in each.annotations and CLUSTER_ID not in each.labels for each in others)


def _node_of(new: ClusterState, first: str) -> str | None:
    """Return the node that the scheduler has chosen for the restore. The claim shows it earlier than the Pod."""
    pod, claim = new.observed.restore_pods.get(first), new.observed.claims.get(first)
    return None if pod is None or claim is None or pod.ended is not None else pod.node or claim.node
