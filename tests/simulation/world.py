"""The whole world of one EtcdCluster: Kubernetes, nodes, etcd, an application and the operator, in virtual time.

It advances by ticks of one second. In each, the next event of the scenario happens if it is due, the operator
reconciles once or probes each member, and everything else takes one step. Nothing is random and nothing waits, so a run
can be repeated, and continued differently from any of its moments.
"""

from __future__ import annotations

import hashlib
from copy import copy
from dataclasses import dataclass, field, fields, is_dataclass, replace
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

from etcd_operator.controllers.cluster import ClusterReconciler
from etcd_operator.controllers.restore.reconciler import RestoreReconciler
from etcd_operator.etcd.client import Endpoint, Tls
from etcd_operator.etcd.errors import EtcdError
from etcd_operator.kube.errors import KubeError, NotFound
from etcd_operator.observe.in_place import is_wanted
from etcd_operator.record import read_record
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.pod import OperatorImage
from etcd_operator.resources.secret import CA_BUNDLE, CERTIFICATE, ENDPOINTS, KEY
from etcd_operator.runtime.backoff import LAST_RETRY
from etcd_operator.runtime.calls import Calls
from etcd_operator.runtime.events import Recorder
from etcd_operator.runtime.intervals import LONGEST_RESYNC, PROBE_EVERY
from etcd_operator.runtime.lease import MAX_BYTES
from etcd_operator.runtime.maintenance_limit import MaintenanceLimit
from etcd_operator.runtime.metrics import Metrics
from etcd_operator.status.last_known import HighestRevisions, LastKnownState
from tests.simulation import (
    adoption_invariants,
    auth_invariants,
    invariants,
    maintenance_invariants,
    restore_invariants,
    rollback_invariants,
    seal_invariants,
    source,
    streamer,
)
from tests.simulation.certificates import Handshakes
from tests.simulation.changes import Change
from tests.simulation.controllers import collect_garbage, expand_volumes, release_claims, take_backups
from tests.simulation.etcd import Etcd
from tests.simulation.etcd_client import SimEtcdClient
from tests.simulation.kube_client import SimKube
from tests.simulation.kubernetes import NEVER_REMOVED, ApiServer, secret_data
from tests.simulation.lineage import Lineage, followed, recreated
from tests.simulation.nodes import Nodes
from tests.simulation.probes import Probing, inputs
from tests.simulation.scenario import NAME, NAMESPACE
from tests.simulation.storage import STANDARD, storage_class
from tests.simulation.wire import Connection, Crashed, Disturbance

if TYPE_CHECKING:
    import asyncio
    from collections.abc import Mapping

    from etcd_operator.kube.port import Json
    from etcd_operator.record import ClusterRecord
    from tests.simulation.kube_client import Call
    from tests.simulation.raft import DataDirectory
    from tests.simulation.scenario import Event, Scenario

TICK = timedelta(seconds=1)
START = datetime(2026, 11, 22, 12, tzinfo=UTC)
LONGEST_PAUSE = timedelta(seconds=20)
WRITES_PER_PHASE = 2
"""How many keys the application writes before, between and after the events of a scenario, and after each restore."""

NOTICED_WITHIN = timedelta(seconds=LAST_RETRY) + 2 * LONGEST_PAUSE
"""How long it takes the operator to notice that a policy is gone: it retries to save the status with backoff."""

LEASE = 10.0
"""Seconds that are left on the operator's Lease."""

_START_CHECK = OperatorImage("example.com/etcd-operator:1", "IfNotPresent", ())
_METRICS = Metrics()
_OTHER_CLUSTER = {("other", "other"): datetime.max.replace(tzinfo=UTC)}


def _memory(lease: str) -> LastKnownState:
    ever = HighestRevisions()
    ever.take_over(lease)
    return LastKnownState(ever)


def _copy(state):
    """Return a copy of what the operator remembers. Frozen parts are shared, which is much faster than `deepcopy`."""
    if isinstance(state, dict):
        return {key: _copy(value) for key, value in state.items()}
    if isinstance(state, list | set):
        return type(state)(map(_copy, state))
    if not is_dataclass(state) or state.__dataclass_params__.frozen:
        return state
    copied = copy(state)
    for each in fields(state):
        setattr(copied, each.name, _copy(getattr(state, each.name)))
    return copied


async def _no_progress(_: str) -> int | None:
    """Return None: downloads take no time in the simulation."""
    return None


