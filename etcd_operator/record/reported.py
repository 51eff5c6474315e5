"""What the last status has reported, as far as the next decision depends on it."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.api.cluster import Json


@dataclass(frozen=True, slots=True)
class Reported:
    """Observations of earlier reconciles.

    `revision` is the last known one, 0 while there is a quorum. `ca_generations` are by the field of
    `status.certificates`, and `has_server_name` is whether members serve a user's certificate. `blocked` has the
    reasons of all blockers, and `missing_objects` the names of objects that Kubernetes didn't let the operator create.
    `plan` is the action and the message of the last plan, which were the same since `plan_since`. `drops_fields` is
    whether the CRD of 0.1.0 has removed fields from it, so that the results of comparing hashes can't be saved.

    `has_stream` is whether the Pod of a change stream may exist. While that doesn't report, `streamed` has the last
    revision that is known to be in the store, by the epoch of the record; 0 if only a window is known. `has_tls` is
    whether the TLS stage is saved.
    """

    revision: int
    ca_generations: Mapping[str, int]
    has_server_name: bool
    blocked: frozenset[str]
    missing_objects: frozenset[str]
    plan: tuple[str, str]
    plan_since: datetime | None
    drops_fields: bool
    has_stream: bool
    streamed: Mapping[str, int]
    has_tls: bool

    def unchanged_since(self, action: str, message: str, now: datetime) -> datetime:
        """Return since when the status has shown this plan; `now` if it shows another one."""
        return self.plan_since if self.plan_since is not None and self.plan == (action, message) else now


def read_reported(status: Json) -> Reported:
    """Return what the `status` of an EtcdCluster reports."""
    plan, certificates = status.get("plan", {}), status.get("certificates", {})
    blockers, stream = plan.get("blocked", ()), status.get("backup", {}).get("continuous", {})
    return Reported(
        revision=status.get("lastKnownRevision", {}).get("revision", 0),
        ca_generations={name: certificates.get(name, {}).get("generation", 0) for name in ("peerCA", "clientCA")},
        has_server_name="serverName" in certificates,
        blocked=frozenset(each["reason"] for each in blockers),
        missing_objects=frozenset(each["missingObject"]["name"] for each in blockers if "missingObject" in each),
        plan=(plan.get("action", ""), plan.get("message", "")),
        plan_since=datetime.fromisoformat(plan["unchangedSince"]) if "unchangedSince" in plan else None,
        drops_fields="plan" in status and "sizing" not in status,
        has_stream=bool(stream),
        has_tls="tls" in status,
        streamed={stream["last"]["epoch"]: stream["last"].get("revision", 0)} if "last" in stream else {},
    )
