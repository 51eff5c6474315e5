"""`recover`: brings an EtcdCluster that has lost its status or its UID back under the operator's management.

Every step can be repeated, so an interrupted command is simply run again. The cluster is paused meanwhile. Members that
run with a quorum aren't touched. Otherwise, volumes that a tool has copied are compared by a restore: they were copied
at different moments, so an election might choose an older log.
"""

from __future__ import annotations

import base64
import json
import time
from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.versions import running_version
from etcd_operator.record.adoption import OldMember
from etcd_operator.record.tls import noted_stage, stage_of_pods, stage_status
from etcd_operator.resources.names import BOOTSTRAP_DISABLED
from etcd_operator.resources.ownership import CLUSTER, CLUSTER_ID, RECOVERING
from etcd_operator.resources.secret import INITIAL_CLUSTER, TLS_STAGE
from etcd_operator.resources.settings import APPLIED_SETTINGS, tls_of
from kubectl_etcd import clusters, etcdctl, orphans, probe, restore
from kubectl_etcd import health as healths
from kubectl_etcd.adopt import lost_status
from kubectl_etcd.clusters import label, name_of, namespace_of
from kubectl_etcd.errors import ForbiddenError, PluginError
from kubectl_etcd.follow import Progress, follow
from kubectl_etcd.orphans import CLAIMS, Change
from kubectl_etcd.restore_sources import Source
from kubectl_etcd.terminal import BOLD, GOOD, Styled, say, table

if TYPE_CHECKING:
    from etcd_operator.api.cluster import TLS
    from kubectl_etcd.health import Health
    from kubectl_etcd.kube import Json, Kube
    from kubectl_etcd.orphans import Objects

_QUORUM_WITHIN = 60
"""Seconds that members with Pods get to form a quorum."""

_SELECTORS_SETTLE = 1.0
"""Seconds after each change of selectors or labels. Kubernetes watches Services and Pods separately."""


class Members(NamedTuple):
    """What the status needs. `serve` is whether a quorum has confirmed it, which then also names `others` that vote."""

    cluster_id: str
    voters: list[str]
    learners: list[str]
    version: str
    serve: bool
    others: list[OldMember] | None = None


class Wanted(NamedTuple):
    """What to restore if no quorum runs: "volumes", "stream", or None if the user hasn't said."""

    source: str | None = None
    identity_secret: str | None = None


def is_needed(health: Health) -> bool:
    """Return whether the status says that objects of the cluster exist which the operator doesn't manage."""
    reasons = {each["reason"] for each in health.status.get("plan", {}).get("blocked", ())}
    is_interrupted = RECOVERING in health.cluster["metadata"].get("annotations", {})
    return is_interrupted or not reasons.isdisjoint({BlockReason.STALE_OBJECT, BlockReason.STATUS_LOST})


def run(kube: Kube, health: Health, wanted: Wanted, *, yes: bool, dry_run: bool, wait: bool, timeout: float) -> None:
    """Recover the cluster. Raises PluginError, and has changed nothing unless the message says so."""
    cluster = health.cluster
    begun = json.loads(cluster["metadata"].get("annotations", {}).get(RECOVERING, "{}"))
    objects = orphans.read(kube, cluster, old=begun.get("uid", ""))
    if not (objects.old or is_needed(health) or (objects.of_members("secrets") and "clusterID" not in health.status)):
        say(f"{health.name} has its status and its objects, so there is nothing to recover.")
        return
    _check(kube, health, objects, is_repeated=bool(begun))
    members = _ask_members(kube, health, objects) or _without_quorum(health, objects)
    if health.status.get("clusterID", members.cluster_id) != members.cluster_id:
        raise PluginError(
            f"the status has cluster ID {health.status['clusterID']}, but the members have {members.cluster_id}. "
            "Run `kubectl etcd runbook StatusLost`"
        )
    adoption = lost_status.recovered(cluster, [*_modes(objects).values()], len(members.voters), members.others)
    source = _source(health, objects, members, wanted) if objects.old and not members.serve else None
    memo = {"uid": objects.old, "paused": begun.get("paused", cluster["spec"].get("paused", False))}
    stages = _stages(kube, objects, members, memo, adoption)
    _describe(health, objects, members, source, adoption)
    for change in (change for stage in stages for change in stage):  # a missing permission is reported first
        kube.patch(*change, dry_run=True)
    if dry_run:
        say("Dry run: nothing was changed.")
        return
    if (source or adoption) and not yes:
        restore.confirm(health.name)
    request = _apply(kube, health, stages, memo, source)
    if request is not None:
        restore.await_result(kube, health, request, None, wait=wait, timeout=timeout)
    elif wait and not memo["paused"]:
        later = clusters.typed(kube, cluster, "etcd", "why", health.name)
        follow(lambda: _progress(clusters.find(kube, health.name)), timeout=timeout, later=later)
        say(Styled("Recovered.", GOOD), f" The operator manages {health.name} again.")


