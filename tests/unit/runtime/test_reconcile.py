"""One reconcile: the order of its writes, and how rejected steps are reported and retried."""

from __future__ import annotations

import asyncio
import itertools
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import TYPE_CHECKING

import pytest

from etcd_operator.controllers.cluster import ClusterReconciler
from etcd_operator.etcd.errors import Refusal, RefusedError
from etcd_operator.kube.errors import AlreadyExists, Conflict, NotFound, Refused, ServerFailed, Unreachable
from etcd_operator.plan.model import Create
from etcd_operator.plan.planner import plan
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import SERVING
from etcd_operator.resources.services import client_service
from etcd_operator.runtime.backoff import ETCD_QUIET, FAILURE_QUIET, LAST_RETRY
from etcd_operator.runtime.calls import REPORTED_AFTER
from etcd_operator.runtime.events import Recorder
from etcd_operator.runtime.metrics import Metrics
from etcd_operator.runtime.reconcile import REPORT_AGAIN
from etcd_operator.status.last_known import HighestRevisions, LastKnownState
from tests.builders import CLUSTER_ID, IDENTITY, NOW, START_CHECK, a_member, a_member_list, a_status, cluster_json
from tests.unit.fakes import FakeClock, FakeEtcd, FakeKube, apply_merge_patch
from tests.unit.virtual_time import run

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.kube.errors import KubeError

QUOTA = 'persistentvolumeclaims "orders" is forbidden: exceeded quota: storage'


@dataclass
class Harness:
    """One EtcdCluster in its own fake Kubernetes."""

    kube: FakeKube = field(default_factory=FakeKube)
    etcd: FakeEtcd = field(default_factory=FakeEtcd)
    metrics: Metrics = field(default_factory=Metrics)
    timer: FakeClock = field(default_factory=FakeClock)
    lease: float = 10.0

    def __post_init__(self) -> None:
        """Create the EtcdCluster and its reconciler."""
        self.kube.put(Kind.CLUSTER, cluster_json())
        self.restart()

    def restart(self, left: str = "{}") -> None:
        """Replace the operator process. The new one knows only what the previous one `left` in the Lease."""
        self.ever = HighestRevisions()
        self.ever.take_over(left)
        recorder = Recorder(self.kube, "test")
        self.reconciler = ClusterReconciler(
            kube=self.kube,
            etcd=self.etcd,
            recorder=recorder,
            metrics=self.metrics,
            start_check=START_CHECK,
            namespace="shop",
            name="orders",
            remaining=lambda: self.lease,
            clock=lambda: NOW + timedelta(seconds=self.timer() - FakeClock.now),
            entropy=lambda: bytes(range(16)),
            timer=self.timer,
            memory=LastKnownState(self.ever),
        )

    async def reconcile(self, count: int) -> float:
        """Reconcile `count` times, and return the last delay."""
        delay = 0.0
        for _ in range(count):
            delay = await self.reconciler.reconcile()
        return delay

    async def settled(self) -> None:
        """Reconcile until nothing is written any more."""
        before = -1
        while len(self.kube.writes) != before:
            before = len(self.kube.writes)
            await self.reconcile(1)

    @property
    def status(self) -> Json:
        """The current status."""
        found: Json = self.kube.objects[Kind.CLUSTER, "shop", "orders"].get("status", {})
        return found

    @property
    def members(self) -> tuple[str, ...]:
        """The names of the recorded voters."""
        return tuple(self.status["membership"]["voters"])

    def pod(self, name: str) -> Json:
        """Return the Pod of a member."""
        return self.kube.objects[Kind.POD, "shop", name]

    def blocked(self) -> list[tuple[str, str]]:
        """Return reason and message of each blocker in the status."""
        return [(block["reason"], block["message"]) for block in self.status["plan"]["blocked"]]

    def start_members(self) -> None:
        """Start etcd in all Pods, with a member list that a quorum agrees on."""
        members = [a_member(name) for name in self.members]
        agreed = a_member_list(*members)
        self.etcd.lists = dict.fromkeys(self.members, agreed)
        self.etcd.statuses = {member.name: a_status(member, leader=members[0]) for member in members}
        for name in self.members:
            body = self.kube.objects[Kind.POD, "shop", name]
            body["status"] = {
                "phase": "Running",
                "podIP": "10.244.1.7",
                "conditions": [{"type": "Ready", "status": "True"}],
                "containerStatuses": [{"name": "etcd", "image": "etcd", "state": {"running": {}}}],
            }
            self.kube.put(Kind.POD, body)


