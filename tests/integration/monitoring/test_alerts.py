"""promtool evaluates the rules that the chart renders: each alert fires for its faults, and for nothing else."""

import re
import subprocess
from dataclasses import replace

import pytest
import yaml

from e2e.cluster import binaries
from e2e.support.stack import alert_names
from tests.integration.monitoring.alert_cases import CASES, EXPORTERS, MEMBERS, OPERATOR, ORDERS, Case

QUIET_MINUTES = {"EtcdBackupNeverTaken": 26 * 60, "EtcdBackupUntested": 70}
"""For how long an alert must stay quiet, if that is longer than an hour."""


@pytest.fixture(scope="module")
def groups(stack):
    exporters = [
        {"name": "api", "port": 9100, "selector": {"app": "api"}},
        {"name": "machines", "port": 9100, "ec2": {"region": "eu-west-1", "tags": {"team": "shop"}}},
    ]
    return stack(exporters=exporters)["PrometheusRule/team-etcd"]["spec"]["groups"]


def promtool(folder, groups, case, expected, change=dict, **more):
    """Check that each query of `expected` has one series of these labels after these minutes, or none with None."""
    given = change(MEMBERS | EXPORTERS | (OPERATOR if case.operator else {}) | case.series)
    last = max(minutes for _, minutes, _ in expected)
    test = {
        "interval": "1m",
        "input_series": [
            {"series": name, "values": values if isinstance(values, str) else f"{values:.0f}x{last}"}
            for name, values in given.items()
            if values is not None
        ],
        "promql_expr_test": [
            {"expr": query, "eval_time": f"{minutes}m", "exp_samples": [] if labels is None else [_sample(labels)]}
            for query, minutes, labels in expected
        ],
        **more,
    }
    order = [group["name"] for group in groups]
    (folder / "rules.yaml").write_text(yaml.dump({"groups": groups}, Dumper=yaml.CSafeDumper))
    tests = {"rule_files": ["rules.yaml"], "evaluation_interval": "1m", "group_eval_order": order, "tests": [test]}
    (folder / "test.yaml").write_text(yaml.dump(tests, Dumper=yaml.CSafeDumper))
    command = [binaries.ensure("promtool"), "test", "rules", "test.yaml"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def _sample(labels):
    return {"labels": "{" + ",".join(f'{key}="{value}"' for key, value in labels.items()) + "}", "value": 1}


def _only(alert, groups):
    """Return the alert and the recording rules that it may use. The others would only cost time."""
    (rule,) = (rule for group in groups for rule in group["rules"] if rule.get("alert") == alert)
    return [*(groups[:1] if "etcd_cluster:" in rule["expr"] else ()), {"name": "alert", "rules": [rule]}]


def _name(case):
    return (
        f"{case.alert} {'fires' if case.after else 'is quiet'}: {case.situation}{', no operator' * (not case.operator)}"
    )


@pytest.mark.parametrize("case", CASES, ids=_name)
def test_alert(case, groups, tmp_path):
    check(case, groups, tmp_path)


def check(case, groups, tmp_path, change=dict):
    firing = f'ALERTS{{alertname="{case.alert}", alertstate="firing"}}'
    quiet = QUIET_MINUTES.get(case.alert, 60) if case.after is None else case.after - 1
    expected = [(f"count_over_time({firing}[2d])", quiet, None)] if quiet >= 0 else []
    if case.after is not None:
        expected.append((f"sum without (alertname, alertstate, severity) ({firing})", case.after, case.labels))
    promtool(tmp_path, _only(case.alert, groups), case, expected, change)


def first_fault(alert):
    return next(case for case in CASES if case.alert == alert and case.after)


@pytest.mark.parametrize("alert", sorted({case.alert for case in CASES if case.after and "cluster" in case.labels}))
def test_clusters_stay_apart_if_an_external_label_overwrites_cluster(alert, groups, tmp_path):
    def beside_a_healthy_one(series):
        healthy = MEMBERS | (OPERATOR if case.operator else {})
        other = {name.replace('"orders"', '"users"').replace('pod="', 'pod="u'): healthy[name] for name in healthy}
        return {re.sub(r'\bcluster="\w+"', 'cluster="eu"', name): values for name, values in (other | series).items()}

    case = first_fault(alert)
    check(replace(case, labels=case.labels | {"cluster": "eu"}), groups, tmp_path, beside_a_healthy_one)


@pytest.mark.parametrize(
    ("alert", "situation", "threshold", "after"),
    [
        ("EtcdLeaderFlapping", "an election every minute", {"leaderChanges": 6}, 7),
        ("EtcdSlowFsync", "5% are slow", {"fsyncSeconds": 2}, None),
        ("EtcdSlowPeers", "most are slow", {"peerRoundTripSeconds": "0.5"}, None),
        ("EtcdQuotaSoon", "75% are used", {"quotaUsedRatio": 0.7}, 10),
        ("EtcdQuotaSoon", "it is full in two hours", {"quotaForecastRatio": 0.9}, None),
        ("EtcdQuotaSoon", "it is full in two hours", {"quotaForecastHours": 0.5}, None),
        ("EtcdVolumeFull", "the kubelet reports 80%", {"volumeUsedRatio": 0.75}, 5),
        ("EtcdVolumeFull", "the database fills it", {"volumeUsedRatio": 0.95}, None),
        ("EtcdDamagedMemberReplaced", "two days ago", {"damagedMemberHours": 72}, 0),
        ("EtcdRunsFullRepeatedly", "the second repair", {"noSpaceRepairs": 3}, None),
        ("EtcdObservationStale", "reconciles have stopped", {"observationAgeSeconds": 1_000_000}, None),
    ],
)
def test_a_threshold_changes_when_its_alert_fires(stack, tmp_path, alert, situation, threshold, after):
    case = next(case for case in CASES if (case.alert, case.situation) == (alert, situation))
    groups = stack(alerts={"thresholds": threshold})["PrometheusRule/team-etcd"]["spec"]["groups"]
    check(replace(case, after=after), groups, tmp_path)


def test_a_notification_names_the_cluster_the_value_and_the_commands(groups, tmp_path):
    annotations = {
        "summary": "The disk of shop/a needs over 1.05s for 1% of its writes.",
        "runbook": "kubectl etcd runbook EtcdSlowFsync",
        "description": "What to do: kubectl etcd runbook EtcdSlowFsync\nWhat is wrong: kubectl etcd why orders -n shop",
    }
    case = first_fault("EtcdSlowFsync")
    alert = {"exp_labels": case.labels | {"severity": "warning"}, "exp_annotations": annotations}
    sent = [{"alertname": case.alert, "eval_time": "20m", "exp_alerts": [alert]}]
    promtool(tmp_path, _only(case.alert, groups), case, [("vector(1)", 20, {})], alert_rule_test=sent)


def test_no_alert_is_even_pending_for_a_healthy_cluster(groups, tmp_path):
    recorded = ("etcd_cluster:failure_tolerance:min + 0", 60, ORDERS)
    promtool(tmp_path, groups, Case("", "", {}), [("count_over_time(ALERTS[2d])", 60, None), recorded])


def test_rules_read_only_the_aggregates_that_their_prometheus_has_recorded(groups):
    expressions = " ".join(rule["expr"] for group in groups for rule in group["rules"])
    assert set(re.findall(r'etcd_cluster:[\w:]+(\{prometheus="")?', expressions)) == {'{prometheus=""'}


@pytest.mark.parametrize("fires", [True, False])
def test_each_alert_is_tested_both_ways(fires):
    assert {case.alert for case in CASES if (case.after is not None) == fires} == set(alert_names())
