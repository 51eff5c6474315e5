"""Builds the status as a reconcile does, and reads parts of it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.plan.planner import plan as decide
from etcd_operator.status import document
from etcd_operator.status.last_known import LastKnownState
from tests.builders import START_CHECK

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Observation
    from etcd_operator.plan.model import Plan


def status_of(observed: Observation, plan: Plan | None = None, *, memory: LastKnownState | None = None) -> Json:
    """Return the status for `observed`. By default, `plan` is the planner's, and nothing was observed before."""
    plan, memory = plan or decide(observed, start_check=START_CHECK, entropy=bytes(16)), memory or LastKnownState()
    memory.learn(observed)
    return document.build(observed, plan, blocked=plan.blocked, memory=memory)


def condition(status: Json, kind: str) -> tuple[str, str]:
    """Return status and reason of one condition."""
    found = next(condition for condition in status["conditions"] if condition["type"] == kind)
    return found["status"], found["reason"]
