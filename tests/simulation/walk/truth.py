"""What is really on the volumes and in the Service, whatever the operator believes."""

from dataclasses import dataclass

from etcd_operator.api.restore import FINAL_PHASES
from etcd_operator.etcd.errors import hex_id
from etcd_operator.observe.parse import SELECTED_NODE
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import SERVING
from tests.simulation.databases import Database
from tests.simulation.lineage import Writes, writes_in
from tests.simulation.restore_pods import readable


@dataclass(frozen=True, slots=True)
class Volume:
    """A volume with a log that can be read. `uid` is that of its claim."""

    uid: str
    cluster_id: str
    node: str | None
    is_damaged: bool
    writes: Writes


def volumes(world, cluster_id=None):
    """Return the volumes with data of one cluster, or of all, by the names of claims that aren't deleted."""
    found = {}
    for claim in world.server.list(Kind.CLAIM):
        about = claim["metadata"]
        data = readable(world.etcd, about["uid"])
        if data is not None and "deletionTimestamp" not in about and cluster_id in (None, hex_id(data.cluster_id)):
            flaw = world.etcd.databases.get(about["uid"], Database()).flaw
            node = about["annotations"].get(SELECTED_NODE)
            found[about["name"]] = Volume(about["uid"], hex_id(data.cluster_id), node, bool(flaw), writes_in(data))
    return found


def running(world):
    """Return the processes of the recorded voters, in the order of the record."""
    by_member = {process.member: process for process in world.etcd.processes.values()}
    return [by_member[name] for name in world.members if name in by_member]


def damaged(world):
    """Return the members that run on damaged data."""
    return [process.member for process in world.etcd.processes.values() if world.etcd.database(process).flaw]


def with_clients(world):
    """Return the members that the client Service selects."""
    return [pod["metadata"]["name"] for pod in world.server.list(Kind.POD) if SERVING in pod["metadata"]["labels"]]


def seen_revision(world):
    """Return the highest revision that members of the cluster in charge have reported to the operator."""
    return world.reported.get(int(world.lineage.cluster_id or "0", 16), 0)


def open_restores(world):
    """Return the EtcdRestores that haven't ended."""
    return [body for body in world.server.list(Kind.RESTORE) if body.get("status", {}).get("phase") not in FINAL_PHASES]
