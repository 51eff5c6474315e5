"""`restore --to-time` takes only what the change stream covers, and otherwise names the nearest targets."""

from datetime import datetime

import pytest

from etcd_operator.api.stream import RestoreTarget
from kubectl_etcd import restore_sources
from kubectl_etcd.errors import PluginError
from tests.unit.plugin.recorded import UID, FakeKube, a_health, objects

WINDOWS = [
    {"fromTime": "2026-12-26T02:00:00Z", "fromRevision": 10, "untilTime": "2026-12-26T04:00:00Z", "untilRevision": 20},
    {"fromTime": "2026-12-26T06:00:00Z", "fromRevision": 30},
]


def at(clock):
    return RestoreTarget(time=datetime.fromisoformat(f"2026-12-26T{clock}Z"))


def source(target, windows=WINDOWS):
    found = objects()
    found["EtcdCluster"]["spec"]["backup"] = {"storeName": "prod", "continuous": {}}
    found["EtcdCluster"]["status"]["backup"] = {"continuous": {"windows": windows}}
    return restore_sources.from_stream(FakeKube(), a_health(found), target)


@pytest.mark.parametrize(
    ("target", "field", "lost"),
    [
        (at("11:00"), {"time": "2026-12-26T11:00:00Z"}, "all writes after 2026-12-26T11:00:00Z (1h ago)"),
        (at("04:00"), {"time": "2026-12-26T04:00:00Z"}, "all writes after 2026-12-26T04:00:00Z (8h ago)"),
        (RestoreTarget(revision=45), {"revision": 45}, "all writes after revision 45: at least 5 revisions"),
        (RestoreTarget(), {"latest": True}, "the writes that the change stream couldn't upload, if there are any"),
    ],
)
def test_a_target_in_a_window_becomes_the_source(target, field, lost):
    found = source(target)
    assert found.spec == {
        "backup": {"target": {"storeName": "prod", "path": f"{FakeKube.namespace}/orders/{UID}", **field}}
    }
    assert found.lost == lost


@pytest.mark.parametrize(
    ("target", "message"),
    [
        (at("12:01"), "is in the future"),
        (RestoreTarget(revision=51), "the cluster is at revision 50"),
        (at("01:00"), "The nearest target is --to-time 2026-12-26T02:00:00Z. If you have an older backup"),
        (at("05:00"), "--to-time 2026-12-26T04:00:00Z or --to-time 2026-12-26T06:00:00Z$"),
        (RestoreTarget(revision=25), "--to-revision 20 or --to-revision 30$"),
    ],
)
def test_another_target_is_rejected_with_the_nearest_ones(target, message):
    with pytest.raises(PluginError, match=message):
        source(target)


def test_a_stream_without_a_base_restores_nothing():
    with pytest.raises(PluginError, match="has no base snapshot yet"):
        source(RestoreTarget(), windows=[])
