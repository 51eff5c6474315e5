"""What is wrong with a cluster, most urgent first, and what to type for each."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.api.conditions import blocker_text
from kubectl_etcd.cluster import moves
from kubectl_etcd.cluster.clusters import condition

if TYPE_CHECKING:
    from collections.abc import Iterator

    from kubectl_etcd.cluster.health import Health

RUNBOOKS = "docs/runbooks"

_POD = ("describe pods -l etcd-operator.dev/cluster=NAME",)
_SPACE = ("etcd space NAME",)
_RESTORE = ("etcd restore NAME",)
_BACKUPS = ("etcd backups NAME",)
_EDIT = ("edit etcd NAME",)
_CLAIMS = ("get pvc -l etcd-operator.dev/cluster=NAME -L etcd-operator.dev/cluster-id",)
_COMMANDS = {
    "Paused": ("etcd resume NAME",),
    **dict.fromkeys(("CAUnusable", "CAExpiring", "CARotationWaiting"), ("etcd certificates NAME",)),
    "TLSSecretUnusable": ("get secrets",),
    "CredentialsMissing": ("get secrets --show-labels", "get etcdusers"),
    "Fragmented": ("etcd defragment NAME",),
    "UnmanagedMember": ("etcd ctl NAME -- member list -w table",),
    "VolumeUnavailable": ("describe pvc -l etcd-operator.dev/cluster=NAME",),
    "UnusedVolumes": _CLAIMS,
    "Crashing": ("logs -l etcd-operator.dev/cluster=NAME -c etcd --previous --prefix",),
    "ConflictingPlans": ("etcd report NAME",),
    **dict.fromkeys(("NoQuorum", "DataRolledBack", "EarlierVolumes", "EarlierBackups"), _RESTORE),
    **dict.fromkeys(("NoSpace", "QuotaAlmostFull", "QuotaTooSmall"), _SPACE),
    **dict.fromkeys(("Unschedulable", "ImageUnavailable", "ContainerConfigError", "InjectedContainer"), _POD),
    **dict.fromkeys(("NodeUnavailable", "UnevenSpread", "MembersMayRun", "OldMembersMayRun"), ("get nodes",)),
    **dict.fromkeys(("BackupNotFound", "BackupRejected", "BackupsLost", "BackupsMissed"), _BACKUPS),
    **dict.fromkeys(("StatusLost", "StaleObject"), ("etcd recover NAME --dry-run",)),
    "TargetUnreachable": _BACKUPS,
    **dict.fromkeys(("VersionRejected", "VolumeReplacementRequired", "InvalidWindow"), _EDIT),
    **dict.fromkeys(("MemoryLimitTooLow", "VolumeTooSmall", "KnownDefect", "PermissionsBypassable"), _EDIT),
}
_EVENTS = ("etcd events NAME",)
_ALARMS = {
    "NOSPACE": ("NoSpace", "etcd has raised the NOSPACE alarm, and accepts only reads and deletes"),
    "CORRUPT": ("CorruptAlarm", "etcd has raised the CORRUPT alarm: the members have different data"),
}


class Finding(NamedTuple):
    """A problem. `commands` are arguments of kubectl, with NAME for the cluster. `runbook` is PAGE or PAGE#REASON."""

    reason: str
    message: str
    urgent: bool
    commands: tuple[str, ...] = _EVENTS
    runbook: str = ""


def findings(health: Health) -> list[Finding]:
    """Return what the operator reports, and what it hasn't seen yet."""
    if moves.awaits_revision(health.cluster):
        words = (
            f"a move has created {health.name}, but hasn't started its restore. Resuming it restores nothing. If "
            "`kubectl etcd move` has ended, run it again at the source"
        )
        return [_health_finding("MoveUnfinished", words, commands=())]
    blocked = [
        _known(each["reason"], blocker_text(each["action"], each["message"]), urgent=True)
        for each in health.status.get("plan", {}).get("blocked", ())
        if not _is_over(health, each["reason"])
    ]
    if health.status.get("adoption", {}).get("phase") == "Checking":  # the source may have newer data than any copy
        blocked = [each._replace(commands=_CLAIMS) if each.reason == "EarlierVolumes" else each for each in blocked]
    reasons = {each.reason for each in blocked}
    seen = [each for each in _seen_now(health) if each.reason not in reasons]
    warnings = [_known(each["reason"], each["message"], urgent=False) for each in health.status.get("warnings", ())]
    found = [*seen, *blocked, *_of_members(health), *_of_backups(health), *warnings]
    return sorted(found, key=lambda each: each.reason != "NoQuorum")


