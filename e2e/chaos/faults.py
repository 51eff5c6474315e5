"""Defines the faults, their random order, and when each of them is possible. There is no I/O here."""

import random
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum

from e2e.chaos.cluster_state import ClusterView

REPLACE_AFTER = 30
"""`recovery.replaceAfter` of the cluster, in seconds."""

NODE_GRACE = 16
"""Seconds until Kubernetes detects a lost node (e2e/cluster/README.md)."""

BASE, WIDE = 3, 5
"""Number of members, normally and while the cluster is scaled up."""


class Kind(StrEnum):
    """The kinds of faults: of members, nodes, networks, admission, the operator and the database, and restores."""

    KILL = "etcd killed"
    DELETE_POD = "Pod deleted"
    LOSE_VOLUME = "Pod and claim deleted"
    POWER_CUT = "node off and on"
    LOSE_NODE = "node off for long"
    FREEZE = "node frozen"
    ISOLATE = "node cut off"
    PARTITION_ALL = "all nodes cut apart"
    SCALE = "scaled out and in"
    KILL_OPERATOR = "operator killed"
    CUT_OPERATOR = "operator cut off"
    SILENCE = "API server silent"
    INJECT = "crashing sidecar injected"
    SLOW_WEBHOOK = "webhook slow"
    DEAD_WEBHOOK = "webhook down"
    REJECT_STATUS = "status refused"
    RESTORE_BACKUP = "backup restored"
    RESTORE_MOMENT = "moment restored"
    LOSE_MAJORITY = "majority lost and restored"
    FRAGMENT = "database fragmented"
    FILL_UP = "database full"
    DAMAGE = "value damaged"


OF_THE_OPERATOR = frozenset({Kind.KILL_OPERATOR, Kind.CUT_OPERATOR})
RESTORES = frozenset({Kind.RESTORE_BACKUP, Kind.RESTORE_MOMENT, Kind.LOSE_MAJORITY})
OF_A_MEMBER = frozenset({Kind.KILL, Kind.DELETE_POD, Kind.LOSE_VOLUME})
OF_A_NODE = frozenset({Kind.POWER_CUT, Kind.LOSE_NODE, Kind.FREEZE, Kind.ISOLATE})
OF_THE_NETWORK = frozenset({Kind.ISOLATE, Kind.PARTITION_ALL, Kind.CUT_OPERATOR, Kind.SILENCE})
OF_THE_DATABASE = frozenset({Kind.FRAGMENT, Kind.FILL_UP, Kind.DAMAGE})
"""Their injection returns only when the operator has repaired them."""

OF_ADMISSION = frozenset({Kind.INJECT, Kind.SLOW_WEBHOOK, Kind.DEAD_WEBHOOK, Kind.REJECT_STATUS})
"""Webhooks and policies, as other users install them. A member's Pod is deleted while they are in effect."""

STATUS_MAY_BE_WRONG = frozenset({Kind.FREEZE, Kind.ISOLATE, Kind.PARTITION_ALL, Kind.SILENCE, Kind.REJECT_STATUS})
"""Faults during which the active operator may not reach members that the test reaches, or can't write the status.

`CUT_OPERATOR` isn't one of them: the other operator reaches all members, and takes over the Lease.
"""

REPAIRED_WHILE_ACTIVE = OF_THE_DATABASE | {Kind.LOSE_NODE, Kind.INJECT, Kind.SLOW_WEBHOOK, Kind.REJECT_STATUS}
"""Faults that the operator repairs while they last."""

ROUND = (
    *(Kind.KILL,) * 3, *(Kind.DELETE_POD,) * 2, *(Kind.LOSE_VOLUME,) * 2, *(Kind.POWER_CUT,) * 2, Kind.LOSE_NODE,
    Kind.FREEZE, Kind.ISOLATE, Kind.PARTITION_ALL, Kind.SCALE, *(Kind.KILL_OPERATOR,) * 3, Kind.CUT_OPERATOR,
    Kind.SILENCE,
    Kind.INJECT, Kind.SLOW_WEBHOOK, Kind.DEAD_WEBHOOK, Kind.REJECT_STATUS,
    Kind.RESTORE_BACKUP, Kind.RESTORE_MOMENT, Kind.LOSE_MAJORITY, Kind.FRAGMENT, Kind.FILL_UP, Kind.DAMAGE,
)  # fmt: skip
"""One round of faults. It contains every kind, so that no long run misses one."""

