"""What the agent's containers report in their termination messages, as typed values.

A message may be cut off, come from an older agent, or from a container that a webhook has replaced. So `read` returns
None for a report that lacks a field or has one of another type, form or range. Texts are shortened and made printable.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Self, TypeVar

from etcd_operator.agent_api.untrusted import printable

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")

_LONGEST_TEXT = 2000
_LONGEST_LIST = 16
_LARGEST_NUMBER = 2**62  # Kubernetes has 63 bits, and a restore adds to the revision
_TIME = re.compile(r"[12][0-9]{3}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}(\.[0-9]{1,9})?(Z|[+-][0-9]{2}:[0-9]{2})")
_VERSION = re.compile(r"([0-9]{1,4}\.[0-9]{1,4}\.[0-9]{1,4}([-+][0-9A-Za-z.+-]{1,64})?)?")
_ID = re.compile(r"[0-9a-f]{0,16}")


def read(parse: Callable[[Any], T], document: Any) -> T | None:
    """Return what `parse`, a class method below, finds in `document`; None if that isn't such a report."""
    try:
        return parse(document)
    except (TypeError, ValueError):
        return None


@dataclass(frozen=True, slots=True)
class Failure:
    """Why a container has failed. `reason` and `code` are words of errors.py, or of a newer agent.

    `message` ends with a remedy that names options. If there is a `code`, `cause` is the message without the remedy.
    `path` is that of the backup which has the requested name already.
    """

    message: str
    reason: str = ""
    code: str = ""
    cause: str = ""
    path: str = ""

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse the report of any command."""
        optional = (_field(document, f"error.{name}", str, "") for name in ("reason", "code", "cause", "path"))
        return cls(_field(document, "error.message", str), *optional)


@dataclass(frozen=True, slots=True)
class SavedBackup:
    """A backup that is in the store. `size` and `stored_size` are bytes.

    `agreeing` and `differing` are the IDs of members that had the same data as its source, and other data. `agreeing`
    is None if the agent knew of no other member.
    """

    path: str
    created_at: str
    seconds: float
    size: int
    stored_size: int
    revision: int
    etcd_version: str
    cluster_id: str = ""
    agreeing: tuple[str, ...] | None = None
    differing: tuple[str, ...] = ()

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse the report of `save`."""
        manifest = _field(document, "manifest", dict)
        return cls(
            path="/".join(_field(manifest, name, str) for name in ("cluster", "clusterUID", "name")),
            created_at=_time(manifest, "createdAt"),
            seconds=_field(manifest, "durationSeconds", int | float),
            size=_field(manifest, "snapshot.sizeBytes", int),
            stored_size=_field(manifest, "data.sizeBytes", int),
            revision=_field(manifest, "snapshot.revision", int),
            etcd_version=_matching(manifest, "etcd.version", _VERSION),
            cluster_id=_matching(manifest, "etcd.clusterID", _ID, ""),
            agreeing=_texts(manifest, "comparison.agreeing") if "comparison" in manifest else None,
            differing=_texts(manifest, "comparison.differing"),
        )


@dataclass(frozen=True, slots=True)
class RestoreTest:
    """The result of a restore test. `seconds` and `keys` are known if it has passed."""

    passed: bool
    message: str = ""
    tested_at: str = ""
    seconds: float = 0
    keys: int = 0

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse the report of `check` or `save`."""
        test = _field(document, "restoreTest", dict)
        return cls(
            passed=_field(test, "passed", bool),
            message=_field(test, "message", str, ""),
            tested_at=_time(test, "testedAt") if test.get("testedAt") else "",
            seconds=_field(test, "restoreSeconds", int | float, 0),
            keys=_field(test, "keys", int, 0),
        )


def kept_backups(document: Any) -> str:
    """Parse the report of `prune`: the names of the backups that remain, as a set of name_set.py."""
    return str(_field(document, "kept", str))


@dataclass(frozen=True, slots=True)
class EarlierCluster:
    """Another cluster with the same name, and its newest backup. None for what the store doesn't say."""

    uid: str
    name: str
    created_at: str | None = None
    revision: int | None = None
    keys: int | None = None

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse an entry of `audit.earlier`."""
        uid, name = (_field(document, each, str) for each in ("clusterUID", "name"))
        numbers = (_field(document, each, int) if each in document else None for each in ("revision", "keys"))
        return cls(uid, name, _time(document, "createdAt") if "createdAt" in document else None, *numbers)


@dataclass(frozen=True, slots=True)
class Audit:
    """What `prune --audit` has found; docs/reference/etcd-backup.md describes it. Lists may be shorter than counts.

    `unneeded` is a set of name_set.py with the backups that the retention doesn't cover; None if it wasn't applied.
    """

    problem: str = ""
    earlier: tuple[EarlierCluster, ...] = ()
    earlier_count: int = 0
    lost: tuple[str, ...] = ()
    lost_count: int = 0
    verified_at: str = ""
    other_keys: int = 0
    warnings: tuple[str, ...] = ()
    expiring: int = 0
    unneeded: str | None = None

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse the report of `prune --audit`."""
        audit = _field(document, "audit", dict)
        return cls(
            problem=_field(audit, "problem", str),
            earlier=tuple(map(EarlierCluster.parse, _field(audit, "earlier", list)[:_LONGEST_LIST])),
            earlier_count=_field(audit, "earlierCount", int),
            lost=_texts(audit, "lost"),
            lost_count=_field(audit, "lostCount", int),
            verified_at=_time(audit, "verifiedCreatedAt") if audit.get("verifiedCreatedAt") else "",
            other_keys=_field(audit, "otherKeys", int),
            warnings=_texts(document, "warnings"),
            expiring=_field(document, "expiring", int, 0),
            unneeded=_field(document, "unneeded", str, "") or None,
        )


