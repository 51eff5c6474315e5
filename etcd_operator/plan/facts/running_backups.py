"""Whether a restore waits for a backup that is still being taken."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.backup import StoreSpec
from etcd_operator.observation import Unknown

if TYPE_CHECKING:
    from datetime import datetime

    from etcd_operator.observation import Backup, Observation


def awaited_backup(observed: Observation, path: str) -> Backup | None:
    """Return a running backup that `path` may mean once it is complete; None if there is none."""
    store, running = observed.store, observed.running_backups
    if isinstance(running, Unknown) or not isinstance(store, StoreSpec):
        return None
    ours = (each for each in running if each.location in {"", store.location})
    # One with an error may never complete: a deleted cluster gives no snapshot, and has no certificates.
    progressing = (each for each in ours if not each.has_problem and not each.meta.deleting)
    return next((each for each in progressing if _is_meant(observed, each, path)), None)


def _is_meant(observed: Observation, backup: Backup, path: str) -> bool:
    # A source that still runs may always have a newer backup on its way.
    since = _requested_at(observed)
    earlier = since is None or backup.created <= since
    return backup.path == path or (earlier and backup.path.startswith(f"{path}/"))


def _requested_at(observed: Observation) -> datetime | None:
    """Return when the EtcdRestore was created, whose source the view has as its `bootstrap`, or else the cluster."""
    requests = () if isinstance(observed.restores, Unknown) else observed.restores
    source = observed.cluster.spec.bootstrap.restore
    return max((each.created for each in requests if each.spec.source == source), default=observed.cluster.created)
