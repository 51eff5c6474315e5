"""Finds contradictions between an EtcdCluster's status and the answers of its members at the same moment.

Only definite statements can be contradicted: missing fields and `Unknown` never are. Late answers prove nothing. The
text of a contradiction stays the same while it lasts, because `status_checks` measures for how long.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import chain

from e2e.support.kube import Json
from etcd_operator.api.conditions import Reason
from etcd_operator.etcd.client import Member, Status
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.plan.facts.stream import FLUSHING

NO_MEMBER = "no member"

UNRELATED_REASONS = frozenset({Reason.ALARM, Reason.TOO_FEW, Reason.DATA_DIFFERS})
"""Reasons of conditions that don't depend on which members are healthy."""

NOT_UNHEALTHY = frozenset({"Healthy", "Unknown"})
"""Phases that don't say that a member is unhealthy."""


@dataclass(frozen=True, slots=True)
class Answer:
    """The answers of one member.

    `status` is what the member reports about itself, and `listed` the member list that a quorum confirmed through it.
    Both are None if it didn't answer at once. `reads` is whether it served a linearizable read: True if at once, None
    if late, and False if not even within a longer time than the operator waits. `admitted` is whether clients reach it:
    its Pod is ready, and the client Service selects it.
    """

    status: Status | None
    listed: tuple[Member, ...] | None
    reads: bool | None
    admitted: bool


def contradictions(status: Json, answers: Mapping[str, Answer]) -> frozenset[str]:
    """Return a sentence for each statement in `status` that the `answers` contradict.

    `answers` are those of all members with an address, by name. A member without an answer counts as silent.
    """
    etcd, members = _Etcd(answers), status.get("members", ())
    return frozenset(
        chain(
            _check_roles(members, etcd),
            _check_members(members, etcd),
            _check_leader(status, members, etcd),
            _check_totals(status, etcd),
            _check_conditions(status, etcd),
        )
    )


@dataclass(frozen=True, slots=True)
class _Etcd:
    """The answers of all members together."""

    answers: Mapping[str, Answer]

    @property
    def listed(self) -> tuple[Member, ...]:
        """The member list that a quorum confirmed, or () if no member could return it at once."""
        return next((answer.listed for answer in self.answers.values() if answer.listed), ())

    @property
    def voters(self) -> Mapping[int, str]:
        """The voters in that list: ID to name."""
        return {each.id: _name(each) for each in self.listed if not each.is_learner}

    @property
    def has_quorum(self) -> bool:
        """Whether a quorum of voters returned the list at once."""
        agreeing = sum(name in self.answers and self.answers[name].listed is not None for name in self.voters.values())
        return bool(self.voters) and agreeing >= quorum(len(self.voters))

    @property
    def silent(self) -> bool:
        """Whether no member can reach a quorum."""
        return not self.listed and all(answer.reads is False for answer in self.answers.values())

    @property
    def leader(self) -> str | None:
        """The leader that a quorum of voters agrees on, or None."""
        reported = (answer.status for answer in self.answers.values())
        named = Counter(
            status.leader_id for status in reported if status is not None and status.member_id in self.voters
        )
        for found, votes in named.most_common(1):
            if votes >= quorum(len(self.voters)):
                return self.voters.get(found)
        return None

    def serves(self, name: str) -> bool:
        """Return whether clients reach the member, etcd lists it, and it served a read at once."""
        answer = self.answers.get(name)
        if answer is None or answer.status is None or not (answer.admitted and answer.reads):
            return False
        return any(each.id == answer.status.member_id for each in self.listed)

    def is_silent(self, name: str) -> bool:
        """Return whether the member served no linearizable read."""
        answer = self.answers.get(name)
        return answer is None or answer.reads is False