SECONDS = {
    Kind.POWER_CUT: (2, 12),
    Kind.LOSE_NODE: (NODE_GRACE + REPLACE_AFTER + 20, NODE_GRACE + REPLACE_AFTER + 30),
    Kind.FREEZE: (2, 12),
    Kind.ISOLATE: (2, 20),
    Kind.PARTITION_ALL: (1, 5),
    Kind.SCALE: (1, 40),
    Kind.CUT_OPERATOR: (5, 25),
    Kind.SILENCE: (5, 25),
    Kind.INJECT: (10, 25),
    Kind.SLOW_WEBHOOK: (10, 25),
    Kind.DEAD_WEBHOOK: (5, 25),
    Kind.REJECT_STATUS: (10, 25),
}
"""Minimum and maximum duration until a fault is undone. Faults of other kinds are over at once.

`SCALE` is undone about as often before the cluster has been scaled up as afterwards.
"""

PAUSE = (0.5, 4.0)
"""Minimum and maximum seconds between a fault and the next one, which may have to wait for longer."""


@dataclass(frozen=True, slots=True)
class Fault:
    """A random fault.

    It is undone after `seconds`, and the next one follows after `pause` seconds. `pick`, from 0 to 1, selects what it
    affects.
    """

    number: int
    kind: Kind
    seconds: float
    pause: float
    pick: float


def rejection_message(fault: Fault) -> str:
    """Return the message of the policy that rejects the status. It is different for each fault."""
    return f"policy {fault.number}: every EtcdCluster must have the label team"


def random_faults(seed: str, kinds: Collection[Kind] = tuple(Kind)) -> Iterator[Fault]:
    """Yield faults indefinitely, always the same for the same seed and kinds.

    Each round has all faults of `ROUND` in random order, without those that aren't in `kinds`.
    """
    rng = random.Random(seed)  # noqa: S311 - it must be repeatable, not secret
    number = 0
    while True:
        kinds_in_round = [kind for kind in ROUND if kind in kinds]
        rng.shuffle(kinds_in_round)
        for kind in kinds_in_round:
            number += 1
            least, most = SECONDS.get(kind, (0, 0))
            yield Fault(number, kind, rng.uniform(least, most), rng.uniform(*PAUSE), rng.random())


@dataclass(frozen=True, slots=True)
class Target:
    """A fault and what it affects: a Pod, a node, both or neither, and the members that it stops."""

    fault: Fault
    pod: str = ""
    node: str = ""
    members: frozenset[str] = frozenset()

    @property
    def victim(self) -> str:
        """What the fault affects, as text."""
        if self.pod or not self.node:
            return self.pod
        return f"{self.node} ({', '.join(sorted(self.members))})"


@dataclass(frozen=True, slots=True)
class NotPossible:
    """Why a fault isn't possible now."""

    reason: str


def choose_target(
    fault: Fault, view: ClusterView, under_way: Sequence[Target], nodes: Sequence[str]
) -> Target | NotPossible:
    """Choose what a fault affects, or return why it has to wait.

    `under_way` are the active faults: those that aren't undone, or from which the cluster hasn't recovered. `nodes` are
    all nodes, the control plane first. These rules hold:

    - The healthy voters that no fault affects form a quorum, except for the few seconds in which all nodes are cut
      apart, and during a restore.
    - A restore or a fault of the database begins while no other fault is active.
      Only faults of the operator may begin before it is complete.
    - Data is lost only while the cluster is healthy, and only faults of the operator may be active at the same time.
    - Only one fault of nodes, networks or admission is active at a time. Otherwise undoing one could undo another one,
      or one could keep another one from being undone.
    """
    if fault.kind not in OF_THE_OPERATOR and any(each.fault.kind in RESTORES for each in under_way):
        return NotPossible("the cluster is being restored")
    return _aim(fault, view, under_way, nodes)


def _aim(fault: Fault, view: ClusterView, under_way: Sequence[Target], nodes: Sequence[str]) -> Target | NotPossible:
    match fault.kind:
        case Kind.KILL | Kind.DELETE_POD | Kind.LOSE_VOLUME:
            return _aim_at_member(fault, view, under_way)
        case Kind.INJECT | Kind.SLOW_WEBHOOK | Kind.DEAD_WEBHOOK | Kind.REJECT_STATUS:
            return _aim_at_recreation(fault, view, under_way)
        case Kind.POWER_CUT | Kind.LOSE_NODE | Kind.FREEZE | Kind.ISOLATE:
            return _aim_at_node(fault, view, under_way, nodes)
        case Kind.PARTITION_ALL | Kind.SILENCE:
            return _aim_at_network(fault, view, under_way)
        case (
            Kind.SCALE
            | Kind.RESTORE_BACKUP
            | Kind.RESTORE_MOMENT
            | Kind.LOSE_MAJORITY
            | Kind.FRAGMENT
            | Kind.FILL_UP
            | Kind.DAMAGE
        ):
            return _aim_at_cluster(fault, view, under_way)
        case Kind.KILL_OPERATOR | Kind.CUT_OPERATOR:
            return _aim_at_operator(fault, view, under_way)


