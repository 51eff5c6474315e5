"""Tries a member's next Pod with a dry run before the running one is stopped for it."""

from __future__ import annotations

import time
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.act.admission import create_pod
from etcd_operator.act.resource_quota import fits_instead_of
from etcd_operator.kube.errors import AlreadyExists, Refused

if TYPE_CHECKING:
    from collections.abc import Callable, Collection

    from etcd_operator.kube.port import Json, Kube
    from etcd_operator.observation import Pod

SLOW = 1.0
"""Seconds. After a longer dry run, the other members must be observed again before this one stops."""

SLOW_RESULT_LASTS = 30.0
"""Seconds for which the result of such a dry run counts, so that a slow webhook doesn't prevent all restarts."""


@dataclass(slots=True)
class DryRuns:
    """The dry runs of one cluster. `timer` returns the seconds of a monotonic clock."""

    timer: Callable[[], float] = time.monotonic
    _slow: tuple[Json, float] | None = None

    async def allow_stop(self, kube: Kube, namespace: str, old: Pod, successor: Json, chosen: Collection[str]) -> bool:
        """Return whether `old` may stop now; False if the cluster must be observed first.

        Raises Refused if Kubernetes wouldn't admit `successor`, and another KubeError if that is unknown. `chosen` are
        the fields of `spec.pod.securityContext`.
        """
        started = self.timer()
        if self._slow is not None and self._slow[0] == successor and started - self._slow[1] < SLOW_RESULT_LASTS:
            return True
        try:
            await create_pod(kube, namespace, successor, chosen, dry_run=True)
        except AlreadyExists:
            pass
        except Refused as refusal:
            if not fits_instead_of(refusal, old.admitted):
                message = f"it keeps running, because its next Pod would be rejected: {refusal.message}"
                raise Refused(message, code=refusal.code, reason=refusal.reason) from refusal
        ended = self.timer()
        self._slow = (successor, ended) if ended - started > SLOW else None
        return self._slow is None
