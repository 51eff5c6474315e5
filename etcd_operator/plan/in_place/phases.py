"""Takes a restore in place from one phase to the next. Each change of the phase is saved before anything acts on it.

| phase | the status has the record of | ends when |
| --- | --- | --- |
| Preparing | the old cluster | the first member has the data, or the old members must stop before that |
| Stopping | the old cluster | too few old members may run to acknowledge a write |
| Restoring | the old cluster | the first member has the data |
| Starting | the new cluster | clients can connect |
| Cancelling | the old cluster | no Pod or Secret of the new members is left |
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import Action, BlockReason
from etcd_operator.api.restore import InPlacePhase as Phase
from etcd_operator.etcd.errors import hex_id
from etcd_operator.observation import Unknown
from etcd_operator.plan.check import combined
from etcd_operator.plan.facts.ca import unusable_cas
from etcd_operator.plan.facts.ca_blockers import ca_advice
from etcd_operator.plan.facts.data_state import verdicts
from etcd_operator.plan.facts.in_place import future_target, is_needless, last_revision, may_start, source_claims
from etcd_operator.plan.facts.stream import awaiting_flush
from etcd_operator.plan.in_place.prepare import is_prepared, keeping_claims, prepare
from etcd_operator.plan.in_place.stopping import abandoned, fence, fence_blocker, stop_unused
from etcd_operator.plan.in_place.views import earlier_uids, new_view, old_view
from etcd_operator.plan.model import Awaited, Blocker, Delete, Plan, save
from etcd_operator.plan.restore_pods import deletion
from etcd_operator.plan.rules.objects import set_claim_owner
from etcd_operator.plan.rules.retired import label_old_claims
from etcd_operator.record import ClusterRecord, InPlace, PendingCleanup, Replaced
from etcd_operator.record.maintenance import Maintenance
from etcd_operator.resources.data_state import ONLY_IF_NAMED, DataState
from etcd_operator.resources.kinds import Kind

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.observation import RestoreRequest
    from etcd_operator.plan.state import ClusterState

    Manage = Callable[[ClusterState], Plan]

PAUSED = "paused"
"""The progress of a restore that only waits for the user."""

REPLACED_KEPT = 16
"""How many replaced clusters the record lists."""


def restore_action(name: str) -> str:
    """Return the action of blockers that hold up the EtcdRestore `name`, and not the cluster that it replaces."""
    return f"continue EtcdRestore {name}"


def restore_in_place(state: ClusterState, manage: Manage) -> Plan | None:
    """Return the plan for a cluster that an EtcdRestore replaces; None if none does. `manage` plans for one cluster."""
    cluster, restores, run = state.observed.cluster, state.observed.restores, state.record.in_place
    if cluster.meta.deleting or cluster.spec.paused:
        return None
    if run is None:
        return None if isinstance(restores, Unknown) else _begin(state, restores)
    own = replace(state.record, in_place=None)
    old, new = (run.other, own) if run.phase is Phase.STARTING else (own, run.other)
    now = _Moment(state, run, old, new, manage)
    if run.phase is Phase.CANCELLING:
        plan = now.cancelling()
    elif isinstance(restores, Unknown):
        plan = now.held(BlockReason.API_SERVER, f"EtcdRestores can't be read: {restores.reason}")
    else:
        plan = now.follow(next((each for each in restores if each.meta.uid == run.uid), None))
    # A user who gives up a restore may set `whenDeleted: Retain`, and then delete the EtcdCluster.
    owners = set_claim_owner(state)
    missing = () if owners is None else tuple(step for step in owners.steps if step not in plan.steps)
    return replace(plan, steps=(*plan.steps, *missing))


def _begin(state: ClusterState, restores: tuple[RestoreRequest, ...]) -> Plan | None:
    request = next((each for each in restores if may_start(state, each.spec)), None)
    seal = state.record.seal
    if request is None or not state.spec.replicas or (seal is not None and not (seal.has_ended or seal.stops_members)):
        return None  # such a seal is aborted first
    message = f"EtcdRestore {request.meta.name} will replace cluster {hex_id(request.spec.cluster_id)}"
    run = InPlace(request.meta.name, request.meta.uid, Phase.PREPARING, ClusterRecord(), last_revision(state))
    return save(Action.PREPARE_RESTORE, message, replace(state.record, in_place=replace(run, message=message)))


def _dispute(state: ClusterState, request: RestoreRequest) -> Blocker | None:
    """Return that a user has to choose the volume, before any member stops for a restore that couldn't continue."""
    source = request.spec.source
    if source.volumes is None or not request.spec.uses_own_volumes or source.volumes.claim_name:
        return None
    known = verdicts(state)
    found = {
        known[name].state if name in known else None for name in state.record.voters if name in state.observed.claims
    }
    undecided = found & {DataState.DISPUTED, DataState.UNVERIFIED}
    if not undecided or not found <= ONLY_IF_NAMED:
        return None
    message = f"{min(filter(None, undecided)).meaning}. Choose a member, and {source.claim_advice}"
    return Blocker("", BlockReason.NO_USABLE_VOLUME, message)


