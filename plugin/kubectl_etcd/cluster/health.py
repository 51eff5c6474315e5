"""How healthy a cluster is now. The members' own answers come first, then their Pods, then the operator's status."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.etcd.quorum import quorum
from etcd_operator.record.seal import Seal, read_seal
from etcd_operator.resources.ownership import CLUSTER
from kubectl_etcd.cluster import clusters, moves, operator_state, probe
from kubectl_etcd.cluster.probe import Answer
from kubectl_etcd.errors import ApiError, NotFoundError
from kubectl_etcd.kube.client import POOL, attempt
from kubectl_etcd.terminal import warn

if TYPE_CHECKING:
    from collections.abc import Mapping

    from kubectl_etcd.cluster.operator_state import OperatorState
    from kubectl_etcd.kube.client import Json, Kube

_BY_HEALTH = frozenset({"Running", "Degraded", "NoQuorum", "Unknown"})
_VISIBLE_HERE = frozenset({"MembersUnhealthy", "AlarmRaised", "NoQuorum", "MembersUnreachable"})
"""Reasons of Degraded that the members' answers confirm or refute."""


class Member(NamedTuple):
    """A member. `message` says why it isn't healthy. `stopped` is whether Kubernetes says that etcd doesn't run.

    `outage` says that its node is down; it is empty if that isn't known.
    """

    name: str
    voter: bool
    healthy: bool
    stopped: bool
    leader: bool
    node: str
    version: str
    message: str
    answer: Answer | None
    outage: str = ""


class Health(NamedTuple):
    """A cluster at one moment. `pods` is None if they couldn't be read, and `unasked` is why no member has answered."""

    cluster: Json
    operator: OperatorState
    members: tuple[Member, ...]
    pods: Mapping[str, Json] | None
    unasked: str = ""

    @property
    def name(self) -> str:
        """The name of the EtcdCluster."""
        return clusters.name_of(self.cluster)

    @property
    def status(self) -> Json:
        """What the operator has last written."""
        return dict(self.cluster.get("status", {}))

    @property
    def answers(self) -> list[Answer]:
        """What members have said."""
        return [member.answer for member in self.members if member.answer is not None]

    @property
    def voters(self) -> list[Member]:
        """The members that count toward the quorum."""
        return [member for member in self.members if member.voter]

    @property
    def old_voters(self) -> list[Json]:
        """The old members of an adoption that etcd still lists, as the operator has last seen them."""
        return [each for each in self.status.get("adoption", {}).get("members", ()) if each["state"] != "Removed"]

    @property
    def size(self) -> int:
        """The number of voters, including old ones."""
        return len(self.voters) + len(self.old_voters)

    @property
    def healthy(self) -> int:
        """The number of healthy voters, including old ones."""
        old = [each for each in self.old_voters if each["state"] == "Healthy"]
        return sum(each.healthy for each in self.voters) + len(old)

    @property
    def has_quorum(self) -> bool | None:
        """Whether there is a quorum; None if nothing current says so."""
        if any(answer.reads for answer in self.answers):
            return True
        if self.size - sum(member.stopped for member in self.voters) < quorum(self.size):
            return False
        if self.answers:
            return None if any(answer.has_leader for answer in self.answers) else False
        reported = {"True": True, "False": False}.get(clusters.condition(self.cluster, "HasQuorum").get("status", ""))
        contradicted = reported and self.healthy < quorum(self.size)
        return None if self.operator.running is False or contradicted else reported

    @property
    def may_fail(self) -> int | None:
        """How many more voters may fail; None without a known quorum."""
        return max(self.healthy - quorum(self.size), 0) if self.has_quorum else None

    @property
    def leader(self) -> str | None:
        """The leader's name. None if two claim it, as when a leader that hung wakes up."""
        claims = [member.name for member in self.members if member.leader and member.healthy]
        claims = claims or [each["name"] for each in self.old_voters if each.get("leader")]
        return claims[0] if len(claims) == 1 else None

    @property
    def alarms(self) -> list[str]:
        """The alarms of etcd. A member names only one, so only "none" refutes those of the status."""
        said = [clusters.condition(self.cluster, kind).get("message", "") for kind in ("Available", "Degraded")]
        reported = [name for name in ("CORRUPT", "NOSPACE") if any(name in message for message in said)]
        seen = {alarm for answer in self.answers for alarm in answer.alarms}
        if (self.seal is not None and self.seal.blocks_writes) or "SEALED" in said[1]:
            seen.discard("CORRUPT")  # /health doesn't say whose alarm it is
            return sorted({*seen, *reported})
        return [] if self.knows_alarms and not seen else sorted({*seen, *reported})

    @property
    def seal(self) -> Seal | None:
        """The last seal, if there was one."""
        return read_seal(self.status["seal"]) if "seal" in self.status else None

    @property
    def sealed_advice(self) -> str:
        """What a user can do with the cluster if a seal has stopped it; otherwise empty."""
        return moves.sealed_advice(self.cluster) if self.seal is not None and self.seal.stops_members else ""

    @property
    def knows_alarms(self) -> bool:
        """Whether a member has answered the request for alarms."""
        return any(answer.knows_alarms for answer in self.answers)

    @property
    def revision(self) -> int | None:
        """The highest revision that a member has, or that the operator has seen."""
        known = [answer.revision for answer in self.answers]
        known += [last["revision"]] if (last := self.status.get("lastKnownRevision")) else []
        return max(known, default=None)

    @property
    def phase(self) -> str:
        """The phase of the status, corrected by what was seen now."""
        reported = str(self.status.get("phase", "Creating"))
        if reported not in _BY_HEALTH:
            return reported
        if not self.has_quorum:
            return "Unknown" if self.has_quorum is None else "NoQuorum"
        degraded = clusters.condition(self.cluster, "Degraded")
        refuted = bool(self.answers) and degraded.get("reason") in _VISIBLE_HERE
        troubled = self.healthy < self.size or self.alarms or (degraded.get("status") == "True" and not refuted)
        return "Degraded" if troubled else "Running"

    @property
    def is_behind(self) -> bool:
        """Whether the status describes an earlier spec."""
        return bool(self.status.get("observedGeneration", 0) < self.cluster["metadata"]["generation"])

    def warn(self) -> None:
        """Print what limits the answer."""
        self.operator.warn()
        if self.unasked:
            warn(f"can't reach the members, so their state comes from the operator's status: {self.unasked}")


