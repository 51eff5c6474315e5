"""Turns what a user writes into values, with an error that says what to write instead."""

from __future__ import annotations

import json
import re
import ssl
from datetime import timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Any
from urllib.parse import urlsplit

from etcd_backup.errors import InputError
from etcd_backup.layout import checked_path
from etcd_backup.location import Location
from etcd_operator.agent_api.errors import ErrorCode

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_backup.etcd import Access

_UNITS = {"w": 7 * 24 * 3600, "d": 24 * 3600, "h": 3600, "m": 60, "s": 1}
_ADDRESS = re.compile(r"https?://(\[[0-9A-Fa-f:]+\]|[A-Za-z0-9._-]+)(:[0-9]{1,5})?")
_PATH = re.compile(r"(/[A-Za-z0-9._-]+)*/?")
_NO_PATH = re.compile("/?")
_REGION = re.compile(r"[A-Za-z0-9-]{1,63}")
_BUCKET = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{1,254}")


def duration(text: str) -> timedelta:
    """A time such as "90s", "1h30m" or "4w"; raises InputError for anything else, zero included."""
    parts = re.findall(r"(\d{1,6})([wdhms])", text)
    if "".join(number + unit for number, unit in parts) != text or not (
        seconds := sum(int(number) * _UNITS[unit] for number, unit in parts)
    ):
        raise InputError(f"{text!r} is not a duration: use a value such as 90s, 1h30m or 4w")
    return timedelta(seconds=seconds)


def cluster_id(text: str, *, option: str) -> str:
    """A cluster ID in the form in which etcdctl prints it."""
    if not re.fullmatch(r"[0-9A-Fa-f]{1,16}", text):
        raise InputError(f"{option} {text!r} is not a cluster ID: use hexadecimal digits, such as 3a57933972cb5131")
    return f"{int(text, 16):x}"


def position(text: str) -> tuple[int, int]:
    """The term and index of a log entry, written as "7/8120"."""
    found = re.fullmatch(r"([0-9]{1,20})/([0-9]{1,20})", text)
    if found is None:
        raise InputError(f"--at-least {text!r} is not TERM/INDEX: use the numbers of `inspect`, such as 7/8120")
    return int(found[1]), int(found[2])


def location(
    store: str, *, endpoint: str | None, region: str | None, path_style: bool | None, ca_file: Path | None
) -> Location:
    """The store at "s3://bucket/prefix"."""
    if "@" in store:
        raise InputError("--store must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
    url = urlsplit(store)
    if url.scheme != "s3" or not _BUCKET.fullmatch(url.netloc) or url.query or url.fragment:
        raise InputError(f"--store {store!r} is not a store: use s3://BUCKET or s3://BUCKET/PREFIX")
    prefix = url.path.strip("/")
    if endpoint is not None:
        _check_url(endpoint, path=_PATH, option="--s3-endpoint", example="https://s3.example.com")
    if region is not None and not _REGION.fullmatch(region):
        raise InputError(f"--s3-region {region!r} is not a region: use a value such as eu-west-1")
    if ca_file is not None:
        _check_ca(ca_file)
    return Location(
        bucket=url.netloc,
        prefix=checked_path(prefix, what="the prefix") if prefix else "",
        endpoint_url=endpoint,
        region=region,
        path_style=path_style,
        ca_file=None if ca_file is None else str(ca_file),
    )


def access(
    endpoints: Sequence[str],
    *,
    ca: Path | None,
    certificate: Path | None,
    key: Path | None,
    user: str | None,
    password_file: Path | None,
) -> Access:
    """How to reach etcd. Endpoints may be separated by commas and have no scheme, as with etcdctl."""
    from etcd_backup.etcd import Access

    if (certificate is None) != (key is None):
        raise InputError("--cert and --key belong together: give both")
    if user is not None and ":" in user:
        raise InputError(
            "--user takes the name only: a password on the command line can be read by every user of the machine"
        )
    if (user is None) != (password_file is None):
        raise InputError("--user and --password-file belong together: give both")
    scheme = "http" if ca is None and certificate is None else "https"
    urls = [url if "://" in url else f"{scheme}://{url}" for text in endpoints for url in text.split(",") if url]
    for url in urls:
        _check_url(url, path=_NO_PATH, option="--endpoints", example="https://10.0.0.7:2379")
        if not re.search(r":[0-9]+/?$", url):
            raise InputError(f"--endpoints {url} has no port: use a value such as {url}:2379")
    if not urls:
        raise InputError("--endpoints names no member of etcd: use a value such as https://10.0.0.7:2379")
    return Access(
        endpoints=tuple(dict.fromkeys(urls)),
        ca=_read(ca, "--cacert"),
        certificate=_read(certificate, "--cert"),
        key=_read(key, "--key"),
        user=user,
        password=None
        if password_file is None
        else (_read(password_file, "--password-file") or b"").decode().strip("\r\n"),
    )


def recipients(keys: Sequence[str], files: Sequence[Path]) -> tuple[str, ...]:
    """Public keys from options and from files with one key a line, as `age -R` reads them."""
    lines = [line.strip() for file in files for line in (_read(file, "--recipients-file") or b"").decode().splitlines()]
    found = tuple(dict.fromkeys([*keys, *(line for line in lines if line and not line.startswith("#"))]))
    if files and not found:
        raise InputError("--recipients-file names no key, so the backup would not be encrypted")
    return found


def context(text: str | None) -> dict[str, Any]:
    """The JSON object that `text` is, or that the file of this name holds; empty without one."""
    if text is None:
        return {}
    file = None if text.startswith("{") else Path(text)
    content = text if file is None else (_read(file, "--context") or b"")
    try:
        value = json.loads(content)
    except ValueError as error:
        raise InputError(f"--context {file or text} is not JSON: {error}") from error
    if not isinstance(value, dict):
        raise InputError(f"--context {file} must be a JSON object")
    return value


def _check_url(url: str, *, path: re.Pattern[str], option: str, example: str) -> None:
    if "@" in url:
        raise InputError(f"{option} must not contain a user or a password: everyone on this machine could read them")
    address = _ADDRESS.match(url)
    if address is None or not path.fullmatch(url, address.end()):
        raise InputError(f"{option} {url!r} is not an address: use a value such as {example}")


def _check_ca(file: Path) -> None:
    try:
        ssl.create_default_context(cafile=file)
    except OSError as error:  # SSLError is one
        cause = f"the store's CA {file} can't be used: it must be a file with certificates in PEM form"
        raise InputError(cause, "correct --s3-ca", ErrorCode.WRONG_STORE_CA) from error


def _read(file: Path | None, option: str) -> bytes | None:
    try:
        return None if file is None else file.read_bytes()
    except OSError as error:
        raise InputError(f"{option} {file} can't be read: {error.strerror}") from error