def _aim_at_cluster(fault: Fault, view: ClusterView, under_way: Sequence[Target]) -> Target | NotPossible:
    if fault.kind is Kind.SCALE:
        scaled = any(each.fault.kind is Kind.SCALE for each in under_way)
        return NotPossible("the cluster is being scaled") if scaled else Target(fault)
    if under_way or not view.whole:
        return NotPossible("the cluster isn't healthy")
    victim = _pick(sorted(view.voters), fault) if fault.kind is Kind.DAMAGE else ""
    return Target(fault, pod=victim, members=view.voters)


def _aim_at_member(fault: Fault, view: ClusterView, under_way: Sequence[Target]) -> Target | NotPossible:
    kinds = {each.fault.kind for each in under_way}
    if fault.kind is Kind.LOSE_VOLUME and (wait := _needs_healthy_cluster(view, kinds)):
        return wait
    affected = _affected(under_way)
    available = sorted((view.healthy & view.voters & view.pods.keys()) - affected)
    candidates = [
        member for member in available if view.has_quorum_without(affected | {member}) and not view.pods[member].ending
    ]
    if fault.kind is Kind.KILL and candidates:
        # Otherwise we would measure the kubelet: it restarts a container that has ended often after up to 5 min.
        fewest = min(view.pods[member].restarts for member in candidates)
        candidates = [member for member in candidates if view.pods[member].restarts == fewest]
    if not candidates:
        return NotPossible("too few healthy voters")
    victim = _pick(candidates, fault)
    return Target(fault, pod=victim, members=frozenset({victim}))


def _aim_at_recreation(fault: Fault, view: ClusterView, under_way: Sequence[Target]) -> Target | NotPossible:
    """Choose a Pod to delete while a webhook or policy is in effect. An operator must be active to report that."""
    kinds = {each.fault.kind for each in under_way}
    return _needs_no_other_fault(kinds) or _needs_active_operator(view, kinds) or _aim_at_member(fault, view, under_way)


def _aim_at_node(
    fault: Fault, view: ClusterView, under_way: Sequence[Target], nodes: Sequence[str]
) -> Target | NotPossible:
    kinds = {each.fault.kind for each in under_way}
    if wait := _needs_no_other_fault(kinds):
        return wait
    if Kind.SCALE in kinds or (fault.kind is Kind.LOSE_NODE and _needs_healthy_cluster(view, kinds)):
        return NotPossible("the cluster isn't healthy")
    # Without the control plane, no member can be replaced.
    possible = nodes[1:] if fault.kind is Kind.LOSE_NODE else nodes
    candidates = [
        node for node in possible if view.on(node) and view.has_quorum_without(_affected(under_way) | view.on(node))
    ]
    if not candidates:
        return NotPossible("the quorum needs every node with voters")
    victim = _pick(candidates, fault)
    return Target(fault, node=victim, members=view.on(victim))


def _aim_at_network(fault: Fault, view: ClusterView, under_way: Sequence[Target]) -> Target | NotPossible:
    kinds = {each.fault.kind for each in under_way}
    if wait := _needs_no_other_fault(kinds):
        return wait
    if fault.kind is Kind.SILENCE:
        return Target(fault)
    return _needs_healthy_cluster(view, kinds) or Target(fault, members=view.voters)


def _aim_at_operator(fault: Fault, view: ClusterView, under_way: Sequence[Target]) -> Target | NotPossible:
    kinds = {each.fault.kind for each in under_way}
    if fault.kind is Kind.CUT_OPERATOR and (wait := _needs_no_other_fault(kinds)):
        return wait
    if wait := _needs_active_operator(view, kinds):
        return wait
    node = view.operators[view.leader]
    if node in {each.node for each in under_way}:
        return NotPossible("another fault affects the active operator's node")
    return Target(fault, pod=view.leader, node=node)


def _needs_healthy_cluster(view: ClusterView, kinds: Collection[Kind]) -> NotPossible | None:
    if view.whole and OF_THE_OPERATOR.issuperset(kinds):
        return None
    return NotPossible("the cluster isn't healthy")


def _needs_no_other_fault(kinds: Collection[Kind]) -> NotPossible | None:
    busy = (OF_A_NODE | OF_THE_NETWORK | OF_ADMISSION) & set(kinds)
    return NotPossible(f"another fault is active: {', '.join(sorted(busy))}") if busy else None


def _needs_active_operator(view: ClusterView, kinds: Collection[Kind]) -> NotPossible | None:
    if OF_THE_OPERATOR.intersection(kinds):
        return NotPossible("the operator hasn't recovered")
    return None if view.leader else NotPossible("no operator is active")


def _affected(under_way: Sequence[Target]) -> frozenset[str]:
    return frozenset().union(*(each.members for each in under_way))


def _pick(candidates: Sequence[str], fault: Fault) -> str:
    return candidates[int(fault.pick * len(candidates))]