@pytest.fixture
def stand() -> Harness:
    """Return a cluster that was just created."""
    return Harness()


async def test_the_first_reconcile_saves_the_member_names_and_nothing_else(stand: Harness) -> None:
    assert await stand.reconcile(1) == 0
    writes = [call for call in stand.kube.writes if call[1] != "Event"]
    assert writes == [("patch status", "EtcdCluster", "orders")]
    assert len(stand.members) == 3


async def test_a_new_cluster_is_created_and_then_nothing_more_is_written(stand: Harness) -> None:
    await stand.settled()
    assert stand.kube.named(Kind.POD) == set(stand.members)
    stand.start_members()
    await stand.settled()
    assert stand.status["phase"] == "Running"
    assert stand.status["clusterID"] == f"{CLUSTER_ID:x}"
    labels = [stand.kube.objects[Kind.POD, "shop", name]["metadata"]["labels"] for name in stand.members]
    assert all(found["etcd-operator.dev/serving"] == "true" for found in labels)
    stand.kube.calls.clear()
    assert 0 < await stand.reconcile(3) <= 5
    assert stand.kube.writes == []


async def test_a_new_operator_process_continues_after_any_reconcile_of_the_last_one(stand: Harness) -> None:
    for _ in range(12):
        await stand.reconcile(1)
        stand.restart()
        if stand.kube.named(Kind.POD) == set(stand.status["membership"]["voters"]):
            stand.start_members()
    assert stand.status["phase"] == "Running"
    assert len(stand.kube.named(Kind.CLAIM)) == 3


async def test_the_status_is_written_before_the_steps_that_rely_on_it(stand: Harness) -> None:
    await stand.reconcile(1)
    stand.kube.calls.clear()
    await stand.reconcile(1)
    writes = [call for call in stand.kube.writes if call[1] != "Event"]
    assert writes[0] == ("patch status", "EtcdCluster", "orders")
    assert len(writes) > 5


POLICY = "every resource must carry the label team"
SAVE_ERRORS = [Unreachable("no answer"), ServerFailed("busy", code=429), Refused(POLICY, code=403)]


@pytest.mark.parametrize("error", [*SAVE_ERRORS, Conflict("changed")])
async def test_no_step_relies_on_a_record_that_was_not_saved(stand: Harness, error: KubeError) -> None:
    """Acting on a stale read would delete objects that were just created, and restart Pods."""
    await stand.reconcile(1)
    stand.kube.calls.clear()
    stand.kube.faults["patch status", "EtcdCluster", None] = error
    for _ in range(5):
        with suppress(Conflict):
            await stand.reconcile(1)
        stand.timer.advance(LAST_RETRY)
    assert {call[:2] for call in stand.kube.writes} <= {("patch status", "EtcdCluster"), ("create", "Event")}


async def test_a_conflict_when_the_status_is_saved_fails_the_reconcile(stand: Harness) -> None:
    stand.kube.faults["patch status", "EtcdCluster", None] = Conflict("changed")
    with pytest.raises(Conflict):
        await stand.reconcile(1)


async def bootstrap(stand: Harness) -> None:
    """Bootstrap a cluster of three healthy members, and reconcile until it is stable."""
    await stand.settled()
    stand.start_members()
    await stand.settled()


@pytest.mark.parametrize("error", SAVE_ERRORS)
async def test_a_deleted_pod_is_recreated_while_the_status_cannot_be_saved(stand: Harness, error: KubeError) -> None:
    await bootstrap(stand)
    stand.kube.faults["patch status", "EtcdCluster", None] = error
    del stand.kube.objects[Kind.POD, "shop", stand.members[0]]
    await stand.reconcile(3)
    assert stand.kube.named(Kind.POD) == set(stand.members)


