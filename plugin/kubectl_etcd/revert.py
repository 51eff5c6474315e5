"""`revert`: shows the plan, asks, writes an EtcdRevert and follows it."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.agent_api.errors import ErrorCode
from etcd_operator.agent_api.revert import ETCD, WRITES, Verdict
from etcd_operator.api import API_VERSION
from etcd_operator.api.revert import RevertPhase, RevertSpec
from etcd_operator.controllers.revert.plan import on_hold, unavailable
from etcd_operator.etcd.errors import hex_id
from etcd_operator.observe import parse
from etcd_operator.resources.quantity import count
from etcd_operator.resources.revert_job import key_arguments, last_rollback, revert_arguments
from kubectl_etcd import backups, clusters, compaction, history
from kubectl_etcd.clusters import name_of, namespace_of
from kubectl_etcd.errors import NotFoundError, PluginError, nearest
from kubectl_etcd.follow import Progress, follow
from kubectl_etcd.reader import AgentError, Reader
from kubectl_etcd.terminal import BOLD, DIM, GOOD, WARN, Part, Styled, document, say, table, warn

if TYPE_CHECKING:
    from collections.abc import Iterable

    from kubectl_etcd.health import Health
    from kubectl_etcd.kube import Json, Kube

_TITLES = {
    Verdict.CREATE: "Create",
    Verdict.CHANGE: "Change",
    Verdict.DELETE: "Delete",
    Verdict.NEWER: "Skip, written later",
    Verdict.LEASED: "Skip, with a lease",
    Verdict.BACK: "Already back",
}
_SKIPPED = (Verdict.NEWER, Verdict.LEASED)
_SHARES = {"Reverting": 0.5, "Complete": 1.0}


class Planned(NamedTuple):
    """A spec with both revisions, the agent's plan for it, and the Pod that has made the plan."""

    spec: RevertSpec
    plan: Json
    reader: Reader


def check_cluster(health: Health) -> None:
    """Raise PluginError if a revert would have to wait."""
    cluster = parse.cluster(health.cluster)
    if why := on_hold(cluster) or next(unavailable(cluster), ""):
        raise PluginError(f"{why}.\nNothing was changed. `kubectl etcd why {health.name}` says what to do")


def of_backup(kube: Kube, health: Health, wanted: str | None) -> int | str:
    """Return the revision of an EtcdBackup of the cluster's current history, by default of the newest.

    For a backup from before the cluster got its UID, return the name. Only the agent can check its history.
    """
    known = backups.read(kube, health.cluster)
    usable = (each for each in backups.usable(health.cluster, known) if backups.is_own(health.cluster, each))
    good = {name_of(each): each for each in usable if backups.is_current(health.cluster, each)}
    if not (wanted in good if wanted else good) and (earlier := _earlier_backup(health, known, wanted)):
        return earlier
    if not good:
        raise PluginError(f"{health.name} has no complete backup since it was created, restored or rolled back")
    if wanted is not None and wanted not in good:
        raise PluginError(f'{health.name} has no usable EtcdBackup "{wanted}".{nearest(wanted, good)}')
    return max(int(each["status"]["revision"]) for name, each in good.items() if wanted in {None, name})


def _earlier_backup(health: Health, known: list[Json], wanted: str | None) -> str | None:
    """A recovered cluster may have lost the EtcdBackups of its earlier UID, so any name may be in the store."""
    if "backup" not in health.cluster["spec"]:
        return None
    same_etcd = (each for each in known if each["status"].get("clusterID") == health.status.get("clusterID"))
    complete = (it for it in same_etcd if it["status"].get("phase") == "Complete" and backups.result_of(it) != "Failed")
    names = [name_of(each) for each in complete if not backups.is_own(health.cluster, each)]
    if wanted is None:
        return names[-1] if names else None
    return wanted if wanted in names or health.status.get("membership", {}).get("recovered") else None