def _check_roles(members: Sequence[Json], etcd: _Etcd) -> Iterator[str]:
    reported = {each["id"]: each for each in members if "role" in each}
    listed = {hex_id(each.id): each for each in etcd.listed}
    if not reported or not listed:
        return
    for number in reported.keys() | listed.keys():
        entry, member = reported.get(number), listed.get(number)
        reported_role = f"a {entry['role'].lower()}" if entry else NO_MEMBER
        actual_role = ("a learner" if member.is_learner else "a voter") if member else NO_MEMBER
        if reported_role != actual_role:
            name = entry["name"] if entry else _name(listed[number])
            yield f"{name} is {reported_role} in the status, but {actual_role} in etcd"


def _check_members(members: Sequence[Json], etcd: _Etcd) -> Iterator[str]:
    for each in members:
        name, answer = each["name"], etcd.answers.get(each["name"])
        if each["phase"] == "Healthy" and etcd.is_silent(name):
            yield f"{name} is Healthy in the status, but serves no linearizable read"
        if each["phase"] not in NOT_UNHEALTHY and etcd.serves(name):
            yield f"{name} isn't Healthy in the status, but is ready and serves linearizable reads"
        runs = answer.status.version if answer is not None and answer.status is not None else None
        if runs is not None and each.get("version", runs) != runs:
            yield f"{name} has version {each['version']} in the status, but runs {runs}"


def _check_leader(status: Json, members: Sequence[Json], etcd: _Etcd) -> Iterator[str]:
    leader = etcd.leader
    if leader is None:
        return
    reported = {status.get("leader"), *(each["name"] for each in members if each.get("leader"))}
    for name in reported - {None, leader}:
        yield f"{name} is the leader in the status, but {leader} is in etcd"
    if any(each["name"] == leader and each.get("leader") is False for each in members):
        yield f"{leader} isn't the leader in the status, but is in etcd"


def _check_totals(status: Json, etcd: _Etcd) -> Iterator[str]:
    runs = {None if answer.status is None else answer.status.version for answer in etcd.answers.values()}
    if len(runs) == 1 and None not in runs and status.get("version") not in {None, *runs}:
        yield f"the cluster has version {status['version']} in the status, but all members run {runs.pop()}"
    if etcd.listed:
        possible = sum(not etcd.is_silent(name) for name in etcd.voters.values())
        if status.get("readyReplicas", 0) > possible:
            yield f"readyReplicas is {status['readyReplicas']}, but at most {possible} voters serve reads"


def _check_conditions(status: Json, etcd: _Etcd) -> Iterator[str]:
    # Answers can't contradict conditions that report an alarm or too few voters.
    relevant = [each for each in status.get("conditions", ()) if each.get("reason") not in UNRELATED_REASONS]
    reported = {each["type"]: each["status"] for each in relevant}
    for kind in ("HasQuorum", "Available"):
        if reported.get(kind) == "True" and etcd.silent:
            yield f"{kind} is True, but no member can reach a quorum"
    # A restored member is a quorum on its own, which doesn't count until clients may connect.
    restoring = any(each["type"] == "HasQuorum" and each.get("reason") == Reason.RESTORING for each in relevant)
    # A restore reports the cluster as unavailable while the old members still wait for the change stream.
    is_flushing = restoring and FLUSHING in status.get("plan", {}).get("message", "")
    has_clients = not is_flushing and any(map(etcd.serves, etcd.voters.values()))
    if reported.get("HasQuorum") == "False" and etcd.has_quorum and (has_clients or not restoring):
        yield "HasQuorum is False, but a quorum returns the member list"
    if reported.get("Available") == "False" and etcd.has_quorum and has_clients:
        yield "Available is False, but a ready member serves linearizable reads"
    # A joining member doesn't count until the operator has recorded it as a voter.
    joining = status.get("membership", {}).get("joining", ())
    for name in sorted(set(etcd.voters.values()) - set(joining)):
        if reported.get("Degraded") == "False" and etcd.is_silent(name):
            yield f"Degraded is False, but voter {name} serves no linearizable read"
    if reported.get("Degraded") == "True" and etcd.listed and all(etcd.serves(_name(each)) for each in etcd.listed):
        yield "Degraded is True, but all members are ready and serve linearizable reads"


def _name(member: Member) -> str:
    return member.name or hex_id(member.id)
