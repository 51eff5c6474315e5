"""Draws a history from a seed, runs it, and prints it as a test."""

import random
from dataclasses import asdict, dataclass

from tests.simulation.walk import adopting
from tests.simulation.walk.actions import ACTIONS
from tests.simulation.walk.cluster import Setup, new_cluster

_ROLLBACK = (("put back", 2), ("settle",), ("others start",))
_KNOWN_DAMAGE = (("damage", "follower"), ("hours", 25), ("settle",))
_OLD_COPIES = (("hours", 2), ("wait", 2), ("hours", 2), ("wait", 2))
_BEST_IS_OFF = (("slow", 2), ("write", 3), ("node off", 0), ("put one back", 1))
_STREAM = (("stream", True), ("settle",), ("write", 2))
_RECOVER = (("settle",), ("run recover",))
_TWO_STORES = (("second store", True), ("settle",), ("write", 2), ("backup", "offsite"), ("hours", 1), ("wait", 2))
_ALL_LOST = (("lose", 0), ("lose", 1), ("lose", 2), ("settle",))
_CROWDED = (("cordon others", 0), ("replace member", 1), ("settle",), ("heal",))
_THREE_OF_3_6 = {"replicas": 3, "version": "3.6"}
_NO_REPAIR = {"maintenance": "no repair"}

