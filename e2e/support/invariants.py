"""What must be true of a cluster, whatever happened to it."""

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kind
from e2e.support.waiting import eventually
from etcd_operator.resources.names import Identity


def has_exactly(cluster: EtcdCluster, size: int) -> None:
    """Check that the cluster has exactly `size` members, with one object of each kind, and no other objects.

    Waits until the objects of removed members are deleted. etcd's member list must match the status, and all members
    must report the cluster ID in the status.
    """
    members = set(cluster.members())
    assert len(members) == size, f"expected {size} members, {len(members)} are recorded"
    eventually(lambda: _has_no_other_objects(cluster, members))
    recorded_id = int(cluster.status()["clusterID"], 16)
    with cluster.etcd() as etcd:
        listed = {member.name for member in etcd.member_list().members}
        reported = {member: status.cluster_id for member, status in eventually(etcd.statuses).items()}
    assert listed == members, f"etcd lists {sorted(listed)}, the status has {sorted(members)}"
    assert reported == dict.fromkeys(members, recorded_id), f"cluster IDs are {reported}, the status has {recorded_id}"


def all_members_have_the_same_data(cluster: EtcdCluster) -> None:
    """Write a key, then check that all members have the same data up to its revision."""
    with cluster.etcd() as etcd:
        revision = etcd.put("written", "last")
        assert {etcd.get("written", member=member) for member in etcd.members()} == {"last"}
        hashes = {member: etcd.hash_kv(member, revision) for member in etcd.members()}
    assert len(set(hashes.values())) == 1, f"members differ: {hashes}"


def _has_no_other_objects(cluster: EtcdCluster, members: set[str]) -> None:
    identity = Identity(cluster.name, cluster.namespace, cluster.uid())
    shared = {
        identity.client_secret,
        identity.operator_secret,
        identity.peer_ca_secret,
        identity.client_ca_secret,
    }
    wanted = {
        Kind.POD: members,
        Kind.CLAIM: members,
        Kind.SERVICE: {*members, identity.client_service},
        Kind.SECRET: {*members, *shared},
        Kind.BUDGET: {identity.disruption_budget},
    }
    for kind, names in wanted.items():
        found = {body["metadata"]["name"] for body in cluster.owned(kind)}
        assert found == names, (
            f"{kind.value.plural}: unexpected {sorted(found - names)}, missing {sorted(names - found)}"
        )
    (budget,) = cluster.owned(Kind.BUDGET)
    needed = len(members) // 2 + 1
    assert budget["spec"]["minAvailable"] == needed, f"minAvailable is {budget['spec']['minAvailable']}, not {needed}"