async def test_a_member_on_a_lost_node_gets_no_second_pod_even_if_the_status_lacks_the_node(
    stand: Harness,
) -> None:
    await bootstrap(stand)
    stand.kube.faults["patch status", "EtcdCluster", None] = Refused(POLICY, code=403)
    moved, deleted, _ = stand.members
    cut_off = {"conditions": [{"type": "Ready", "status": "Unknown", "lastTransitionTime": "2026-11-22T12:00:00Z"}]}
    stand.kube.put(Kind.NODE, {"metadata": {"name": "node-9"}, "status": cut_off})
    stand.kube.put(Kind.POD, apply_merge_patch(stand.pod(moved), {"spec": {"nodeName": "node-9"}}))
    await stand.reconcile(2)
    for name in (moved, deleted):
        del stand.kube.objects[Kind.POD, "shop", name]
    stand.timer.advance(2)
    await stand.reconcile(3)
    assert stand.kube.named(Kind.POD) == {*stand.members} - {moved}


async def test_a_status_that_cannot_be_saved_causes_an_event_and_sets_a_metric(stand: Harness) -> None:
    await bootstrap(stand)
    stand.kube.faults["patch status", "EtcdCluster", None] = Refused(POLICY, code=403)
    del stand.kube.objects[Kind.SERVICE, "shop", "orders"]
    stand.etcd.statuses.popitem()
    for _ in range(20):
        await stand.reconcile(1)
        stand.timer.advance(1)
    assert [POLICY in note for reason, note in reported(stand) if reason == "StatusNotSaved"] == [True]
    assert _samples(stand.metrics.status_stale) == [1]
    stand.timer.advance(REPORT_AGAIN)
    await stand.reconcile(1)
    assert [reason for reason, _ in reported(stand)].count("StatusNotSaved") == 2
    stand.kube.faults.clear()
    stand.timer.advance(LAST_RETRY)
    await stand.reconcile(2)
    assert _samples(stand.metrics.status_stale) == [0]
    assert stand.status["readyReplicas"] == 2


async def test_saving_the_status_is_retried_with_backoff(stand: Harness) -> None:
    stand.kube.faults["patch status", "EtcdCluster", None] = Refused(POLICY, code=403)
    for _ in range(120):
        await stand.reconcile(1)
        stand.timer.advance(1)
    assert 5 < stand.kube.calls.count(("patch status", "EtcdCluster", "orders")) < 12


def reported(stand: Harness) -> list[tuple[str, str]]:
    """Return reason and note of each event."""
    return [(body["reason"], body["note"]) for (kind, _, _), body in stand.kube.objects.items() if kind is Kind.EVENT]


async def test_a_status_that_changed_in_the_meantime_is_not_overwritten(stand: Harness) -> None:
    async def changed(verb: str, _kind: str, _name: str) -> None:
        if verb == "patch status":
            stand.kube.before = None
            body = stand.kube.objects[Kind.CLUSTER, "shop", "orders"]
            stand.kube.put(Kind.CLUSTER, {**body, "spec": {**body["spec"], "replicas": 5}})

    stand.kube.before = changed
    with pytest.raises(Conflict):
        await stand.reconcile(1)
    await stand.reconcile(1)
    assert len(stand.members) == 5


async def test_a_failed_read_fails_the_reconcile_before_any_write(stand: Harness) -> None:
    stand.kube.faults["list", "PersistentVolumeClaim", None] = Unreachable("no answer")
    with pytest.raises(Unreachable):
        await stand.reconcile(1)
    assert stand.kube.writes == []


async def test_reconciling_a_deleted_cluster_raises_not_found(stand: Harness) -> None:
    stand.kube.objects.clear()
    with pytest.raises(NotFound):
        await stand.reconcile(1)


async def test_a_rejected_step_is_reported_with_the_message_of_kubernetes(stand: Harness) -> None:
    stand.kube.faults["create", "PersistentVolumeClaim", None] = Refused(QUOTA, code=403)
    await stand.reconcile(3)
    assert ("RejectedByKubernetes", QUOTA) in stand.blocked()
    blocked = next(entry for entry in stand.status["conditions"] if entry["type"] == "Blocked")
    assert blocked["status"] == "True"
    actions = {block["action"] for block in stand.status["plan"]["blocked"]}
    assert {f"create PersistentVolumeClaim {name}" for name in stand.members} <= actions


