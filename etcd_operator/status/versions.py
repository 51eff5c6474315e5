"""Warns of known defects in the releases of etcd that members run."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.etcd.versions import NEWEST, defects_of, running_version
from etcd_operator.observation import Unknown

if TYPE_CHECKING:
    from etcd_operator.etcd.versions import Version
    from etcd_operator.observation import Observation


def releases_in_use(observed: Observation) -> list[Version]:
    """Return the releases that members report, the oldest first; the recorded one if no member answers."""
    statuses = (view.status for view in observed.etcd.views.values())
    reported = {each.version for each in statuses if not isinstance(each, Unknown)}
    return sorted(map(running_version, reported or filter(None, [observed.cluster.record.target_version])))


def known_defect(observed: Observation) -> str | None:
    """Return the most serious defect of the oldest release that has one, and the version to set."""
    for version in releases_in_use(observed):
        for defect in defects_of(version):
            return f"with etcd {version} {defect.what}, fixed in {defect.fixed}. Set version to {NEWEST[version.minor]}"
    return None
