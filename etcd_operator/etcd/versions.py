"""Data about etcd versions, with sources: their flags, their known issues, and the possible upgrade paths."""

import re
from collections.abc import Collection
from dataclasses import dataclass

_VERSION = re.compile(r"(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)\.(0|[1-9][0-9]*)")


@dataclass(frozen=True, slots=True, order=True)
class Version:
    """An etcd release, such as 3.6.18. Can be compared and formatted."""

    major: int
    minor: int
    patch: int

    def __str__(self) -> str:
        return f"{self.major}.{self.minor}.{self.patch}"


@dataclass(frozen=True, slots=True)
class Flags:
    """The arguments whose names depend on the minor version.

    `skip_peer_client_san` disables the check of a peer's address against its certificate, which fails behind a
    ClusterIP (etcd-behavior.md#tls-and-dns). `corruption_checks` compare a member's data with its peers' data before
    it serves clients, and at each compaction. `initial_check` is only the first of these, which raises no alarm.
    """

    skip_peer_client_san: str
    corruption_checks: tuple[str, ...]
    initial_check: str


_SINCE_3_6 = Flags(
    skip_peer_client_san="--peer-skip-client-san-verification=true",
    corruption_checks=("--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true",),
    initial_check="--feature-gates=InitialCorruptCheck=true",
)

# From `etcd --help` of 3.5.35, 3.6.16 and 3.7.3; 3.7 does not start with any `--experimental-` flag.
_FLAGS = {
    (3, 5): Flags(
        skip_peer_client_san="--experimental-peer-skip-client-san-verification=true",
        corruption_checks=(
            "--experimental-initial-corrupt-check=true",
            "--experimental-compact-hash-check-enabled=true",
        ),
        initial_check="--experimental-initial-corrupt-check=true",
    ),
    (3, 6): _SINCE_3_6,
    (3, 7): _SINCE_3_6,
}


NEWEST = {5: Version(3, 5, 37), 6: Version(3, 6, 18), 7: Version(3, 7, 5)}
"""The newest release of each minor version that was tested with this operator, for messages.

Newer ones are accepted, so that a security fix doesn't have to wait for a release of the operator.
"""

REQUIRED_BEFORE_UPGRADE = {6: Version(3, 5, 32), 7: Version(3, 6, 11)}
"""The release that all members must run before the first one is upgraded to this minor version.

From upgrade_3_6.md ("all of your 3.5 members are updated to 3.5.32 or later", because removed members may come back
otherwise) and upgrade_3_7.md.
"""


READS_NONE_OF_3_5 = Version(3, 7, 0)
"""From this version on, etcd can't read log entries written by 3.5.

It panics with "execute job failed: unmarshal should never fail". 3.5 publishes the address of a member as a v2 request,
which 3.6 can still read (its applyEntryNormal) and 3.7 can't (its apply.Apply). Tested with 3.5.35, 3.6.16 and 3.7.3: a
cluster that was upgraded without a snapshot in 3.6 doesn't start with 3.7. By default, etcd only writes a snapshot
after `--snapshot-count` entries. By its source, 3.7.4 skips these entries. The snapshot is still needed, because
members may change to any release of 3.7 afterwards.
"""


def needs_snapshot(oldest: Version | None, target: Version) -> bool:
    """Return whether `target` can only read a log with entries of version `oldest` after a snapshot.

    None means unknown.
    """
    return target >= READS_NONE_OF_3_5 and (oldest is None or oldest < Version(3, 6, 0))


@dataclass(frozen=True, slots=True)
class Defect:
    """A known issue of a minor version before the release `fixed`. `source` is etcd's own report, if there is one."""

    fixed: Version
    what: str
    source: str | None = None

    def affects(self, version: Version) -> bool:
        """Return whether this release has the issue."""
        return version.minor == self.fixed.minor and version < self.fixed


_ETCD = "https://github.com/etcd-io/etcd"

DEFECTS = (
    Defect(
        Version(3, 5, 3), "a member that is killed under load may end up with different data", f"{_ETCD}/issues/13766"
    ),
    Defect(Version(3, 5, 5), "a cluster with one member may lose acknowledged writes", f"{_ETCD}/issues/14370"),
    Defect(
        Version(3, 5, 6),
        "a member that is killed during a defragmentation may end up with different data",
        f"{_ETCD}/pull/14685",
    ),
    Defect(Version(3, 5, 23), "a member that defragments while it receives a snapshot damages its data"),
    Defect(Version(3, 6, 5), "a member that defragments while it receives a snapshot damages its data"),
    Defect(Version(3, 5, 26), "removed members may reappear after an upgrade to 3.6", f"{_ETCD}/issues/20967"),
    Defect(Version(3, 6, 4), "a promoted member may fail to restart", f"{_ETCD}/pull/20387"),
    Defect(Version(3, 5, 28), "a member whose process was paused may return old data"),
    Defect(Version(3, 6, 9), "a member whose process was paused may return old data"),
)
"""Known issues for which a release is rejected, most serious first. From etcd's CHANGELOG and the linked reports.

A new row would reject manifests that earlier releases of the operator accept. Add it to `WARNED_DEFECTS` instead.
"""

