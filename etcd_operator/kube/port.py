"""The interface between the operator and Kubernetes. client.py implements it; the tests have a simulated cluster."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Protocol

if TYPE_CHECKING:
    from collections.abc import AsyncIterator, Sequence

    from etcd_operator.resources.kinds import Kind

Json = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Precondition:
    """What must still be true of an object when the server carries out a request. Otherwise it returns a conflict."""

    uid: str
    resource_version: str | None = None


class Kube(Protocol):
    """The operations on Kubernetes that the operator needs.

    Objects are decoded JSON. All methods raise the errors in `kube.errors`. Steps are planned from these reads alone: a
    watch may wake a worker, but never justifies a step.
    """

    async def get(self, kind: Kind, namespace: str | None, name: str) -> Json:
        """Read one object, never from a stale cache. `namespace` is None for cluster-scoped kinds. Raises NotFound."""

    async def list(
        self, kind: Kind, namespace: str | None, *, labels: str = "", fields: str = "", limit: int | None = None
    ) -> list[Json]:
        """Return the objects that match both selectors, never from a stale cache.

        `namespace` None means all namespaces. `limit` is the maximum number of objects.
        """

    def pages(self, kind: Kind, namespace: str | None, *, fields: str = "") -> AsyncIterator[Sequence[Json]]:
        """Like `list`, but yield a few objects at a time, so that thousands of them don't fill the memory."""

    async def create(self, kind: Kind, namespace: str, body: Json, *, dry_run: bool = False) -> Json:
        """Create `body` and return the created object. Raises AlreadyExists, but only if it was admitted.

        With `dry_run`, nothing is stored.
        """

    async def patch(
        self, kind: Kind, namespace: str, name: str, patch: Json, *, precondition: Precondition, status: bool = False
    ) -> Json:
        """Apply the merge patch (RFC 7396) to the object, or to its status subresource. Returns the new object.

        Raises ValueError if `precondition` has no resourceVersion.
        """

    async def delete(
        self, kind: Kind, namespace: str, name: str, *, precondition: Precondition, grace_seconds: int | None = None
    ) -> None:
        """Request the deletion of an object. Finalizers may delay it. Raises NotFound."""
