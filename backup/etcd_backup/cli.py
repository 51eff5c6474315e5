"""The command line: options, and how results are shown. The work is done in modules named after the commands."""

from __future__ import annotations

import functools
import math
import sys
import time
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any

import click

from etcd_backup import options, pem, volume_cli
from etcd_backup.catalog import Backup, find, not_replaced, read_catalog, read_test, require_any_manifest
from etcd_backup.codecs import new_identity, read_identities
from etcd_backup.command import FILE, FOLDER, Commands, combined, command, timeout_option
from etcd_backup.console import Console, size, table
from etcd_backup.errors import (
    BackupError,
    DamagedError,
    EtcdError,
    InputError,
    NotFoundError,
    RefusedError,
    UntestedError,
)
from etcd_backup.layout import checked_key, checked_path, checked_segment
from etcd_backup.retention import Policy
from etcd_backup.store import Store
from etcd_backup.target import STANDARD_OUTPUT, written
from etcd_operator.agent_api.untrusted import printable

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from etcd_backup.etcd import Access
    from etcd_backup.manifest import Manifest, RestoreTest
    from etcd_backup.save import Saved
    from etcd_backup.snapshot_file import SnapshotFile


@click.group(cls=Commands, context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 110})
@click.version_option(package_name="etcd-operator", message="%(version)s")
def app() -> None:
    """Saves etcd to S3-compatible stores, and proves each backup by restoring it.

    Credentials come from where AWS's tools read them: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile, a web
    identity or the machine's role. PATH is what `list` shows, such as orders/b7a1…/20261217-060000; a cluster's path,
    such as orders, means its newest backup. `describe` and `fetch` also take the path of a snapshot file that another
    tool has stored, also in zip, gzip or zstd.
    """


for _each in volume_cli.COMMANDS:
    app.add_command(_each)


def _command(function: Callable[..., None]) -> click.Command:
    added = command(function)
    app.add_command(added)
    return added


def _with_store(function: Callable[..., None]) -> Any:
    """Add the options that say where the backups are."""

    @functools.wraps(function)
    def run(console: Console, **values: Any) -> None:
        names = ("s3_endpoint", "s3_region", "s3_path_style", "s3_ca")
        endpoint, region, path_style, ca_file = (values.pop(name) for name in names)
        location = options.location(
            values.pop("store"), endpoint=endpoint, region=region, path_style=path_style, ca_file=ca_file
        )
        limit = options.duration(values["timeout"]).total_seconds() if "timeout" in values else math.inf
        function(console, store=Store(location, deadline=time.monotonic() + limit), **values)

    add = combined(
        click.option("--store", envvar="ETCD_BACKUP_STORE", required=True, help="s3://BUCKET or s3://BUCKET/PREFIX"),
        click.option(
            "--s3-endpoint",
            envvar=["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"],
            help="Address of a store that isn't AWS, such as https://s3.example.com.",
        ),
        click.option("--s3-region", envvar=["AWS_REGION", "AWS_DEFAULT_REGION"], help="Region of the bucket."),
        click.option(
            "--s3-path-style/--s3-virtual-host",
            default=None,
            help="Name the bucket in the path, or in the host name. Default: in the path with --s3-endpoint.",
        ),
        click.option("--s3-ca", type=FILE, envvar="AWS_CA_BUNDLE", help="File with the store's CA."),
    )
    return add(run)


def _with_etcd(function: Callable[..., None]) -> Any:
    """Add the options that say how to reach etcd: those of etcdctl, which reads the same variables."""

    @functools.wraps(function)
    def run(console: Console, **values: Any) -> None:
        names = ("endpoints", "cacert", "cert", "key", "user", "password_file")
        endpoints, ca, certificate, key, user, password_file = (values.pop(name) for name in names)
        access = options.access(
            endpoints, ca=ca, certificate=certificate, key=key, user=user, password_file=password_file
        )
        try:
            function(console, access=access, **values)
        except EtcdError:
            pem.check_access(access)
            raise

    add = combined(
        click.option(
            "--endpoints",
            envvar="ETCDCTL_ENDPOINTS",
            multiple=True,
            default=["127.0.0.1:2379"],
            show_default=True,
            help="Members of one cluster, separated by commas. One that can't give a snapshot is skipped.",
        ),
        click.option("--cacert", type=FILE, envvar="ETCDCTL_CACERT", help="File with etcd's CA."),
        click.option("--cert", type=FILE, envvar="ETCDCTL_CERT", help="File with the client certificate."),
        click.option("--key", type=FILE, envvar="ETCDCTL_KEY", help="File with its key."),
        click.option("--user", help="User of etcd, if there is no certificate with CN=root."),
        click.option("--password-file", type=FILE, help="File with the user's password."),
    )
    return add(run)