PROCESSES = (
    ({}, [("rotate",)], 30),
    ({}, [("rotate",), ("settle",), ("confirm",)], 15),
    ({}, [("own ca", "own")], 15),
    ({}, [("own ca", "own"), ("settle",), ("confirm",), ("settle",), ("renew", "another identifier")], 15),
    ({}, [("own server", "server"), ("settle",), ("confirm",), ("settle",), ("renew", "byte order mark")], 3),
    ({}, [("own server", "server"), ("wait", 3), ("renew", "cut off")], 15),
    ({"auth": False}, [("tls", "plain")], 30),
    ({"auth": False}, [("tls", "plain"), ("settle",), ("tls", "both")], 30),
    ({"auth": False}, [("tls", "server"), ("settle",), ("tls", "mutual"), ("settle",), ("require certificates",)], 10),
    ({}, [("restore", "backup")], 25),
    ({}, [("restore", "backup first")], 25),
    ({}, [("restore", "backup"), ("wait", 14), ("cancel",)], 6),
    ({}, [("restore", "backup"), ("wait", 12), ("lose", 0)], 6),
    ({"ready": False, "from_backup": True, "version": "3.6", "pace": 1}, [("wait", 8), ("lose", 0)], 6),
    ({}, [("restore", "backup paused"), ("settle",)], 1),
    ({}, [("restore", "backup paused"), ("settle",), ("rotate",), ("defragment",), ("settle",)], 1),
    ({"version": "3.6"}, [("node off", 0), ("restore", "backup"), ("settle",), ("nodes on",)], 3),
    (_THREE_OF_3_6, [("node off", 0), ("node off", 1), ("restore", "backup"), ("settle",), ("stopped nodes",)], 20),
    ({}, [("lose", 0), ("lose", 1), ("settle",), ("restore", "printed")], 25),
    ({}, [*_STREAM, ("restore", "stream")], 25),
    ({}, [*_STREAM, ("replicas", 0)], 4),
    ({}, [*_STREAM, ("seal", "request")], 16),
    ({}, [*_STREAM, ("seal", "request"), ("settle",)], 1),
    ({}, [*_STREAM, ("seal", "request"), ("settle",), ("seal", "fail back")], 20),
    ({"auth": True}, [*_STREAM, ("seal", "request"), ("settle",), ("offer secrets",), ("seal", "fail back")], 20),
    ({"replicas": 3}, [*_STREAM, ("lose", 0), ("lose", 1), ("settle",), ("restore", "printed")], 20),
    ({"replicas": 3}, [*_STREAM, *_ROLLBACK, ("settle",), ("accept",)], 6),
    ({"version": "3.5"}, [("version", "3.6")], 20),
    ({"version": "3.6"}, [("schedule", True), ("version", "3.7")], 20),
    ({"version": "3.7"}, [("version", "3.6")], 15),
    ({"version": "3.5"}, [("version", "3.6"), ("settle",), ("version", "3.7")], 15),
    ({"maintenance": "on"}, [("grow", "history")], 20),
    ({"maintenance": "on"}, [("grow", "fragmented"), ("defragment",)], 20),
    ({}, [("grow", "no room"), ("defragment",)], 10),
    ({"maintenance": "on"}, [("damage", 1), ("alarm",)], 10),
    ({"maintenance": "off"}, [("damage", 1), ("alarm",), ("wait", 2), ("disarm",)], 3),
    (_NO_REPAIR, [("damage", 1), ("alarm",), ("settle",), ("restore", 0)], 25),
    ({"replicas": 3}, [("grow", "history"), ("lose", 0), ("lose", 1), ("settle",), ("restore", "printed")], 25),
    ({}, [("damage", "leader"), ("replicas", 1)], 8),
    ({}, [("damage", "leader"), ("storage", "fast")], 25),
    ({}, [("damage", "leader"), ("lose", 1)], 15),
    (_NO_REPAIR, _KNOWN_DAMAGE, 1),
    (_NO_REPAIR, [*_KNOWN_DAMAGE, ("lose", 0)], 3),
    (_NO_REPAIR | {"replicas": 5}, [*_KNOWN_DAMAGE, ("lose", 2), ("lose", 3), ("lose", 4)], 3),
    (_NO_REPAIR | {"replicas": 5}, [*_KNOWN_DAMAGE, ("break log", 3)], 10),
    ({}, [("when deleted", "Delete"), ("wait", 3), ("when deleted", "Retain")], 2),
    ({"auth": False}, [("user", "add shop"), ("auth", True)], 4),
    ({"auth": True}, [("user", "add shop"), ("settle",), ("user", "rotate shop")], 3),
    ({"auth": True}, [("password", "new"), ("settle",), ("password", "new")], 3),
    ({}, [("service", "balancer"), ("wait", 2), ("service", "class")], 2),
    ({}, [("service", "taken port"), ("delete service",), ("restore", "backup")], 25),
    ({"replicas": 1}, [("replicas", 3)], 14),
    ({"replicas": 1}, [("replicas", 3), ("learner runs",), ("damage", "learner")], 2),
    (
        {"replicas": 1, "maintenance": "on"},
        [("replicas", 3), ("learner runs",), ("damage", "learner"), ("container", 0)],
        4,
    ),
    ({"replicas": 3}, [("replicas", 5), ("wait", 5), ("replicas", 3)], 3),
    ({"replicas": 3}, [("replicas", 1)], 10),
    ({}, [("replace member", 0)], 20),
    ({}, [("damage", "leader"), ("replace member", 1)], 20),
    ({"replicas": 3}, [*_CROWDED, ("hours", 2), ("rebalance", True)], 20),
    ({"replicas": 3}, [("replicas", 1), ("member leaves",), ("hours", 2), ("wait", 2)], 3),
    ({}, [("replicas", 0), ("settle",)], 1),
    ({}, [("allow expansion",), ("volume size", "16Gi")], 10),
    ({}, [("node off", 0), ("settle",)], 1),
    ({}, [("cordon", 0), ("cordon", 1)], 3),
    ({"replicas": 3}, _ROLLBACK, 6),
    ({"replicas": 3}, [*_ROLLBACK, ("settle",), ("accept",)], 6),
    ({"replicas": 3}, [*_ROLLBACK, ("settle",), ("delete cluster", "background")], 4),
    ({"replicas": 3}, [*_ROLLBACK, ("settle",), ("accept",), ("wait", 1), ("lose", 0), ("lose", 1)], 3),
    ({"replicas": 3, "maintenance": "on"}, [("damage", 2), ("alarm",), ("settle",), *_ROLLBACK], 6),
    ({}, [("hours", 5), ("write", 1), ("wait", 1), ("put back", 5), ("clock back", 3)], 8),
    ({}, [*_OLD_COPIES, ("slow", 1), ("write", 3), ("put one back", 2)], 3),
    ({"replicas": 3}, [*_OLD_COPIES, *_BEST_IS_OFF, ("settle",), ("restore", "printed")], 8),
    ({}, [("delete cluster", "foreground"), ("settle",), ("create cluster",)], 3),
    ({}, [("revert", "confirmed"), ("wait", 1), ("reverts", "pod killed")], 3),
    ({}, [("revert", "planned"), ("restore", "backup"), ("settle",), ("reverts", "confirmed")], 3),
    ({}, [("revert", "confirmed"), ("wait", 1), ("wait", 1), ("wait", 1), ("compact",)], 3),
    ({"maintenance": "on"}, [("revert", "planned"), ("grow", "history"), ("settle",), ("reverts", "confirmed")], 3),
    ({"auth": False}, [("tls", "plain"), ("wait", 8), ("expire", "all")], 3),
    ({}, [*_STREAM, ("wait", 2), ("restore", "time")], 25),
    ({"replicas": 3}, [("node deleted", 0), ("node deleted", 1), ("settle",), ("restore", "printed")], 20),
    (
        {"replicas": 3},
        [("lose", 0), ("cordon", 1), ("pod", 1), ("settle",), ("restore", "printed"), ("settle",), ("skip",)],
        8,
    ),
    ({}, [("status lost",), *_RECOVER], 4),
    ({}, [("delete cluster", "orphan"), ("create cluster",), *_RECOVER], 4),
    ({}, [("replace member", 0), ("settle",), ("write", 3), ("bring back", "old volumes"), *_RECOVER], 20),
    ({}, [*_STREAM, ("export",), ("write", 3), ("wait", 2), ("bring back", "volumes and pods")], 8),
    (_THREE_OF_3_6, [*_TWO_STORES, *_ALL_LOST, ("restore", "fromSecondary")], 20),
    (
        _THREE_OF_3_6,
        [*_STREAM, ("store down",), *_TWO_STORES, *_ALL_LOST, ("restore", "fromNewest"), ("wait", 12), ("skip",)],
        20,
    ),
    ({}, [("second store", True), ("export",), *_TWO_STORES, ("bring back", "old volumes"), *_RECOVER], 20),
    ({"ready": False}, [], 10),
    ({"ready": False, "from_backup": True, "version": "3.6"}, [], 18),
)
"""What two of three histories begin with: settings, actions, and the ticks within which something else interrupts."""

