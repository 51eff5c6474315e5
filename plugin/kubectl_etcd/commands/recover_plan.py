"""The decisions of `recover`, as pure functions of the objects and of the members' answers.

Objects that the operator isn't known to have seen may be copies from any earlier time, even if their members form a
quorum. Their data is then one copy among others.
"""

from __future__ import annotations

import base64
import json
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.api.stream import RestoreTarget
from etcd_operator.etcd.errors import hex_id
from etcd_operator.observe import parse
from etcd_operator.record import PendingCleanup, Rollback, record_status
from etcd_operator.record.tls import noted_stage, stage_of_pods, stage_status
from etcd_operator.recovery.copies import NO_ID, Medium
from etcd_operator.recovery.inventory import are_originals, earlier_cluster_id, has_copied_claims, stored_revision
from etcd_operator.recovery.options import Way
from etcd_operator.resources.data_state import DataState, state_in
from etcd_operator.resources.merge_patch import merge_patch
from etcd_operator.resources.names import BOOTSTRAP_DISABLED
from etcd_operator.resources.ownership import (
    CLUSTER_ID,
    CLUSTER_UID,
    COPIED,
    CREATED_FOR,
    HELD,
    RECOVERING,
    TRUE,
    UNREAD,
    is_replaced,
)
from etcd_operator.resources.seal_advice import sealed_advice
from etcd_operator.resources.secret import INITIAL_CLUSTER, TLS_STAGE
from etcd_operator.resources.settings import APPLIED_SETTINGS, tls_of
from kubectl_etcd.cluster import copies, lost_record, orphans
from kubectl_etcd.cluster.clusters import label, name_of
from kubectl_etcd.cluster.copies import Copies
from kubectl_etcd.cluster.orphans import CLAIMS, Change
from kubectl_etcd.commands.adopt import lost_status
from kubectl_etcd.commands.restore_sources import source_for
from kubectl_etcd.errors import PluginError

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import datetime

    from etcd_operator.api.cluster import TLS
    from etcd_operator.record import ClusterRecord
    from etcd_operator.record.adoption import OldMember
    from etcd_operator.recovery.inventory import Evidence
    from etcd_operator.recovery.loss import Loss
    from kubectl_etcd.cluster.orphans import Objects
    from kubectl_etcd.commands.restore_sources import Source, Wanted
    from kubectl_etcd.errors import ApiError
    from kubectl_etcd.kube.client import Json


class Members(NamedTuple):
    """What the status needs. `serve` is whether a quorum has confirmed it.

    That quorum also names `others` that vote, and `former` members that a rollback has brought back to its list.
    `revisions` are those of the members that have answered. `has_auth` is only read during an adoption.
    """

    cluster_id: str
    voters: list[str]
    learners: list[str]
    version: str
    serve: bool
    others: list[OldMember] | None = None
    revisions: dict[str, int] | None = None
    former: tuple[str, ...] = ()
    has_auth: bool = False


class Situation(NamedTuple):
    """What `recover` has found. `quorum` is None if none responds. `known` has the record that a restore would get."""

    objects: Objects
    quorum: Members | None
    members: Members
    known: Copies
    memo: Json
    adoption: Json | None


class Recovery(NamedTuple):
    """Apply the `stages` in order, create an EtcdRestore if there is a `source`, and then apply `resume`."""

    stages: list[list[Change]]
    source: Source | None
    loss: Loss
    resume: Change
    cluster_id: str


class ChoiceNeededError(PluginError):
    """The user has to name a source."""


def begun(cluster: Json) -> Json:
    """Return what an interrupted command has noted; empty if there was none."""
    return dict(json.loads(cluster["metadata"].get("annotations", {}).get(RECOVERING, "{}")))