WARNED_DEFECTS = tuple(
    Defect(fixed, "a member whose machine crashes right after a defragmentation may lose writes")
    for fixed in (Version(3, 5, 37), Version(3, 6, 18), Version(3, 7, 5))
)
"""Known issues that only cause a warning.

`defrag` in etcd's backend.go renames the new database without syncing its directory. The defragmentation at a start,
which the operator uses, calls the same function. It still runs: a full database accepts no writes at all, and the other
members have the data.
"""


def known_issue(version: Version) -> str | None:
    """Return why this release is rejected and what to write instead, or None."""
    way = f"use {NEWEST[version.minor]}, or spec.allowUnsafeVersion: true to run it anyway"
    for defect in DEFECTS:
        if defect.affects(version):
            return f"with etcd {version} {defect.what}, fixed in {defect.fixed}: {way}"
    return None


def defects_of(version: Version) -> tuple[Defect, ...]:
    """Return all known issues of a release that affect data, most serious first."""
    return tuple(defect for defect in (*DEFECTS, *WARNED_DEFECTS) if defect.affects(version))


ENFORCES_PERMISSIONS = {5: Version(3, 5, 37), 6: Version(3, 6, 18), 7: Version(3, 7, 1)}
"""The first releases without a known way around permissions.

3.5.35 and 3.6.16 take a `range_end` that is present but empty for one key when they check permissions, and for all
following keys when they read. 3.7.5 has the same fix in `mkGteRange`, but 3.7 decodes that field as absent.
"""

ACCEPTS_AUTH = {5: Version(3, 5, 33), 6: Version(3, 6, 14), 7: Version(3, 7, 1)}
"""The first releases with which the API accepts `auth.enabled`. From etcd's security releases of March to July 2026."""


def defragmentation_defect(version: Version) -> str | None:
    """Return why this release must not defragment, even with `allowUnsafeVersion`; None if it may."""
    for defect in DEFECTS:
        if "defragment" in defect.what and defect.affects(version):
            return f"with etcd {version} {defect.what}: set version to {NEWEST[version.minor]}"
    return None


def upgrade_path_problem(running: Collection[Version], target: Version) -> str | None:
    """Return why members that run these versions can't change to `target`, and what to write instead, or None.

    They can change to any release of their minor version, up by one minor version from the release that etcd requires,
    and down by one (etcd-behavior.md#versions). A rollback is possible while any member still runs the lower version,
    because the data is still in its format.
    """
    lowest, highest = min(running), max(running)
    for version in (lowest, highest):
        if (version.major, version.minor) not in _FLAGS:
            return f"a member runs etcd {version}, which this operator can't upgrade"
    if target.minor > lowest.minor + 1:
        step = NEWEST[lowest.minor + 1]
        return f"etcd is upgraded one minor version at a time, and {lowest} runs: use {step} first, then {target}"
    if target.minor == lowest.minor + 1 and lowest < REQUIRED_BEFORE_UPGRADE[target.minor]:
        required, step = REQUIRED_BEFORE_UPGRADE[target.minor], NEWEST[lowest.minor]
        requirement = f"before etcd 3.{target.minor} all members must run {required} or newer"
        return f"{requirement}, and {lowest} runs: use {step} first"
    if target.minor < highest.minor - 1:
        step = NEWEST[highest.minor - 1]
        return f"etcd is downgraded one minor version at a time, and {highest} runs: use {step} first, then {target}"
    if target.minor < lowest.minor and target < REQUIRED_BEFORE_UPGRADE[highest.minor]:
        return f"etcd {target} can't be upgraded to 3.{highest.minor} again: use {NEWEST[target.minor]}"
    return None


PREFIX = "experimental-"


@dataclass(frozen=True, slots=True)
class FlagNames:
    """The minor versions that have a flag for a setting: with the prefix in its name, and without it."""

    prefixed: tuple[int, ...]
    plain: tuple[int, ...]


_STABLE_SINCE_3_6 = FlagNames(prefixed=(5, 6), plain=(6, 7))