_RESTORE = combined(
    click.option("--etcd", default="etcd", show_default=True, help="Program: the backup's minor version or newer."),
    click.option("--etcdutl", default="etcdutl", show_default=True, help="Program of the same version."),
    click.option("--folder", type=FOLDER, help="Where to restore; needs three times the snapshot's size."),
)


_IDENTITY = click.option(
    "--identity", type=FILE, envvar="ETCD_BACKUP_IDENTITY", help="File with the private key of an encrypted backup."
)


@_command
@_with_store
@_with_etcd
@click.argument("cluster")
@combined(
    click.option("--name", help="Name of the backup. Default: the time in UTC. If it exists, it isn't saved again."),
    click.option("--uid", help="Tells clusters of the same name apart. Default: etcd's cluster ID."),
    click.option("--recipient", "recipients", multiple=True, help="Encrypt for this public key (age1… or ssh-…)."),
    click.option("--recipients-file", multiple=True, type=FILE, help="Encrypt for all keys in this file."),
    click.option("--keep", help="How long `prune` must keep it, such as 30d or `forever`."),
    click.option("--replaces", multiple=True, help="UID of an earlier cluster of this name that this one succeeds."),
    click.option("--replaces-cluster-id", multiple=True, help="etcd's ID of a cluster that a restore has replaced."),
    click.option("--restored-from", help="Path of the backup from which this cluster was restored."),
    click.option("--request-id", help="ID of this request. Fails if the backup exists, but was saved for another one."),
    click.option("--context", help="JSON object to store with the backup, or a file with one."),
    click.option("--verify", is_flag=True, help="Restore it here immediately, without a private key. See `verify`."),
    click.option("--prepare", type=FOLDER, help="Also write its snapshot to this folder, for `check`."),
    _RESTORE,
    timeout_option("1h"),
)
def save(console: Console, store: Store, access: Access, cluster: str, **values: Any) -> None:
    """Save etcd as a new backup of CLUSTER, such as `orders` or `shop/orders`."""
    from etcd_backup import save as saving

    keep, uid = values["keep"], values["uid"]
    request = saving.Request(
        cluster=checked_path(cluster, what="the cluster"),
        name=checked_segment(values["name"] or datetime.now(UTC).strftime("%Y%m%d-%H%M%S"), what="--name"),
        uid=None if uid is None else checked_segment(uid, what="--uid"),
        recipients=options.recipients(values["recipients"], values["recipients_file"]),
        pinned=keep == "forever",
        keep=None if keep in (None, "forever") else options.duration(keep),
        replaces=values["replaces"],
        replaces_cluster_ids=tuple(
            options.cluster_id(each, option="--replaces-cluster-id") for each in values["replaces_cluster_id"]
        ),
        restored_from=values["restored_from"],
        request_id=values["request_id"],
        context=options.context(values["context"]),
        timeout=options.duration(values["timeout"]).total_seconds(),
        reader=new_identity() if values["verify"] or values["prepare"] else None,
    )
    with console.progress("Saving") as progress:
        saved = saving.save(store, access, request, progress)
    manifest, test = saved.manifest, None
    text = f"{manifest.path} exists already: {'it was not saved again' if values['verify'] else 'nothing was done'}"
    if saved.created:
        text = (
            f"Saved {manifest.path}: revision {manifest.snapshot.revision}, {size(manifest.snapshot.size)}, "
            f"stored as {size(manifest.data.size)} in {manifest.seconds:.1f} s"
        )
    if values["verify"]:
        try:
            test = _test_of(console, store, saved, request.reader, values)
        except BackupError:
            console.note(text)
            raise
        text += f"\n{_served(test)}"
    console.result({**_document(Backup(manifest.path, manifest, test)), "created": saved.created}, text)
    if values["prepare"]:
        _prepare(console, store, saved, request.reader, values["prepare"], timeout=request.timeout)