def _check(kube: Kube, health: Health, objects: Objects, *, is_repeated: bool) -> None:
    if "inPlace" in health.status:
        raise PluginError(f"EtcdRestore {health.status['inPlace']['name']} is running. Delete it, and try again")
    if objects.old and not is_repeated and health.status.get("membership", {}).get("voters"):
        raise PluginError(
            f"the operator had begun to create a new {health.name} before the old objects were restored. Delete this "
            "EtcdCluster, restore the objects, and restore the EtcdCluster last"
        )
    own = f".{namespace_of(health.cluster)}.svc"
    if moved := [name for name, pod in objects.of_members("pods").items() if own not in json.dumps(pod["spec"])]:
        command = clusters.typed(kube, health.cluster, "delete", "pods", "-l", f"{CLUSTER}={health.name}")
        raise PluginError(
            f"{', '.join(moved)} came from another namespace, and may disturb the original cluster there. Delete these "
            f"Pods now, and then try again: {command}"
        )


def _ask_members(kube: Kube, health: Health, objects: Objects) -> Members | None:
    """Return the member list of a quorum; None if the members that have Pods don't form one in time."""
    pods, ends = objects.of_members("pods"), time.monotonic() + _QUORUM_WITHIN
    for attempt in range(_QUORUM_WITHIN if pods else 0):
        answers = probe.ask(kube, namespace_of(health.cluster), pods)
        if refusal := next((each for each in answers.values() if isinstance(each, ForbiddenError)), None):
            raise refusal
        said = {name: each for name, each in answers.items() if isinstance(each, probe.Answer)}
        if serving := [name for name, each in said.items() if each.reads]:
            version = min(running_version(each.version) for each in said.values())
            return _listed(_member_list(kube, health, serving), objects, str(version))
        if time.monotonic() > ends:
            break
        if not attempt:
            say(f"Waiting up to {_QUORUM_WITHIN}s for the members to form a quorum.", err=True)
        time.sleep(1)
    return None


def _member_list(kube: Kube, health: Health, serving: list[str]) -> Json:
    """Return the list from the first member that isn't a learner."""
    for name in serving:
        try:
            line = [*etcdctl.command(kube, health, name, local=False), "member", "list", "--write-out=json"]
            return dict(json.loads(etcdctl.output(line)))
        except PluginError as error:
            if "learner" not in str(error):
                raise
    raise PluginError(
        f"only the learner {serving[0]} responds, and it can't list the members. If it has joined the source of an "
        "adoption, delete this EtcdCluster, run `kubectl etcd adopt SOURCE --clean-up`, and start again"
    )


def _listed(answer: Json, objects: Objects, version: str) -> Members:
    """Members without objects of this cluster are left out. The operator reports them as unmanaged."""
    known = {*objects.of_members("secrets"), *objects.of_members("pods"), *objects.of_members(CLAIMS)}
    named = {each["peerURLs"][0].partition("://")[2].partition(".")[0]: each for each in answer["members"]}
    learners = sorted(name for name in known & named.keys() if named[name].get("isLearner"))
    voters = sorted(known & named.keys() - {*learners})
    ours = {named[name]["ID"] for name in (*voters, *learners)}
    rest = sorted((each for each in answer["members"] if each["ID"] not in ours), key=lambda each: each.get("name", ""))
    others = [OldMember(each["ID"], each["name"]) for each in rest if each.get("name") and not each.get("isLearner")]
    return Members(hex_id(answer["header"]["cluster_id"]), voters, learners, version, serve=True, others=others)


def _without_quorum(health: Health, objects: Objects) -> Members:
    """A member's Secret shows that it has started, and the claims have the cluster ID."""
    started = base64.b64encode(BOOTSTRAP_DISABLED.encode()).decode()
    secrets, claims = objects.of_members("secrets"), objects.of_members(CLAIMS)
    voters = sorted(name for name, each in secrets.items() if each.get("data", {}).get(INITIAL_CLUSTER) == started)
    ids = {label(claims[name], CLUSTER_ID) for name in voters if name in claims} - {""}
    if len(ids) != 1:
        found = f"have the IDs of several clusters ({', '.join(sorted(ids))})" if ids else "are missing or have no data"
        raise PluginError(
            f"no quorum of {health.name} responds, and its members' claims {found}. Restore the claims, or delete the "
            "old objects and start from a backup with spec.bootstrap.restore"
        )
    return Members(ids.pop(), voters, [], health.cluster["spec"]["version"], serve=False)


