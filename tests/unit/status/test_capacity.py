"""Warnings about the quota, the volume and the memory of the Pods as they really run."""

from dataclasses import replace

import pytest

from etcd_operator.api.conditions import WarningReason
from etcd_operator.status.warnings import warnings
from tests.builders import Stage, an_observation, reporting, with_record, with_spec

MEBIBYTE, GIBIBYTE = 2**20, 2**30
STABLE = an_observation(Stage.STABLE)
FIRST = min(STABLE.pods)


def running(observed=STABLE, *, quota=4 * GIBIBYTE, limit=None, of_pod=None):
    etcd = {"name": "etcd", "args": [f"--quota-backend-bytes={quota}"]}
    admitted = {"containers": [{"name": "proxy", "resources": {"limits": {"memory": "1Mi"}}}, etcd]}
    for part, memory in ((etcd, limit), (admitted, of_pod)):
        part["resources"] = {"limits": {"memory": memory}} if memory else {}
    return replace(observed, pods={name: replace(pod, admitted=admitted) for name, pod in observed.pods.items()})


def said(observed):
    return {each.reason: each.message for each in warnings(observed)}


@pytest.mark.parametrize("limits", [{"limit": "512Mi"}, {"of_pod": "512Mi"}, {"limit": "9Gi", "of_pod": "512Mi"}])
def test_a_limit_that_only_the_pod_has_causes_a_warning(limits):
    message = said(running(**limits))[WarningReason.MEMORY_LIMIT_TOO_LOW]
    assert message.startswith(f"Pod {FIRST} has a memory limit of 512Mi that isn't in the spec")
    assert message.endswith("Set resources.limits.memory to 8Gi, or etcd.quota to 256Mi")


@pytest.mark.parametrize(
    "fine", [running(), running(limit="8Gi"), running(with_record(STABLE, cluster_id=None), limit="512Mi")]
)
def test_no_warning_if_the_database_fits_or_the_quota_will_follow(fine):
    assert said(fine) == {}


@pytest.mark.parametrize(("size", "warns"), [(799, False), (800, True), (1200, True)])
def test_a_warning_at_80_percent_of_the_quota_with_which_the_member_runs(size, warns):
    assert (
        WarningReason.QUOTA_ALMOST_FULL
        in said(reporting(running(quota=1000 * MEBIBYTE), FIRST, db_size=size * MEBIBYTE))
    ) is warns


def test_the_warning_stays_the_same_while_the_database_grows():
    before, after = (
        said(reporting(running(quota=1000 * MEBIBYTE), FIRST, db_size=size * MEBIBYTE)) for size in (800, 900)
    )
    assert before == after


@pytest.mark.parametrize(
    ("size", "quota", "advice"),
    [
        ("1Gi", "auto", "set storage.size to 4Gi, or etcd.quota to 256Mi"),
        ("256Mi", "auto", "set storage.size to 4Gi"),
        ("8Gi", "7Gi", "set storage.size to 14848Mi, or etcd.quota to 3840Mi"),
        ("4Gi", "auto", None),
        ("1Gi", "256Mi", None),
    ],
)
def test_a_volume_without_room_for_the_log_causes_a_warning(size, quota, advice):
    message = said(with_spec(STABLE, storage={"size": size}, etcd={"quota": quota})).get(WarningReason.VOLUME_TOO_SMALL)
    assert (message and message.rpartition(": ")[2]) == advice


def test_the_volume_counts_and_not_a_size_that_it_has_not_reached():
    claims = {name: replace(claim, capacity=GIBIBYTE) for name, claim in STABLE.claims.items()}
    assert said(replace(STABLE, claims=claims))[WarningReason.VOLUME_TOO_SMALL].startswith("a volume of 1Gi")