@pytest.mark.parametrize("optional", [False, True])
async def test_a_rejected_step_blocks_nothing_if_it_only_saves_time(stand, monkeypatch, optional):
    step = Create(Kind.CLAIM, "early", {"metadata": {"name": "early"}}, "it is needed later", optional=optional)
    monkeypatch.setattr(
        "etcd_operator.controllers.cluster.plan", lambda *args, **kwargs: replace(plan(*args, **kwargs), steps=(step,))
    )
    stand.kube.faults["create", "PersistentVolumeClaim", None] = Refused(QUOTA, code=403)
    await stand.reconcile(3)
    assert stand.kube.calls.count(("create", "PersistentVolumeClaim", "early")) == 1
    assert stand.blocked() == ([] if optional else [("RejectedByKubernetes", QUOTA)])


async def test_a_rejected_step_does_not_stop_other_steps(stand: Harness) -> None:
    stand.kube.faults["create", "PodDisruptionBudget", None] = Refused("policy", code=403)
    await stand.reconcile(8)
    assert stand.kube.named(Kind.POD) == set(stand.members)


async def test_a_rejected_step_is_retried_with_backoff_up_to_a_limit(stand: Harness) -> None:
    stand.kube.faults["create", "PodDisruptionBudget", None] = Refused("policy", code=403)
    tries: list[float] = []
    for _ in range(60):
        before = _attempts_to_create_the_budget(stand)
        await stand.reconcile(1)
        tries += [stand.timer.now] * (_attempts_to_create_the_budget(stand) - before)
        stand.timer.advance(2)
    delays = [later - earlier for earlier, later in itertools.pairwise(tries)]
    assert delays == sorted(delays)
    assert delays[-1] == LAST_RETRY


async def test_additional_reconciles_do_not_shorten_the_backoff_of_a_rejected_step(stand: Harness) -> None:
    stand.kube.faults["create", "PodDisruptionBudget", None] = Refused("policy", code=403)
    await stand.reconcile(20)
    assert _attempts_to_create_the_budget(stand) == 1


async def test_a_rejected_step_does_not_delay_the_next_reconcile(stand: Harness) -> None:
    stand.kube.faults["create", "PodDisruptionBudget", None] = Refused("policy", code=403)
    for _ in range(30):
        assert await stand.reconcile(1) <= 5
        stand.timer.advance(5)


def _attempts_to_create_the_budget(stand: Harness) -> int:
    return stand.kube.calls.count(("create", "PodDisruptionBudget", "orders"))


async def test_a_rejection_is_no_longer_reported_once_the_step_succeeds(stand: Harness) -> None:
    stand.kube.faults["create", "PersistentVolumeClaim", None] = Refused(QUOTA, code=403)
    await stand.reconcile(3)
    stand.kube.faults.clear()
    stand.timer.advance(LAST_RETRY)
    await stand.reconcile(3)
    assert stand.blocked() == []


async def test_a_rejection_is_no_longer_reported_once_the_step_is_not_planned(stand: Harness) -> None:
    stand.kube.faults["create", "PodDisruptionBudget", None] = Refused("policy", code=403)
    await stand.reconcile(3)
    assert stand.blocked()
    body = stand.kube.objects[Kind.CLUSTER, "shop", "orders"]
    stand.kube.put(Kind.CLUSTER, {**body, "spec": {**body["spec"], "paused": True}})
    await stand.reconcile(1)
    assert [reason for reason, _ in stand.blocked()] == ["Paused"]


async def test_an_unowned_object_is_reported_and_never_changed(stand: Harness) -> None:
    theirs = {"metadata": {"name": "orders", "namespace": "shop"}, "spec": {"ports": []}}
    stored = stand.kube.put(Kind.SERVICE, theirs)
    await stand.reconcile(3)
    assert stand.kube.objects[Kind.SERVICE, "shop", "orders"] == stored
    reasons = [reason for reason, _ in stand.blocked()]
    assert reasons == ["NameConflict"]
    assert "doesn't belong to this cluster" in stand.blocked()[0][1]


@pytest.mark.parametrize("error", [Conflict("changed"), NotFound("gone")])
async def test_a_step_planned_from_a_stale_read_is_not_reported(stand: Harness, error: KubeError) -> None:
    await stand.reconcile(1)
    stand.kube.faults["create", "Service", None] = error
    assert await stand.reconcile(1) == 0
    await stand.reconcile(1)
    assert stand.blocked() == []