def _source(health: Health, objects: Objects, members: Members, wanted: Wanted) -> Source:
    """The volumes may be a day old, while the change stream has the last seconds. Only the user knows their age."""
    backup = health.cluster["spec"].get("backup", {})
    if wanted.source == "stream" and backup:
        path = f"{namespace_of(health.cluster)}/{health.name}/{objects.old}"
        key = {"identitySecretName": wanted.identity_secret} if wanted.identity_secret else {}
        spec = {"backup": {"target": {"storeName": backup["storeName"], "path": path, "latest": True}, **key}}
        return Source("from-stream", spec, "the latest write of its change stream", "possibly the last seconds", 0)
    if wanted.source != "volumes" and (wanted.source or "continuous" in backup):
        raise PluginError(
            f"no quorum of {health.name} responds, so it has to be restored. Add --to-latest to use its change "
            "stream, or --from-volumes to use the restored volumes. The stream is usually newer, and needs spec.backup"
        )
    lost = "all writes since the volumes were copied. A backup may be newer"
    return Source(
        "from-volumes", {"volumes": {"clusterID": members.cluster_id}}, "the most up-to-date of its volumes", lost, 0
    )


def _stages(kube: Kube, objects: Objects, members: Members, memo: Json, adoption: Json | None) -> list[list[Change]]:
    cluster = objects.cluster
    saved = cluster.get("status", {}).get("membership", {})
    record: Json = {"voters": members.voters, "joining": members.learners or None}
    record |= {"targetVersion": saved.get("targetVersion", members.version)}
    record |= {"replaces": [objects.old], "recovered": True} if objects.old else {}
    pause = {"metadata": {"annotations": {RECOVERING: json.dumps(memo)}}, "spec": {"paused": True}}
    status = {"status": {"clusterID": members.cluster_id, "membership": record, "adoption": adoption, **_tls(objects)}}
    return [
        [Change("etcdclusters", cluster, pause), *orphans.wider_selectors(objects)],
        [Change("etcdclusters/status", cluster, status)],
        list(orphans.new_owners(objects, clusters.naming(kube, "etcdusers", cluster))),
    ]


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


def _describe(health: Health, objects: Objects, members: Members, source: Source | None, adoption: Json | None) -> None:
    if members.serve:
        effect = "none: the members have a quorum and keep running"
    elif source:
        effect = f"no quorum responds, so the cluster is restored from {source.description}"
    else:
        effect = "no quorum responds, and the operator starts the members again with their volumes"
    count = sum(map(len, objects.found.values()))
    say("Recover ", Styled(f"{namespace_of(health.cluster)}/{health.name}", BOLD), err=True)
    rows = (
        ("Cluster", f"{members.cluster_id}, etcd {members.version}"),
        ("Members", ", ".join((*members.voters, *(f"{name} (learner)" for name in members.learners)))),
        *lost_status.rows(adoption),
        ("Objects", f"{count}, which get the EtcdCluster's new UID" if objects.old else f"{count}, no change of owner"),
        ("Outage", effect),
        ("Data loss", source.lost if source else "nothing"),
    )
    table(rows, indent="  ", err=True)


def _apply(kube: Kube, health: Health, stages: list[list[Change]], memo: Json, source: Source | None) -> Json | None:
    """Return the EtcdRestore, if one is needed. It exists before the pause ends, so that no member starts first."""
    request = None
    try:
        for stage in stages:
            for change in stage:
                kube.patch(*change)
            time.sleep(_SELECTORS_SETTLE)
        if source:
            request = _restore(kube, healths.read(kube, health.name), source)
        resume = {"metadata": {"annotations": {RECOVERING: None}}, "spec": {"paused": memo["paused"]}}
        kube.patch("etcdclusters", health.cluster, resume)
    except PluginError as error:
        raise PluginError(
            f"{error}\nThe recovery is incomplete, and the cluster is paused. Run the command again"
        ) from None
    return request


def _restore(kube: Kube, health: Health, source: Source) -> Json:
    spec = {"clusterID": health.status["clusterID"], **source.spec}
    own = (
        each for each in clusters.naming(kube, "etcdrestores", health.cluster) if spec.items() <= each["spec"].items()
    )
    pending = next((each for each in own if each.get("status", {}).get("phase", "Pending") == "Pending"), None)
    request = pending or kube.create("etcdrestores", restore.manifest(kube, health, source, settings={}, of_backup={}))
    say(f"etcdrestore.etcd-operator.dev/{name_of(request)} created")
    return request


def _progress(cluster: Json) -> Progress:
    status = cluster.get("status", {})
    is_current = status.get("observedGeneration") == cluster["metadata"]["generation"]
    is_done = is_current and status["phase"] in {"Running", "Adopting", "Degraded", "Hibernated"}
    phase = status["phase"] if is_current else "Paused"
    return Progress(1 if is_done else 0.5, phase, f"{phase}: {status.get('plan', {}).get('message', '')}")