@dataclass(frozen=True, slots=True)
class _Moment:
    """A restore that has begun, with the records of both clusters."""

    state: ClusterState
    run: InPlace
    old: ClusterRecord
    new: ClusterRecord
    manage: Manage

    def follow(self, request: RestoreRequest | None) -> Plan:
        """Return the plan of the current phase. `request` is None if the EtcdRestore was deleted or rejected."""
        phase = self.run.phase
        if request is None:
            return self._cancel(f"EtcdRestore {self.run.name} was deleted or rejected")
        if phase is Phase.STARTING:
            return self._starting(request)
        if phase is Phase.PREPARING and is_needless(self.state, request.spec):
            return self._cancel("the cluster has a quorum again")
        if not self.state.spec.replicas:
            return self.held(BlockReason.RESTORE_FAILED, "spec.replicas of the EtcdCluster is 0. Set it to 1 or more")
        if self.old.accepts_clients and (lost := unusable_cas(self.state)):
            message = "; ".join(f"Secret {name}: {problem}" for name, problem in lost.items())
            message += f". {ca_advice(self.state, min(lost))}"
            return self.held(BlockReason.CA_UNUSABLE, f"new members can't get certificates: {message}")
        return self._preparing(request) if phase is Phase.PREPARING else self._stopping(request)

    def held(self, reason: BlockReason, message: str) -> Plan:
        """Return the plan in which the restore doesn't continue. An old cluster that still runs is managed."""
        plan = Plan(Action.BLOCKED, message, self.new, blocked=(Blocker("", reason, message),))
        return self._beside_old(plan, "waiting") if self.run.phase is Phase.PREPARING else self._saving(plan, "waiting")

    def cancelling(self) -> Plan:
        """Delete what the restore has started, and then forget it."""
        plan = stop_unused(self.state, self.new.named, Action.CANCEL_RESTORE) or self._leftovers()
        if plan is None:
            return self._forget(f"EtcdRestore {self.run.name} is cancelled")
        return self._saving(replace(plan, record=self.new), "cancelling")

    def _leftovers(self) -> Plan | None:
        """Delete the other Pods of the restore, which may mount an old member's volume, and the new members' Secrets.

        Without its Secret, a member can't start in a Pod that a late request creates.
        """
        observed = self.state.observed
        pods = {**observed.restore_pods, **observed.volume_pods}
        secrets = [each for name, each in observed.secrets.items() if name in self.new.named and not each.meta.deleting]
        if not pods and not secrets:
            return None
        steps = (
            *filter(None, (deletion(self.state, pod, f"Pod {name} is no longer needed") for name, pod in pods.items())),
            *(Delete(Kind.SECRET, each.meta, f"{each.meta.name} will not start") for each in secrets),
        )
        message = f"deleting the objects of {', '.join(sorted({*pods, *(each.meta.name for each in secrets)}))}"
        return Plan(Action.CANCEL_RESTORE, message, self.new, steps, requeue_after=1.0)

    def _preparing(self, request: RestoreRequest) -> Plan:
        spec = request.spec
        if future := future_target(self.state, request, self.run.last_revision):
            return self.held(BlockReason.TARGET_UNREACHABLE, future)
        # The Pods of an export may run on the volumes of an earlier cluster.
        claims = source_claims(self.state, spec.source.volumes) if spec.source.volumes else {}
        is_in_use = spec.uses_own_volumes or (self.old.copied and claims.keys() & self.state.observed.pods.keys())
        # A wrong path shows without stopping anything.
        stops_first = is_in_use or (spec.stop_first and (spec.source.volumes or self.new.voters))
        plan = None if is_in_use else self._prepare(request)
        if plan is not None and (
            plan.record != self.new or not (is_prepared(self.new) or (stops_first and not spec.paused))
        ):
            return self._beside_old(plan, self._progress(plan))
        if spec.paused:
            message = (
                "the restore is paused. To stop the members and replace their data, set spec.paused of the "
                "EtcdRestore to false"
            )
            waits = replace(plan or Plan(Action.PREPARE_RESTORE, "", self.new), message=message, awaits=Awaited.USER)
            return self._beside_old(waits, PAUSED)
        if blocker := _dispute(self.state, request) or fence_blocker(self.state, request):
            return self.held(blocker.reason, blocker.message)
        message = f"stopping all members for EtcdRestore {self.run.name}"
        return self._saving(save(Action.STOP_CLUSTER, message, self.new), "stopping members", phase=Phase.STOPPING)

    def _stopping(self, request: RestoreRequest) -> Plan:
        if plan := awaiting_flush(self.state, Action.STOP_CLUSTER) or fence(self.state, request):
            return self._saving(replace(plan, record=self.new), "stopping members", phase=Phase.STOPPING)
        plan = self._prepare(request)
        if plan.record != self.new or not is_prepared(self.new):
            return self._saving(plan, self._progress(plan), phase=Phase.RESTORING)
        message = f"the old members have stopped: starting {', '.join(self.new.all_members)}"
        old = replace(self.old, abandoned=tuple((dict(self.old.abandoned) | dict(abandoned(self.state))).items()))
        return self._saving(
            save(Action.START_CLUSTER, message, self.new), "starting members", phase=Phase.STARTING, old=old
        )

    def _starting(self, request: RestoreRequest) -> Plan:
        # A request of the previous leader may have created a Pod after the fence.
        if plan := stop_unused(self.state, self.old.named, Action.STOP_CLUSTER):
            return self._saving(replace(plan, record=self.new), "stopping members")
        view = self._new_view(request)
        plan = keeping_claims(self.manage(view), view, request)
        if not plan.record.accepts_clients:
            steps = (*plan.steps, *label_old_claims(self.state, self.old))
            return self._saving(replace(plan, steps=steps), "starting members")
        old, run = self.old, self.run
        version = old.target_version or self.state.observed.cluster.spec.version
        replaced = Replaced(request.spec.cluster_id, run.uid, version, run.last_revision)
        record = replace(
            plan.record,
            replaces=tuple(dict.fromkeys((*old.replaces, *earlier_uids(self.state, request.spec)))),
            former_clusters=(*old.former_clusters, replaced)[-REPLACED_KEPT:],
            abandoned=old.abandoned,
            adoption=old.adoption,
            maintenance=Maintenance(request=old.maintenance.request),
        )
        return replace(plan, record=record)

    def _cancel(self, why: str) -> Plan:
        if self.run.phase is Phase.PREPARING and self.old.accepts_clients:
            return self._forget(f"{why}: nothing has changed")
        plan = save(Action.CANCEL_RESTORE, f"{why}: going back to the old members", self.new)
        return self._saving(plan, "cancelling", phase=Phase.CANCELLING)

    def _forget(self, why: str) -> Plan:
        unused = (PendingCleanup(name, retain_volume=True) for name in sorted(self.new.named))
        return save(Action.CANCEL_RESTORE, why, replace(self.old, pending_cleanup=(*self.old.pending_cleanup, *unused)))

    def _new_view(self, request: RestoreRequest) -> ClusterState:
        return new_view(self.state, self.old, self.new, request.spec, self.run.last_revision)

    def _prepare(self, request: RestoreRequest) -> Plan:
        view = self._new_view(request)
        return keeping_claims(prepare(self.state, view, request), view, request)

    def _progress(self, plan: Plan) -> str:
        if plan.record.restore is None:
            return "inspecting volumes" if plan.action is Action.INSPECT_VOLUMES else "finding the backup"
        done = (pod.downloaded for pod in self.state.observed.restore_pods.values() if pod.downloaded is not None)
        return next((f"{percent}% downloaded" for percent in done), "restoring")

    def _beside_old(self, plan: Plan, progress: str) -> Plan:
        """Return `plan` of the new cluster together with whatever the old one needs.

        An EtcdCluster without data of its own isn't managed: it would start empty if the kept volumes were deleted.
        """
        plan = replace(plan, action=Action.PREPARE_RESTORE)
        if not self.old.accepts_clients:
            return self._saving(plan, progress)
        # With the record of the plan, because both clusters derive new names from the same entropy.
        own = self.manage(old_view(self.state, self.old, plan.record))
        restoring = self._saving(plan, progress, old=own.record)
        if own.action in {Action.STABLE, Action.SEALED}:
            return restoring
        if own.action is Action.WAIT_FOR_MAINTENANCE:  # it waits for this restore, so it hasn't stalled
            own = replace(own, awaits=restoring.awaits)
        return combined(self.state.with_record(restoring.record), [replace(own, record=restoring.record), restoring])

    def _saving(
        self, plan: Plan, progress: str, *, phase: Phase | None = None, old: ClusterRecord | None = None
    ) -> Plan:
        """Return `plan`, which has the new cluster's record, with both records arranged as in the status."""
        phase, old = phase or self.run.phase, old or self.old
        own, other = (plan.record, old) if phase is Phase.STARTING else (old, plan.record)
        revision = self.run.last_revision
        if phase is Phase.STOPPING:
            revision = max(revision, last_revision(self.state))
        run = replace(
            self.run, phase=phase, other=other, last_revision=revision, progress=progress, message=plan.message
        )
        blocked = plan.blocked
        if phase is not Phase.STARTING or not all(each.action for each in blocked):
            blocked = tuple(replace(each, action=restore_action(run.name)) for each in blocked)
        return replace(plan, record=replace(own, in_place=run), blocked=blocked)
