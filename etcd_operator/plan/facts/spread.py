"""Whether one node or zone has so many voters that its loss would cost the quorum, although others are free."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from math import ceil
from typing import TYPE_CHECKING

from etcd_operator.etcd.quorum import single_point_of_failure, survives_loss
from etcd_operator.observation import Unknown, places_of

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from etcd_operator.api.cluster import Json, PodSettings
    from etcd_operator.observation import Node, Observation


@dataclass(frozen=True, slots=True)
class Crowding:
    """The `members` that share a `place`, whose `kind` is "node" or "zone". Members can run in `usable` such places."""

    kind: str
    place: str
    members: tuple[str, ...]
    usable: int

    @property
    def where(self) -> str:
        """The place, for messages."""
        return f"{'on' if self.kind == 'node' else 'in'} {self.kind} {self.place}"


def crowding(observed: Observation) -> Crowding | None:
    """Return the node or zone whose loss would cost the quorum, if members could be spread better; otherwise None."""
    voters = observed.cluster.record.voters
    if isinstance(observed.nodes, Unknown) or not observed.cluster.spec.pod.is_spread_by_operator:
        return None
    usable = usable_nodes(observed)
    nodes, zones = places_of(voters, observed.pods, observed.nodes)
    for kind, places, free in (
        ("node", nodes, {node.name for node in usable}),
        ("zone", zones, {node.zone for node in usable} - {""}),
    ):
        place = single_point_of_failure(places)
        if place is not None and free and survives_loss(len(places), ceil(len(places) / len(free))):
            there = tuple(name for name, own in zip(voters, places, strict=True) if own == place)
            return Crowding(kind, place, there, len(free))
    return None


def usable_nodes(observed: Observation) -> list[Node]:
    """Return the known nodes to which new members may be scheduled, as far as the nodes and the spec say."""
    own = () if isinstance(observed.nodes, Unknown) else observed.nodes.values()
    return [node for node in (*own, *observed.other_nodes) if _can_run_members(node, observed.cluster.spec.pod)]


def node_of(observed: Observation, member: str) -> str:
    """Return the node of the member's Pod, or else the one on which it ran last; empty if there is none."""
    pod = observed.pods.get(member)
    return (pod.node if pod is not None else None) or observed.cluster.last_nodes.get(member, "")


def zone_of(observed: Observation, node: str) -> str:
    """Return the zone of a member's node; empty if it has none, or if that is unknown."""
    known = None if isinstance(observed.nodes, Unknown) else observed.nodes.get(node)
    return "" if known is None else known.zone


def is_better_spread(observed: Observation, members: Iterable[str], *, than: Iterable[str]) -> bool:
    """Return whether fewer of `members` share a node or a zone, and no more of them share the other.

    Each such change lowers a count, so a series of them ends.
    """
    after, before = _sharing(observed, members), _sharing(observed, than)
    return after != before and all(new <= old for new, old in zip(after, before, strict=True))


def _sharing(observed: Observation, members: Iterable[str]) -> tuple[int, ...]:
    """Return how many pairs of members share a node, and how many share a zone."""
    nodes = [node_of(observed, name) for name in members]
    zones = [zone_of(observed, node) for node in nodes]
    return tuple(sum(count * (count - 1) // 2 for count in Counter(places).values()) for places in (nodes, zones))


def _can_run_members(node: Node, pod: PodSettings) -> bool:
    """Return whether new members may be scheduled to the node, as far as the node and the spec say."""
    selected = pod.node_selector.items() <= dict(node.labels).items()
    repelling = [taint for taint in node.taints if taint["effect"] != "PreferNoSchedule"]
    repelled = any(not any(_tolerates(toleration, taint) for toleration in pod.tolerations) for taint in repelling)
    return node.ready and not node.cordoned and selected and not repelled


def _tolerates(toleration: Mapping[str, str], taint: Json) -> bool:
    """Return whether the toleration covers the taint, as the scheduler would decide."""
    same_key = not toleration.get("key") or toleration["key"] == taint["key"]
    same_value = toleration.get("operator") == "Exists" or toleration.get("value", "") == taint.get("value", "")
    return bool(same_key and same_value and toleration.get("effect", taint["effect"]) == taint["effect"])