FAILURES = [Unreachable("no answer"), ServerFailed("failed calling webhook: connection refused", code=500)]


@pytest.mark.parametrize("error", FAILURES)
async def test_a_step_that_keeps_failing_is_reported_with_the_servers_message(stand: Harness, error: KubeError) -> None:
    await stand.reconcile(1)
    stand.kube.faults["create", "Service", "orders"] = error
    for _ in range(5):
        assert stand.blocked() == []
        await stand.reconcile(1)
        stand.timer.advance(FAILURE_QUIET / 5)
    await stand.reconcile(2)
    assert stand.blocked() == [("APIServerError", error.message)]
    stand.kube.faults.clear()
    stand.timer.advance(LAST_RETRY)
    await stand.reconcile(2)
    assert stand.blocked() == []


async def test_a_failed_step_does_not_stop_other_steps(stand: Harness) -> None:
    stand.kube.faults["create", "PodDisruptionBudget", None] = ServerFailed("busy", code=429)
    await stand.reconcile(8)
    assert stand.kube.named(Kind.POD) == set(stand.members)


async def test_a_step_is_retried_when_the_servers_retry_after_has_passed(stand: Harness) -> None:
    stand.kube.faults["create", "PodDisruptionBudget", None] = ServerFailed("busy", code=429, retry_after=7)
    await stand.settled()
    for seconds, tries in ((6.9, 1), (0.2, 2)):
        stand.timer.advance(seconds)
        await stand.reconcile(2)
        assert _attempts_to_create_the_budget(stand) == tries


@dataclass
class Webhook:
    """Delays writes of one kind until it is released."""

    stand: Harness
    verb: str
    kind: str
    free: asyncio.Event = field(default_factory=asyncio.Event)

    async def __call__(self, verb: str, kind: str, _name: str) -> None:
        """Wait before a matching call."""
        if (verb, kind) == (self.verb, self.kind):
            await self.free.wait()

    async def release(self) -> None:
        """Let all delayed writes continue."""
        self.free.set()
        await asyncio.sleep(0)


def test_a_slow_response_delays_neither_other_steps_nor_the_next_reconciles(stand: Harness) -> None:
    async def scenario() -> None:
        await stand.reconcile(1)
        stand.kube.before = webhook = Webhook(stand, "create", "PodDisruptionBudget")
        assert await stand.reconcile(1) == 0
        await stand.reconcile(6)
        assert stand.kube.named(Kind.POD) == set(stand.members)
        assert stand.kube.named(Kind.BUDGET) == set()
        stand.timer.advance(REPORTED_AFTER)
        await stand.reconcile(1)
        assert [reason for reason, _ in stand.blocked()] == ["APIServerError"]
        await webhook.release()
        await stand.reconcile(2)
        assert _attempts_to_create_the_budget(stand) == 1
        assert stand.blocked() == []

    run(scenario())


def test_no_step_runs_before_the_status_is_saved(stand: Harness) -> None:
    async def scenario() -> None:
        stand.kube.before = webhook = Webhook(stand, "patch status", "EtcdCluster")
        await stand.reconcile(3)
        assert stand.kube.writes == []
        await webhook.release()
        await stand.settled()
        assert stand.kube.named(Kind.POD) == set(stand.members)

    run(scenario())


def test_only_repairs_run_while_the_deletion_of_a_pod_is_pending(stand: Harness) -> None:
    async def scenario() -> None:
        await bootstrap(stand)
        stand.kube.before = webhook = Webhook(stand, "delete", "Pod")
        body = stand.kube.objects[Kind.CLUSTER, "shop", "orders"]
        stand.kube.put(
            Kind.CLUSTER, {**body, "spec": apply_merge_patch(body["spec"], {"etcd": {"snapshotCount": 5000}})}
        )
        await stand.reconcile(2)
        stand.timer.advance(2)
        await stand.reconcile(3)
        stopping = [name for name in stand.members if SERVING not in stand.pod(name)["metadata"]["labels"]]
        assert len(stopping) == 1
        changed = apply_merge_patch(body["spec"], {"etcd": {"snapshotCount": 5000}, "replicas": 1})
        stand.kube.put(Kind.CLUSTER, {**stand.kube.objects[Kind.CLUSTER, "shop", "orders"], "spec": changed})
        del stand.kube.objects[Kind.SERVICE, "shop", "orders"]
        stand.timer.advance(2)
        await stand.reconcile(4)
        assert [name for name in stand.members if SERVING not in stand.pod(name)["metadata"]["labels"]] == stopping
        assert "orders" in stand.kube.named(Kind.SERVICE)
        await webhook.release()

    run(scenario())


