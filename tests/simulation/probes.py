"""What the operator's watches report, and what only its routine reconciles see."""

from dataclasses import dataclass
from datetime import datetime

from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import CLUSTER
from etcd_operator.runtime.watches import WATCHED, is_unfinished, node_state
from tests.simulation.auth_store import store_in

_WITH_LABEL = {kind for kind in Kind if (kind.value.api_version.rpartition("/")[0], kind.value.plural) in WATCHED}
_ALWAYS = {Kind.CLUSTER, Kind.RESTORE, Kind.USER}
_READ = {Kind.SECRET, Kind.CLAIM, Kind.STORE, Kind.BACKUP, Kind.POLICY, Kind.STORAGE_CLASS, Kind.NODE}


@dataclass(frozen=True, slots=True)
class Probing:
    """The operator only probes until its monotonic clock shows `until`, or `watched` changes.

    Neither a watch nor a probe reports a change of the `unwatched` objects, or of etcd's own `users`.
    """

    until: datetime
    watched: list
    unwatched: list
    users: list


def inputs(world, server):
    """Return the last three fields of `Probing`, with the objects in `server`."""
    watched, unwatched = [], [sorted(server.forbidden, key=str)]
    for (kind, _, name), body in server.objects.items():
        about = body["metadata"]
        if kind is Kind.NODE and world.operator.uses_node(name) and kind not in server.forbidden:
            watched.append((name, node_state(body)))
        elif (
            kind in _ALWAYS
            or (kind in _WITH_LABEL and CLUSTER in about.get("labels", {}))
            or (kind is Kind.BACKUP and is_unfinished(body))
        ):
            watched.append(about["resourceVersion"])
        elif kind in _READ:
            unwatched.append(about["resourceVersion"])
    return watched, unwatched, [store_in(leader.data.log) for leader in world.etcd.leaders]
