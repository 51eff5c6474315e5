"""Builds `status.adoption`: the record, how the old members are, and what the user has to do next."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.adoption import AdoptionPhase
from etcd_operator.etcd.errors import hex_id
from etcd_operator.plan.facts.adoption import is_stopped
from etcd_operator.record.adoption import adoption_fields
from etcd_operator.status.health import old_voters

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Observation
    from etcd_operator.plan.model import Plan
    from etcd_operator.record.adoption import OldMember


def adoption_status(observed: Observation, plan: Plan) -> Json | None:
    """Return the field; None for a cluster that hasn't adopted anything."""
    adoption, step = plan.record.adoption, plan.next_step
    report: Json = {}
    if step is not None:
        report["next"] = {"action": str(step.action), "message": step.message}
        report["next"] |= {"member": step.member} if step.member else {}
    if adoption is None:
        return {"phase": str(AdoptionPhase.CHECKING), **report} if observed.cluster.checks_source else None
    if observed.cluster.record.adoption is not None and adoption.phase is not AdoptionPhase.CANCELLED:
        report["members"] = [_member(observed, each) for each in adoption.source]
    return adoption_fields(adoption) | report


def _member(observed: Observation, old: OldMember) -> Json:
    entry, view = {"name": old.name, "id": hex_id(old.id)}, observed.etcd.views.get(old.name)
    if old not in old_voters(observed):
        return entry | {"state": "Removed"}
    if view is None or not view.healthy:
        return entry | {"state": "Stopped" if is_stopped(observed, old) else "Unhealthy"}
    return entry | {"state": "Healthy", "leader": observed.etcd.leads(old.name)}