def read(kube: Kube, name: str) -> Health:
    """Read a cluster of the user's namespace, and ask its members. Raises PluginError if there is none."""
    operator = POOL.submit(operator_state.read, kube)
    pods = POOL.submit(attempt, lambda: kube.list("pods", kube.namespace, labels=f"{CLUSTER}={name}"))
    return ask(kube, clusters.find(kube, name), operator.result(), pods.result())


def ask(kube: Kube, cluster: Json, operator: OperatorState, pods: list[Json] | ApiError) -> Health:
    """Ask the members that have a running Pod among `pods`."""
    if isinstance(pods, ApiError):
        return judge(cluster, operator, None, {})._replace(unasked=str(pods))
    own = clusters.of_members(cluster, pods)
    running = [entry["name"] for entry in _entries(cluster) if _runs(own.get(entry["name"]))]
    return with_outages(kube, judge(cluster, operator, own, probe.ask(kube, clusters.namespace_of(cluster), running)))


def with_outages(kube: Kube, health: Health) -> Health:
    """Add which silent members are on a node that is down. The operator may be on such a node, too."""
    silent = [each for each in health.members if each.node and not each.healthy and each.answer is None]
    outages = {node: POOL.submit(_outage, kube, node) for node in {each.node for each in silent}}

    def explained(member: Member) -> Member:
        outage = outages[member.node].result() if member in silent else ""
        message = member.message if outage in member.message else f"{outage}: {member.message}"
        return member._replace(message=message, outage=outage)

    return health._replace(members=tuple(map(explained, health.members)))


def _outage(kube: Kube, name: str) -> str:
    node = attempt(lambda: kube.get("nodes", None, name))
    if isinstance(node, ApiError):
        return f"node {name} was deleted" if isinstance(node, NotFoundError) else ""
    return "" if clusters.condition(node, "Ready").get("status") == "True" else f"node {name} is not ready"


def judge(
    cluster: Json, operator: OperatorState, pods: Mapping[str, Json] | None, answers: Mapping[str, Answer | ApiError]
) -> Health:
    """Combine the sources. If no member answers, the way to them may be closed, so that proves nothing."""
    reachable = any(isinstance(answer, Answer) for answer in answers.values())
    members = tuple(
        _member(cluster, entry, pods, answers.get(entry["name"]) if reachable else None) for entry in _entries(cluster)
    )
    return Health(cluster, operator, members, pods, "" if reachable else str(next(iter(answers.values()), "")))


def _entries(cluster: Json) -> list[Json]:
    return list(cluster.get("status", {}).get("members", ()))


def _runs(pod: Json | None) -> bool:
    statuses = () if pod is None else pod.get("status", {}).get("containerStatuses", ())
    return any(each["name"] == "etcd" and "running" in each.get("state", {}) for each in statuses)


def _member(cluster: Json, entry: Json, pods: Mapping[str, Json] | None, answer: Answer | ApiError | None) -> Member:
    name, pod = entry["name"], (pods or {}).get(entry["name"])
    joining = cluster["status"].get("membership", {}).get("joining", ())
    voter = entry["role"] == "Voter" if "role" in entry else name not in joining
    stopped = pods is not None and not _runs(pod)
    reported = "" if entry.get("phase") == "Healthy" else entry.get("message") or entry.get("phase", "Unknown")
    if isinstance(answer, Answer):
        message = "" if answer.reads else "not serving linearizable reads" if answer.has_leader else "has no leader"
    elif stopped:
        message = reported or ("has no Pod" if pod is None else "etcd is not running in its Pod")
    elif answer is not None:
        message = f"not responding: {answer}"
    else:
        message = reported or ("" if pod is None or clusters.is_ready(pod) else "its Pod is not ready")
    said = answer if isinstance(answer, Answer) else None
    return Member(
        name=name,
        voter=voter,
        healthy=not message,
        stopped=stopped,
        leader=said.leads if said else entry.get("leader", False),
        node=(pod or {}).get("spec", {}).get("nodeName") or entry.get("node", ""),
        version=said.version if said else entry.get("version", ""),
        message=message,
        answer=said,
    )


def read_all(kube: Kube, *, everywhere: bool) -> tuple[list[Json], OperatorState, list[Json] | ApiError]:
    """Return the clusters, the operator's state and all members' Pods. The number of requests is constant."""
    namespace = None if everywhere else kube.namespace
    operator = POOL.submit(operator_state.read, kube)
    pods = POOL.submit(attempt, lambda: kube.list("pods", namespace, labels=CLUSTER))
    return kube.list("etcdclusters", namespace), operator.result(), pods.result()
