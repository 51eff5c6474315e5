"""Compares the pins and the tables of versions with etcd's releases: `make etcd-releases`."""  # noqa: INP001 - see render.py

from __future__ import annotations

import re
import sys
from typing import TYPE_CHECKING

from e2e.cluster import builds, versions
from e2e.cluster.commands import output
from e2e.cluster.errors import LocalClusterError
from e2e.cluster.prerequisites import require
from etcd_operator.etcd import versions as tables

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

MODULE = "go.etcd.io/etcd/server/v3"
_CHANGELOG = "https://github.com/etcd-io/etcd/blob/main/CHANGELOG/CHANGELOG-{0.major}.{0.minor}.md"


def releases_in(listing: str) -> set[tables.Version]:
    """Return the releases that `go list -m -versions` has printed, without alphas and release candidates."""
    return {tables.running_version(word[1:]) for word in listing.split() if re.fullmatch(r"v\d+\.\d+\.\d+", word)}


def differences(released: Collection[tables.Version]) -> Iterator[str]:
    """Yield what has to be updated, in a sentence each."""
    for minor, tested in tables.NEWEST.items():
        newest = max((each for each in released if each.minor == minor), default=tested)
        if newest > tested:
            yield (
                f"etcd {newest} is released, and {tested} is tested. Update the pins, and compare "
                f"etcd_operator/etcd/versions.py with {_CHANGELOG.format(newest)}"
            )
        if (pinned := versions.ETCD.get(f"3.{minor}")) != str(tested):
            yield f"e2e/cluster/versions.py pins {pinned}, but NEWEST has {tested}."
    if (newest := max(released)) > (tested := max(tables.NEWEST.values())) and newest.minor != tested.minor:
        yield f"etcd {newest} is released, and the operator rejects its minor version. See {_CHANGELOG.format(newest)}"
    named = {
        *tables.NEWEST.values(),
        *tables.REQUIRED_BEFORE_UPGRADE.values(),
        *tables.ENFORCES_PERMISSIONS.values(),
        *(defect.fixed for defect in (*tables.DEFECTS, *tables.WARNED_DEFECTS)),
    }
    # A proxy may list only the releases that it was asked for, so a gap among the older ones means nothing.
    for version in sorted(named):
        if not any(each.minor == version.minor and each >= version for each in released):
            yield f"etcd_operator/etcd/versions.py names {version}, which isn't released."
        elif version > (tested := tables.NEWEST[version.minor]):
            yield f"etcd_operator/etcd/versions.py has a fix in {version}, but recommends {tested}."


def main() -> int:
    """Print the differences. Return 0 if there are none, 1 if there are some, and 2 if the releases are unknown."""
    folder = builds.MODULES / builds.etcd("3.6").folder
    try:
        require("go")
        released = releases_in(output(["go", "-C", str(folder), "list", "-m", "-versions", MODULE], timeout=120))
    except LocalClusterError as error:
        sys.stderr.write(f"The releases of etcd can't be listed: {error}\n")
        return 2
    if not released:
        sys.stderr.write(f"The Go module proxy lists no release of {MODULE}.\n")
        return 2
    found = list(differences(released))
    tested = ", ".join(map(str, tables.NEWEST.values()))
    sys.stdout.write("\n".join(found or [f"The tested releases are etcd's newest: {tested}."]) + "\n")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main())
