"""Example clusters with `spec.maintenance`."""

from dataclasses import replace
from datetime import timedelta

from etcd_operator.record.maintenance import HashCheck, Maintenance
from tests.builders import MEMBERS, NOW, Stage, a_spec, an_observation, led_by, reporting, with_record, with_spec
from tests.spec import maintenance_settings

A, B, C, D, E = MEMBERS[:5]
MI = 2**20
RECENTLY = NOW - timedelta(hours=1)
AGREED = HashCheck(tried_at=RECENTLY, compared=(A, B, C), agreed_at=RECENTLY, trusted=(A, B, C))


def changed(observed, **changes):
    """Return the cluster with these fields in its spec. `maintenance=None` removes that."""
    spec = {"replicas": observed.cluster.spec.replicas, "etcd": {"quota": "1Gi"}, "maintenance": maintenance_settings()}
    return with_spec(observed, **{name: value for name, value in (spec | changes).items() if value is not None})


def settings(observed, **changes):
    """Return the cluster with these settings in `spec.maintenance`."""
    return changed(observed, maintenance=maintenance_settings(**changes))


def recorded(observed, **changes):
    """Return the cluster with these fields in `status.maintenance`."""
    return with_record(observed, maintenance=replace(observed.cluster.record.maintenance, **changes))


def all_report(observed, **changes):
    """Return the cluster whose members all have these fields in their status."""
    for name, view in observed.etcd.views.items():
        observed = reporting(observed, name, **changes) if view.healthy else observed
    return observed


def found(observed, **changes):
    """Return the cluster with these findings of earlier reconciles."""
    return replace(observed, findings=replace(observed.findings, **changes))


def maintained(members=3):
    """Return a healthy cluster with a quota of 1Gi that A leads, and whose hashes have just agreed."""
    observed = an_observation(Stage.STABLE, members=members, spec=a_spec(replicas=members, etcd={"quota": "1Gi"}))
    return with_record(settings(led_by(observed, A)), maintenance=Maintenance(hashes=AGREED))


CALM = maintained()
