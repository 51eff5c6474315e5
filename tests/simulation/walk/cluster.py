"""A simulated cluster to which actions happen one after the other. All invariants are checked all the time.

    cluster = new_cluster(replicas=3, maintenance="off")
    cluster.do("damage", "leader")
    cluster.do("replicas", 1)
    cluster.settle()
    assert cluster.reasons == set()
    cluster.recover()

requests.py, accidents.py, objects.py and expiry.py have the actions, and truth.py tells what is really on the volumes.
"""

import asyncio
from copy import deepcopy
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta
from functools import cache

from etcd_operator.resources.kinds import Kind
from tests.simulation import (
    adoptions,
    invariants,
    lockouts,
    own_certificates,
    restore_requests,
    restores,
    streams,
    volume_changes,
)
from tests.simulation.invariants import is_ready, require
from tests.simulation.kubernetes import merged
from tests.simulation.prepare import prepare_process
from tests.simulation.restore_pods import restores as is_of_restore
from tests.simulation.reverts import Reverts
from tests.simulation.scenario import Scenario, nothing, spec
from tests.simulation.walk import adopting, reasons, requests, truthful, user
from tests.simulation.walk.actions import ACTIONS
from tests.simulation.walk.losses import Losses
from tests.simulation.walk.objects import Export
from tests.simulation.walk.routine import Routine
from tests.simulation.walk.witness import Witness
from tests.simulation.world import World
from tests.spec import restore_settings

LONGEST = 400
"""Ticks within which a cluster must come to rest. Five members may be replaced, and restarted several times."""

_SECONDS, _MINUTE, _LONGEST_WAIT = timedelta(seconds=6), timedelta(seconds=70), timedelta(minutes=11)
"""Time jumps past etcd's health interval, past `replaceAfter` and any backoff, and past the repeat of a comparison."""

_ADVICE_LIMIT = 14

_BREAK_PROMISES = {"skip", "stopped nodes", "cancel"}
"""After these requests, as after an accident, a recovery may lose more than its preview said."""


@dataclass(frozen=True, slots=True)
class Setup:
    """How a history starts: with a cluster that is `ready`, or has just been created, empty or `from_backup`.

    While Pods start or stop, the operator reconciles every `pace` seconds. After a rollback, the user `accepts_loss` or
    restores. `maintenance` is a key of `requests.MAINTENANCE`. With a key of `adopting.SOURCES`, it `adopts` that etcd.
    """

    replicas: int = 3
    version: str = "3.6"
    maintenance: str = "on"
    auth: bool = False
    ready: bool = True
    from_backup: bool = False
    pace: int = 1
    accepts_loss: bool = False
    adopts: str = ""