def undoing(kube: Kube, health: Health, wanted: str | None) -> RevertSpec:
    """Return the spec that takes an EtcdRevert back, by default the last one that was confirmed."""
    found = sorted(
        clusters.naming(kube, "etcdreverts", health.cluster), key=lambda it: it["metadata"]["creationTimestamp"]
    )
    named = [each for each in found if name_of(each) == wanted or (wanted is None and each["spec"].get("confirmed"))]
    if not named:
        missing = "that was confirmed." if wanted is None else f'"{wanted}".{nearest(wanted, map(name_of, found))}'
        raise PluginError(f"{health.name} has no EtcdRevert {missing}")
    name, status, spec = name_of(named[-1]), named[-1].get("status", {}), RevertSpec.parse(named[-1]["spec"])
    if status.get("phase") not in {RevertPhase.COMPLETE, RevertPhase.FAILED}:
        raise PluginError(f"EtcdRevert {name} has not ended: wait for it")
    if "undo" not in status:
        raise PluginError(f"EtcdRevert {name} has recorded no write. `kubectl etcd history` shows what has changed")
    if spec.after_rollback != last_rollback(parse.cluster(health.cluster)):
        raise PluginError(f"{health.name} was rolled back after EtcdRevert {name}, which can't be undone now")
    if status.get("attempts", 1) > 1 or status["phase"] == RevertPhase.FAILED:
        warn(f"EtcdRevert {name} was interrupted. Keys that a lost Pod wrote may stay: check `kubectl etcd history`")
    say(f"Undoing EtcdRevert {name}.", err=True)
    keys = RevertSpec(spec.cluster_name, spec.cluster_id, spec.after_rollback, spec.prefix, spec.key)
    return replace(keys, undo=status["undo"])


def make_plan(
    kube: Kube, health: Health, spec: RevertSpec, *, target: str | None, identity: str | None, listed: int
) -> Planned:
    """Plan with etcd's own history, and only if that is too short with the store, which may be slow or broken.

    `target` is the agent's option for a target that only the store can turn into a revision.
    """
    if target is not None:
        spec = history.with_store(kube, health, spec, identity)
        return _plan(Reader(kube, health, spec), health, spec, listed, target)
    try:
        return _plan(Reader(kube, health, spec), health, spec, listed)
    except AgentError as error:
        if error.code != ErrorCode.COMPACTED:
            raise
        if "backup" not in health.cluster["spec"]:
            raise PluginError(f"{error}. {health.name} has no spec.backup, so the old values are gone") from None
        say(f"{error}. Looking in the store.", err=True)
    spec = history.with_store(kube, health, spec, identity)
    return _plan(Reader(kube, health, spec), health, spec, listed)


def _plan(reader: Reader, health: Health, spec: RevertSpec, listed: int, *more: str) -> Planned:
    arguments = (*key_arguments(spec), *revert_arguments(spec, parse.cluster(health.cluster)))
    plan = reader.run("revert", *arguments, *more, f"--list={listed}")
    fixed = spec if spec.undo else replace(spec, target=plan["target"], until=plan["until"])
    return Planned(replace(fixed, accept_gap_until=plan["gapUntil"] or None), plan, reader)


def writes(plan: Json) -> int:
    """Return the number of keys that a plan writes."""
    return sum(plan["keys"][verdict] for verdict in WRITES)


def describe(kube: Kube, health: Health, planned: Planned, *, time: datetime | None, proposed: bool) -> None:
    """Print the plan to standard error. `proposed` is whether the user hasn't named the end of the mistake."""
    spec, plan, context = planned.spec, planned.plan, kube.kubectl.context()
    what = f"the key {spec.key}" if spec.prefix is None else f"the prefix {spec.prefix}"
    where = (" in the context ", Styled(context, BOLD)) if context else ()
    say("Revert ", Styled(what, BOLD), f" of {namespace_of(health.cluster)}/{health.name}", *where, err=True)
    when = "" if time is None else f", as of {time.astimezone():%Y-%m-%d %H:%M:%S %Z}"
    until = f"revision {plan['until']}{_proposal(plan) if proposed else ''}. Later writes stay"
    rows: list[tuple[Part, Part]] = [
        ("Back to", f"revision {plan['target']}{when}, from {plan['source']}"),
        ("Until", until),
    ]
    if spec.undo:
        rows = [("Back to", "the values from before that revert. Other writes stay")]
    if plan["gapUntil"]:
        unknown = f"deletions up to revision {plan['gapUntil']}. Keys that were deleted on purpose come back, too"
        rows.append(("Unknown", Styled(unknown, WARN)))
    if plan["source"] == ETCD and writes(plan) and not history.has_stream(health):
        rows.append(("Time left", compaction.time_left(kube, health, target=plan["target"], now=plan["revision"])))
    table(rows, indent="  ", err=True)
    _keys(plan, Verdict)
    if later := plan.get("later"):
        way = f"--to-revision {later['firstRevision'] - 1} --until-revision {later['lastRevision']}"
        warn(f"a later change stays ({_described(later)}). If that is the mistake, use {way}")
    if plan["keys"][Verdict.NEWER] and not spec.undo:
        say("If the later writes are part of the mistake, raise --until-revision.", err=True)