@_command
@_with_store
@click.argument("path", default="")
def list_(console: Console, store: Store, path: str) -> None:
    """List backups, newest first: all, or those below PATH."""
    backups, _ = read_catalog(store, _checked(path))
    require_any_manifest(backups)
    for backup in backups:
        if backup.unreadable is not None:
            console.note(f"Warning: {backup.path} can't be read: {backup.unreadable}")
    header = ("PATH", "CREATED (UTC)", "REVISION", "SIZE", "STORED", "STATE")
    text = table(header, [_row(backup) for backup in backups]) if backups else "There are no backups."
    console.result({"backups": [_document(backup) for backup in backups]}, text)


@_command
@_with_store
@click.argument("path")
@timeout_option("1h")
def describe(console: Console, store: Store, path: str, **_: Any) -> None:
    """Show all that is known about one backup."""
    found = _chosen_or_file(console, store, path)
    if isinstance(found, Backup) and found.unreadable is not None:  # its restore test may have failed
        raise found.unreadable
    document = {**_document(found), "skipped": found.skipped} if isinstance(found, Backup) else found.to_json()
    console.result(document, "\n".join(_lines(document)))


@_command
@_with_store
@click.argument("path")
@click.argument("file", type=click.Path(allow_dash=True, readable=False))
@combined(
    _IDENTITY,
    click.option("--force", is_flag=True, help="Replace FILE if it exists."),
    click.option("--skip-hash-check", is_flag=True, help="Accept a file without etcd's hash, such as member/snap/db."),
    click.option("--progress-port", type=click.IntRange(1, 65535), help="Report the progress over HTTP on this port."),
    timeout_option("1h"),
)
def fetch(console: Console, store: Store, path: str, file: str, **values: Any) -> None:
    """Write a backup's snapshot to FILE, checked, for `etcdutl snapshot restore`. With -, to standard output."""
    from etcd_backup import fetch as fetching
    from etcd_backup.progress import reported_on

    if file == STANDARD_OUTPUT and console.is_json:
        raise InputError("the snapshot and JSON can't both go to standard output: use --result-file instead of -o json")
    timeout = options.duration(values["timeout"]).total_seconds()
    with written(file, force=values["force"]) as target:
        found = _chosen_or_file(console, store, path)
        with console.progress("Fetching") as show, reported_on(values["progress_port"], show) as progress:
            if isinstance(found, Backup):
                manifest, identities = _readable(found), _identities(values["identity"])
                contents = fetching.fetch(store, manifest, target, identities, timeout=timeout, progress=progress)
                name, version = str(manifest.path), manifest.source.version
            else:
                skip = values["skip_hash_check"]
                contents = found.fetch(target, skip_hash_check=skip, timeout=timeout, progress=progress)
                name, version = found.stored.key, contents.storage_version
        summary = f"{name}: revision {contents.revision}, {size(target.stat().st_size)}"
    document = {"path": name, "file": file, "etcdVersion": version, **contents.to_json()}
    if file == STANDARD_OUTPUT:
        console.report(document, f"Fetched {summary}")
    else:
        console.result({**document, "file": str(target)}, f"{target} is {summary}")


@_command
@_with_store
@click.argument("path")
@combined(
    _IDENTITY,
    _RESTORE,
    click.option("--record/--no-record", default=True, help="Store the result next to the backup."),
    timeout_option("1h"),
)
def verify(console: Console, store: Store, path: str, **values: Any) -> None:
    """Restore a backup here to prove that it works.

    This starts etcd on the restored data, lets it read everything, and stores the result next to the backup.
    """
    manifest = _readable(_chosen(console, store, path))
    test = _restore(console, store, manifest, _identities(values["identity"]), values)
    console.result(_document(Backup(manifest.path, manifest, test)), f"{manifest.path}\n{_served(test)}")


@_command
@_with_store
@click.argument("path")
@click.argument("folder", type=FOLDER)
@timeout_option("1h")
def check(console: Console, store: Store, path: str, folder: Path, timeout: str) -> None:
    """Read a backup from the etcd that serves it in FOLDER.

    This is the last step of a restore test in several containers: `save --prepare` writes the snapshot to FOLDER,
    etcd's own programs restore and serve it, and this stores the result next to the backup.
    """
    from etcd_backup import staged

    manifest = _readable(_chosen(console, store, path))
    test = staged.check(manifest, folder, timeout=options.duration(timeout).total_seconds())
    outcome = _served(test) if test.passed else test.message
    # Kubernetes truncates long reports, and `save` has reported the manifest already.
    console.result({"path": str(manifest.path), "restoreTest": test.to_json()}, f"{manifest.path}\n{outcome}")
    _record(console, store, manifest, test)