def _known(reason: str, message: str, *, urgent: bool) -> Finding:
    return Finding(reason, message, urgent, _COMMANDS.get(reason, _EVENTS), reason)


def _health_finding(reason: str, message: str, commands: tuple[str, ...] = _EVENTS) -> Finding:
    return Finding(reason, message, urgent=True, commands=commands, runbook=f"Conditions#{reason}")


def _is_over(health: Health, reason: str) -> bool:
    """Return whether the status is from before a `resume`."""
    return reason == "Paused" and not health.cluster["spec"].get("paused")


def _seen_now(health: Health) -> Iterator[Finding]:
    if health.cluster["spec"].get("paused"):
        yield _known("Paused", "spec.paused is true, so the operator won't change anything", urgent=True)
    if health.sealed_advice:
        yield _health_finding("Sealed", health.sealed_advice, (*_EVENTS, "etcd seal NAME --undo"))
    elif condition(health.cluster, "Available").get("reason") == "Sealed":
        yield _health_finding("Sealed", "a seal blocks all writes")
    if _should_serve(health) and health.has_quorum is False:
        yield _known(
            "NoQuorum",
            f"The cluster has lost its quorum: {health.healthy} of {health.size} voters are healthy.",
            urgent=True,
        )
    if health.phase == "Unknown":
        yield _health_finding("Unknown", "there is no current information on whether the cluster has a quorum", _POD)
    for alarm in health.alarms:
        yield _known(*_ALARMS.get(alarm, ("RejectedByEtcd", f"etcd has raised {alarm}")), urgent=True)
    degraded = condition(health.cluster, "Degraded")
    failing = [
        each for each in (condition(health.cluster, "Available"), degraded) if each.get("reason") == "ConnectionsFail"
    ]
    if failing:
        yield _health_finding("ConnectionsFail", failing[0]["message"], commands=("etcd certificates NAME",))
    if degraded.get("status") == "True" and degraded.get("reason") in {"TooFewMembers", "DataDiffers"}:
        yield _health_finding(degraded["reason"], degraded["message"])


def _should_serve(health: Health) -> bool:
    is_adopting = health.phase == "Adopting" and bool(health.old_voters)
    has_started = health.phase == "Paused" and bool(health.size)  # a cluster may be created paused
    serves = is_adopting or has_started or health.phase in {"Running", "Degraded", "NoQuorum"}
    return bool(health.cluster["spec"]["replicas"]) and serves and not health.sealed_advice


def _of_members(health: Health) -> Iterator[Finding]:
    outages = sorted({member.outage for member in health.voters if member.outage})
    if outages and health.cluster["spec"]["replicas"]:
        yield _known("NodeUnavailable", ", ".join(outages), urgent=True)
    for member in health.voters if _should_serve(health) else ():
        if not member.healthy:
            where = f" on {member.node}" if member.node and not member.outage else ""
            has_pod = member.name in (health.pods or ())
            commands = (f"describe pod {member.name}",) if has_pod else _EVENTS
            yield _health_finding("MemberUnhealthy", f"{member.name}{where}: {member.message}", commands)


def _of_backups(health: Health) -> Iterator[Finding]:
    backups = condition(health.cluster, "BackupHealthy")
    if backups.get("status") == "False" and backups["reason"] != "NotConfigured":
        reason = backups["reason"]
        page = reason if reason == "EarlierBackups" else f"BackupHealthy#{reason}"
        yield Finding(reason, backups["message"], urgent=False, commands=_BACKUPS, runbook=page)
    second = condition(health.cluster, "SecondaryBackupHealthy")
    if second.get("status") == "False":
        message = f"{second['reason']}: {second['message']}"
        yield Finding("SecondaryBackup", message, urgent=False, commands=_BACKUPS, runbook="SecondaryBackupHealthy")
    stream = condition(health.cluster, "ContinuousBackupHealthy")
    if (
        stream
        and stream["status"] != "True"
        and stream["reason"] not in {"Hibernated", "Sealed"}
        and health.phase != "Creating"
    ):
        message = f"{stream['reason']}: {stream['message']}"
        yield Finding("ChangeStream", message, urgent=False, commands=_BACKUPS, runbook="ChangeStream")
