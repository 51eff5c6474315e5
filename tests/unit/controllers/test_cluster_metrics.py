"""The metrics of a cluster answer what on-call asks, with a bounded number of series."""

from dataclasses import replace
from datetime import datetime

import pytest

from e2e.support.certificates import DAY, foreign
from etcd_operator import pki
from etcd_operator.controllers.cluster_metrics import ClusterMetrics
from etcd_operator.record.maintenance import Round, RoundCause
from etcd_operator.status.certificates import certificates
from tests.builders import (
    IDENTITY,
    MEMBERS,
    NOW,
    Stage,
    a_member,
    an_observation,
    deleting,
    having,
    led_by,
    not_responding,
    reporting,
    with_data,
    with_spec,
)
from tests.unit.controllers.measure import measured
from tests.unit.plan.maintained import AGREED, CALM, recorded
from tests.unit.plan.rotating import in_stage, offering, written

A, B, C = MEMBERS[:3]
STABLE = led_by(an_observation(Stage.STABLE), A)


def test_a_healthy_cluster():
    found = measured(reporting(STABLE, B, db_size=9000, db_size_in_use=4000, errors=()))
    assert (
        found.items()
        >= {
            "phase:Running": 1,
            "members:Healthy": 3,
            "failure_tolerance": 1,
            "blocked": 0,
            "progressing": 0,
            "restoring": 0,
            "data_rolled_back": 0,
            "alarm:NOSPACE": 0,
            "database_in_use_bytes": 4000,
            "backup_state:NotConfigured": 1,
            "observed_timestamp_seconds": NOW.timestamp(),
            "planned_leader_changes_total": 0,
            "unplanned_leader_changes_total": 0,
        }.items()
    )
    assert found["database_size_bytes"] > 0


def test_the_quota_is_the_smallest_one_with_which_a_voter_runs():
    pod = replace(STABLE.pods[B], admitted={"containers": [{"name": "etcd", "args": ["--quota-backend-bytes=4096"]}]})
    assert measured(having(STABLE, pod))["quota_bytes"] == 4096


def test_maintenance_has_its_times_and_results():
    done = Round(RoundCause.NO_SPACE, NOW, (), freed=7, finished_at=NOW)
    found = measured(recorded(CALM, round=done, repairs=(NOW,), hashes=replace(AGREED, groups=((A,), (B,), (C,)))))
    assert (found["defragmentation_freed_bytes"], found["no_space_repairs"], found["data_differs"]) == (7, 1, 1)
    assert found["hashes_agreed_timestamp_seconds"] == AGREED.agreed_at.timestamp()


def test_no_label_names_a_member():
    assert not [name for name in measured(not_responding(STABLE, B)) if IDENTITY.name in name]


def test_series_of_an_earlier_state_are_removed():
    lost = not_responding(STABLE)
    assert measured(lost).items() >= {"blocked_reason:NoQuorum": 1, "members:Unhealthy": 3}.items()
    assert measured(lost, STABLE).keys() == measured(STABLE).keys()


def test_alarms_and_sizes_are_absent_while_no_member_responds():
    assert measured(reporting(STABLE, B, errors=("memberID:1 alarm:NOSPACE",)))["alarm:NOSPACE"] == 1
    silent = measured(STABLE, not_responding(STABLE, A, B, C))
    assert not [name for name in silent if name.startswith(("alarm", "database"))]


def test_the_failure_tolerance_is_absent_while_the_quorum_is_unknown():
    found = measured(STABLE, not_responding(STABLE))
    assert found["phase:Unknown"] == 1
    assert "failure_tolerance" not in found


def test_the_failure_tolerance_is_negative_when_all_pods_are_gone():
    assert measured(replace(not_responding(STABLE), pods={}))["failure_tolerance"] == -2


def test_a_warning_is_a_series():
    assert measured(with_spec(STABLE, resources={"limits": {"memory": "512m"}}))["warning:MemoryLimitTooLow"] == 1


@pytest.mark.parametrize("kind", ["peer-ca", "client-ca", "peer", "server", "client", "operator"])
def test_each_kind_of_certificate_has_its_expiry(kind):
    lifetime = pki.CA_LIFETIME if kind.endswith("-ca") else pki.LEAF_LIFETIME
    left = measured(STABLE)[f"certificate_expiry_timestamp_seconds:{kind}"] - NOW.timestamp()
    assert left == pytest.approx(lifetime.total_seconds(), rel=0.05)


@pytest.mark.parametrize(
    ("kind", "days", "root_days", "warns_after"),
    [("server", 14, 3000, 10.5), ("server", 90, 40, 30), ("client-ca", 14, 3000, 10.5), ("client-ca", 1800, 1000, 820)],
)
def test_the_metrics_of_a_users_chain_agree_with_the_status(kind, days, root_days, warns_after):
    root = foreign("root", now=NOW, days=root_days)
    own = foreign("own", by=root, dns=["orders.shop.svc"] if kind == "server" else [], now=NOW, days=days)
    observed = in_stage(6, offering(STABLE, root=root, **{"server" if kind == "server" else "ca": own}))
    found = measured(observed)
    end = datetime.fromisoformat(certificates(observed)["server" if kind == "server" else "clientCA"]["expiresAt"])
    assert found[f"certificate_expiry_timestamp_seconds:{kind}"] == end.timestamp()
    assert end == NOW + min(days, root_days) * DAY
    for day in (0, warns_after - 0.1, warns_after + 0.1):
        found = measured(written(replace(observed, at=NOW + day * DAY)))
        first = min(value for name, value in found.items() if name.startswith("certificate_warning"))
        assert (first <= (NOW + day * DAY).timestamp()) is ("warning:CAExpiring" in found) is (day > warns_after)


def test_a_certificate_that_the_operator_has_not_renewed_is_in_both_the_metrics_and_the_status():
    later = NOW + 340 * DAY
    found = measured(replace(STABLE, at=later))
    assert found["certificate_warning_timestamp_seconds:peer"] < later.timestamp()
    assert found["warning:CAExpiring"] == 1


def test_a_damaged_certificate_has_no_expiry():
    damaged = having(STABLE, with_data(STABLE.secrets[IDENTITY.client_secret], {"tls.crt": b"nonsense"}))
    assert "certificate_expiry_timestamp_seconds:client" not in measured(damaged)


def changes(*observations, cluster=None):
    found = measured(*observations, cluster=cluster)
    return found["planned_leader_changes_total"], found["unplanned_leader_changes_total"]


def test_an_election_is_an_unplanned_change():
    assert changes(STABLE, led_by(STABLE, B)) == (0, 1)


def test_a_requested_transfer_is_planned_once():
    cluster = ClusterMetrics()
    cluster.expect_leader(a_member(B).id)
    assert changes(STABLE, led_by(STABLE, B), STABLE, led_by(STABLE, B), cluster=cluster) == (1, 2)


def test_a_change_after_the_deletion_of_the_leaders_pod_is_planned():
    drained = having(led_by(STABLE, B), replace(STABLE.pods[A], meta=deleting(STABLE.pods[A].meta)))
    assert changes(STABLE, drained) == (1, 0)
