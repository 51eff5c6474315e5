"""The options that several commands have: where the store and etcd are, and how a backup is read."""

from __future__ import annotations

import functools
import math
import time
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import click

from etcd_backup.cli import options, pem
from etcd_backup.cli.command import FILE, FOLDER, combined
from etcd_backup.codecs import read_identities
from etcd_backup.errors import (
    EtcdError,
)
from etcd_backup.store.s3 import Store

if TYPE_CHECKING:
    from collections.abc import Callable
    from pathlib import Path

    from etcd_backup.cli.console import Console


def with_store(function: Callable[..., None]) -> Any:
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


def with_etcd(function: Callable[..., None]) -> Any:
    """Add the options that say how to reach etcd: those of etcdctl, which reads the same variables."""

    @functools.wraps(function)
    def run(console: Console, **values: Any) -> None:
        names = ("endpoints", "cacert", "cert", "key", "user", "password_file")
        endpoints, ca, certificate, key, user, password_file = (values.pop(name) for name in names)
        access = options.access(
            endpoints, ca=ca, certificate=certificate, key=key, user=user, password_file=password_file
        )
        access = replace(access, server_name=values.pop("server_name"))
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
        click.option("--server-name", help="Name in the members' certificates. Default: that of each endpoint."),
        click.option("--cert", type=FILE, envvar="ETCDCTL_CERT", help="File with the client certificate."),
        click.option("--key", type=FILE, envvar="ETCDCTL_KEY", help="File with its key."),
        click.option("--user", help="User of etcd, if there is no certificate with CN=root."),
        click.option("--password-file", type=FILE, help="File with the user's password."),
    )
    return add(run)


RESTORE_OPTIONS = combined(
    click.option("--etcd", default="etcd", show_default=True, help="Program: the backup's minor version or newer."),
    click.option("--etcdutl", default="etcdutl", show_default=True, help="Program of the same version."),
    click.option("--folder", type=FOLDER, help="Where to restore; needs three times the snapshot's size."),
)


IDENTITY_OPTION = click.option(
    "--identity", type=FILE, envvar="ETCD_BACKUP_IDENTITY", help="File with the private key of an encrypted backup."
)


def identities_in(file: Path | None) -> list[Any]:
    """Return the private keys in the file of `--identity`."""
    return [] if file is None else read_identities(file)