def test_scaling_up_waits_while_the_deletion_of_a_pod_is_pending(stand: Harness) -> None:
    async def scenario() -> None:
        await bootstrap(stand)
        stand.kube.before = webhook = Webhook(stand, "delete", "Pod")
        stand.pod(stand.members[1])["status"] = {"phase": "Failed"}
        await stand.reconcile(3)
        body = stand.kube.objects[Kind.CLUSTER, "shop", "orders"]
        stand.kube.put(Kind.CLUSTER, {**body, "spec": {**body["spec"], "replicas": 5}})
        await stand.reconcile(4)
        assert stand.kube.named(Kind.CLAIM) == set(stand.members)
        await webhook.release()
        await stand.reconcile(4)
        assert stand.kube.named(Kind.CLAIM) > set(stand.members)

    run(scenario())


def test_closing_the_reconciler_cancels_pending_steps(stand: Harness) -> None:
    async def scenario() -> None:
        await stand.reconcile(1)
        stand.kube.before = webhook = Webhook(stand, "create", "PodDisruptionBudget")
        await stand.reconcile(1)
        await stand.reconciler.close()
        await webhook.release()
        assert _attempts_to_create_the_budget(stand) == 0

    run(scenario())


async def test_an_object_that_was_created_without_a_response_is_not_reported_as_unowned(
    stand: Harness,
) -> None:
    await stand.reconcile(1)
    stand.kube.faults["create", "Service", "orders"] = AlreadyExists("exists", code=409)
    await stand.reconcile(1)
    stand.kube.faults.clear()
    stand.kube.put(Kind.SERVICE, client_service(IDENTITY))
    await stand.reconcile(1)
    assert stand.blocked() == []


async def scale_down(stand: Harness) -> None:
    """Scale a healthy cluster from three members to one, until the Pod of the first removed member has stopped."""
    await stand.settled()
    stand.start_members()
    await stand.settled()
    body = stand.kube.objects[Kind.CLUSTER, "shop", "orders"]
    stand.kube.put(Kind.CLUSTER, {**body, "spec": {**body["spec"], "replicas": 1}})
    await stand.reconcile(1)
    removed = stand.status["membership"]["removing"]["member"]
    await stand.reconcile(2)
    assert removed in stand.status["maintenance"]["hashCheck"]["compared"]
    await stand.reconcile(1)
    assert SERVING not in stand.kube.objects[Kind.POD, "shop", removed]["metadata"]["labels"]
    stand.timer.advance(1)
    await stand.reconcile(1)
    assert removed not in stand.kube.named(Kind.POD)


async def test_a_removed_member_is_first_recorded_then_stopped_then_removed_from_etcd(stand: Harness) -> None:
    await scale_down(stand)
    assert stand.etcd.changes == []
    assert await stand.reconcile(1) == 0
    removed = stand.status["membership"]["removing"]["member"]
    assert stand.etcd.changes == [(stand.members[0], "remove", a_member(removed).id)]


UNHEALTHY = RefusedError("orders-bbbbb", "unhealthy cluster", reason=Refusal.UNHEALTHY_CLUSTER)


def changes_sent_to_leader(stand: Harness) -> int:
    """Return how many changes the leader was asked for."""
    return sum(1 for who, *_ in stand.etcd.changes if who == stand.members[0])


async def test_a_rejection_by_etcd_is_retried_and_reported_only_if_it_lasts(stand: Harness) -> None:
    await scale_down(stand)
    stand.etcd.refusal = UNHEALTHY
    for _ in range(8):
        assert await stand.reconcile(1) <= 2
        assert stand.blocked() == []
        stand.timer.advance(1)
    assert changes_sent_to_leader(stand) == 8
    stand.timer.advance(ETCD_QUIET)
    await stand.reconcile(1)
    assert [reason for reason, _ in stand.blocked()] == ["RejectedByEtcd"]
    assert "unhealthy cluster" in stand.blocked()[0][1]


