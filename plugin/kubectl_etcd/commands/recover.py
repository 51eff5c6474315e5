"""`recover`: brings an EtcdCluster that has lost its status or its UID back under the operator's management.

Every step can be repeated, so an interrupted command is simply run again. The cluster is paused meanwhile.
recover_plan.py makes the decisions.
"""

from __future__ import annotations

import json
import time
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.errors import hex_id
from etcd_operator.etcd.versions import running_version
from etcd_operator.observe import parse
from etcd_operator.record.adoption import OldMember
from etcd_operator.recovery.loss import Certainty
from etcd_operator.resources.data_state import NEVER_REJOINS, state_in
from etcd_operator.resources.ownership import CLUSTER, CLUSTER_UID, RECOVERING
from kubectl_etcd import interruption
from kubectl_etcd.cluster import clusters, etcdctl, orphans, probe
from kubectl_etcd.cluster import health as healths
from kubectl_etcd.cluster.clusters import label, name_of, namespace_of
from kubectl_etcd.cluster.orphans import CLAIMS
from kubectl_etcd.commands import backups, recover_plan, restore, restore_options
from kubectl_etcd.commands.adopt import lost_status
from kubectl_etcd.commands.recover_plan import ChoiceNeededError, Members, Recovery, Situation
from kubectl_etcd.commands.restore_sources import Wanted
from kubectl_etcd.errors import ForbiddenError, PluginError
from kubectl_etcd.follow import Progress, follow
from kubectl_etcd.kube.client import attempt
from kubectl_etcd.terminal import BOLD, GOOD, Styled, say, table

if TYPE_CHECKING:
    from kubectl_etcd.cluster.health import Health
    from kubectl_etcd.cluster.orphans import Objects
    from kubectl_etcd.kube.client import Json, Kube

__all__ = ["Members", "Wanted", "examine", "is_needed", "options", "run"]

_QUORUM_WITHIN = 60
"""Seconds that members with Pods get to form a quorum."""

_SELECTORS_SETTLE = 1.0
"""Seconds after each change of selectors or labels. Kubernetes watches Services and Pods separately."""


def is_needed(health: Health) -> bool:
    """Return whether the status says that objects of the cluster exist which the operator doesn't manage."""
    reasons = {each["reason"] for each in health.status.get("plan", {}).get("blocked", ())}
    is_interrupted = RECOVERING in health.cluster["metadata"].get("annotations", {})
    return is_interrupted or not reasons.isdisjoint({BlockReason.STALE_OBJECT, BlockReason.STATUS_LOST})


def run(
    kube: Kube,
    health: Health,
    wanted: Wanted,
    *,
    yes: bool,
    dry_run: bool,
    wait: bool,
    timeout: float,
    output: str | None = None,
) -> None:
    """Recover the cluster. Raises PluginError, and has changed nothing unless the message says so."""
    situation = examine(kube, health)
    if situation is None:
        nothing = f"{health.name} has its status and its objects, so there is nothing to recover"
        if wanted.source == "stream" or (wanted.source and "recovery" in health.status):
            raise PluginError(f"{nothing}. To restore its data, use `kubectl etcd restore {health.name}`")
        say(f"{nothing}.")
        return
    recovery = _decide(kube, situation, wanted, is_preview=dry_run and wanted.source is None)
    request = recovery and recovery.source and restore.manifest(kube, health, recovery.source, wanted)
    for change in (change for stage in (recovery.stages if recovery else ()) for change in stage):
        kube.patch(*change, dry_run=True)  # a missing permission is reported first
    if dry_run or recovery is None:
        restore.end_dry_run(request or None, output)
        return
    if (request or situation.adoption or recovery.loss.certainty is Certainty.KNOWN) and not yes:
        restore.confirm(health.name)
    if (created := _apply(kube, health, recovery, request or None)) is not None:
        say(f"etcdrestore.etcd-operator.dev/{name_of(created)} created", err=bool(output))
        restore.await_result(kube, health, created, output, wait=wait, timeout=timeout)
    elif wait and not situation.memo["paused"]:
        _await_operator(kube, health, timeout)