def examine(objects: Objects, quorum: Members | None, backups: list[Json] | ApiError, now: datetime) -> Situation:
    """Work out whose data the objects have, and whether it may be old. Raises PluginError."""
    cluster = objects.cluster
    memo = {"uid": objects.old, "paused": cluster["spec"].get("paused", False), "seen": copies.last_seen(cluster)}
    memo |= begun(cluster)
    found = copies.evidence(cluster, objects.claims, objects.of_members("pods").values(), backups)
    found = replace(found, seen=copies.known_revision(memo["seen"]))
    if quorum is not None:
        found = replace(found, serving=quorum.cluster_id, revisions=quorum.revisions or {})
    # Pods don't count, because the operator also recreates them while no member responds.
    created = (parse.created(it) for kind in ("secrets", CLAIMS) for it in objects.of_members(kind).values())
    copied = found.cluster.record.copied or bool(objects.old and not are_originals(created, found.seen))
    is_tentative = _is_unfinished_restore(found, quorum)
    copied |= is_tentative
    cluster_id = _cluster_id(objects, replace(found, serving="") if is_tentative else found, copied=copied)
    members = quorum if quorum and quorum.cluster_id == cluster_id else _without_quorum(objects, found, cluster_id)
    adoption = lost_status.recovered(
        cluster, [*_modes(objects).values()], len(members.voters), members.others, has_auth=members.has_auth
    )
    record = _record(objects, found, members, now.replace(microsecond=0))
    # The old members of an adoption have kept the data current, and can't be stopped for a restore.
    is_guest = adoption is not None and adoption["phase"] not in {"Securing", "Complete"}
    record = replace(record, copied=not is_guest and (copied or _is_contradicted(objects, found, members, record)))
    found = replace(found, cluster=replace(found.cluster, record=record))
    return Situation(objects, quorum, members, Copies(cluster, found, backups, now), memo, adoption)


def _is_unfinished_restore(found: Evidence, quorum: Members | None) -> bool:
    """Return whether an EtcdRestore has started the quorum, and clients last used the cluster that it replaces."""
    claims = [claim.meta for name, claim in found.claims.items() if quorum and name in quorum.voters]
    is_unused = all(CREATED_FOR in each.annotations and CLUSTER_ID not in each.labels for each in claims)
    return bool(claims) and is_unused and not found.cluster.record.accepts_clients


def _cluster_id(objects: Objects, found: Evidence, *, copied: bool) -> str:
    """Return the ID that clients used last. An export may be from before a restore."""
    saved = objects.cluster.get("status", {}).get("clusterID")
    if saved and found.serving not in {"", saved} and not copied:
        raise _other_id(saved, found.serving)
    seen = found.seen and hex_id(found.seen.cluster_id or 0)
    on_claims = earlier_cluster_id((found.claims[name] for name in objects.of_members(CLAIMS)), None)
    return str(saved or (copied and seen) or found.serving or on_claims or seen or NO_ID)


def _other_id(saved: str, serving: str) -> PluginError:
    return PluginError(
        f"the status has cluster ID {saved}, but the members have {serving}. Run `kubectl etcd runbook StatusLost`"
    )


def _without_quorum(objects: Objects, found: Evidence, cluster_id: str) -> Members:
    """A member's Secret shows that it has started, unless its claim is of another cluster or of a restore."""
    started = base64.b64encode(BOOTSTRAP_DISABLED.encode()).decode()
    secrets = objects.of_members("secrets")
    names = {name for name, each in secrets.items() if each.get("data", {}).get(INITIAL_CLUSTER) == started}
    metas = [claim.meta for claim in found.claims.values()]
    ids = {it.name: it.labels.get(CLUSTER_ID, "" if CREATED_FOR in it.annotations else cluster_id) for it in metas}
    voters = {name for name in names if ids.get(name, cluster_id) == cluster_id} | _current_claims(found, cluster_id)
    if not (voters or names):
        raise PluginError(
            f"no quorum of {found.cluster.meta.name} responds, and no Secret or claim shows that a member has started. "
            "Restore those objects, or delete the EtcdCluster and its old objects, and create it again. To start from "
            "a backup, set spec.bootstrap.restore"
        )
    return Members(cluster_id, sorted(voters or names), [], objects.cluster["spec"]["version"], serve=False)


def _current_claims(found: Evidence, cluster_id: str) -> set[str]:
    """Return the cluster's claims against which nothing is known."""
    own = (claim.meta for claim in found.claims.values() if claim.meta.labels.get(CLUSTER_ID) == cluster_id)
    kept = (each for each in own if not each.deleting and not is_replaced(each.labels.get(CLUSTER_UID, "")))
    return {each.name for each in kept if state_in(each.annotations) is None}


def _is_contradicted(objects: Objects, found: Evidence, members: Members, record: ClusterRecord) -> bool:
    """Return whether the claims are copies, the members lack a known revision, or the Secrets lack a member."""
    if has_copied_claims(found, members.cluster_id):
        return True
    if not members.serve:
        return members.cluster_id == NO_ID or not {*members.voters} <= objects.of_members("secrets").keys()
    seen = found.seen.revision if found.seen and found.seen.cluster_id == record.cluster_id else 0
    seen = max(seen, stored_revision(found, members.cluster_id))
    return not record.rolled_back and max(found.revisions.values(), default=seen) < seen


