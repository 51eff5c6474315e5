"""Histories that begin with the adoption of a running etcd: their sources, their actions, and their user."""

from etcd_operator.api.conditions import BlockReason
from tests.simulation import adoptions, events, source
from tests.simulation.actual_state import actual_state
from tests.simulation.changes import MoveLeader
from tests.simulation.source import Source
from tests.simulation.triggers import at_once
from tests.simulation.walk import requests
from tests.simulation.walk.actions import action

SOURCES = {
    "three": Source(),
    "one": Source(1),
    "two": Source(2),
    "five": Source(5),
    "auto-TLS": Source(peers="Auto", tokens="JWT"),
    "own CA": Source(peers="Mutual", client_tls=True, tokens="Simple"),
    "simple tokens": Source(tokens="Simple"),
}

OWN_ACTIONS = ("stage", "old member stops", "old member restarts", "old members start", "leader moves")
"""They need a source."""

OTHER_ACTIONS = (
    *("pod", "container", "sandbox", "evict", "force delete", "stall", "cut off", "slow", "mute", "hide", "secret"),
    *("service", "lose", "volume gone", "empty", "empty in place", "break log", "node off", "node cut off", "cordon"),
    *("nodes on", "heal", "power cut", "operator", "crash", "lost call", "lost reply", "freeze", "late calls"),
    *("status rejected", "namespace full", "nodes forbidden", "stale leaders", "hours", "write", "wait", "settle"),
    *("setting", "pause", "maintenance", "schedule", "stream", "rotate", "defragment", "replace member", "rebalance"),
    *("when deleted", "when scaled", "delete service", "expel"),
)
"""The usual actions that make sense beside old members, and that the CRD accepts there."""


@action("Finish", "Finish", "Cancel", weight=4)
def stage(cluster, value):
    """Finish or cancel the adoption. The CRD accepts no way back."""
    return _stage(cluster) == "Hold" and _ask(cluster, value)


def _stage(cluster):
    return cluster.world.cluster["spec"]["bootstrap"]["adopt"]["stage"]


def _ask(cluster, value):
    return requests.change(cluster, {"bootstrap": {"adopt": {"stage": value}}})


def _old_member(cluster, number):
    names = cluster.world.etcd.source.names
    return names[number % len(names)]


@action(0, 1, 2, weight=3)
def old_member_stops(cluster, number):
    source.stop(cluster.world, _old_member(cluster, number))


@action(0, 1, 2, weight=2)
def old_member_restarts(cluster, number):
    name = _old_member(cluster, number)
    if name not in cluster.world.etcd.processes:
        return False
    cluster.world.etcd.kill(name)
    return True


@action(weight=2)
def old_members_start(cluster):
    """All old members start again, also those that etcd has removed."""
    source.change(cluster.world, stopped=frozenset())


@action(0, 1, 2, 3, 4, weight=2)
def leader_moves(cluster, number):
    """Someone gives the leadership to a healthy voter of either side."""
    known = actual_state(cluster.world)
    if not known.agreed or not known.healthy:
        return False
    move = MoveLeader(known.members[sorted(known.healthy)[number % len(known.healthy)]].id)
    events.etcdctl("", lambda _: move, when=at_once).do(cluster.world)
    return True


def decide(cluster):
    """Let the user end an adoption that holds, or cancel one that someone has disturbed. Return whether they do."""
    if adoptions.phase(cluster.world) not in {"Joining", "Holding"}:
        return False
    if BlockReason.SOURCE_CHANGED in cluster.reasons:
        return _ask(cluster, "Cancel")
    return cluster.world.status["adoption"].get("next", {}).get("action") == "Finish" and cluster.do("stage", "Finish")