@dataclass(frozen=True, slots=True)
class History:
    """What has happened, and must stay true.

    `acknowledged` are the application's writes, and `restored` those in the backup of the cluster. All others are
    members, by name. `served` were listed as started while clients could reach the cluster, and `voted` were voters
    then. `removed` were removed from etcd, `removed_by_operator` at the operator's request, and `removed_by_user` by a
    user. `named` is every name that was ever recorded, and `cleaned_up` are those that were ever pending cleanup.
    `ready_before_bootstrap` are initial members that were ready before the cluster ID was recorded. The Pods of
    those that `made_room` were deleted while a replacement was waiting.
    """

    acknowledged: tuple[tuple[bytes, bytes], ...] = ()
    restored: tuple[tuple[bytes, bytes], ...] = ()
    served: frozenset[str] = frozenset()
    voted: frozenset[str] = frozenset()
    removed: frozenset[str] = frozenset()
    removed_by_operator: frozenset[str] = frozenset()
    removed_by_user: frozenset[str] = frozenset()
    named: tuple[str, ...] = ()
    cleaned_up: frozenset[str] = frozenset()
    ready_before_bootstrap: frozenset[str] = frozenset()
    made_room: frozenset[str] = frozenset()


@dataclass(slots=True)
class World:
    """One moment of one run.

    `phase` is how many events of the scenario have happened. Nothing has changed for `unchanged_ticks` ticks, and
    `changed` is when something last did. `observed` are the objects before the operator's last reconcile, and `calls`
    its writes and changes. It saw an earlier state of the kinds in `stale_kinds`, can't reach the members in
    `unreachable`, and reconciles again after `requeue_after` seconds. `statuses` has the first status with each record,
    and `snapshots` has all objects at each moment of a restore in place. `lease` has the highest revisions for the next
    process, and `copies` what someone has copied of the volumes, by the UID of the claim. All wall clocks were
    `set_back` by that much in total. `replicas_when_restored` were requested when the last restore completed.
    `reported` is the highest revision of each cluster ID that members have shown to an operator that didn't crash.
    A successor may be serving the data of the `published_seal`.
    """

    scenario: Scenario
    server: ApiServer
    etcd: Etcd
    nodes: Nodes
    run: asyncio.AbstractEventLoop
    observed: ApiServer
    operator: ClusterReconciler | None = None
    operator_down: bool = False
    history: History = History()
    lineage: Lineage = field(default_factory=Lineage)
    phase: int = 0
    ticks: int = 0
    unchanged_ticks: int = 0
    changed: datetime = START
    calls: tuple[Call | Change, ...] = ()
    stale_kinds: frozenset[Kind] = frozenset()
    unreachable: frozenset[str] = frozenset()
    requeue_after: float = 0.0
    lease: str = "{}"
    reported: Mapping[int, int] = field(default_factory=dict)
    set_back: timedelta = timedelta()
    probing: Probing | None = None
    others_restart: bool = False
    published_seal: str = ""
    replicas_when_restored: int = 2
    copies: Mapping[str, DataDirectory] = field(default_factory=dict, repr=False)
    statuses: tuple[Json, ...] = field(default=(), repr=False)
    snapshots: tuple[ApiServer, ...] = field(default=(), repr=False)
    log_lines: tuple[str, ...] = field(default=(), repr=False)
    _entropy_count: int = 0
    _violated: invariants.Violated | None = None

    @classmethod
    def of(cls, scenario: Scenario, loop: asyncio.AbstractEventLoop) -> World:
        """Return the world in which the scenario's EtcdCluster has just been created."""
        server = ApiServer(START)
        etcd = Etcd(server)
        world = cls(scenario, server, etcd, Nodes.of(server, etcd), loop, server.copy())
        server.create(Kind.STORAGE_CLASS, "", storage_class(STANDARD))
        scenario.before(world)
        world.create_cluster()
        return world

    def copy(self) -> World:
        """Return the same moment, to be continued independently."""
        server = self.server.copy()
        etcd = self.etcd.copy(server)
        return replace(self, server=server, etcd=etcd, nodes=self.nodes.copy(server, etcd))

    @property
    def cluster(self) -> Json | None:
        """The EtcdCluster; None if it is gone."""
        return self.server.find(Kind.CLUSTER, NAMESPACE, NAME)

    @property
    def status(self) -> Json:
        """The status of the EtcdCluster."""
        status: Json = (self.cluster or {}).get("status", {})
        return status

    @property
    def record(self) -> ClusterRecord:
        """What the operator has recorded."""
        return read_record(self.status)

    @property
    def members(self) -> tuple[str, ...]:
        """The members that are recorded as voters."""
        return self.record.voters

    @property
    def bootstrapped(self) -> bool:
        """Whether the cluster ID is recorded."""
        return "clusterID" in self.status

    @property
    def replicas(self) -> int:
        """How many members are requested; 0 without an EtcdCluster."""
        return 0 if self.cluster is None else int(self.cluster["spec"]["replicas"])

    @property
    def ended(self) -> bool:
        """Whether all events have happened, and nothing has changed for longer than anything waits."""
        calm = self.phase == len(self.scenario.script) and self.unchanged_ticks > 1
        policy = self.server.policy_until
        if policy not in {None, NEVER_REMOVED} and self.server.now < policy + NOTICED_WITHIN:
            return False
        return calm and self.server.now - self.changed >= self.scenario.settle_time

    def create_cluster(self, spec: Json | None = None) -> None:
        """Create the EtcdCluster, as a user does. The history of an earlier one with its name is forgotten."""
        self.lineage = recreated(self)
        self.history = History(restored=self.nodes.store.keys or ())
        body = {"metadata": {"name": NAME}, "spec": spec or self.scenario.spec}
        self.server.create(Kind.CLUSTER, NAMESPACE, body)

    def tell(self, line: str) -> None:
        """Add a line to the log of this run, which is shown if the run fails."""
        self.log_lines = (*self.log_lines, f"{self.ticks:3} {line}")

    def tick(self, fate: Disturbance | None = None) -> None:
        """Advance by one second; while nothing changes, to the next reconcile."""
        before = self._changes()
        self.ticks += 1
        self._trigger_next_event()
        self.calls, self.lineage = (), followed(self)
        if not self.operator_down:
            self._reconcile(fate or Disturbance())
        self._remember_status()
        self._advance_others()
        if self._changes() != before:
            self.unchanged_ticks, self.changed = 0, self.server.now
        else:
            self.unchanged_ticks += 1
        self.server.now += TICK + self._pause()

    def tick_without_operator(self) -> None:
        """Advance everything else by one second, as between two reconciles that are further apart."""
        before = self._changes()
        self._advance_others()
        if self._changes() != before:
            self.unchanged_ticks, self.changed = 0, self.server.now
        self.server.now += TICK

    def set_clocks_back(self, by: timedelta) -> None:
        """Set all wall clocks back. Whatever is measured with a monotonic clock goes on."""
        self.server.now -= by
        self.changed -= by
        self.set_back += by
        self.etcd.links = {link: since - by for link, since in self.etcd.links.items()}
        self.nodes.silent = {name: since - by for name, since in self.nodes.silent.items()}

    def apply_event(self, event: Event) -> None:
        """Let an event happen."""
        self.tell(f"* {event.says}")
        event.do(self)
        self.unchanged_ticks = 0

    def deliver_late(self, call: Call | Change) -> None:
        """Deliver a late call of the previously active replica. The answer is ignored."""
        self.tell(f"late: {call}")
        invariants.check_call(self, call, late=True)
        restore_invariants.check_call(self, call, late=True)
        self.history = invariants.after_call(self, call)
        try:
            if isinstance(call, Change):
                call.carry_out(self.etcd)
            else:
                call.carry_out(self.server)
        except (KubeError, EtcdError) as error:
            self.tell(f"      {error}")

    def check_end(self) -> None:
        """Check that the run has ended as it must, and that the status explains why. Raises Violated."""
        invariants.check_at_rest(self)
        self.scenario.end(self)

    def restart_operator(self) -> None:
        """Start a new process, which remembers nothing."""
        self.operator, self.probing = None, None

    def _pause(self) -> timedelta:
        """Return how long nothing happens. The pause grows while nothing changes."""
        if not self.unchanged_ticks:
            return timedelta()
        if self.cluster is None:
            return LONGEST_PAUSE
        return min(timedelta(seconds=self.requeue_after * 2 ** min(self.unchanged_ticks - 1, 8)), LONGEST_PAUSE)

    def _trigger_next_event(self) -> None:
        script = self.scenario.script
        if self.phase < len(script) and script[self.phase].when(self):
            self.apply_event(script[self.phase])
            self.phase += 1

    def _reconcile(self, fate: Disturbance) -> None:
        is_quiet = self._skip_to_resync(fate)
        self.observed = self.server.copy()
        wire = Connection(fate, self._on_send)
        kube, client = SimKube(self.server, wire), SimEtcdClient(self.etcd, wire, unreached=self.unreachable)
        recorder = Recorder(kube, "simulated")

        def entropy() -> bytes:
            client.finish_observing()  # names are created after observing and before acting
            return self._next_entropy()

        if self.operator is None:
            self.operator = ClusterReconciler(
                kube=kube,
                etcd=client,
                recorder=recorder,
                metrics=_METRICS,
                start_check=_START_CHECK,
                namespace=NAMESPACE,
                name=NAME,
                remaining=lambda: LEASE,
                progress=_no_progress,
                memory=_memory(self.lease),
            )
        operator = replace(
            self.operator,
            kube=kube,
            etcd=client,
            recorder=recorder,
            clock=lambda: self.server.now,
            timer=(self.server.now + self.set_back - START).total_seconds,
            entropy=entropy,
            shake_hands=Handshakes(fate.past or self.etcd, self.unreachable),
            _backoff=_copy(self.operator._backoff),  # noqa: SLF001 - a copy of the world has its own
            _status=_copy(self.operator._status),  # noqa: SLF001
            _backups=replace(self.operator._backups),  # noqa: SLF001
            _nodes=replace(self.operator._nodes),  # noqa: SLF001
            _steps=Calls(),
            history=_copy(self.operator.history),
            users=replace(self.operator.users),
            source=replace(self.operator.source),
            stream=replace(self.operator.stream, ask=self._ask_streamer),
            _events=Calls(),
            _baseline=copy(self.operator._baseline),  # noqa: SLF001
            limit=MaintenanceLimit(1, _working={**_OTHER_CLUSTER}) if self.others_restart else MaintenanceLimit(),
            memory=_memory(fate.lease) if fate.frozen else _copy(self.operator.memory),
        )
        self.requeue_after, self.stale_kinds = 0.0, frozenset(fate.stale)
        try:
            self.requeue_after = self.run.run_until_complete(self._probe_or_reconcile(operator, is_quiet=is_quiet))
        except Crashed:
            self.tell("the operator crashed")
            self.restart_operator()
        except NotFound:
            self.restart_operator()
        except KubeError as error:
            self.tell(f"reconcile failed: {error.message}")
            self.operator = operator
        else:
            self.operator = operator
            invariants.require(
                self, 0 <= self.requeue_after <= 60, f"L4: the next reconcile is in {self.requeue_after} s"
            )
        if self.operator is not None:
            operator.memory.ever.take_over(self.lease if fate.frozen else "{}")
            self.lease = operator.memory.ever.text(max_bytes=MAX_BYTES)[0]
            self.reported = dict(sorted((*self.reported.items(), *client.reported.items())))
        self.lineage = followed(self)
        self._report_restores(kube, recorder)
        if self._violated is not None:
            raise self._violated
        self.calls = tuple(wire.sent)

    def _skip_to_resync(self, fate: Disturbance) -> bool:
        """Return whether the operator only probes. If it can't see a change that way, time passes until it can."""
        probing = self.probing
        if probing is None or self.operator is None or fate != Disturbance():
            return False
        watched, unwatched, users = inputs(self, self.server)
        if watched != probing.watched:
            return False
        if unwatched != probing.unwatched or (users and users != probing.users):
            self.server.now = max(self.server.now, probing.until - self.set_back)
        return self.server.now + self.set_back < probing.until

    async def _probe_or_reconcile(self, operator: ClusterReconciler, *, is_quiet: bool) -> float:
        """Do what the operator's worker does. A tick has enough probes to get the member list from each member."""
        if is_quiet and all([await operator.probe() for _ in range(len(self.members) + 1)]):
            return PROBE_EVERY
        self.probing = None
        delay = await operator.reconcile()
        # After an outdated read, the events of the missed changes are still to come.
        if (seconds := operator.start_probing(LONGEST_RESYNC)) is not None and not self.stale_kinds:
            self.operator = operator
            until = self.server.now + self.set_back + timedelta(seconds=seconds)
            self.probing = Probing(until, *inputs(self, self.observed))
        return delay

    async def _ask_streamer(self, _: str) -> Json:
        return streamer.answer(self.nodes)

    def _report_restores(self, kube: SimKube, recorder: Recorder) -> None:
        """Write the status of each EtcdRestore that hasn't ended.

        These reconcilers last one tick, so they couldn't back off while a policy rejects all that they write.
        """
        for body in () if self.server.has_policy else filter(is_wanted, self.server.list(Kind.RESTORE)):
            reconciler = RestoreReconciler(
                kube=kube,
                recorder=recorder,
                metrics=_METRICS,
                namespace=NAMESPACE,
                name=body["metadata"]["name"],
                clock=lambda: self.server.now,
                timer=lambda: 0.0,
            )
            try:
                self.run.run_until_complete(reconciler.reconcile())
            except Crashed:
                self.restart_operator()
            except KubeError as error:
                self.tell(f"reconcile failed: {error.message}")

    def _remember_status(self) -> None:
        last, status = self.statuses[-1] if self.statuses else {}, self.status
        if last.get("restore", {}).get("phase") != "Complete":
            self.replicas_when_restored = self.replicas
        if any(last.get(part) != status.get(part) for part in ("membership", "restore", "clusterID", "adoption")):
            self.statuses = (*self.statuses, status)
        if self.lineage.running and not self.lineage.completed:
            self.snapshots = (*self.snapshots, self.observed)

    def _next_entropy(self) -> bytes:
        self._entropy_count += 1
        return hashlib.sha256(f"{self.ticks} {self._entropy_count}".encode()).digest()

    def _on_send(self, call: Call | Change) -> None:
        self.tell(str(call))
        try:
            invariants.check_call(self, call, late=False)
            restore_invariants.check_call(self, call, late=False)
            rollback_invariants.check_call(self, call)
            maintenance_invariants.check_call(self, call)
            auth_invariants.check_call(self, call)
            adoption_invariants.check_call(self, call)
            self.scenario.each_call(self, call)
        except invariants.Violated as violated:
            self._violated = violated  # the operator may report another error of the same reconcile
            raise
        self.history = invariants.after_call(self, call)

    def _advance_others(self) -> None:
        """Advance everything but the operator by one step."""
        collect_garbage(self.server)
        release_claims(self.server, self.etcd)
        self.etcd.first_starts = ()
        expand_volumes(self.server, self.etcd, mounted=self.nodes.mounted(), stuck=self.nodes.stuck)
        self.nodes.step()
        if self.etcd.source is not None:
            source.advance(self)
        self.etcd.settle()
        if "inPlace" not in self.status or not self.record.is_fenced:  # no Job starts or reaches the restored members
            take_backups(self.server, self.etcd)
        self._write_next_key()
        restore_invariants.check_always(self)
        adoption_invariants.check_always(self)
        seal_invariants.check_always(self)
        self.scenario.always(self)
        self.history = invariants.check_always(self)

    def _write_next_key(self) -> None:
        """Write as the application does: with the connection Secret, through the Service that it names."""
        if len(self.history.acknowledged) >= WRITES_PER_PHASE * (self.phase + 1 + len(self.lineage.completed)):
            return
        written = f"{len(self.history.acknowledged)}".encode()
        if self.write(b"key" + written, written):
            acknowledged = (*self.history.acknowledged, (b"key" + written, written))
            self.history = replace(self.history, acknowledged=acknowledged)

    def write(self, key: bytes, value: bytes) -> bool:
        """Write as an application does, and return whether the write was acknowledged."""
        data = secret_data(self.server, NAMESPACE, f"{NAME}-client")
        service = self.server.find(Kind.SERVICE, NAMESPACE, NAME)
        pod = self._backend(service) if service is not None else None
        if pod is None or ENDPOINTS not in data:
            return self.etcd.source is not None and source.write(self, key, value)
        host = data[ENDPOINTS].decode().split("/")[2].partition(":")[0]
        tls = None
        if data[ENDPOINTS].startswith(b"https:"):
            # Until the client certificate has a user, applications of an adopted etcd keep the user that they have.
            has_user = self.etcd.source is None or self.status.get("auth", {}).get("synced")
            login = data if has_user else secret_data(self.server, NAMESPACE, f"{NAME}-operator")
            tls = Tls(data[CA_BUNDLE], login.get(CERTIFICATE), login.get(KEY), host)
        endpoint = Endpoint(pod["metadata"]["name"], f"{pod['status']['podIP']}:2379", tls)
        client = SimEtcdClient(self.etcd, Connection(Disturbance(), self._on_send))
        try:
            self.run.run_until_complete(client.put(endpoint, key, value, within=1))
        except EtcdError as error:
            self.tell(f"not written: {error}")
            return False
        return True

    def _backend(self, service: Json) -> Json | None:
        """Return a ready Pod behind a Service; None if there is none."""
        selector = ",".join(f"{key}={value}" for key, value in service["spec"]["selector"].items())
        return next(filter(invariants.is_ready, self.server.list(Kind.POD, NAMESPACE, labels=selector)), None)

    def _changes(self) -> tuple[object, ...]:
        """Return a value that is equal for two moments if nothing has changed between them."""
        versions = [body["metadata"]["resourceVersion"] for body in self.server.objects.values()]
        return (
            versions,
            len(self.server.written_events),
            tuple(self.etcd.processes.values()),
            tuple(self.nodes.sandboxes.values()),
            self.nodes.store,
            self.history,
            self.etcd.databases,
            self.etcd.alarms,
            self.operator and self.operator.history.results(),
        )