def _proposal(plan: Json) -> str:
    return f" (proposed: {_described(plan['proposed'])})" if plan.get("proposed") else " (proposed)"


def _described(change: Json) -> str:
    time = change["time"] and datetime.fromisoformat(change["time"]).astimezone()
    return history.sums_of(change) + (f" at {time:%Y-%m-%d %H:%M:%S %Z}" if time else "")


def _keys(plan: Json, verdicts: Iterable[Verdict]) -> None:
    for verdict in (each for each in verdicts if plan["keys"][each]):
        say(Styled(f"{_TITLES[verdict]}: {count(plan['keys'][verdict], 'key')}", BOLD), err=True)
        listed = [each for each in plan["listed"] if each["verdict"] == verdict and verdict is not Verdict.BACK]
        for each in listed:
            at = f"  (revision {each['revision']})" if verdict is Verdict.NEWER and each["revision"] else ""
            say("  ", each["key"], Styled(at, DIM), err=True)
        if listed and (more := plan["keys"][verdict] - len(listed)):
            say(Styled(f"  … and {more:,} more: raise --limit to see them", DIM), err=True)


def manifest(kube: Kube, health: Health, planned: Planned, *, confirmed: bool) -> Json:
    """Return the EtcdRevert, under a name that is free."""
    spec, namespace = planned.spec, namespace_of(health.cluster)
    backup = {"storeName": spec.store_name, "identitySecretName": spec.identity_secret_name}
    fields = {
        "clusterName": spec.cluster_name,
        "clusterID": hex_id(spec.cluster_id),
        "afterRollback": spec.after_rollback,
        "prefix": spec.prefix,
        "key": spec.key,
        "target": spec.target and {"revision": spec.target},
        "until": spec.until and {"revision": spec.until},
        "undo": spec.undo,
        "backup": {name: value for name, value in backup.items() if value},
        "acceptGapUntil": spec.accept_gap_until,
    }
    first = f"{health.name}-{'undo' if spec.undo else 'to'}-{planned.plan['target']}"
    taken = set(map(name_of, kube.list("etcdreverts", namespace)))
    names = (first, *(f"{first}-{number}" for number in range(2, len(taken) + 2)))
    return {
        "apiVersion": API_VERSION,
        "kind": "EtcdRevert",
        "metadata": {"name": next(name for name in names if name not in taken), "namespace": namespace},
        "spec": {name: value for name, value in fields.items() if value} | {"confirmed": confirmed},
    }


def start(
    kube: Kube, health: Health, planned: Planned, body: Json, output: str | None, *, listed: int, timeout: int | None
) -> None:
    """Create the EtcdRevert. Unless `timeout` is None, follow it, and raise PluginError unless it completes."""
    revert = kube.create("etcdreverts", body)
    name = name_of(revert)
    say(f"etcdrevert.etcd-operator.dev/{name} created", err=bool(output))

    def current() -> Json:
        try:
            return kube.get("etcdreverts", namespace_of(revert), name)
        except NotFoundError:
            raise PluginError(f"EtcdRevert {name} was deleted, which stops it. Keys that it has written stay") from None

    if timeout is not None:
        later = clusters.typed(kube, health.cluster, "get", "etcdrevert", name, "--watch")
        follow(lambda: progress(current()), timeout=timeout, later=later)
        revert = current()
        if any(revert["status"]["keys"][each] != planned.plan["keys"][each] for each in _SKIPPED):
            _skipped(health, planned, listed)
    if output:
        document(revert, output)
    elif timeout is not None:
        say(Styled("Reverted.", GOOD), f" {revert['status']['message']}.")
        if "undo" in revert["status"]:
            undo = clusters.typed(kube, health.cluster, "etcd", "revert", health.name, "--undo", name)
            say("To go back: ", Styled(undo, BOLD))


def _skipped(health: Health, planned: Planned, listed: int) -> None:
    """List the skipped keys again, because clients have written some of the plan's. The status has only counts."""
    try:
        _keys(_plan(planned.reader, health, planned.spec, listed).plan, _SKIPPED)
    except PluginError as error:
        warn(f"the skipped keys can't be listed: {error}")


def progress(revert: Json) -> Progress:
    """Return how far a revert is. Raises PluginError if it has failed."""
    status = revert.get("status", {"message": "the operator has not seen it yet"})
    phase, message = status.get("phase", "Waiting"), status.get("message", "")
    if phase == RevertPhase.FAILED:
        raise PluginError(f"the revert has failed: {message}")
    is_plain = phase == RevertPhase.COMPLETE or not message
    return Progress(_SHARES.get(phase, 0), phase, phase if is_plain else f"{phase}: {message}")
