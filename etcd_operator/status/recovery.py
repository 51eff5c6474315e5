"""Builds `status.recovery`: what survives of a cluster that is lost, the recovery options, and the manifest for each.

It only reports. The operator never restores without being asked.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api import API_VERSION
from etcd_operator.api.backup import BackupPhase
from etcd_operator.api.conditions import BlockReason
from etcd_operator.api.times import timestamp
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.quorum import quorum
from etcd_operator.observation import Cause, Unknown
from etcd_operator.plan.facts.in_place import earlier_claims, earlier_cluster_id
from etcd_operator.plan.facts.rollback import accept_command, candidates, what_happened
from etcd_operator.plan.facts.stream import streamed_revision
from etcd_operator.resources.data_state import ONLY_IF_NAMED, DataState, state_in
from etcd_operator.resources.quantity import count
from etcd_operator.status.last_known import of_all, of_member

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Backup, Observation
    from etcd_operator.plan.model import Plan
    from etcd_operator.record import Rollback
    from etcd_operator.status.last_known import LastKnownState


def recovery(observed: Observation, plan: Plan, memory: LastKnownState) -> Json | None:
    """Return the field; None unless a lost quorum, a rollback or an earlier cluster's volumes block the plan."""
    reasons = {blocker.reason for blocker in plan.blocked}
    if plan.record.in_place is not None or observed.cluster.has_source:
        return None
    if (rollback := plan.record.rolled_back) is not None:
        return _rolled_back(observed, rollback)
    if BlockReason.NO_QUORUM in reasons and plan.record.accepts_clients:
        return _without_quorum(observed, hex_id(plan.record.cluster_id or 0), memory)
    if BlockReason.EARLIER_VOLUMES not in reasons or not (claims := sorted(earlier_claims(observed))):
        return None
    left = ", ".join(f"{name}{_remark(_state(observed, name))}" for name in claims)
    message, cluster_id = f"A deleted EtcdCluster has left {left}.\n", earlier_cluster_id(observed)
    if cluster_id is None:
        way = (
            "These claims have no label with the cluster ID. To restore from one of them, apply an EtcdRestore with "
            'volumes.claimName. If you don\'t know the ID, set both IDs to "0". The status of the EtcdRestore then '
            "shows the ID on the volume."
        )
        return {"plan": f"{message}1. {way}\n"}
    way = "Restore from these volumes (status.recovery.fromVolumes)."
    return {"plan": f"{message}1. {way}\n", "fromVolumes": _from_volumes(observed, cluster_id)}


def _without_quorum(observed: Observation, cluster_id: str, memory: LastKnownState) -> Json:
    record, status = observed.cluster.record, observed.cluster.status
    highest = (of_all(memory, status) or {}).get("revision")
    gone = {name: why for name in record.all_members if (why := _why_gone(observed, name))}
    away = {name: node for name in record.all_members if name not in gone and (node := _lost_node(observed, name))}
    bad = {name: found for name in record.all_members if name not in gone and (found := _state(observed, name))}
    lines = [
        f"{name}  {gone.get(name) or _survivor(observed, name, away.get(name), memory)}{_remark(bad.get(name))}"
        for name in record.all_members
    ]
    lines += [] if highest is None else [f"The highest revision seen is {highest}."]
    nodes, needed = ", ".join(sorted(set(away.values()))), quorum(len(record.voters))
    good = [name for name in record.voters if name not in gone and name not in bad]
    left = record.named & observed.claims.keys() - gone.keys()
    unusable = {name for name in left if _state(observed, name) in ONLY_IF_NAMED}
    ways: list[str] = []
    if len(good) >= needed:
        ways.append(f"Bring {nodes or 'the members'} back. No data is lost.")
    if left - unusable - away.keys():
        first = f"Power off {nodes}, and restore" if nodes else "Restore"
        whole = len([name for name in good if name not in away]) >= needed
        loss = "No data is lost" if whole else "The most recent writes are lost if they hadn't reached these volumes"
        ways.append(f"{first} from the volumes (status.recovery.fromVolumes). {loss}.")
    elif left - unusable:
        ways.append(f"Bring {nodes} back, and restore from the volumes (status.recovery.fromVolumes).")
    elif left:
        ways.append(
            "Restore from a volume whose data may be wrong (status.recovery.fromVolumes). Add the volume's name as "
            "claimName."
        )
    comment = "" if left - unusable else f"\n    # claimName: {' or '.join(sorted(left))}"
    fields = {"fromVolumes": _from_volumes(observed, cluster_id, comment)} if left else {}
    way, from_backup = _backup_way(observed, cluster_id)
    streamed, from_stream = _latest_write(observed, highest, _best_volume(observed, good, memory))
    return {"plan": _text(lines, [*ways, *streamed, way]), **fields, **from_stream, **from_backup}