@_command
@_with_store
@click.argument("path")
@click.option("--force", is_flag=True, help="Also if it is the newest verified backup of its cluster.")
def delete(console: Console, store: Store, path: str, *, force: bool) -> None:
    """Delete one backup, which PATH names in full."""
    from etcd_backup import prune as pruning

    backup = pruning.delete(store, _checked(path), force=force)
    console.result({"deleted": [str(backup.path)]}, f"Deleted {backup.path}")


@_command
@_with_store
@click.argument("path")
@combined(
    click.option("--keep-last", type=click.IntRange(0), default=0, help="Keep the newest N."),
    *(
        click.option(
            f"--keep-{period}", type=click.IntRange(0), default=0, help=f"Keep the newest of each of N {unit}."
        )
        for period, unit in (("hourly", "hours"), ("daily", "days"), ("weekly", "weeks"), ("monthly", "months"))
    ),
    click.option("--keep-all", is_flag=True, help="Keep all but those that were saved with --keep, after that time."),
    click.option("--keep-path", multiple=True, help="Keep the backup with this whole path, whatever the policy."),
    click.option("--dry-run", is_flag=True, help="Only show what would be deleted."),
)
def prune(
    console: Console, store: Store, path: str, *, keep_all: bool, keep_path: tuple[str, ...], dry_run: bool, **keep: int
) -> None:
    """Delete the backups of a cluster that no --keep option has covered for six hours.

    The newest backup and the newest verified one always stay.
    """
    from etcd_backup import prune as pruning

    counts = {name.removeprefix("keep_"): count for name, count in keep.items()}
    policy = Policy(last=sys.maxsize) if keep_all else Policy(**counts)
    keep_paths = [checked_path(each.strip("/"), what="--keep-path") for each in keep_path]
    pruned = pruning.prune(store, _checked(path), policy, dry_run=dry_run, keep_paths=keep_paths)
    document = {
        "dryRun": dry_run,
        "deleted": [str(backup) for backup in pruned.backups],
        "expired": [str(backup) for backup in pruned.expired],
        "leftovers": list(pruned.leftovers),
        "unfinishedUploads": list(pruned.uploads),
        "kept": list(pruned.kept),
        "warnings": list(pruned.warnings),
    }
    for warning in pruned.warnings:
        console.note(f"Warning: {warning}")
    verb = "Would delete" if dry_run else "Deleted"
    lines = [f"{verb} {found}" for found in (*pruned.backups, *pruned.leftovers, *pruned.uploads)]
    lines += [f"Expired, and deleted in a few hours: {found}" for found in pruned.expired]
    console.result(document, "\n".join([*lines, f"Backups kept: {len(pruned.kept)}"]))


def _test_of(console: Console, store: Store, saved: Saved, identity: Any, values: dict[str, Any]) -> RestoreTest:
    """Return a passed restore test of the backup that `save` has created or found, or raise.

    Only the process that saved an encrypted backup has a key for it. Any other has to rely on the recorded test.
    """
    manifest = saved.manifest
    if saved.created or not manifest.recipients:
        return _restore(console, store, manifest, [identity], values)
    test = read_test(store, manifest)
    if test is None:
        raise _needs_identity(manifest)
    if not test.passed:
        raise _unrestorable(manifest, test)
    return test


def _needs_identity(manifest: Manifest) -> UntestedError:
    return UntestedError(f"{manifest.path} exists already and is encrypted: test it with `verify --identity`")


def _restore(
    console: Console, store: Store, manifest: Manifest, identities: list[Any], values: dict[str, Any]
) -> RestoreTest:
    """Restore a backup and record the result; raises DamagedError if it failed."""
    from etcd_backup import verify as verifying
    from etcd_backup.restored_etcd import Programs

    deadline = time.monotonic() + options.duration(values["timeout"]).total_seconds()
    with console.progress("Restoring") as progress:
        test = verifying.verify(
            store,
            manifest,
            identities,
            Programs(values["etcd"], values["etcdutl"], deadline),
            folder=values["folder"],
            progress=progress,
        )
    if values.get("record", True):
        _record(console, store, manifest, test)
    elif not test.passed:
        raise _unrestorable(manifest, test)
    return test