def examine(kube: Kube, health: Health) -> Situation | None:
    """Read the objects and ask the members; None if the operator manages the cluster. Raises PluginError."""
    begun = recover_plan.begun(health.cluster)
    objects = orphans.read(kube, health.cluster, old=begun.get("uid", ""))
    if not (objects.old or is_needed(health) or (objects.of_members("secrets") and "clusterID" not in health.status)):
        return None
    _check(kube, health, objects, is_repeated=bool(begun))
    saved = attempt(lambda: backups.read(kube, health.cluster))
    return recover_plan.examine(objects, _ask_members(kube, health, objects), saved, kube.now())


def _decide(kube: Kube, situation: Situation, wanted: Wanted, *, is_preview: bool) -> Recovery | None:
    """Print what would happen. Print the options for a preview, and if the user has to choose."""
    try:
        recovery = recover_plan.decide(
            situation, wanted, clusters.objects_for_cluster(kube, "etcdusers", situation.objects.cluster)
        )
    except ChoiceNeededError:
        restore_options.show(options(kube, situation))
        if is_preview:
            return None
        raise
    _describe(situation, recovery)
    restore_options.warn_of_better(situation.known, wanted)
    if is_preview and not situation.known.evidence.cluster.record.is_sealed:
        restore_options.show(options(kube, situation))
    return recovery


def options(kube: Kube, situation: Situation) -> Json:
    """Return the recovery options of a cluster that the operator doesn't manage."""
    return restore_options.listing(
        kube, situation.known, recover_plan.loss_of_keeping(situation), keep=recover_plan.should_keep(situation)
    )


def _check(kube: Kube, health: Health, objects: Objects, *, is_repeated: bool) -> None:
    if "inPlace" in health.status:
        raise PluginError(f"EtcdRestore {health.status['inPlace']['name']} is running. Delete it, and try again")
    # A tool may have restored the status as well, which then has the cluster ID.
    is_new = health.status.get("membership", {}).get("voters") and "clusterID" not in health.status
    is_taken = any(label(each, CLUSTER_UID) != objects.old for each in objects.of_members("secrets").values())
    if objects.old and not is_repeated and (is_new or is_taken):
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
    for number in range(_QUORUM_WITHIN if pods else 0):
        answers = probe.ask(kube, namespace_of(health.cluster), pods)
        if refusal := next((each for each in answers.values() if isinstance(each, ForbiddenError)), None):
            raise refusal
        said = {name: each for name, each in answers.items() if isinstance(each, probe.Answer)}
        if serving := [name for name, each in said.items() if each.reads]:
            version = min(running_version(each.version) for each in said.values())
            listed = _listed(_ask_voter(kube, health, serving, "member", "list"), objects, str(version))
            if listed.others and "adopt" in health.cluster["spec"].get("bootstrap", {}):
                auth = _ask_voter(kube, health, serving, "auth", "status")
                listed = listed._replace(has_auth=auth.get("enabled", False))
            # A member may have been catching up. Since its linearizable read, it has every committed write.
            again = probe.ask(kube, namespace_of(health.cluster), said)
            said |= {name: each for name, each in again.items() if isinstance(each, probe.Answer)}
            return listed._replace(revisions={name: each.revision for name, each in said.items()})
        if time.monotonic() > ends:
            break
        if not number:
            say(f"Waiting up to {_QUORUM_WITHIN}s for the members to form a quorum.", err=True)
        time.sleep(1)
    return None


def _ask_voter(kube: Kube, health: Health, serving: list[str], *words: str) -> Json:
    """Return etcdctl's answer from the first member that isn't a learner."""
    for name in serving:
        try:
            line = [*etcdctl.command(kube, health, name, local=False), *words, "--write-out=json"]
            return dict(json.loads(etcdctl.output(line)))
        except PluginError as error:
            if "learner" not in str(error):
                raise lost_status.explained(health.cluster, error) from None
    raise PluginError(
        f"only the learner {serving[0]} responds, and it can't list the members. If it has joined the source of an "
        "adoption, delete this EtcdCluster, run `kubectl etcd adopt SOURCE --clean-up`, and start again"
    )


