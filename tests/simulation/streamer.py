"""The simulated change stream: what its Pod uploads, and what it reports."""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from etcd_operator.api.times import timestamp
from etcd_operator.etcd.errors import hex_id
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.stream_pod import STREAM, STREAM_OF
from tests.simulation.pod_status import condition

FOLDER = "shop/orders/this-uid"
TIME = "2026-11-22T11:30:00Z"
CATCHES_UP = 2
"""The number of writes that a new Pod can still read. After more, etcd has compacted them."""


@dataclass(frozen=True, slots=True)
class Timeline:
    """The writes `keys` of the cluster `cluster_id`, which the Pod with the UID `pod` has uploaded.

    EtcdBackups that existed `before` it began are no base. `number` counts timelines and gaps. `owner` is the UID
    of the EtcdCluster.
    """

    number: int
    epoch: str
    cluster_id: str
    before: frozenset[str]
    keys: tuple = ()
    pod: str = ""
    after_gap: bool = False
    owner: str = ""
    outdated: tuple[str, int] = ("", 0)
    """Why the first so many EtcdBackups aren't enough."""
    began: str = ""
    """When it began, if that was after a rollback. Its base is no older."""

    def until(self, *, revision=None, time=None):
        """Return the writes up to a revision or a time, or else all."""
        if time is not None:
            revision = int((time - datetime.fromisoformat(time_of(0))).total_seconds())
        return self.keys if revision is None else self.keys[: revision - 1]


def time_of(revision):
    """Return the time that the stream has for a revision: there is one in each second."""
    return timestamp(datetime.fromisoformat(TIME) + timedelta(seconds=revision))


def streams(pod):
    """Return whether this is the Pod of the change stream."""
    return STREAM_OF in pod["metadata"].get("labels", {})


def running():
    """Return the status of the Pod."""
    conditions = [condition(name, holds=True) for name in ("PodScheduled", "ContainersReady", "Ready")]
    container = {"name": STREAM, "image": "", "state": {"running": {}}}
    return {"phase": "Running", "podIP": "10.245.0.1", "conditions": conditions, "containerStatuses": [container]}


def _flags(pod):
    return dict(each.removeprefix("--").partition("=")[::2] for each in pod["spec"]["containers"][0]["args"])


def _source(nodes, pod):
    """Return the data that the Pod can follow now; None if it can't."""
    own = (each.data for each in nodes.etcd.leaders if hex_id(each.data.cluster_id) == _flags(pod)["cluster-id"])
    return next(own, None) if nodes.store.available else None


def upload(nodes, pod):
    """Let the Pod upload all writes."""
    data, flags, old = _source(nodes, pod), _flags(pod), nodes.store.stream
    if data is None:
        return
    keys, uid = tuple((put.key, put.value) for put in data.log.puts), pod["metadata"]["uid"]
    continues = old is not None and old.epoch == flags["epoch"] and keys[: len(old.keys)] == old.keys
    if not continues or (old.pod != uid and len(keys) - len(old.keys) > CATCHES_UP):
        before = frozenset(each["metadata"]["name"] for each in nodes.server.list(Kind.BACKUP))
        old = Timeline(old.number + 1 if old else 1, flags["epoch"], flags["cluster-id"], before, after_gap=continues)
        old = replace(old, began="" if flags["epoch"] == flags["cluster-id"] else timestamp(nodes.server.now))
    nodes.store = replace(
        nodes.store, stream=replace(old, keys=keys, pod=uid, owner=pod["metadata"]["labels"][STREAM_OF])
    )


def has_base(nodes):
    """Return whether the newest timeline can be restored."""
    timeline = nodes.store.stream
    return timeline is not None and any(
        each["metadata"]["name"] not in timeline.before
        and each.get("status", {}).get("clusterID") == timeline.cluster_id
        for each in nodes.server.list(Kind.BACKUP)
    )


def answer(nodes):
    """Return the Pod's report; empty if it doesn't run, or hasn't read the store yet."""
    pod = next(filter(streams, nodes.server.list(Kind.POD)), None)
    timeline = nodes.store.stream
    if pod is None or pod["spec"].get("nodeName") in nodes.silent:
        return {}
    if timeline is None or timeline.pod != pod["metadata"]["uid"]:
        return {"epoch": _flags(pod)["epoch"], "windows": [], "behindSeconds": 60}
    name, revision = f"{timeline.number:016x}", 1 + len(timeline.keys)
    found = {
        "timeline": name,
        "epoch": timeline.epoch,
        "windows": [{"timeline": name, "base": "base", "fromTime": TIME, "fromRevision": 1}][: has_base(nodes)],
        "protectedTime": TIME,
        "protectedRevision": revision,
        "behindSeconds": 0 if _source(nodes, pod) else 60,
        "storeError": {} if nodes.store.available else {"message": "the store doesn't answer"},
    }
    if timeline.after_gap:
        found["lastGap"] = {"fromTime": TIME, "fromRevision": 1, "untilTime": TIME, "untilRevision": 2}
    need = {"reason": "Gap" if timeline.after_gap else "NoBase", "token": name}
    saved = sum("clusterID" in each.get("status", {}) for each in nodes.server.list(Kind.BACKUP))
    if found["windows"] and saved <= timeline.outdated[1]:
        return found | {"need": {"reason": timeline.outdated[0], "token": f"{saved:016x}"[::-1]}}
    return found if found["windows"] else found | {"need": need}