@dataclass(slots=True)
class Cluster:
    """One history so far. `done` are the names of the actions that have happened."""

    setup: Setup
    world: World
    witness: Witness = field(default_factory=Witness)
    done: set[str] = field(default_factory=set)
    reverts: Reverts = field(default_factory=Reverts)
    deleted_spec: dict | None = None
    deleted_cas: dict[str, dict] = field(default_factory=dict)
    neglected_until: datetime | None = None
    routine: Routine = field(default_factory=Routine)
    losses: Losses = field(default_factory=Losses)
    exported: Export | None = None
    _number: int = 0
    _certificates: tuple = ()

    def __post_init__(self):
        self.world.scenario = replace(self.world.scenario, always=self._always, each_call=self._each_call)

    @property
    def blockers(self):
        """The entries of `status.plan.blocked`."""
        return self.world.status.get("plan", {}).get("blocked", [])

    @property
    def reasons(self):
        """The reasons of the blockers."""
        return {blocker["reason"] for blocker in self.blockers}

    @property
    def conditions(self):
        """The status of each condition, by its type."""
        return {each["type"]: each["status"] for each in self.world.status["conditions"]}

    def do(self, name, *argument):
        """Let an action happen, and return whether it could. No time passes unless the action says so."""
        self.world.tell(" ".join(("*", name, *map(str, argument))))
        before, self.routine = self.routine, self.routine.after(name)
        if ACTIONS[name].do(self, *argument) is False:
            self.routine = before
            self.world.tell("  isn't possible now")
            return False
        self.done.add(name)
        if name in _BREAK_PROMISES or self.routine.is_accident(name):
            self.losses.forget_promises()
        self.world.unchanged_ticks = 0
        return True

    def next_number(self):
        """Return a number that this history hasn't used yet."""
        self._number += 1
        return self._number

    def write(self, count=1):
        """Let the application write, and return how many writes were acknowledged.

        It waits while a rollback or an export is undecided: its writes could hide that from any operator.
        """
        world, before = self.world, self.world.history.acknowledged
        for _ in range(0 if world.lineage.cluster_id in self.witness.unaccepted or world.lineage.rewound else count):
            write = (f"write-{self.next_number()}".encode(), b"")
            if world.write(*write):
                world.history = replace(world.history, acknowledged=(*world.history.acknowledged, write))
        self.losses.note_writes(world)
        return len(world.history.acknowledged) - len(before)

    def tick(self, count=1):
        """Let the operator reconcile `count` times, or until it has nothing to do."""
        world = self.world
        for _ in range(count):
            world.tick()
            if world.unchanged_ticks and world.status.get("plan", {}).get("action") == "Stable":
                return
            for _ in range(self.setup.pace - 1):
                pods = world.server.list(Kind.POD)
                if any(is_of_restore(pod) and pod["status"].get("phase") == "Failed" for pod in pods):
                    # Otherwise each tick would outlast the pause between two attempts.
                    pods = [pod for pod in pods if pod["status"].get("phase") not in {"Failed", "Succeeded"}]
                if not world.unchanged_ticks and any(_is_changing(pod) for pod in pods):
                    world.tick_without_operator()

    def until(self, holds):
        """Tick until `holds(world)`."""
        last = self.world.ticks + LONGEST
        while not holds(self.world):
            require(self.world, self.world.ticks < last, "what the test waits for never happens")
            self.tick()

    def settle(self, *, patiently=True):
        """Tick until nothing changes for a minute or, `patiently`, for longer than the operator ever waits."""
        world, last = self.world, self.world.ticks + LONGEST
        self._calm_down(last)
        while any(self._gets_on_after(pause, last) for pause in self._pauses(patiently=patiently)):
            pass
        if world.cluster is not None and not world.operator_down and not world.server.has_policy:
            invariants.check_at_rest(world)
            truthful.is_green_only_if_true(world, world.status)
            truthful.says_what_waits(world)
            truthful.queue_hides_nothing(world)
            streams.check_at_rest(world)
            self.witness.check_at_rest(world)
            truthful.probes_miss_nothing(world)

    def recover(self):
        """End all faults, and let a user follow the status. The cluster must become healthy."""
        for step in (("heal",), ("create cluster",), ("pause", False), ("resume",)):
            self.do(*step)
        if self.world.etcd.source is not None:
            self.do("old members start")
        self.settle()
        if not self.world.replicas:
            self.do("replicas", 3)
            self.settle()
        if self.world.set_back and not self._is_done() and not self.world.record.rolled_back:
            self.world.server.now += self.world.set_back  # times that Kubernetes has written are in the future
            self.settle()
        tried = set()
        for _ in range(_ADVICE_LIMIT):
            reasons.check(self)
            if not user.follow_status(self, tried):
                break
            self.settle()
        else:
            require(self.world, False, f"L3: following the status leads nowhere: {sorted(self.reasons)}")
        require(
            self.world, not self.blockers, f"S8: no way out of {' and '.join(sorted(self.reasons))} ({self.blockers})"
        )
        if adoptions.phase(self.world) == "Cancelled":
            adoptions.cancelled(self.world)
        elif self.world.status.get("adoption", {}).get("next", {}).get("action") == "Delete":  # before the checks
            adoptions.source_is_as_before(self.world)
        else:
            truthful.is_as_specified(self.world)
            self.reverts.check_end(self.world, self.tick)

    def _calm_down(self, last):
        """Tick until nothing changes."""
        world = self.world
        while True:
            plan = world.status.get("plan", {})
            require(world, world.ticks < last, f"L1: never comes to rest: {plan.get('action')}: {plan.get('message')}")
            self.tick()
            if world.unchanged_ticks > (0 if world.requeue_after else 1):
                return

    def _pauses(self, *, patiently):
        """Return the jumps of time that may end a wait. Without them, most ticks would be idle."""
        if self._is_done():
            return (_MINUTE,) if patiently else ()
        is_idle = self.blockers and not self.world.calls  # otherwise etcd may accept a refused call in seconds
        return (*(() if is_idle else (_SECONDS,)), _MINUTE, *((_LONGEST_WAIT,) if patiently else ()))

    def _gets_on_after(self, pause, last):
        before = self._summary()
        self.world.server.now += pause
        self._calm_down(last)
        return self._summary() != before

    def _is_done(self):
        """Return whether the status says that the operator waits for nothing."""
        status = self.world.status
        is_stable = status.get("plan", {}).get("action") == "Stable" and status["phase"] == "Running"
        return is_stable and "rotation" not in status.get("certificates", {}) and not self.world.nodes.silent

    def _summary(self):
        """Return what changes if anything gets on, but not if the operator only repeats an attempt or a backup."""
        status, server = self.world.status, self.world.server
        pods = (pod for pod in server.list(Kind.POD) if not is_of_restore(pod))
        return (
            [(pod["metadata"]["uid"], _is_changing(pod)) for pod in pods],
            [node["status"] for node in server.list(Kind.NODE)],
            [body.get("status", {}).get("phase") for body in server.list(Kind.RESTORE)],
            status.get("plan", {}).get("action"),
            status.get("membership"),
            status.get("tls"),
            status.get("seal"),
            status.get("adoption"),
            status.get("certificates", {}).get("rotation", {}).get("stage"),
            self.reasons,
        )

    def _always(self, world):
        self.witness.follow(world)
        self.losses.follow(self)
        self.reverts.follow(world)
        running = [
            (one.pod, one.peer_trust, one.client_trust, world.etcd.files[one.pod])
            for one in world.etcd.processes.values()
        ]
        checked = (running, world.server.list(Kind.SECRET), world.server.now.replace(second=0))
        if checked != self._certificates:
            lockouts.nobody_is_locked_out(world, neglected_until=self.neglected_until)
            self._certificates = checked

    def _each_call(self, world, call):
        self.witness.check_call(world, call)
        self.reverts.note(call)
        if (status := truthful.saved_by(world, call)) is not None:
            truthful.is_green_only_if_true(world, status)
            truthful.offers_what_it_points_to(world, status)
            self.routine.check(world, status)
        require(world, "ConflictingPlans" not in self.reasons, f"I3: {self.blockers[:1]}")