def _rolled_back(observed: Observation, rollback: Rollback) -> Json:
    cluster = observed.cluster
    cluster_id, ways, fields = hex_id(cluster.record.cluster_id or 0), list[str](), dict[str, str]()
    newer = [name for name in candidates(cluster, rollback) if not _why_gone(observed, name)]
    if newer:
        ways.append(
            f"Restore from the volume of {' or '.join(newer)} (status.recovery.fromVolumes). If that volume has the "
            "missing writes, they are recovered, and the writes made after the rollback are lost. If that volume "
            "isn't newer, the operator uses the most up-to-date of the other volumes."
        )
        comment = f"  # {' or '.join(newer)}, if it is newer"
        fields["fromVolumes"] = _from_volumes(observed, cluster_id, comment)
    streamed, from_stream = _before_rollback(observed, rollback)
    ways, fields = [*ways, *streamed], fields | from_stream
    way, from_backup = _backup_way(observed, cluster_id)
    ways += [
        way,
        f"Accept the data loss, and continue from revision {rollback.found}: {accept_command(cluster, rollback)}",
    ]
    seen = f"Before the rollback, {rollback.member} had reported revision {rollback.expected}."
    lines = [f"{what_happened(cluster, rollback)}.", seen]
    return {"plan": _text(lines, ways), **fields, **from_backup}


def _latest_write(observed: Observation, highest: int | None, volumes: int | None) -> tuple[list[str], Json]:
    """Compare the change stream with the `highest` revision seen, and with that of the best surviving volume."""
    revision = streamed_revision(observed, observed.cluster.record.epoch)
    if revision is None:
        return [], {}
    way = "Restore the latest write of the change stream (status.recovery.fromStream)."
    way += f" It has revision {revision}." if revision else ""
    if highest is not None and highest > revision > 0:
        way += f" Data loss: at least {count(highest - revision, 'revision')}."
    else:
        way += (
            f" Data loss: possibly the writes {'of the last seconds' if revision else 'since the stream has stopped'}."
        )
    if volumes is not None and revision:
        verdict = "the stream may be newer" if revision > volumes else "it has everything that the stream has"
        way += f" The best volume was last seen with revision {volumes}, so {verdict}."
    return _from_stream(observed, way, "latest: true")


def _before_rollback(observed: Observation, rollback: Rollback) -> tuple[list[str], Json]:
    """The stream may have begun a new timeline since, so the target is a revision."""
    revision = streamed_revision(observed, observed.cluster.record.epoch)
    if not revision or revision <= rollback.found:
        return [], {}
    way = f"Restore the change stream up to revision {revision} (status.recovery.fromStream). "
    way += "Data loss: the writes made after the rollback"
    way += (
        f", and at least {count(rollback.expected - revision, 'revision')} from before it."
        if rollback.expected > revision
        else "."
    )
    return _from_stream(observed, way, f"revision: {revision}")


def _from_stream(observed: Observation, way: str, target: str) -> tuple[list[str], Json]:
    cluster, settings = observed.cluster, observed.cluster.spec.backup
    if settings is None:
        return [], {}
    fields = (
        f'storeName: "{settings.store_name}"',
        f"path: {cluster.namespace}/{cluster.meta.name}/{cluster.meta.uid}",
        target,
    )
    source = "backup:\n    target:" + "".join(f"\n      {each}" for each in fields) + f"\n    {_identity(observed)}"
    return [way], {"fromStream": _manifest(observed, hex_id(cluster.record.cluster_id or 0), "stream", source)}


def _best_volume(observed: Observation, members: list[str], memory: LastKnownState) -> int | None:
    saved = {each["name"]: each for each in observed.cluster.status.get("members", ())}
    known = (of_member(memory, name, saved.get(name, {})) for name in members)
    return max((each["revision"] for each in known if each is not None), default=None)


def _backup_way(observed: Observation, cluster_id: str) -> tuple[str, Json]:
    backup = _newest_backup(observed, cluster_id)
    if backup is None or backup.saved_at is None:
        return "No EtcdBackup of this cluster is known. To list the backups in a store, run `etcd-backup list`.", {}
    way = (
        f"Restore the backup of {timestamp(backup.saved_at)} (status.recovery.fromBackup). All writes after revision "
        f"{backup.revision} are lost."
    )
    return way, {"fromBackup": _from_backup(observed, cluster_id, backup)}


