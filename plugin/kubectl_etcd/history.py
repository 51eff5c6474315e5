"""`history`: when keys were created, changed or deleted, and the command that takes a change back."""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

from etcd_operator.agent_api.revert import ETCD, key_bytes, key_text
from etcd_operator.api.revert import RevertSpec
from etcd_operator.observe import parse
from etcd_operator.resources.quantity import count
from etcd_operator.resources.revert_job import key_arguments, last_rollback
from kubectl_etcd import clusters, compaction
from kubectl_etcd.errors import ApiError, PluginError
from kubectl_etcd.kube import attempt
from kubectl_etcd.reader import Reader
from kubectl_etcd.terminal import BAD, BOLD, DIM, Part, Styled, document, say, table, warn

if TYPE_CHECKING:
    from kubectl_etcd.health import Health
    from kubectl_etcd.kube import Json, Kube

KINDS = ("created", "changed", "deleted")


def keys_of(health: Health, *, prefix: str | None, key: str | None) -> RevertSpec:
    """Return a spec that names the keys and the cluster's current history. Raises PluginError."""
    text = prefix if key is None else key
    if not text:
        raise PluginError("the prefix or key is empty: is a variable unset? To replace all keys, restore a backup")
    try:
        written = key_text(key_bytes(text))
    except ValueError as error:
        raise PluginError(f"the prefix or key has a single backslash: {error}") from None
    # An EtcdRevert takes a space at either end for a slip.
    written = "".join(
        "\\x20" if each == " " and at in {0, len(written) - 1} else each for at, each in enumerate(written)
    )
    cluster = parse.cluster(health.cluster)
    if cluster.record.cluster_id is None:
        raise PluginError(f"{health.name} has not started yet, so it has no keys")
    spec = RevertSpec(health.name, cluster.record.cluster_id, last_rollback(cluster))
    return replace(spec, prefix=written) if key is None else replace(spec, key=written)


def has_stream(health: Health) -> bool:
    """Return whether the cluster saves its changes with their times."""
    return "continuous" in health.cluster["spec"].get("backup", {})


def with_store(kube: Kube, health: Health, spec: RevertSpec, identity: str | None) -> RevertSpec:
    """Return `spec` with the cluster's store as a source. Raises PluginError if that needs an unknown private key."""
    name = health.cluster["spec"]["backup"]["storeName"]
    store = attempt(lambda: kube.get("etcdbackupstores", clusters.namespace_of(health.cluster), name))
    if isinstance(store, ApiError):
        raise PluginError(f"the store {name} can't be used: {store}")
    if identity is None and "encryption" in store["spec"]:
        identity = health.cluster["spec"].get("bootstrap", {}).get("restore", {}).get("identitySecretName")
        if identity is None:
            raise PluginError(f"the store {name} is encrypted: add --identity-secret, with the key in its identity.txt")
    return replace(spec, store_name=name, identity_secret_name=identity)


def revert_command(kube: Kube, health: Health, spec: RevertSpec, *flags: str) -> Styled:
    """Return the command that reverts the keys of `spec`."""
    keys = ("--key", spec.key or "") if spec.prefix is None else ("--prefix", spec.prefix)
    named = (keys[0], re.sub("^-", r"\\x2d", keys[1]))  # it would look like an option
    identity = () if spec.identity_secret_name is None else ("--identity-secret", spec.identity_secret_name)
    return Styled(clusters.typed(kube, health.cluster, "etcd", "revert", health.name, *named, *flags, *identity), BOLD)


def show(
    kube: Kube,
    health: Health,
    spec: RevertSpec,
    output: str | None,
    *,
    since: datetime | None,
    identity: str | None,
    flags: list[str],
) -> None:
    """Print the changes. `flags` are further options of the agent."""
    found, arguments = None, ["history", *key_arguments(spec), *flags]
    if has_stream(health):
        try:
            stored = with_store(kube, health, spec, identity)
            found = Reader(kube, health, stored).run(*arguments, *([f"--since={since.isoformat()}"] if since else []))
            spec = stored
        except PluginError as error:
            warn(f"the change stream can't be read, so this is only etcd's own history, without times: {error}")
    elif since is not None:
        warn("etcd's own history has no times, so --since is ignored. spec.backup.continuous records them")
    found = found or Reader(kube, health, spec).run(*arguments)
    if output:
        document(found, output)
        return
    rows = found.get("events") or found.get("changes")
    if not rows:
        say(f"None of these keys has changed after revision {found['after']}. The cluster is at {found['revision']}.")
    elif "events" in found:
        _events(rows)
    else:
        _changes(rows)
    _say_what_is_missing(found, health.status.get("restore", {}).get("newRevision", 0))
    if largest := found.get("largest"):
        target = largest["firstRevision"] - 1
        flags = ["--to-revision", str(target), "--until-revision", str(largest["lastRevision"])]
        say()
        say(f"To take back the largest change ({sums_of(largest)}):")
        say("  ", revert_command(kube, health, spec, *flags))
        if found["source"] == ETCD:
            say(compaction.time_left(kube, health, target=target, now=found["revision"]), ".")


def _say_what_is_missing(found: Json, restored_at: int) -> None:
    if found["omitted"]:
        say(Styled(f"{count(found['omitted'], 'earlier change')} not shown: raise --limit.", DIM))
    for warning in found.get("warnings", ()):
        warn(warning)
    for first, last in found["gaps"]:
        warn(f"the revisions {first} to {last} are unknown: the change stream has a gap, and etcd has compacted them")
    if found["after"] > found["oldestRevision"]:
        say(f"For earlier changes, use --from-revision {found['oldestRevision'] + 1}.")
    elif 0 < found["after"] <= restored_at:
        say(f"The cluster was restored at revision {restored_at}. `history` and `revert` can't reach earlier changes.")
    elif found["after"] > 1:
        say(f"Changes up to revision {found['after']} are compacted. `revert --from-backup` can bring back their keys.")


def _changes(changes: list[Json]) -> None:
    def row(change: Json) -> list[Part]:
        first, last, total = change["firstRevision"], change["lastRevision"], sum(change[kind] for kind in KINDS)
        more = f", and {total - 1:,} more" if total > 1 else ""
        sums = Styled(f"{sums_of(change)} (!)", BAD) if change["mass"] else sums_of(change)
        return [str(first) if first == last else f"{first}-{last}", sums, change["examples"][0] + more]

    _table(changes, [row(each) for each in changes], ["REVISION", "CHANGE", "KEYS"])


def _events(events: list[Json]) -> None:
    names = ["revision", "event", "key", *(["value"] if any("value" in each for each in events) else [])]
    _table(events, [[str(each.get(name, "")) for name in names] for each in events], [each.upper() for each in names])


def _table(entries: list[Json], rows: list[list[Part]], header: list[str]) -> None:
    """Print the rows, with their times in the local zone if there are any."""
    if any(each["time"] for each in entries):
        times = (each["time"] and datetime.fromisoformat(each["time"]).astimezone() for each in entries)
        rows = [[f"{time:%Y-%m-%d %H:%M:%S %Z}" if time else "", *row] for time, row in zip(times, rows, strict=True)]
        header = ["TIME", *header]
    table(rows, header=header)


def sums_of(change: Json) -> str:
    """Return a change in a few words, such as "3 deleted"."""
    return ", ".join(f"{change[kind]:,} {kind}" for kind in KINDS if change[kind])