def _record(console: Console, store: Store, manifest: Manifest, test: RestoreTest) -> None:
    """Store the result next to the backup; raises DamagedError if the test failed."""
    from etcd_backup import verify as verifying

    if not verifying.record(store, manifest, test):
        console.note(
            "Warning: the store ignores If-None-Match. Of two saves with the same --name at the same time, both could "
            "report success, and one is kept."
        )
    if not test.passed:
        raise _unrestorable(manifest, test)


def _unrestorable(manifest: Manifest, test: RestoreTest) -> DamagedError:
    return DamagedError(f"{manifest.path} can't be restored: {test.message}")


def _prepare(console: Console, store: Store, saved: Saved, identity: Any, folder: Path, *, timeout: float) -> None:
    """Write the snapshot that was saved to `folder`. An encrypted one can be read only where it was saved just now."""
    from etcd_backup import staged
    from etcd_backup import verify as verifying

    manifest = saved.manifest
    if not saved.created and manifest.recipients:
        raise _needs_identity(manifest)
    with console.progress("Fetching") as progress:
        try:
            staged.prepare(store, manifest, [identity], folder, timeout=timeout, progress=progress)
        except DamagedError as error:
            test = verifying.result(manifest, passed=False, message=str(error))
            console.result({"restoreTest": test.to_json()}, test.message)
            _record(console, store, manifest, test)


def _served(test: RestoreTest) -> str:
    return f"Restored in {test.restore_seconds:.1f} s: etcd {test.etcd_version} serves its {test.keys} keys"


def _checked(path: str) -> str:
    path = path.strip("/")
    return checked_path(path, what="the path") if path else ""


def _key(path: str) -> str:
    path = path.strip("/")
    return checked_key(path) if path else ""


def _chosen(console: Console, store: Store, path: str) -> Backup:
    """The backup that a path means; a newer one that can't be restored is not skipped silently."""
    chosen, backups = find(store, _key(path))
    for other in not_replaced(backups):
        if other.manifest is None and other is not chosen:
            console.note(f"Warning: {other.problem}")
        elif other.manifest and chosen.manifest and other.manifest.created > chosen.manifest.created:
            console.note(f"Warning: {other.path} is newer, but {other.problem or 'its restore test failed'}")
    return chosen


def _chosen_or_file(console: Console, store: Store, path: str) -> Backup | SnapshotFile:
    """The backup that a path means, or the snapshot file there; raises NotFoundError if there is neither."""
    try:
        return _chosen(console, store, path)
    except (NotFoundError, RefusedError) as error:  # a file may lie next to the backups of a cluster
        from etcd_backup.snapshot_file import SnapshotFile

        stored = store.stat(_key(path)) if _key(path) else None
        if stored is None or (isinstance(error, RefusedError) and not stored.size):  # some stores show folders
            raise
        return SnapshotFile(store, stored)


def _readable(backup: Backup) -> Manifest:
    if backup.manifest is None and backup.unreadable is not None:
        raise backup.unreadable
    if backup.manifest is None or backup.problem is not None:
        raise DamagedError(f"{backup.path} can't be restored: {backup.problem}")
    return backup.manifest


def _identities(file: Path | None) -> list[Any]:
    return [] if file is None else read_identities(file)


def _document(backup: Backup) -> dict[str, Any]:
    """A backup for machines: its manifest, and what is known about it."""
    return {
        "path": str(backup.path),
        "state": backup.state.value,
        "problem": backup.problem,
        "manifest": backup.manifest and backup.manifest.to_json(),
        "restoreTest": backup.test and backup.test.to_json(),
    }


def _row(backup: Backup) -> tuple[str, ...]:
    manifest = backup.manifest
    if manifest is None:
        return str(backup.path), "", "", "", "", backup.state.value
    return (
        str(backup.path),
        f"{manifest.created:%Y-%m-%d %H:%M:%S}",
        str(manifest.snapshot.revision),
        size(manifest.snapshot.size),
        size(manifest.data.size),
        backup.state.value,
    )


def _lines(document: dict[str, Any], indent: str = "") -> list[str]:
    """Nested fields as indented lines; empty ones are left out."""
    lines: list[str] = []
    for name, value in document.items():
        if isinstance(value, dict):
            nested = _lines(value, f"{indent}  ")
            lines += [printable(f"{indent}{name}:"), *nested] if nested else []
        elif value:
            shown = ", ".join(map(str, value)) if isinstance(value, list) else value
            lines.append(printable(f"{indent}{name}: {shown}"))
    return lines