async def test_additional_reconciles_do_not_shorten_the_backoff_after_a_rejection_by_etcd(stand: Harness) -> None:
    await scale_down(stand)
    stand.etcd.refusal = UNHEALTHY
    await stand.reconcile(10)
    assert changes_sent_to_leader(stand) == 1


async def test_a_rejection_by_etcd_is_forgotten_once_the_change_succeeds(stand: Harness) -> None:
    await scale_down(stand)
    stand.etcd.refusal = UNHEALTHY
    await stand.reconcile(1)
    stand.etcd.refusal = None
    stand.timer.advance(ETCD_QUIET)
    await stand.reconcile(2)
    assert changes_sent_to_leader(stand) == 2
    assert stand.blocked() == []


async def test_no_change_of_etcd_starts_if_the_lease_is_about_to_expire(stand: Harness) -> None:
    await scale_down(stand)
    stand.lease = 1.0
    await stand.reconcile(1)
    assert stand.etcd.changes == []


async def test_each_action_causes_one_event(stand: Harness) -> None:
    await stand.settled()
    found = [(body["type"], body["reason"]) for (kind, _, _), body in stand.kube.objects.items() if kind is Kind.EVENT]
    assert found.count(("Normal", "InitializeCluster")) == 1
    assert all(kind == "Normal" for kind, _ in found)


async def test_a_failure_to_write_events_delays_nothing(stand: Harness) -> None:
    stand.kube.faults["create", "Event", None] = Refused("forbidden", code=403)
    await stand.settled()
    assert stand.kube.named(Kind.POD) == set(stand.members)


async def test_the_failure_tolerance_is_measured_once_the_cluster_has_bootstrapped(stand: Harness) -> None:
    await stand.settled()
    assert _samples(stand.metrics.failure_tolerance) == []
    stand.start_members()
    await stand.settled()
    assert _samples(stand.metrics.failure_tolerance) == [1]


async def test_each_change_of_the_leader_is_counted_but_not_the_first_election(stand: Harness) -> None:
    await stand.settled()
    stand.start_members()
    await stand.settled()
    members = [a_member(name) for name in stand.members]
    assert sum(_samples(stand.metrics.leader_changes)) == 0
    stand.etcd.statuses = {member.name: a_status(member, leader=members[1]) for member in members}
    await stand.reconcile(2)
    assert _samples(stand.metrics.leader_changes)[0] == 1


async def test_a_new_process_reports_the_highest_revision_that_the_last_one_observed(stand: Harness) -> None:
    await stand.settled()
    stand.start_members()
    await stand.settled()
    survivor, *lost = stand.members
    for revision, members in ((300, lost), (100, [survivor])):
        for name in members:
            stand.etcd.statuses[name] = replace(stand.etcd.statuses[name], revision=revision)
    del stand.etcd.lists[survivor]  # it is cut off from the others
    await stand.settled()

    left, _ = stand.ever.text(max_bytes=1000)
    stand.etcd.lists.clear()
    for name in lost:
        del stand.etcd.statuses[name]
        for kind in (Kind.POD, Kind.CLAIM):
            del stand.kube.objects[kind, "shop", name]
    stand.restart(left)
    await stand.settled()
    assert stand.status["phase"] == "NoQuorum"
    assert stand.status["lastKnownRevision"] == {"revision": 300, "member": lost[0], "at": "2026-11-22T12:00:00Z"}
    found = {entry["name"]: entry.get("lastKnownRevision") for entry in stand.status["members"]}
    assert found == {survivor: {"revision": 100, "at": "2026-11-22T12:00:00Z"}, lost[0]: None, lost[1]: None}


async def test_closing_the_reconciler_closes_its_connections_to_etcd(stand: Harness) -> None:
    await stand.reconciler.close()
    assert stand.etcd.closed


def _samples(metric: object) -> list[float]:
    collected = next(iter(metric.collect()))  # type: ignore[attr-defined]
    return [sample.value for sample in collected.samples if not sample.name.endswith("_created")]