_ADOPTIONS = (
    ({"ready": False}, [], 40),
    ({}, [("stage", "Finish")], 30),
    ({}, [], 1),
    ({}, [("stage", "Cancel")], 12),
    ({}, [("stage", "Finish"), ("wait", 25)], 30),
)
"""The same for a cluster with a source. If it is ready, the adoption holds."""

_WAITS = (0, 0, 1, 1, 2, 3, 5, 8)


@dataclass(frozen=True, slots=True)
class History:
    """The settings of a new cluster, and what happens to it: each step is the name of an action and its argument."""

    settings: dict
    steps: tuple[tuple, ...]

    def run(self, cluster):
        """Let it happen to a new cluster with these settings. Raises Violated."""
        for step in self.steps:
            cluster.do(*step)
        cluster.recover()

    def new_cluster(self):
        """Return the cluster with which it begins."""
        return new_cluster(**self.settings)

    def __str__(self):
        defaults = asdict(Setup())
        settings = ", ".join(f"{key}={value!r}" for key, value in self.settings.items() if value != defaults[key])
        steps = (f"cluster.do({', '.join(map(repr, step))})" for step in self.steps)
        return "\n".join((f"cluster = new_cluster({settings})", *steps, "cluster.recover()")).replace("'", '"')


def draw(seed):
    """Return the history of a seed.

    Of three seeds, one has only random actions, one a process and random actions, and one a process that another one
    interrupts. Consecutive seeds take turns with the first process and with one action, so that a few hundred have all.
    The last 16 of each 256 seeds adopt a running etcd.
    """
    chance = random.Random(seed)  # noqa: S311
    if seed % 256 >= 240:
        return _adoption(seed, chance)
    settings = {
        "replicas": chance.choice((1, 3, 3, 3, 3, 3, 3, 5)),
        "version": chance.choice(("3.5", "3.6", "3.6", "3.7")),
        "maintenance": chance.choice(("on", "on", "no repair", "off")),
        "auth": chance.random() < 0.25,
        "pace": chance.choice((1, 3, 3, 4, 6)),
        "accepts_loss": chance.random() < 0.5,
    }
    steps, names = [("backup",), ("export",), ("copy",), ("wait", 1)], sorted(ACTIONS.keys() - {*adopting.OWN_ACTIONS})
    count = chance.randint(3, 7)
    if seed % 3:
        first, process, ticks = PROCESSES[(seed - seed // 3) % len(PROCESSES)]
        settings, count = settings | first, chance.randint(1, 3)
        steps += [*process, ("wait", chance.randint(0, ticks))]
    if seed % 3 == 2:
        needs, process, ticks = chance.choice([each for each in PROCESSES if each[1]])
        settings, count = settings | needs | first, 1
        steps += [*process, ("wait", chance.randint(0, min(ticks, 8)))]
    return _with_actions(chance, settings, steps, names[seed % len(names)], names, count)


def _adoption(seed, chance):
    settings, process, ticks = _ADOPTIONS[seed % len(_ADOPTIONS)]
    settings = settings | {
        "adopts": [*adopting.SOURCES][seed % len(adopting.SOURCES)],
        "replicas": chance.choice((3, 3, 3, 3, 5)),
        "pace": chance.choice((1, 3, 3, 4, 6)),
    }
    steps, first = [("copy",), *process, ("wait", chance.randint(0, ticks))], chance.choice(adopting.OWN_ACTIONS)
    names = sorted(ACTIONS.keys() - adopting.EXCLUDED.keys())
    return _with_actions(chance, settings, steps, first, names, chance.randint(2, 5))


def _with_actions(chance, settings, steps, first, names, count):
    chosen = [first, *chance.choices(names, [ACTIONS[name].weight ** 2 for name in names], k=count - 1)]
    chance.shuffle(chosen)
    for name in chosen:
        arguments = ACTIONS[name].arguments
        steps += [(name, chance.choice(arguments)) if arguments else (name,), ("wait", chance.choice(_WAITS))]
    return History(settings, tuple(step for step in steps if step != ("wait", 0)))