@dataclass(frozen=True, slots=True)
class FoundBackup:
    """The backup that a path means. If `problem` says why it can't be restored, only `path` is known.

    `etcd_version` is empty for a snapshot file of etcd 3.5. `skipped` are newer backups that can't be restored.
    """

    path: str
    problem: str = ""
    created_at: str = ""
    size: int = 0
    revision: int = 0
    etcd_version: str = ""
    encrypted: bool = False
    skipped: tuple[str, ...] = ()
    cluster_id: str = ""

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse the report of `describe`."""
        path, state = _field(document, "path", str), _field(document, "state", str)
        if state not in {"Verified", "Untested"}:
            problem = _field(document, "problem", str, "") or _field(document, "restoreTest.message", str, "")
            return cls(path, problem or f"its state is {state}")
        return cls(
            path=path,
            created_at=_time(document, "manifest.createdAt"),
            size=_field(document, "manifest.snapshot.sizeBytes", int),
            revision=_field(document, "manifest.snapshot.revision", int),
            etcd_version=_matching(document, "manifest.etcd.version", _VERSION),
            encrypted=_field(document, "manifest.data.file", str, "").endswith(".age"),
            skipped=_texts(document, "skipped"),
            cluster_id=_matching(document, "manifest.etcd.clusterID", _ID, ""),
        )


@dataclass(frozen=True, slots=True)
class VolumeLog:
    """The log on a member's volume, whose last entry has `term` and `index`. `revision` is that of the database.

    `removed` is whether the log has the removal of this very member, after which etcd doesn't start on it.
    """

    cluster_id: int
    term: int
    index: int
    revision: int
    database_bytes: int
    data_bytes: int
    modified_at: str
    removed: bool = False

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse the report of `inspect`."""
        return cls(
            cluster_id=int(_matching(document, "clusterID", _ID), 16),
            term=_field(document, "term", int),
            index=_field(document, "index", int),
            revision=_field(document, "revision", int),
            database_bytes=_field(document, "databaseBytes", int),
            data_bytes=_field(document, "dataBytes", int),
            modified_at=_time(document, "modifiedAt"),
            removed=_field(document, "removed", bool, default=False),
        )


@dataclass(frozen=True, slots=True)
class Snapshot:
    """What a snapshot contains. `users` is a set of name_set.py."""

    revision: int
    alarms: tuple[str, ...] = ()
    authentication: bool = False
    users: str = ""
    storage_version: str = ""

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse the report of `fetch` or `save-copy`."""
        return cls(
            revision=_field(document, "revision", int),
            alarms=_texts(document, "alarms"),
            authentication=_field(document, "authentication", bool, default=False),
            users=_field(document, "users", str, ""),
            storage_version=_matching(document, "storageVersion", _VERSION, ""),
        )


@dataclass(frozen=True, slots=True)
class Published:
    """The data on a member's volume after a restore.

    `earlier` is whether it was there already, and has stayed. `used` is whether etcd may have run on it.
    """

    database_bytes: int
    earlier: bool = False
    used: bool = False

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse the report of `etcd_operator.startcheck.publish`."""
        earlier = _field(document, "earlier", bool, default=False)
        return cls(_field(document, "databaseBytes", int), earlier, _field(document, "used", bool, earlier))


@dataclass(frozen=True, slots=True)
class RestoreReports:
    """What the containers of a Pod of a restore have reported; None for what none has."""

    found: FoundBackup | None = None
    snapshot: Snapshot | None = None
    published: Published | None = None
    failure: Failure | None = None
    log: VolumeLog | None = None


def _field(document: Any, path: str, kind: Any, default: Any = None) -> Any:
    """Return the field at `path`, such as "a.b", or `default` if it is missing. Raises TypeError if it isn't `kind`."""
    value = document
    for name in path.split("."):
        value = value.get(name) if isinstance(value, dict) else None
    value = default if value is None else value
    if not isinstance(value, kind) or isinstance(value, bool) != (kind is bool):
        raise TypeError(path)
    if isinstance(value, int | float) and not 0 <= value <= _LARGEST_NUMBER:
        raise ValueError(path)
    return printable(value, _LONGEST_TEXT) if isinstance(value, str) else value


def _texts(document: Any, path: str) -> tuple[str, ...]:
    return tuple(printable(str(each), _LONGEST_TEXT) for each in _field(document, path, list, [])[:_LONGEST_LIST])


def _matching(document: Any, path: str, pattern: re.Pattern[str], default: str | None = None) -> str:
    text: str = _field(document, path, str, default)
    if not pattern.fullmatch(text):
        raise ValueError(path)
    return text


def _time(document: Any, path: str) -> str:
    text = _matching(document, path, _TIME)
    datetime.fromisoformat(text)
    return text
