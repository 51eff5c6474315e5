"""Creates and corrects what members need: Services, the disruption budget, claims, labels and the size of volumes."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.cluster import WhenDeleted
from etcd_operator.api.conditions import Action
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.observation import Unknown
from etcd_operator.plan.facts.adoption import may_admit_clients
from etcd_operator.plan.facts.bootstrap import bootstrap_disabled, may_bootstrap
from etcd_operator.plan.facts.corruption import is_suspect
from etcd_operator.plan.facts.data_state import may_have_data
from etcd_operator.plan.facts.joining import promotable
from etcd_operator.plan.facts.rollback import behind, hidden_learners
from etcd_operator.plan.facts.rollout import is_next
from etcd_operator.plan.facts.tls import may_expose
from etcd_operator.plan.facts.users import keeps_clients_out
from etcd_operator.plan.facts.volumes import is_too_small, volume_lost_before_use, volume_mismatch
from etcd_operator.plan.holds import Operation, blocking_emergency
from etcd_operator.plan.model import Create, Delete, Patch, Plan
from etcd_operator.plan.state import act, wait
from etcd_operator.resources.budget import budget_selector, disruption_budget
from etcd_operator.resources.claim import member_claim
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.merge_patch import merge_patch
from etcd_operator.resources.ownership import (
    CLUSTER_ID,
    INSTANCE,
    SIZING,
    member_labels,
    owner_reference,
    serving_label,
)
from etcd_operator.resources.quantity import quantity, whole_number
from etcd_operator.resources.services import client_service, exposure, member_service

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Claim
    from etcd_operator.plan.model import Step
    from etcd_operator.plan.state import ClusterState


def apply_objects(state: ClusterState) -> Plan | None:
    """Create missing Services, claims and the disruption budget, and undo changes that others made to them.

    A member's Service is created before its Pod, so that no DNS cache learns that the name doesn't exist
    (etcd-behavior.md#tls-and-dns). A claim is created only for a member that may start with an empty data directory.
    For any other member, an empty volume would hide that its data is lost.
    """
    record = state.record
    steps = (*_missing(state), *_wrong_services(state), *_wrong_budget(state), *_unmarked_claims(state))
    if not steps:
        return None
    objects = "1 object" if len(steps) == 1 else f"{len(steps)} objects"
    return Plan(Action.APPLY_OBJECTS, f"creating or correcting {objects}", record, steps)


def set_claim_owner(state: ClusterState) -> Plan | None:
    """Set or remove the owner of claims, so that Kubernetes deletes or keeps them as `storage.whenDeleted` says."""
    identity, policy = state.identity, state.spec.storage.when_deleted
    owner = identity.uid if policy is WhenDeleted.DELETE else None
    references = [owner_reference(identity)] if policy is WhenDeleted.DELETE else []
    steps = tuple(
        Patch(Kind.CLAIM, claim.meta, {"metadata": {"ownerReferences": references}}, f"storage.whenDeleted is {policy}")
        for claim in state.observed.claims.values()
        if claim.meta.owner != owner and claim.meta.owner in {None, identity.uid} and not claim.meta.deleting
    )
    return Plan(Action.SET_VOLUME_RETENTION, f"storage.whenDeleted is {policy}", state.record, steps) if steps else None


def expand_volumes(state: ClusterState) -> Plan | None:
    """Let Kubernetes expand the next volume that is too small; None if there is none, or none can be expanded.

    One follows after the other, so that a problem of the storage affects one member only.
    """
    if not state.record.bootstrapped:
        return None
    asked = whole_number(state.spec.storage.size)
    claims = {name: claim for name in state.record.voters if (claim := state.observed.claims.get(name))}
    for name, claim in claims.items():
        if claim.expanding and claim.size <= asked:
            message = f"waiting for the volume of {name} to have {quantity(claim.size)}"
            return wait(state, _EXPAND, ": ".join(filter(None, (message, claim.expansion_message))))
    for name, claim in claims.items():
        if _needs_resize(state, claim) and volume_mismatch(state, name) is None and not claim.meta.deleting:
            size = state.spec.storage.size
            why = f"resizing the volume of {name} from {quantity(claim.size)} to {size}"
            patch = {"spec": {"resources": {"requests": {"storage": size}}}}
            return act(state, _EXPAND, Patch(Kind.CLAIM, claim.meta, patch, why))
    return None


def add_to_service(state: ClusterState, *, clients_move: bool) -> Plan | None:
    """Let clients reach each voter that serves, can't start over, and isn't about to leave.

    This order matters: otherwise the Service could lead to a member that acknowledges a write and then starts over. The
    member's claim is marked before, so that no later cluster overlooks that write. Labels that someone removed are
    restored first. `clients_move` is whether this reconcile stops traffic to another member: then members that aren't
    ready yet must wait.
    """
    steps = tuple(_relabelled(state)) or tuple(
        Patch(Kind.POD, pod.meta, {"metadata": {"labels": serving_label()}}, f"{member} can receive traffic")
        for member in state.record.voters
        if (pod := state.observed.pods.get(member)) is not None
        and not pod.receives_traffic
        and not pod.meta.deleting
        and _may_serve(state, member)
        # A ready member never waits: Kubernetes may reject the change of the other one indefinitely.
        and (pod.ready or not clients_move)
    )
    if not steps:
        return None
    return Plan(Action.ENABLE_TRAFFIC, "; ".join(step.why for step in steps), state.record, steps, requeue_after=0)


def _missing(state: ClusterState) -> Iterator[Step]:
    observed, identity, spec = state.observed, state.identity, state.spec
    if identity.client_service not in observed.services:
        service = client_service(identity, spec.service if _may_apply_service(state) else None)
        yield Create(Kind.SERVICE, identity.client_service, service, "applications connect to it")
    if identity.disruption_budget not in observed.budgets:
        budget = disruption_budget(identity, voters=_voters(state) or len(state.record.voters))
        yield Create(Kind.BUDGET, identity.disruption_budget, budget, "it keeps a quorum running during drains")
    for member in state.record.all_members:
        if member not in observed.services:
            yield Create(Kind.SERVICE, member, member_service(identity, member), f"the stable address of {member}")
        if member not in observed.claims and (may_bootstrap(state, member) or state.record.restoring):
            yield Create(Kind.CLAIM, member, member_claim(identity, member, spec.storage), f"the data of {member}")
        claim = observed.claims.get(member)
        if (
            claim is not None
            and volume_lost_before_use(state, member)
            and member not in observed.pods
            and not claim.meta.deleting
        ):
            yield Delete(Kind.CLAIM, claim.meta, f"the volume of {member} is gone, and it had no data yet")


def _unmarked_claims(state: ClusterState) -> Iterator[Step]:
    """Mark the claims of members that have started, so that a later cluster with this name notices their data."""
    if state.record.accepts_clients:
        # The claim of a learner that was given up may be kept. While etcd lists it, it certainly is of this cluster.
        leaving = (each.member for each in state.record.pending_cleanup)
        given_up = [name for name in leaving if state.etcd_member(name) and may_have_data(state, name)]
        given_up += hidden_learners(state)
        for name in dict.fromkeys((*state.record.all_members, *given_up)):
            has_started = name in (*state.record.voters, *given_up) or bootstrap_disabled(state, name)
            if has_started and _is_unmarked(state, name):
                labels = {CLUSTER_ID: hex_id(state.record.cluster_id or 0)}
                sizing = state.spec.sizing
                kept = {"annotations": {SIZING: sizing.to_annotation()}} if sizing.log_reserve else {}
                mark = {"metadata": {"labels": labels, **kept}}
                yield Patch(Kind.CLAIM, state.observed.claims[name].meta, mark, f"{name} has data of this cluster")


def _is_unmarked(state: ClusterState, member: str) -> bool:
    claim = state.observed.claims.get(member)
    mark = hex_id(state.record.cluster_id or 0)
    return claim is not None and not claim.meta.deleting and claim.meta.labels.get(CLUSTER_ID) != mark


def _wrong_services(state: ClusterState) -> Iterator[Step]:
    """Undo changes of selectors and ports. Additional ports belong to users, and without `spec.service` the type."""
    identity = state.identity
    wanted = {identity.client_service: client_service(identity)}
    wanted |= {member: member_service(identity, member) for member in state.record.all_members}
    for name, body in wanted.items():
        service = state.observed.services.get(name)
        if service is not None and (patch := _redirected(service.spec, body["spec"])):
            yield Patch(Kind.SERVICE, service.meta, {"spec": patch}, f"someone has changed its {', '.join(patch)}")
        elif (
            service is not None
            and name == identity.client_service
            and _may_apply_service(state)
            and (patch := exposure(service, state.spec.service))
        ):
            yield Patch(Kind.SERVICE, service.meta, patch, "applying spec.service")


def _may_apply_service(state: ClusterState) -> bool:
    """One edit may ask for both `Mutual` and a load balancer, but the members restart much later."""
    return state.spec.service is None or state.spec.service.type == "ClusterIP" or may_expose(state)


def _redirected(present: Json, wanted: Json) -> Json:
    """Return the merge patch after which a Service selects the right Pods and ports."""
    patch: Json = {}
    if present.get("selector", {}) != wanted["selector"]:
        patch["selector"] = merge_patch(present.get("selector", {}), wanted["selector"])
    if not all(any(port.items() <= found.items() for found in present.get("ports", ())) for port in wanted["ports"]):
        patch["ports"] = _with_ports(present.get("ports", ()), wanted["ports"])
    unready = wanted.get("publishNotReadyAddresses", False)
    if present.get("publishNotReadyAddresses", False) != unready:
        patch["publishNotReadyAddresses"] = unready
    return patch


def _with_ports(present: Iterable[Json], wanted: Iterable[Json]) -> list[Json]:
    """Return the required ports with users' own settings, and users' additional ports that don't conflict."""
    named = {port.get("name"): port for port in present}
    ours = [{**named.get(port["name"], {}), **port} for port in wanted]
    names, taken = {port["name"] for port in ours}, {(port["port"], port["protocol"]) for port in ours}
    theirs = (port for name, port in named.items() if name not in names)
    return [*ours, *(port for port in theirs if (port["port"], port.get("protocol", "TCP")) not in taken)]


def _wrong_budget(state: ClusterState) -> Iterator[Step]:
    """Set the budget to the quorum of etcd's voters. It counts the next voter before its promotion."""
    identity, voters = state.identity, _voters(state)
    budget = state.observed.budgets.get(identity.disruption_budget)
    if budget is None:
        return
    patch: Json = {}
    reasons: list[str] = []
    if voters is not None and budget.min_available != quorum(voters):
        patch |= {"minAvailable": quorum(voters), "maxUnavailable": None}
        reasons.append(f"the quorum of {voters} is {quorum(voters)}")
    selector = budget_selector(identity)
    if budget.selector != selector:
        patch["selector"] = merge_patch(budget.selector, selector)
        reasons.append("it selected other Pods")
    if patch:
        yield Patch(Kind.BUDGET, budget.meta, {"spec": patch}, ", ".join(reasons))


def _voters(state: ClusterState) -> int | None:
    """Return how many members vote, or will in a moment; None while etcd can't be reached."""
    if not state.record.bootstrapped:
        return len(state.record.voters)
    membership = state.membership
    if membership is None:
        return None
    return membership.size + (1 if promotable(state, membership) is not None else 0)


_EXPAND = Action.EXPAND_VOLUMES


def _needs_resize(state: ClusterState, claim: Claim) -> bool:
    """Return whether to ask Kubernetes for another size. A size that no volume has reached can be reduced."""
    asked = whole_number(state.spec.storage.size)
    too_much = claim.expanding and claim.size > asked > (claim.capacity or 0)
    return claim.bound and (too_much or is_too_small(state, claim))


def _relabelled(state: ClusterState) -> Iterator[Patch]:
    """Restore labels of Pods and claims, and remove Argo CD's tracking label from claims, which may have no owner."""
    for kind, objects in ((Kind.POD, state.observed.pods), (Kind.CLAIM, state.observed.claims)):
        for name, found in objects.items():
            right: dict[str, str | None] = {**member_labels(state.identity, name)}
            if kind is Kind.CLAIM:
                right[INSTANCE] = None
            wrong = {key: value for key, value in right.items() if found.meta.labels.get(key) != value}
            if wrong and not found.meta.deleting:
                why = f"someone changed the labels {', '.join(wrong)} of {kind.value.kind} {name}"
                yield Patch(kind, found.meta, {"metadata": {"labels": wrong}}, why)


def _is_serving_voter(state: ClusterState, member: str) -> bool:
    """Return whether etcd lists the member as a voter, and it answers.

    If a user has enabled authentication by hand, there may be no list. But only a voter rejects the request for it.
    """
    view, entry = state.observed.etcd.views.get(member), state.etcd_member(member)
    if view is None:
        return False
    if isinstance(state.observed.etcd.members, Unknown):
        return view.rejects_operator
    return entry is not None and entry.started and not entry.is_learner and not isinstance(view.status, Unknown)


def _may_serve(state: ClusterState, member: str) -> bool:
    leaving = state.record.removing
    return (
        state.record.accepts_clients
        and not blocking_emergency(state, Operation.ADMIT_CLIENTS)
        and member not in (*state.record.held, *behind(state))
        and (leaving is None or leaving.member != member)
        and not is_next(state, member)
        and not is_suspect(state, member)
        and _is_serving_voter(state, member)
        and may_admit_clients(state)
        and not keeps_clients_out(state.observed)
        and bootstrap_disabled(state, member)
        and not _is_unmarked(state, member)
    )