def _text(lines: list[str], ways: list[str]) -> str:
    numbered = (f"{number}. {way}" for number, way in enumerate(ways, 1))
    return "".join(f"{line}\n" for line in (*lines, *numbered))


def _why_gone(observed: Observation, member: str) -> str:
    """Return why the member's data is lost; empty if it may be there."""
    claim, pod = observed.claims.get(member), observed.pods.get(member)
    if claim is None or claim.lost:
        return "claim gone" if claim is None else "volume gone"
    if claim.meta.deleting and (pod is None or pod.meta.deleting):  # only a Pod keeps such a claim
        return "claim being deleted"
    if pod is not None and pod.problem is not None and pod.problem.revision is not None:
        return f"volume from an earlier time, revision {pod.problem.revision}"
    cause = None if pod is None or pod.problem is None else pod.problem.cause
    return {Cause.DATA_LOST: "volume empty", Cause.DATA_CORRUPTED: "data damaged"}.get(cause, "") if cause else ""


def _state(observed: Observation, name: str) -> DataState | None:
    """Return what the claim says about its data."""
    claim = observed.claims.get(name) or observed.kept_claims[name]
    return state_in(claim.meta.annotations)


def _remark(state: DataState | None) -> str:
    return "" if state is None else f" ({state.meaning})"


def _lost_node(observed: Observation, member: str) -> str | None:
    node = observed.lost_node_of(member)
    return None if node is None else node.name


def _survivor(observed: Observation, member: str, lost_node: str | None, memory: LastKnownState) -> str:
    view, pod = observed.etcd.views.get(member), observed.pods.get(member)
    if view is not None and not isinstance(view.status, Unknown):
        return f"running, revision {view.status.revision}"
    saved: Json = next((each for each in observed.cluster.status.get("members", ()) if each["name"] == member), {})
    known = of_member(memory, member, saved)
    state = "not responding" if pod is not None and pod.running else "not running"
    state = state if lost_node is None else f"node {lost_node} not ready"
    return state if known is None else f"{state}, last seen with revision {known['revision']}"


def _newest_backup(observed: Observation, cluster_id: str) -> Backup | None:
    """Return the newest backup of this cluster that hasn't failed its restore test."""
    ids = {cluster_id} if observed.cluster.record.former_clusters else {cluster_id, ""}
    backups = () if isinstance(observed.backups, Unknown) else observed.backups
    good = (each for each in backups if each.phase is BackupPhase.COMPLETE and each.tested is not False)
    return max(
        (each for each in good if each.path and each.cluster_id in ids),
        key=lambda each: (_is_current(observed, each), each.revision),
        default=None,
    )


def _is_current(observed: Observation, backup: Backup) -> bool:
    """Return whether the backup is from after an accepted rollback. An earlier one may have a higher revision."""
    record = observed.cluster.record
    if record.rollback is None or not record.accepted_rollback:
        return False
    return backup.after_rollback == record.accepted_rollback or backup.revision > record.rollback.expected


def _from_volumes(observed: Observation, cluster_id: str, comment: str = "") -> str:
    return _manifest(observed, cluster_id, "volumes", f'volumes:\n    clusterID: "{cluster_id}"{comment}')


def _identity(observed: Observation) -> str:
    bootstrap = observed.cluster.spec.bootstrap.restore
    secret = None if bootstrap is None else bootstrap.identity_secret_name
    return f'identitySecretName: "{secret}"' if secret else "# identitySecretName: backup-key  # if it is encrypted"


def _from_backup(observed: Observation, cluster_id: str, backup: Backup) -> str:
    source = f'backup:\n    storeName: "{backup.store_name}"\n    path: {backup.path}\n    {_identity(observed)}'
    return _manifest(observed, cluster_id, "backup", source)


def _manifest(observed: Observation, cluster_id: str, kind: str, source: str) -> str:
    """It never has `stoppedNodes`: that is the user's word."""
    name = observed.cluster.meta.name
    return (
        f"apiVersion: {API_VERSION}\nkind: EtcdRestore\nmetadata:\n  name: {name}-{cluster_id[:8]}-from-{kind}\n"
        f'  namespace: "{observed.cluster.namespace}"\nspec:\n  clusterName: "{name}"\n  clusterID: "{cluster_id}"\n'
        f"  {source}\n"
    )
