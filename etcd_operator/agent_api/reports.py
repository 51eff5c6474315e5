"""What the agent's containers report in their termination messages, as typed values.

A message may be cut off, come from an older agent, or from a container that a webhook has replaced. So `read` returns
None for a report that lacks a field or has one of another type.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Any, Self, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable

T = TypeVar("T")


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
    """

    message: str
    reason: str = ""
    code: str = ""
    cause: str = ""

    @classmethod
    def parse(cls, document: Any) -> Self:
        """Parse the report of any command."""
        optional = (_field(document, f"error.{name}", str, "") for name in ("reason", "code", "cause"))
        return cls(_field(document, "error.message", str), *optional)


@dataclass(frozen=True, slots=True)
class SavedBackup:
    """A backup that is in the store. `size` and `stored_size` are bytes."""

    path: str
    created_at: str
    seconds: float
    size: int
    stored_size: int
    revision: int
    etcd_version: str
    cluster_id: str = ""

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
            etcd_version=_field(manifest, "etcd.version", str),
            cluster_id=_field(manifest, "etcd.clusterID", str, ""),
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
            tested_at=_field(test, "testedAt", str, ""),
            seconds=_field(test, "restoreSeconds", int | float, 0),
            keys=_field(test, "keys", int, 0),
        )


def kept_backups(document: Any) -> str:
    """Parse the report of `prune`: the names of the backups that remain, as a set of name_set.py."""
    return str(_field(document, "kept", str))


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
            etcd_version=_field(document, "manifest.etcd.version", str),
            encrypted=_field(document, "manifest.data.file", str, "").endswith(".age"),
            skipped=tuple(map(str, _field(document, "skipped", list, []))),
            cluster_id=_field(document, "manifest.etcd.clusterID", str, ""),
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
            cluster_id=int(_field(document, "clusterID", str), 16),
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
            alarms=tuple(map(str, _field(document, "alarms", list, []))),
            authentication=_field(document, "authentication", bool, default=False),
            users=_field(document, "users", str, ""),
            storage_version=_field(document, "storageVersion", str, ""),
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
    if not isinstance(value, kind):
        raise TypeError(path)
    return value


def _time(document: Any, path: str) -> str:
    text: str = _field(document, path, str)
    datetime.fromisoformat(text)
    return text
