"""Decides which backups a retention policy no longer needs. Pure: time and backups come in as values."""

from __future__ import annotations

from dataclasses import asdict, dataclass, fields
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_backup.catalog.history import histories, in_order
from etcd_backup.catalog.listing import Backup, State
from etcd_backup.errors import InputError, RefusedError
from etcd_operator.agent_api.retention import covered

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import datetime

    from etcd_backup.formats.layout import BackupPath

_CLOCK_TOLERANCE = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class Policy:
    """How many backups to keep: the `last` ones, and the newest of each of so many hours, days, weeks and months.

    Hours, days, weeks (from Monday) and months are in UTC; those without a backup don't count.
    """

    last: int = 0
    hourly: int = 0
    daily: int = 0
    weekly: int = 0
    monthly: int = 0


def expired(backups: Sequence[Backup], policy: Policy, now: datetime) -> list[BackupPath]:
    """The backups to delete, oldest first, out of all those of one cluster.

    Never the newest one, nor the newest verified one. If the cluster started over with other data, that holds for the
    backups from before, too. The source of a restore stays until a backup of the restored cluster is verified. Damaged
    backups are left for a user to look at. Raises RefusedError if the newest tested backup has failed its test: older
    ones may then be the only good ones.
    """
    if not any(getattr(policy, field.name) for field in fields(policy)):
        raise InputError("this policy keeps nothing: set how many to keep, for example --keep-last 3 --keep-daily 7")
    states = {backup.path: backup.state for backup in backups}
    manifests = in_order(backup.manifest for backup in backups if backup.manifest is not None)
    sound = [manifest for manifest in manifests if states[manifest.path] is not State.DAMAGED]
    # A clock that was ahead must not make the policy forget all others.
    future = {manifest.path for manifest in sound if manifest.created > now + _CLOCK_TOLERANCE}
    tested = [m.path for m in sound if m.path not in future and states[m.path] is not State.UNTESTED]
    if tested and states[tested[-1]] is State.FAILED:
        raise RefusedError(
            f"the restore test of {tested[-1]} failed, so older backups may be needed: "
            "nothing is deleted until a newer backup is verified"
        )
    counted = [m for m in sound if not (m.pinned or m.expires or m.path in future)]
    good = [(m.created, m.path) for m in counted if states[m.path] is not State.FAILED]
    kept = future | covered(asdict(policy), [(m.created, m.path) for m in counted], good)
    kept |= {m.path for m in sound if m.pinned or (m.expires is not None and m.expires > now)}
    for history in histories(sound):
        verified = [m.path for m in history if states[m.path] is State.VERIFIED]
        kept |= {history[-1].path, *verified[-1:]}
    proven = {(m.source.cluster_id, m.restored_from) for m in sound if states[m.path] is State.VERIFIED}
    sources = {m.restored_from for m in manifests if (m.source.cluster_id, m.restored_from) not in proven}
    return [manifest.path for manifest in sound if manifest.path not in kept and str(manifest.path) not in sources]
