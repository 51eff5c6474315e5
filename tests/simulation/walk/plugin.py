"""`kubectl etcd recover` in the simulation: the plugin's own decisions, with the simulated objects and members."""

from dataclasses import dataclass

from etcd_operator.etcd.versions import running_version
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import ACCEPT_ROLLBACK
from kubectl_etcd.cluster import orphans
from kubectl_etcd.commands import backups, recover_plan
from kubectl_etcd.commands.recover import _listed
from kubectl_etcd.commands.restore_sources import Wanted
from tests.simulation.auth_invariants import store_of
from tests.simulation.kubernetes import ApiServer
from tests.simulation.scenario import NAMESPACE
from tests.simulation.walk import requests

_KINDS = {kind.value.plural: kind for kind in Kind}


@dataclass(frozen=True, slots=True)
class _Kube:
    server: ApiServer

    def list(self, resource, namespace, **selectors):
        return self.server.list(_KINDS[resource], namespace, **selectors)

    def patch(self, resource, target, patch):
        plural, _, part = resource.partition("/")
        self.server.patch(_KINDS[plural], NAMESPACE, target["metadata"]["name"], patch, status=bool(part))


def examine(world):
    """Return what the command finds. Raises PluginError."""
    kube = _Kube(world.server)
    objects = orphans.read(kube, world.cluster)
    return recover_plan.examine(objects, _quorum(world, objects), backups.read(kube, world.cluster), world.server.now)


def _quorum(world, objects):
    """The plugin asks through the API server, so it doesn't reach a node that is cut off."""
    reached = (it for it in objects.of_members("pods").values() if it["spec"].get("nodeName") not in world.nodes.silent)
    etcd, pods = world.etcd, {pod["metadata"]["uid"] for pod in reached}
    running = [one for one in etcd.processes.values() if one.pod in pods]
    leader = next((etcd.leader_of(one) for one in running if etcd.reads_ok(one) and not one.learns), None)
    if leader is None:
        return None
    members = [
        {"ID": each.id, "name": each.name, "peerURLs": each.peer_urls, "isLearner": each.is_learner}
        for each in leader.data.log.members
    ]
    version = str(min(running_version(one.version) for one in running))
    listed = _listed({"header": {"cluster_id": leader.data.cluster_id}, "members": members}, objects, version)
    revisions = {one.member: one.data.log.revision for one in running}
    return listed._replace(revisions=revisions, has_auth=store_of(world).enabled)


def recover(cluster, source=None, **flags):
    """Run the command, and return what it has decided. Raises PluginError."""
    world, kube = cluster.world, _Kube(cluster.world.server)
    recovery = recover_plan.decide(examine(world), Wanted(source, **flags), world.server.list(Kind.USER))
    world.tell(f"* recovers from {recovery.source.spec if recovery.source else 'the members'}: {recovery.loss}")
    for stage in recovery.stages:
        for change in stage:
            kube.patch(*change)
    if recovery.source is not None:
        cluster.losses.promise(requests.apply_restore(cluster, recovery.source.spec), recovery.loss.to_json())
    else:
        cluster.losses.check_kept(cluster, recovery.loss.to_json())
        if accepted := world.record.accepted_rollback:  # the user has confirmed that loss
            requests.annotate(cluster, ACCEPT_ROLLBACK, accepted)
    kube.patch(*recovery.resume)
    world.unchanged_ticks = 0
    return recovery