def _record(objects: Objects, found: Evidence, members: Members, now: datetime) -> ClusterRecord:
    saved, cluster_id = found.cluster.record, members.cluster_id
    present = {*objects.of_members("secrets"), *objects.of_members("pods")}
    # A quorum with old data doesn't list the members that joined later.
    voters = {*members.voters} | (present & lost_record.marked(found, cluster_id, DataState.MAY_BE_NEWER).keys())
    names = sorted(voters - {*members.learners})
    unverified = (name for name in lost_record.marked(found, cluster_id, DataState.UNVERIFIED) if name in names)
    hashes = replace(saved.maintenance.hashes, unchecked=saved.maintenance.hashes.unchecked or tuple(unverified))
    uids = [objects.old, *(label(each, CLUSTER_UID) for each in _later_claims(objects, cluster_id))]
    # A restore stops every member that the record names, and reads its volume.
    others = sorted((present | _unlabelled_claims(objects, found)) - {*names, *members.learners})
    return replace(
        saved,
        cluster_id=int(cluster_id, 16),
        voters=tuple(names),
        unconfirmed=not members.serve or names != sorted(members.voters),
        joining=tuple(members.learners),
        pending_cleanup=tuple(PendingCleanup(name, retain_volume=True) for name in others),
        target_version=saved.target_version or members.version,
        restore=saved.restore if saved.accepts_clients else None,
        replaces=tuple(filter(None, dict.fromkeys((*saved.replaces, *uids)))),
        recovered=saved.recovered or bool(objects.old),
        rollback=saved.rollback
        or lost_record.rollback(found, cluster_id, [*names, *members.learners], members.former, now),
        former_clusters=saved.former_clusters or lost_record.former_clusters(found, cluster_id, members.version),
        maintenance=replace(saved.maintenance, hashes=hashes),
        seal=lost_record.seal(found, cluster_id),
    )


def _unlabelled_claims(objects: Objects, found: Evidence) -> set[str]:
    """Return the claims of joining members. A learner has the data before its claim gets the cluster ID."""
    bound = (found.claims[name].meta for name in objects.of_members(CLAIMS) if found.claims[name].bound)
    return {each.name for each in bound if CLUSTER_ID not in each.labels and CREATED_FOR not in each.annotations}


def _later_claims(objects: Objects, cluster_id: str) -> list[Json]:
    """Return the claims of this etcd cluster that have got another UID since the export."""
    own = (each for each in objects.claims if label(each, CLUSTER_ID) == cluster_id)
    return [each for each in own if each not in objects.found[CLAIMS] and not is_replaced(label(each, CLUSTER_UID))]


def decide(situation: Situation, wanted: Wanted, users: list[Json]) -> Recovery:
    """Return what to do for the source that the user wants, or by default for the best one. Raises PluginError."""
    objects, known = situation.objects, situation.known
    cluster, record, found = objects.cluster, known.evidence.cluster.record, known.assessment
    source, marks = None, list[Change]()
    if record.seal is not None and record.is_sealed:  # it only gets its record back, and stays sealed
        if wanted.source is not None:
            raise PluginError(sealed_advice(known.evidence.cluster.namespace, known.name, record.seal))
        loss = found.comparison.loss
    elif (way := _way(situation, wanted)) == "members":
        if (kept := loss_of_keeping(situation)) is None:
            raise ChoiceNeededError(f"no quorum of {known.name} responds, so it has to be restored. Choose a source")
        loss = kept
        record, marks = _keeping(situation) if record.copied else (record, marks)
    else:
        source = source_for(known, wanted._replace(source=way))
        if way == "volumes" and Way.STREAM in found.options:  # the user has chosen the volumes over the stream
            source = source._replace(spec=source.spec | {"skipStore": True})
        loss = source.loss
    saved = {key: cluster.get("status", {}).get(key, {}) for key in ("membership", "maintenance", "restore")}
    status = merge_patch(saved, record_status(record)) | {"adoption": situation.adoption, **_tls(objects)}
    claims = [*objects.found[CLAIMS], *_later_claims(objects, hex_id(record.cluster_id or 0))]
    pause = {"metadata": {"annotations": {RECOVERING: json.dumps(situation.memo)}}, "spec": {"paused": True}}
    resume = {"metadata": {"annotations": {RECOVERING: None}}, "spec": {"paused": situation.memo["paused"]}}
    stages = [
        [Change("etcdclusters", cluster, pause), *orphans.wider_selectors(objects)],
        [*marks, *_copy_marks(objects, record), Change("etcdclusters/status", cluster, {"status": status})],
        list(orphans.new_owners(objects._replace(found=objects.found | {CLAIMS: claims}), users)),
    ]
    return Recovery(stages, source, loss, Change("etcdclusters", cluster, resume), hex_id(record.cluster_id or 0))