def _listed(answer: Json, objects: Objects, version: str) -> Members:
    """Former members, and those without objects of this cluster, are left out. The operator reports them."""
    states = {name: state_in(parse.meta(each).annotations) for name, each in objects.of_members(CLAIMS).items()}
    known = {*objects.of_members("secrets"), *objects.of_members("pods")}
    known |= {name for name, state in states.items() if state not in NEVER_REJOINS}
    named = {each["peerURLs"][0].partition("://")[2].partition(".")[0]: each for each in answer["members"]}
    learners = sorted(name for name in known & named.keys() if named[name].get("isLearner"))
    voters = sorted(known & named.keys() - {*learners})
    ours = {named[name]["ID"] for name in named.keys() & {*known, *states}}
    rest = sorted((each for each in answer["members"] if each["ID"] not in ours), key=lambda each: each.get("name", ""))
    others = [OldMember(each["ID"], each["name"]) for each in rest if each.get("name") and not each.get("isLearner")]
    cluster_id, former = hex_id(answer["header"]["cluster_id"]), tuple(sorted(named.keys() & states.keys() - known))
    return Members(cluster_id, voters, learners, version, serve=True, others=others, former=former)


def _describe(situation: Situation, recovery: Recovery) -> None:
    objects, source = situation.objects, recovery.source
    members = situation.members if source else situation.quorum or situation.members
    if source:
        effect = f"clients can't connect while the cluster is restored from {source.description}"
    elif situation.known.evidence.cluster.record.is_sealed:
        effect = "the cluster stays sealed, and its members stay stopped"
    elif members.serve:
        effect = "none: the members have a quorum and keep running on their volumes"
    else:
        effect = "no quorum responds, and the operator starts the members again with their volumes"
    count = sum(map(len, objects.found.values()))
    say("Recover ", Styled(f"{namespace_of(objects.cluster)}/{name_of(objects.cluster)}", BOLD), err=True)
    rows = (
        ("Cluster", f"{members.cluster_id}, etcd {members.version}"),
        ("Members", ", ".join((*members.voters, *(f"{name} (learner)" for name in members.learners)))),
        *lost_status.rows(situation.adoption),
        ("Objects", f"{count}, which get the EtcdCluster's new UID" if objects.old else f"{count}, no change of owner"),
        ("Outage", effect),
        ("Data loss", recovery.loss.message),
    )
    table(rows, indent="  ", err=True)


def _apply(kube: Kube, health: Health, recovery: Recovery, request: Json | None) -> Json | None:
    """Return the EtcdRestore, if one is needed. It exists before the pause ends, so that no member starts first."""
    restores = clusters.objects_for_cluster(kube, "etcdrestores", health.cluster)
    pending = (each for each in restores if each.get("status", {}).get("phase", "Pending") == "Pending")
    rivals = [each for each in pending if each["spec"]["clusterID"] == recovery.cluster_id]
    if other := next((it for it in rivals if not request or not request["spec"].items() <= it["spec"].items()), None):
        command = clusters.typed(kube, health.cluster, "delete", "etcdrestore", name_of(other))
        raise PluginError(
            f"EtcdRestore {name_of(other)} would replace the data with another source. Delete it: {command}"
        )
    interruption.advise("The recovery is incomplete, and the cluster may be paused. Run the command again.")
    try:
        for stage in recovery.stages:
            for change in stage:
                kube.patch(*change)
            time.sleep(_SELECTORS_SETTLE)
        created = rivals[0] if rivals else request and kube.create("etcdrestores", request)
        kube.patch(*recovery.resume)
    except PluginError as error:
        raise PluginError(
            f"{error}\nThe recovery is incomplete, and the cluster is paused. Run the command again"
        ) from None
    interruption.advise()
    return created


def _await_operator(kube: Kube, health: Health, timeout: float) -> None:
    why = clusters.typed(kube, health.cluster, "etcd", "why", health.name)
    follow(lambda: _progress(clusters.find(kube, health.name)), timeout=timeout, later=why)
    if "recovery" in (now := healths.read(kube, health.name)).status:
        say(f"The operator manages {health.name} again, but the cluster is in phase {now.phase}. To continue:")
        say("$ ", Styled(why, BOLD))
    else:
        say(Styled("Recovered.", GOOD), f" The operator manages {health.name} again.")


def _progress(cluster: Json) -> Progress:
    status = cluster.get("status", {})
    is_current = status.get("observedGeneration") == cluster["metadata"]["generation"]
    phase, recovery = status["phase"] if is_current else "Paused", status.get("recovery", {})
    is_stuck = recovery.get("recommended") != "Members" or any("message" in it for it in recovery.get("unexamined", ()))
    is_done = phase in {"Running", "Adopting", "Degraded", "Hibernated", "Sealing", "Sealed"} or (
        is_current and recovery and is_stuck
    )
    return Progress(1 if is_done else 0.5, phase, f"{phase}: {status.get('plan', {}).get('message', '')}")
