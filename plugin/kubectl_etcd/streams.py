"""What the change stream can restore, according to the status. The restore checks that again in the store."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING

from etcd_operator.api.stream import RestoreTarget
from etcd_operator.api.times import timestamp
from etcd_operator.resources.quantity import count
from kubectl_etcd import clusters
from kubectl_etcd.errors import PluginError
from kubectl_etcd.terminal import BOLD, WARN, Styled, say, table
from kubectl_etcd.units import age

if TYPE_CHECKING:
    from kubectl_etcd.health import Health
    from kubectl_etcd.kube import Json, Kube

CONDITION = "ContinuousBackupHealthy"


def status_of(health: Health) -> Json:
    """Return `status.backup.continuous`."""
    return dict(health.status.get("backup", {}).get("continuous", {}))


def windows(health: Health) -> list[Json]:
    """Return the windows, oldest first."""
    return list(status_of(health).get("windows", ()))


def show(kube: Kube, health: Health) -> None:
    """Print the windows and the state of the stream; nothing for a cluster without one."""
    verdict = clusters.condition(health.cluster, CONDITION)
    if not verdict:
        return
    say()
    if found := windows(health):
        say("The change stream can restore any moment in these windows:")
        open_end = "now" if verdict["status"] == "True" else "unknown"
        rows = (
            (
                each["fromTime"],
                each.get("untilTime", open_end),
                f"{each['fromRevision']} to {each.get('untilRevision', open_end)}",
            )
            for each in found
        )
        table(rows, header=("FROM", "UNTIL", "REVISIONS"), indent="  ")
        say(
            "To restore one: ",
            Styled(clusters.typed(kube, health.cluster, "etcd", "restore", health.name, "--to-time", "TIME"), BOLD),
        )
    if gap := status_of(health).get("lastGap"):
        say(f"The last gap lasted from {gap['fromTime']} until {gap['untilTime']}.")
    if verdict["status"] != "True":
        say(Styled(verdict["reason"], WARN), f": {verdict['message']}")


def check_target(health: Health, target: RestoreTarget, now: datetime) -> None:
    """Raise PluginError with the nearest targets if no window has this one."""
    found = windows(health)
    if not found:
        has_stream = "continuous" in health.cluster["spec"].get("backup", {})
        why = "has no base snapshot yet" if has_stream else "is off (spec.backup.continuous)"
        raise PluginError(f"the change stream of {health.name} {why}. Use --from-backup or --before")
    if target.time is not None and target.time > now:
        raise PluginError(f"{target} is in the future: it is {timestamp(now)}. Check the time zone, or use --to-latest")
    if target.revision is not None and _is_ahead(health, target.revision):
        raise PluginError(f"{target} is in the future: the cluster is at revision {health.revision}")
    if target == RestoreTarget() or any(_position(each, target) == 0 for each in found):
        return
    field, flag = ("Revision", "--to-revision") if target.time is None else ("Time", "--to-time")
    before = [each[f"until{field}"] for each in found if _position(each, target) > 0][-1:]
    after = [each[f"from{field}"] for each in found if _position(each, target) < 0][:1]
    choices = " or ".join(f"{flag} {each}" for each in (*before, *after))
    older = "" if before else ". If you have an older backup, use --before"
    raise PluginError(f"the change stream doesn't cover {target}. The nearest target is {choices}{older}")


def _is_ahead(health: Health, revision: int) -> bool:
    """A history that a rollback has discarded may have higher revisions than the cluster."""
    is_in_closed_window = any(revision <= each.get("untilRevision", 0) for each in windows(health))
    return bool(health.has_quorum) and revision > (health.revision or revision) and not is_in_closed_window


def _position(window: Json, target: RestoreTarget) -> int:
    """Return -1 if the target is before the window, 1 if it is after it, and otherwise 0."""
    if target.time is not None:
        start, end = (datetime.fromisoformat(window.get(key, str(target))) for key in ("fromTime", "untilTime"))
        return (target.time > end) - (target.time < start)
    revision = target.revision or 0
    return int(revision > window.get("untilRevision", revision)) - int(revision < window["fromRevision"])


def loss(health: Health, target: RestoreTarget, now: datetime) -> str:
    """Return which writes a restore to the target would lose."""
    if target.time is not None:
        return f"all writes after {target} ({age(str(target), now)} ago)"
    last = windows(health)[-1]
    revision = target.revision or last.get("untilRevision")
    if revision is None:
        is_current = clusters.condition(health.cluster, CONDITION).get("status") == "True"
        if is_current:
            return "possibly the writes of the last seconds, and all that are made during the restore"
        return "the writes that the change stream couldn't upload, if there are any"
    missing = (health.revision or 0) - revision
    return f"all writes after revision {revision}" + (f": at least {count(missing, 'revision')}" if missing > 0 else "")