def new_cluster(**settings):
    """Return a cluster with this `Setup`. Each kind is created once, and then copied."""
    setup = Setup(**settings)
    start = _started(replace(setup, pace=3, accepts_loss=False))
    prepare_process()  # no history depends on the certificates of another one
    return Cluster(setup, start.world.copy(), deepcopy(start.witness))


@cache
def _started(setup):
    prepare_process()
    change = {
        "replicas": setup.replicas,
        "version": requests.release(setup.version),
        "maintenance": requests.MAINTENANCE[setup.maintenance],
        "auth": requests.AUTH if setup.auth else None,
        "bootstrap": {"restore": restore_settings() if setup.from_backup else None},
        "recovery": {"replaceAfter": "60s"},
        "etcd": {"quota": "1Gi"},
    }

    old = adopting.SOURCES.get(setup.adopts)
    wanted = merged(old.spec(), {key: change[key] for key in ("replicas", "maintenance")}) if old else spec(change)

    def before(world):
        if old is not None:
            old.start(world)
        restore_requests.create_store(world)
        volume_changes.classes(world)
        own_certificates._write(own_certificates.TEAM)(world)  # noqa: SLF001
        own_certificates._write(own_certificates.SERVER, name="server")(world)  # noqa: SLF001
        if setup.from_backup:
            world.nodes.store = restores.BACKUP

    cluster = Cluster(setup, World.of(Scenario("walk", nothing, wanted, before=before), _loop()))
    if setup.ready:
        cluster.settle()
        cluster.world.log_lines = ()
    return cluster


@cache
def _loop():
    return asyncio.new_event_loop()


def _is_changing(pod):
    return "deletionTimestamp" in pod["metadata"] or not is_ready(pod)
