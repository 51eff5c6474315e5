"""Prevents writes to Kubernetes by a replica that doesn't hold the Lease.

The Lease is checked when a write starts. An admission webhook may take 30 s, but the Lease lasts only 10 s, so a write
may arrive up to a minute after another replica has taken over. That is harmless:

| write | if it arrives late |
| --- | --- |
| create | the name is taken, or the next reconcile deletes the object because it isn't in the membership record |
| patch, delete | rejected, because the object must be exactly as it was observed |

The simulation delays every write like this (tests/simulation/explore.py). A process that was frozen starts no write
when it continues, because the clock of the Lease includes that time.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.kube.errors import KubeError

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Callable, Sequence

    from etcd_operator.kube.port import Json, Kube, Precondition
    from etcd_operator.resources.kinds import Kind


class NotLeading(KubeError):  # noqa: N818 - the field's word for it
    """This replica doesn't hold the Lease. The request was not sent."""


class FencedKube:
    """Wraps `inner`. Writes only start while `remaining()`, the seconds left on the Lease, is positive."""

    def __init__(self, inner: Kube, *, remaining: Callable[[], float]) -> None:
        self._inner = inner
        self._remaining = remaining

    async def get(self, kind: Kind, namespace: str | None, name: str) -> Json:
        """See `Kube.get`."""
        return await self._inner.get(kind, namespace, name)

    async def list(
        self, kind: Kind, namespace: str | None, *, labels: str = "", fields: str = "", limit: int | None = None
    ) -> list[Json]:
        """See `Kube.list`."""
        return await self._inner.list(kind, namespace, labels=labels, fields=fields, limit=limit)

    def pages(self, kind: Kind, namespace: str | None, *, fields: str = "") -> AsyncIterator[Sequence[Json]]:
        """See `Kube.pages`."""
        return self._inner.pages(kind, namespace, fields=fields)

    async def create(self, kind: Kind, namespace: str, body: Json, *, dry_run: bool = False) -> Json:
        """See `Kube.create`. Raises NotLeading."""
        self._check()
        return await self._inner.create(kind, namespace, body, dry_run=dry_run)

    async def patch(
        self, kind: Kind, namespace: str, name: str, patch: Json, *, precondition: Precondition, status: bool = False
    ) -> Json:
        """See `Kube.patch`. Raises NotLeading."""
        self._check()
        return await self._inner.patch(kind, namespace, name, patch, precondition=precondition, status=status)

    async def delete(
        self, kind: Kind, namespace: str, name: str, *, precondition: Precondition, grace_seconds: int | None = None
    ) -> None:
        """See `Kube.delete`. Raises NotLeading."""
        self._check()
        await self._inner.delete(kind, namespace, name, precondition=precondition, grace_seconds=grace_seconds)

    def _check(self) -> None:
        if self._remaining() <= 0:
            raise NotLeading("this replica doesn't hold the Lease: the call was not started")
