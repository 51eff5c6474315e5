"""Faults that the cluster's maintenance repairs: a fragmented, a full and a damaged database.

Each needs a compaction, so the writes before it are read at their own revisions first.
"""

import json
from collections.abc import Callable
from dataclasses import dataclass

from e2e.chaos.restores import Restores
from e2e.cluster import Cluster
from e2e.support import maintenance
from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Json, Kind
from e2e.support.waiting import eventually


@dataclass(frozen=True, slots=True)
class Upkeep:
    """Each method returns when the operator has finished. It calls `meanwhile` when the operator has begun."""

    cluster: Cluster
    target: EtcdCluster
    restores: Restores

    def fragment(self, meanwhile: Callable[[], None]) -> None:
        """Free some space, and ask for a defragmentation."""
        before = self._prepare()
        maintenance.fill(self.target, keys=1, writes=8)
        self.restores.compact()
        maintenance.request_defragmentation(self.target)
        self._await_round(before, meanwhile)

    def fill_up(self, meanwhile: Callable[[], None]) -> None:
        """Overwrite a key until etcd raises NOSPACE."""
        before = self._prepare()
        # Near the quota, the operator may defragment before the alarm, but the check reads from every member.
        self.target.change(paused=True)
        self.target.becomes_blocked("Paused")
        maintenance.fill(self.target, keys=1)
        self.restores.compact()
        self.target.change(paused=False)
        self._await_round(before, meanwhile)

    def damage(self, member: str, meanwhile: Callable[[], None]) -> None:
        """Change a value on the disk of `member`. Its claim is deleted afterwards, as a user would."""
        self._prepare()
        # After an earlier fault, a member may only be trusted again when ten minutes have passed since a comparison.
        self._patch_status({"hashCheck": {"triedAt": None}})
        maintenance.damage_a_value(self.cluster, self.target, member)
        self.restores.compact()
        eventually(lambda: self.target.status()["maintenance"]["hashCheck"]["repairedAt"])
        meanwhile()
        maintenance.is_replaced(self.target, member)
        self.target.kube.delete(Kind.CLAIM, self.target.namespace, member)

    def _prepare(self) -> dict[str, object]:
        """Lift the limits on the number of repairs, and return the last defragmentation."""
        self.restores.check()
        self._patch_status({"noSpaceRepairs": None, "hashCheck": {"repairedAt": None}})
        return maintenance.last_round(self.target)

    def _patch_status(self, fields: Json) -> None:
        patch = json.dumps({"status": {"maintenance": fields}})
        name = (f"--namespace={self.target.namespace}", "patch", "etcd", self.target.name)
        self.target.kube.kubectl(*name, "--subresource=status", "--type=merge", f"--patch={patch}")

    def _await_round(self, before: dict[str, object], meanwhile: Callable[[], None]) -> None:
        def has_begun() -> None:
            assert maintenance.last_round(self.target) != before, self.target.status()["plan"]

        eventually(has_begun)
        meanwhile()
        maintenance.defragmented(self.target, after=before)