# 3.7 has no flag for it: it is a feature gate (`etcd --help` of 3.6 names which), and the operator gives etcd
# `--feature-gates` itself.
_GATE_SINCE_3_6 = FlagNames(prefixed=(5, 6), plain=())

FLAG_NAMES = {
    "bootstrap-defrag-threshold-megabytes": _STABLE_SINCE_3_6,
    "compact-hash-check-time": _STABLE_SINCE_3_6,
    "compaction-batch-limit": _STABLE_SINCE_3_6,
    "compaction-sleep-interval": _STABLE_SINCE_3_6,
    "corrupt-check-time": _STABLE_SINCE_3_6,
    "distributed-tracing-address": _STABLE_SINCE_3_6,
    "distributed-tracing-instance-id": _STABLE_SINCE_3_6,
    "distributed-tracing-sampling-rate": _STABLE_SINCE_3_6,
    "distributed-tracing-service-name": _STABLE_SINCE_3_6,
    "downgrade-check-time": _STABLE_SINCE_3_6,
    "enable-distributed-tracing": _STABLE_SINCE_3_6,
    "enable-lease-checkpoint": _GATE_SINCE_3_6,
    "enable-lease-checkpoint-persist": _GATE_SINCE_3_6,
    "log-format": FlagNames(prefixed=(), plain=(6, 7)),
    "memory-mlock": _STABLE_SINCE_3_6,
    "snapshot-catchup-entries": _STABLE_SINCE_3_6,
    "stop-grpc-service-on-defrag": _GATE_SINCE_3_6,
    "txn-mode-write-with-shared-buffer": _GATE_SINCE_3_6,
    "warning-apply-duration": _STABLE_SINCE_3_6,
    "warning-unary-request-duration": FlagNames(prefixed=(6,), plain=(6, 7)),
    "watch-progress-notify-interval": _STABLE_SINCE_3_6,
}
"""Settings whose flag has another name, or doesn't exist, in some minor versions.

Tested with 3.5.35, 3.6.16 and 3.7.3. `--help` of 3.5 doesn't show experimental-snapshot-catchup-entries. The sources of
3.6.0 and 3.7.0 have the same flags. 3.5.11 lacks three flags: stop-grpc-service-on-defrag and
snapshot-catchup-entries were added in 3.5.14, and compaction-sleep-interval in 3.5.16, long before the first release
that may run without spec.allowUnsafeVersion. The validation rules in crds/etcdcluster.yaml use the same data, which is
tested.
"""


def flags_for(setting: str, version: Version) -> tuple[str, ...]:
    """Return the names (without dashes) of this version's flags for a setting, unprefixed first.

    Returns none if it has no flag. Raises KeyError if the setting isn't in FLAG_NAMES.
    """
    names = FLAG_NAMES[setting]
    plain = (setting,) if version.minor in names.plain else ()
    return (*plain, PREFIX + setting) if version.minor in names.prefixed else plain


def knows_flag(version: Version, name: str) -> bool:
    """Return whether this version accepts the flag `name` (without dashes).

    Returns False for prefixed names that no version has, and True for all others that aren't in the table, because
    nothing is known about them. The API rejects flags that spec.version doesn't know.
    """
    setting = name.removeprefix(PREFIX)
    if setting not in FLAG_NAMES:
        return setting == name
    return name in flags_for(setting, version)


def parse_version(text: str) -> Version:
    """Parse a version such as "3.6.18". Raises ValueError with a message for users.

    Only versions with a supported minor are accepted, so `flags_of` works for every parsed version.
    """
    found = _VERSION.fullmatch(text)
    if found is None:
        raise ValueError(f'"{text}" is not a version of etcd: use three numbers, for example 3.6.18')
    version = Version(*(int(part) for part in found.groups()))
    if (version.major, version.minor) not in _FLAGS:
        supported = ", ".join(f"{major}.{minor}" for major, minor in sorted(_FLAGS))
        raise ValueError(f"etcd {version} is not supported: use a version of {supported}, for example 3.6.18")
    return version


def running_version(text: str) -> Version:
    """Parse the version that a member reports. It may be of any minor version and have a suffix such as -rc.1.

    Raises ValueError if it doesn't begin with three numbers.
    """
    found = _VERSION.match(text)
    if found is None:
        raise ValueError(f'a member says that it runs "{text}", which is not a version of etcd')
    return Version(*(int(part) for part in found.groups()))


def flags_of(version: Version) -> Flags:
    """Return the arguments that depend on the minor version. Raises KeyError for an unsupported one."""
    return _FLAGS[version.major, version.minor]
