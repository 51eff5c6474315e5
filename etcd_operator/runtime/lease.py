"""Leader election with a Lease of ten seconds.

Each renewal also saves data for the next leader in an annotation of the Lease.
"""

from __future__ import annotations

import asyncio
import time
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Protocol

import structlog

from etcd_operator.api import GROUP
from etcd_operator.cancellation import cancellable
from etcd_operator.format1.read import HIGHEST
from etcd_operator.kube.errors import AlreadyExists, Conflict, KubeError, NotFound, Refused
from etcd_operator.kube.port import Precondition
from etcd_operator.resources.kinds import Kind

if TYPE_CHECKING:
    from collections.abc import AsyncGenerator, Callable

    from etcd_operator.kube.port import Json, Kube

DURATION = 10.0
"""Seconds for which a Lease is valid without being renewed."""

RENEW_EVERY = 2.0
"""Seconds between renewals. Leadership survives four failed ones."""

LAST_KNOWN_REVISIONS = f"{GROUP}/last-known-revisions"
"""The annotation with the highest revision seen of each cluster, for the next leader."""

MAX_BYTES = 200 * 1024
"""Maximum size of the annotation, enough for about 3,000 clusters.

Kubernetes allows 256 KiB for all annotations of an object.
"""

log = structlog.get_logger()


class LeaseData(Protocol):
    """Data that a leader saves for the next one. A leader also works without it."""

    def text(self, *, max_bytes: int) -> tuple[str, int]:
        """Return the annotation, limited to `max_bytes` bytes, and the number of clusters that didn't fit."""

    def saved(self, *, left_out: int | None) -> None:
        """Take note of a renewal that left out this number of clusters, or all if it is None."""

    def take_over(self, text: str) -> None:
        """Load the annotation of another leader. Raises ValueError, and loads nothing, if it is invalid."""


def uptime() -> float:
    """Return the seconds since boot, including suspension: the Lease of a frozen process or machine must expire."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class Leadership:
    """Holds the Lease for one replica.

    `identity` must be unique for each process, not only for each Pod. `lease_data` has the last leader's data when this
    replica becomes the leader, and is saved with each renewal.
    """

    def __init__(
        self,
        kube: Kube,
        *,
        namespace: str,
        name: str,
        identity: str,
        lease_data: LeaseData,
        clock: Callable[[], float] = uptime,
    ) -> None:
        self._kube = kube
        self._namespace = namespace
        self._name = name
        self._identity = identity
        self._lease_data = lease_data
        self._clock = clock
        self._valid_until = 0.0
        self._seen: tuple[str, float] = ("", 0.0)
        self._left_out = 0

    def remaining(self) -> float:
        """Return the seconds for which no other replica can lead. Zero or less if this replica doesn't lead."""
        return self._valid_until - self._clock()

    async def hold(self) -> AsyncGenerator[bool, None]:
        """Acquire the Lease and keep renewing it. Yields after each attempt whether this replica leads."""
        while True:
            if 0 < self._valid_until <= self._clock():
                # Work started under an expired Lease must end before the next one is acquired.
                self._valid_until = 0.0
                yield False
            try:
                with cancellable():
                    await self._try()
            except KubeError as error:
                left = round(max(self.remaining(), 0.0), 1)
                log.warning("the Lease could not be renewed", error=str(error), remaining=left)
            yield self.remaining() > 0
            await asyncio.sleep(RENEW_EVERY)

    async def release(self) -> None:
        """Release the Lease so that another replica can take over immediately. Call it after the last write."""
        if self.remaining() <= 0:
            return
        self._valid_until = 0.0
        lease = await self._kube.get(Kind.LEASE, self._namespace, self._name)
        if (lease.get("spec") or {}).get("holderIdentity") == self._identity:
            await self._write(lease, {"holderIdentity": "", "leaseDurationSeconds": 1})

    async def _try(self) -> None:
        asked = self._clock()
        try:
            lease = await self._kube.get(Kind.LEASE, self._namespace, self._name)
        except NotFound:
            await self._create(asked)
            return
        spec = lease.get("spec") or {}
        if spec.get("holderIdentity") != self._identity and not self._run_out(lease):
            self._valid_until = 0.0
            return
        now = _micro_time()
        patch: Json = {"holderIdentity": self._identity, "renewTime": now, "leaseDurationSeconds": int(DURATION)}
        if spec.get("holderIdentity") != self._identity:
            patch |= {"acquireTime": now, "leaseTransitions": spec.get("leaseTransitions", 0) + 1}
            log.info("taking the Lease over", holder=spec.get("holderIdentity"))
            # Set before the write, because its response may be lost. It only succeeds if the Lease is unchanged.
            self._take_over(lease)
        try:
            await self._write(lease, patch)
        except Conflict:
            self._valid_until = 0.0
            return
        self._valid_until = asked + DURATION

    async def _create(self, asked: float) -> None:
        now = _micro_time()
        spec: Json = {"holderIdentity": self._identity, "acquireTime": now, "renewTime": now}
        spec |= {"leaseDurationSeconds": int(DURATION), "leaseTransitions": 0}
        body = {
            "apiVersion": Kind.LEASE.value.api_version,
            "kind": Kind.LEASE.value.kind,
            "metadata": {"name": self._name, "namespace": self._namespace},
            "spec": spec,
        }
        try:
            await self._kube.create(Kind.LEASE, self._namespace, body)
        except AlreadyExists:
            return
        self._valid_until = asked + DURATION

    async def _write(self, lease: Json, spec: Json) -> None:
        meta = lease["metadata"]
        held = Precondition(meta["uid"], meta["resourceVersion"])
        kept: Json = {"metadata": {"annotations": {LAST_KNOWN_REVISIONS: self._text(), HIGHEST: None}}}
        try:
            await self._kube.patch(Kind.LEASE, self._namespace, self._name, {"spec": spec} | kept, precondition=held)
            self._lease_data.saved(left_out=self._left_out)
        except Refused as error:
            # Other annotations may leave no space for this one, or a policy may forbid it. The Lease matters more.
            log.warning(
                "the Lease is written without its annotation", annotation=LAST_KNOWN_REVISIONS, error=error.message
            )
            await self._kube.patch(Kind.LEASE, self._namespace, self._name, {"spec": spec}, precondition=held)
            self._lease_data.saved(left_out=None)

    def _text(self) -> str:
        text, left_out = self._lease_data.text(max_bytes=MAX_BYTES)
        if left_out and not self._left_out:
            log.warning("the Lease is too small for the last known revisions of all clusters", left_out=left_out)
        self._left_out = left_out
        return text

    def _take_over(self, lease: Json) -> None:
        annotations = lease["metadata"].get("annotations") or {}
        for name in (LAST_KNOWN_REVISIONS, HIGHEST):
            try:
                if name in annotations:
                    self._lease_data.take_over(annotations[name])
            except ValueError as error:
                log.warning("an annotation of the Lease is ignored", annotation=name, why=str(error))

    def _run_out(self, lease: Json) -> bool:
        """Return whether another replica's Lease has expired: unchanged for its whole duration on our clock."""
        spec = lease.get("spec") or {}
        version = lease["metadata"]["resourceVersion"]
        if not spec.get("holderIdentity"):
            return True
        if self._seen[0] != version:
            self._seen = (version, self._clock())
        return self._clock() - self._seen[1] > float(spec.get("leaseDurationSeconds", DURATION))


def _micro_time() -> str:
    return datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