def _copy_marks(objects: Objects, record: ClusterRecord) -> Iterator[Change]:
    """Save on the claims whether they may be copies, because the status may be lost again."""
    for each in objects.claims:
        is_marked = COPIED in each["metadata"].get("annotations", {})
        if label(each, CLUSTER_ID) == hex_id(record.cluster_id or 0) and is_marked != record.copied:
            yield Change(CLAIMS, each, {"metadata": {"annotations": {COPIED: TRUE if record.copied else None}}})


def loss_of_keeping(situation: Situation) -> Loss | None:
    """Return what is lost if the members continue on their volumes; None if those have to be compared first."""
    found = situation.known.assessment
    if situation.quorum is None and (situation.objects.old or situation.known.evidence.cluster.record.copied):
        return None
    return (found.options.get(Way.MEMBERS) or found.options.get(Way.VOLUMES) or found.comparison).loss


def should_keep(situation: Situation) -> bool:
    """Return whether to restore nothing. With the original objects, the operator itself handles any emergency."""
    is_best = situation.known.assessment.recommended is Way.MEMBERS
    return loss_of_keeping(situation) is not None and (is_best or not situation.known.evidence.cluster.record.copied)


def _way(situation: Situation, wanted: Wanted) -> str:
    """Return the source to use. One that the user has named is used or refused."""
    found, serves = situation.known.assessment, situation.quorum is not None
    wants_latest = wanted.target == RestoreTarget() and not (wanted.claim or wanted.cluster_id or wanted.cluster_uid)
    if found.comparison.majority and wants_latest:
        if wanted.source == "stream":
            raise ChoiceNeededError(
                "the members have every write, which the change stream may lack. Use --keep-members"
            )
        if wanted.source in {"volumes", "newest"}:  # the members serve exactly that data
            return "members"
    if wanted.source is not None:
        return wanted.source
    if should_keep(situation):
        return "members"
    if serves or found.recommended is None:
        why = "the members may have old data" if serves else "no copy is clearly the right one"
        raise ChoiceNeededError(f"{why}, so nothing was changed. Choose one of the options")
    return found.recommended.lower()


def _keeping(situation: Situation) -> tuple[ClusterRecord, list[Change]]:
    """Return the record with which members continue on data that may be old, and the marks for unread claims."""
    objects, known, quorum = situation.objects, situation.known, situation.quorum or situation.members
    found, now = known.assessment, known.now.replace(microsecond=0)
    if (saved := objects.cluster.get("status", {}).get("clusterID", quorum.cluster_id)) != quorum.cluster_id:
        raise _other_id(saved, quorum.cluster_id)
    evidence = replace(known.evidence, cluster=copies.evidence(objects.cluster, [], [], []).cluster)
    record = replace(_record(objects, evidence, quorum, now), copied=False)
    kept = found.options[Way.MEMBERS]
    if kept.loss.min_revisions and not record.rolled_back:
        accepted = Rollback(found.history.highest, "a member", kept.copies[0].revision, now, accepted_at=now)
        record = replace(record, rollback=accepted)
    volumes = (each for each in found.comparison.unexamined if each.medium is Medium.VOLUME and not each.verdict)
    unread = {each.name for each in volumes} - {*record.all_members}
    mark = {"metadata": {"annotations": {UNREAD: TRUE, HELD: TRUE}}}
    return record, [Change(CLAIMS, each, mark) for each in objects.claims if name_of(each) in unread]


def _modes(objects: Objects) -> dict[str, TLS]:
    """Return the TLS modes with which each member's Pod was built."""
    notes = {name: pod["metadata"].get("annotations", {}) for name, pod in objects.of_members("pods").items()}
    return {name: tls for name, each in notes.items() if (tls := tls_of(each.get(APPLIED_SETTINGS, "")))}


def _tls(objects: Objects) -> Json:
    """Return the TLS stage in the members' Secrets or Pods. If the operator couldn't see them, it saved the spec's."""
    data = (each.get("data", {}) for _, each in sorted(objects.of_members("secrets").items()))
    noted = noted_stage(base64.b64decode(each[TLS_STAGE]) for each in data if TLS_STAGE in each)
    stage, saved = noted or stage_of_pods(_modes(objects)), objects.cluster.get("status", {})
    if stage is None or ("tls" in saved and not objects.old):
        return {}
    return {"tls": dict.fromkeys(saved.get("tls", ())) | stage_status(stage)}
