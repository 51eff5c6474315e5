"""What the two charts render for monitoring, and which values they reject."""

import json
import re

import pytest
import yaml

from deploy.render import ROOT, STACK
from e2e.support.stack import alert_names
from etcd_operator.resources.ownership import CLUSTER, cluster_labels
from tests.builders import IDENTITY
from tests.integration.deploy.helm import FailedError, one

API = {"name": "api", "port": 9100, "selector": {"app": "api"}}
MACHINES = {"name": "machines", "port": 9101, "ec2": {"region": "eu-west-1", "tags": {"team": "shop"}}}
PAGER = {"name": "pager", "webhook_configs": [{"url": "http://pager.shop.svc"}]}
CHAT = {**PAGER, "name": "chat"}


def alerts(rule):
    return {each["alert"]: each for group in rule["spec"]["groups"] for each in group["rules"] if "alert" in each}


def route(objects):
    return yaml.safe_load(objects["Secret/team-alertmanager"]["stringData"]["alertmanager.yaml"])["route"]


def routed(**settings):
    return {"receivers": [PAGER], "routes": [{"receiver": "pager", **settings}]}


def test_the_stack_passes_helm_lint(helm):
    assert "0 chart(s) failed" in helm.helm("lint", "--strict", str(STACK))


def test_the_operators_chart_has_no_monitoring_by_default(helm):
    assert not {"PodMonitor", "PrometheusRule", "ConfigMap"} & {each["kind"] for each in helm.template()}


def test_the_operators_chart_has_the_alerts_and_dashboards_of_the_stack(helm, stack):
    objects = helm.template("--set", "monitoring.enabled=true,monitoring.labels.release=mine")
    team = stack(grafana={"enabled": True})
    shared = alerts(team["PrometheusRule/team-etcd"])
    del shared["MonitoringTargetDown"]
    assert alerts(one(objects, "PrometheusRule")) == shared
    assert one(objects, "ConfigMap")["data"] == team["ConfigMap/team-dashboards"]["data"]
    assert len([json.loads(text)["panels"] for text in one(objects, "ConfigMap")["data"].values()]) == 4
    assert one(objects, "ConfigMap")["metadata"]["labels"]["grafana_dashboard"] == "1"
    selected = [each["kind"] for each in objects if each["metadata"].get("labels", {}).get("release") == "mine"]
    assert sorted(selected) == ["PodMonitor", "PodMonitor", "PrometheusRule"]


def test_the_operators_chart_scrapes_the_namespaces_that_the_operator_watches(helm):
    objects = helm.template("--set", "monitoring.enabled=true,watch.namespaces={shop,bank}")
    (members,) = (each for each in objects if each["metadata"]["name"] == "etcd-operator-members")
    assert members["spec"]["namespaceSelector"] == {"matchNames": ["shop", "bank"]}


def test_a_stack_needs_no_cluster_wide_permission_and_takes_only_its_own_rules_and_targets(stack):
    objects = stack(namespaces=["shop", "bank"])
    assert {key.partition("Role/")[0] for key in objects if "Role/" in key} == {"", "bank/", "etcd-operator-system/"}
    assert not [key for key in objects if key.startswith("Cluster")]
    spec = objects["Prometheus/team"]["spec"]
    assert not [name for name in spec if name.endswith("NamespaceSelector")]
    for key, each in objects.items():
        if key.startswith(("PodMonitor", "PrometheusRule")):
            assert {"matchLabels": each["metadata"]["labels"]} == spec["ruleSelector"] == spec["podMonitorSelector"]


def test_a_pattern_covers_later_namespaces(stack):
    objects = stack(namespaces=["shop-*", "bank"])
    members = objects["PodMonitor/team-members"]["spec"]
    kept = re.compile(members["podMetricsEndpoints"][0]["relabelings"][0]["regex"])
    assert members["namespaceSelector"] == {"any": True}
    assert list(filter(kept.fullmatch, ["shop-eu", "bank", "shop", "banking"])) == ["shop-eu", "bank"]
    assert objects["ClusterRole/etcd-monitoring:shop:team"]["rules"][0]["resources"] == ["pods"]


@pytest.mark.parametrize(
    ("values", "memory", "volume", "kept"),
    [
        ({}, "396Mi", "5Gi", "4096MiB"),
        ({"clusters": 200}, "2177Mi", "66Gi", "54067MiB"),
        ({"clusters": 200, "retentionDays": 30}, "2177Mi", "128Gi", "104857MiB"),
        ({"clusters": 200, "prometheus": {"shards": 2}}, "1396Mi", "40Gi", "32768MiB"),
        ({"exporterSeries": 1_000_000}, "16021Mi", "542Gi", "444006MiB"),
        ({"prometheus": {"memory": "2Gi", "volumeSize": "10Gi"}}, "2Gi", "10Gi", "8192MiB"),
    ],
)
def test_memory_and_volume_follow_from_the_number_of_clusters(stack, values, memory, volume, kept):
    spec = stack(**values)["Prometheus/team"]["spec"]
    claim = spec["storage"]["volumeClaimTemplate"]["spec"]["resources"]["requests"]["storage"]
    assert (spec["resources"]["requests"]["memory"], claim, spec["retentionSize"]) == (memory, volume, kept)
    assert spec["retention"] == f"{values.get('retentionDays', 15)}d"


def test_an_exporter_gets_a_job_and_both_rules_of_a_network_policy(stack):
    exporters = [{**API, "namespace": "bank"}, {**API, "name": "web", "port": "http"}, MACHINES]
    objects = stack(exporters=exporters, networkPolicy={"egress": True, "ingress": True})
    assert objects["PodMonitor/team-exporter-api"]["spec"]["namespaceSelector"] == {"matchNames": ["bank"]}
    assert objects["PodMonitor/team-exporter-web"]["spec"]["podMetricsEndpoints"][0]["port"] == "http"
    assert "bank/Role/etcd-monitoring:shop:team" in objects
    api, web, machines = objects["NetworkPolicy/team-prometheus"]["spec"]["egress"][-3:]
    assert (api["ports"], web["ports"], machines) == ([{"port": 9100}], [{"port": "http"}], {"ports": [{"port": 9101}]})
    assert api["to"][0]["namespaceSelector"] == {"matchLabels": {"kubernetes.io/metadata.name": "bank"}}
    ingress = objects["bank/NetworkPolicy/shop.team-exporter-api"]["spec"]
    assert ingress["podSelector"]["matchLabels"] == api["to"][0]["podSelector"]["matchLabels"] == API["selector"]
    assert ingress["ingress"][0]["ports"] == api["ports"]
    assert len([key for key in objects if "NetworkPolicy" in key]) == 3, "no policy may select members"


def test_the_policy_of_an_exporter_leaves_out_members_that_its_selector_matches(stack):
    selector = {CLUSTER: IDENTITY.name}
    objects = stack(exporters=[{**API, "selector": selector}], networkPolicy={"ingress": True})
    (term,) = objects["NetworkPolicy/shop.team-exporter-api"]["spec"]["podSelector"]["matchExpressions"]
    assert term["operator"] == "NotIn"
    assert cluster_labels(IDENTITY)[term["key"]] in term["values"]
    assert (selector | {"app.kubernetes.io/managed-by": "Helm"}).get(term["key"]) not in term["values"]


@pytest.mark.parametrize(
    ("values", "needed"),
    [
        ({"exporters": [MACHINES]}, True),
        ({"remoteWrite": [{"url": "https://metrics.example.com", "sigv4": {}}]}, True),
        ({"exporters": [MACHINES], "awsCredentialsSecret": "aws"}, False),
        ({"exporters": [API], "remoteWrite": [{"url": "https://metrics.example.com"}]}, False),
    ],
)
def test_the_policy_opens_the_addresses_of_aws_credentials_only_if_they_are_needed(stack, values, needed):
    rules = stack(networkPolicy={"egress": True}, **values)["NetworkPolicy/team-prometheus"]["spec"]["egress"]
    opened = [peer["ipBlock"]["cidr"] for rule in rules if {"port": 80} in rule["ports"] for peer in rule["to"]]
    assert opened == ["169.254.169.254/32", "fd00:ec2::254/128", "169.254.170.23/32", "fd00:ec2::23/128"] * needed


def test_the_policy_opens_the_dns_of_openshift_and_the_port_of_an_endpoint_of_ec2(stack):
    exporter = {**MACHINES, "ec2": {**MACHINES["ec2"], "endpoint": "https://ec2.example.com:8773/cloud"}}
    objects = stack(networkPolicy={"egress": True}, exporters=[exporter])
    rules = objects["NetworkPolicy/team-prometheus"]["spec"]["egress"]
    dns = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": "openshift-dns"}}}
    assert {"to": [dns], "ports": [{"port": 5353, "protocol": "UDP"}, {"port": 5353}]} in rules
    assert {"ports": [{"port": 8773}]} in rules


@pytest.mark.parametrize(
    ("option", "ids"),
    [
        ("--set=clusters=1", {"runAsUser": 65532, "runAsGroup": 65532, "fsGroup": 65532}),
        ("--api-versions=security.openshift.io/v1", {}),
        ("--set=namespaceAssignsUser=true", {}),
        ("--set=podSecurityContext.runAsUser=7,podSecurityContext.fsGroup=null", {"runAsUser": 7, "runAsGroup": 65532}),
    ],
)
def test_pods_have_no_fixed_user_where_the_namespace_assigns_one(helm, option, ids):
    text = helm.helm("template", "team", str(STACK), "--kube-version=1.31.0", "--set=grafana.enabled=true", option)
    objects = list(filter(None, yaml.load_all(text, yaml.CSafeLoader)))
    grafana = one(objects, "Deployment")["spec"]["template"]
    for each in (one(objects, "Prometheus"), one(objects, "Alertmanager"), grafana):
        assert each["spec"]["securityContext"] == {
            "runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}, **ids,
        }  # fmt: skip


def test_no_network_policy_isolates_a_pod_unasked(stack):
    assert not [key for key in stack(exporters=[API]) if "NetworkPolicy" in key]


@pytest.mark.parametrize(("clusters", "limit"), [(1, 1000), (200, 20000)])
def test_federation_has_a_limit_and_marks_and_keeps_only_the_teams_series(stack, clusters, limit):
    objects = stack(federation={"enabled": True}, namespaces=["shop", "shop-*"], clusters=clusters)
    spec = objects["PodMonitor/team-federation"]["spec"]
    keep, mark = spec["podMetricsEndpoints"][0]["metricRelabelings"]
    assert (spec["sampleLimit"], keep["action"], keep["sourceLabels"]) == (limit, "keep", ["namespace"])
    assert list(filter(re.compile(keep["regex"]).fullmatch, ["shop", "shop-eu", "bank", ""])) == ["shop", "shop-eu"]
    assert (mark["targetLabel"], mark["replacement"]) == ("prometheus", "shop/team")


def test_each_receiver_gets_all_alerts_unless_there_are_routes(stack):
    assert route(stack(receivers=[PAGER, CHAT]))["routes"] == [
        {"receiver": "pager", "continue": True},
        {"receiver": "chat", "continue": True},
    ]
    routes = [{"receiver": "pager", "matchers": ["severity=critical"]}]
    found = route(stack(receivers=[CHAT, PAGER], routes=routes))
    assert (found["receiver"], found["routes"]) == ("chat", routes)


def test_routes_can_be_nested_and_inherit_their_receiver(stack):
    inner = {"receiver": "pager", "match": {"a": "b"}, "match_re": {"c": "d.*"}, "group_wait": "0s", "continue": True}
    nested = {"matchers": ["severity=critical"], "group_by": ["..."], "routes": [inner]}
    values = routed(group_interval="1m30s", repeat_interval="1d", routes=[nested])
    assert route(stack(**values))["routes"] == values["routes"]


def test_alerts_can_be_disabled_delayed_and_labelled(stack):
    values = {
        "disabled": ["EtcdBackupNeverTaken"],
        "for": {"EtcdMemberDown": "1h30m"},
        "labels": {"team": "shop"},
        "runbookUrl": "https://wiki.example.com/etcd",
    }
    found = alerts(stack(alerts=values, exporters=[API])["PrometheusRule/team-etcd"])
    assert set(alert_names()) - found.keys() == {"EtcdBackupNeverTaken"}
    assert (found["EtcdMemberDown"]["for"], found["EtcdQuorumLost"]["for"]) == ("1h30m", "1m")
    assert found["EtcdQuorumLost"]["labels"] == {"severity": "critical", "team": "shop"}
    assert found["EtcdQuorumLost"]["annotations"]["runbook_url"] == "https://wiki.example.com/etcd#etcdquorumlost"


def test_values_of_an_earlier_release_give_the_default_thresholds_and_no_dead_link(stack):
    earlier = {"thresholds": None, "runbookUrl": "docs/runbooks/Alerts.md"}
    found = alerts(stack(alerts=earlier)["PrometheusRule/team-etcd"])
    assert found == alerts(stack()["PrometheusRule/team-etcd"])
    for name, rule in found.items():
        assert rule["annotations"]["runbook"] == f"kubectl etcd runbook {name}"
        assert "runbook_url" not in rule["annotations"]


def test_the_operators_chart_takes_a_threshold_from_the_command_line(helm):
    objects = helm.template("--set", "monitoring.enabled=true,monitoring.alerts.thresholds.fsyncSeconds=0.5")
    assert alerts(one(objects, "PrometheusRule"))["EtcdSlowFsync"]["expr"].endswith("> 0.5\n")


@pytest.mark.parametrize(
    "name",
    ["alertname", "severity", "namespace", "cluster", "pod", "reason", "alarm", "certificate", "job", "instance"],
)
def test_a_label_that_identifies_alerts_is_rejected(stack, name):
    with pytest.raises(FailedError, match=f'alerts.labels has "{name}", which the alerts set themselves'):
        stack(alerts={"labels": {name: "prod"}})


def test_the_operators_chart_rejects_such_a_label_too(helm):
    with pytest.raises(FailedError, match=re.escape('monitoring.alerts.labels has "cluster"')):
        helm.template("--set", "monitoring.enabled=true,monitoring.alerts.labels.cluster=prod")


@pytest.mark.parametrize(("exporters", "shards", "exists"), [([API], 1, True), ([API], 2, False), ([], 1, False)])
def test_a_missing_target_is_an_alert_only_with_exporters_and_one_shard(stack, exporters, shards, exists):
    soon = {"for": {"MonitoringTargetMissing": "15s"}}
    found = alerts(stack(exporters=exporters, prometheus={"shards": shards}, alerts=soon)["PrometheusRule/team-etcd"])
    assert found.get("MonitoringTargetMissing", {}).get("for") == ("15s" if exists else None)


def test_grafana_has_a_data_source_for_each_shard(stack):
    objects = stack(grafana={"enabled": True}, prometheus={"shards": 2})
    sources = yaml.safe_load(objects["ConfigMap/team-grafana"]["data"]["datasources.yaml"])["datasources"]
    services = [objects[f"Service/{source['url'].removeprefix('http://').removesuffix(':9090')}"] for source in sources]
    assert [service["spec"]["selector"]["operator.prometheus.io/shard"] for service in services] == ["0", "1"]


def test_the_settings_of_pods_reach_all_programs(stack):
    settings = {
        "nodeSelector": {"a": "b"},
        "tolerations": [{"operator": "Exists"}],
        "imagePullSecrets": [{"name": "a"}],
    }
    prometheus = {"storageClassName": "fast", "serviceAccountAnnotations": {"role": "a"}}
    objects = stack(
        **settings, grafana={"enabled": True}, prometheus=prometheus, alertmanager={"secrets": ["pager"]},
        awsCredentialsSecret="aws", externalLabels={"team": "shop"},
    )  # fmt: skip
    server, alertmanager = objects["Prometheus/team"]["spec"], objects["Alertmanager/team"]["spec"]
    for spec in (server, alertmanager, objects["Deployment/team-grafana"]["spec"]["template"]["spec"]):
        assert settings.items() <= spec.items()
    assert server["storage"]["volumeClaimTemplate"]["spec"]["storageClassName"] == "fast"
    assert server["containers"][0]["envFrom"] == [{"secretRef": {"name": "aws"}}]
    assert (server["externalLabels"], alertmanager["secrets"]) == ({"team": "shop"}, ["pager"])
    assert objects["ServiceAccount/team-prometheus"]["metadata"]["annotations"] == {"role": "a"}


@pytest.mark.parametrize(
    ("values", "sentence"),
    [
        ({"cluster": 3}, "additional properties 'cluster' not allowed"),
        ({"retentionDays": "15d"}, "'/retentionDays': got string, want integer"),
        ({"clusters": 0}, "'/clusters': minimum: got 0, want 1"),
        ({"namespaces": ["shop,bank"]}, "Write one namespace for each entry"),
        ({"operatorNamespace": ""}, "Write the namespace in which the etcd operator runs"),
        ({"prometheus": {"memory": "2GB"}}, "Write a size in Mi or Gi"),
        ({"prometheus": {"volumeSize": 20}}, "Write a whole number of Gi"),
        ({"prometheus": {"image": "prom/prometheus:v3.5.0"}}, "the tag in prometheus.version"),
        ({"prometheus": {"version": "latest"}}, "Write the tag of a release"),
        ({"exporters": [API, API]}, "Give the exporter another name"),
        ({"exporters": [{**API, "name": "My API"}]}, "Write lower-case letters"),
        ({"exporters": [{**API, "selector": {}}]}, "needs either a selector or ec2"),
        ({"exporters": [{**API, **MACHINES}]}, "needs either a selector or ec2"),
        ({"exporters": [{**API, "port": 70000}]}, "Write a number from 1 to 65535"),
        ({"exporters": [{**API, "port": ":9100"}]}, "Write a number from 1 to 65535"),
        ({"exporters": [{**API, "path": "metrics"}]}, "Write one that starts with /"),
        ({"exporters": [{**API, "namespace": "shop-*"}]}, "Write the name of one namespace"),
        ({"exporters": [{**MACHINES, "port": "http"}]}, "Write its port as a number"),
        ({"exporters": [{**MACHINES, "ec2": {"region": "eu-west-1a", "tags": {"a": "b"}}}]}, "such as eu-west-1"),
        ({"exporters": [{**MACHINES, "ec2": {"region": "eu-west-1", "tags": {}}}]}, "Write their tags"),
        ({"keepMetrics": ["etcd_(snap"]}, "Write the name of a metric"),
        ({"alerts": {"disabled": ["MemberDown"]}}, "Write one of EtcdQuorumLost, "),
        ({"alerts": {"for": {"EtcdMemberDown": 10}}}, "Write a duration such as 90s"),
        ({"alerts": {"thresholds": {"EtcdSlowFsync": 1}}}, "Write one of leaderChanges, fsyncSeconds, "),
        ({"alerts": {"thresholds": {"fsyncSeconds": "250ms"}}}, "Write a number above 0, without a unit"),
        ({"alerts": {"thresholds": {"noSpaceRepairs": 0}}}, "Write a number above 0"),
        ({"alerts": {"thresholds": {"quotaUsedRatio": 85}}}, "such as 0.85 for 85%"),
        ({"fullnameOverride": "My Team"}, "Write lower-case letters"),
        ({"alerts": {"labels": {"my-team": "a"}}}, "Write a name of letters, digits and _"),
        ({"externalLabels": {"my-team": "a"}}, "Write a name of letters, digits and _"),
        ({"ruleGroups": [{"name": "a", "rules": []}] * 2}, "Rename one"),
        ({"receivers": [PAGER, PAGER]}, "Rename one"),
        ({"receivers": [{"name": "a", "webhookConfigs": []}]}, "such as webhook_configs"),
        ({"receivers": [PAGER], "routes": [{"receiver": "chat"}]}, "Add a receiver with this name"),
        (routed(matcher=["severity=critical"]), "additional properties 'matcher' not allowed"),
        (routed(routes=[{"routes": [{"groupBy": []}]}]), "additional properties 'groupBy' not allowed"),
        (routed(routes=[{"routes": [{"receiver": "chat"}]}]), 'A route has the receiver "chat"'),
        (routed(matchers="severity=critical"), "got string, want array"),
        (routed(repeat_interval="4 hours"), "'/routes/0/repeat_interval'"),
        (routed(mute_time_intervals=["nights"]), "additional properties 'mute_time_intervals' not allowed"),
        ({"remoteWrite": [{"url": "global:9090"}]}, "Write one that starts with https://"),
        ({"networkPolicy": {"extraEgress": [{"ports": []}]}}, "Set networkPolicy.egress to true"),
    ],
)
def test_a_bad_value_is_rejected_with_what_to_write(stack, values, sentence):
    with pytest.raises(FailedError, match=re.escape(sentence)):
        stack(**values)


def test_a_kubernetes_without_the_prometheus_operator_is_rejected(helm):
    with pytest.raises(FailedError, match="has no Prometheus Operator"):
        helm.helm("template", "team", str(STACK), "--kube-version=1.31.0", "--api-versions=apps/v1/Deployment")


def test_the_values_in_the_guide_are_accepted(stack):
    example = (ROOT / "docs" / "guides" / "monitoring.md").read_text().split("```yaml\n")[1].partition("```")[0]
    assert {"PodMonitor/team-exporter-api", "Secret/team-ec2"} <= stack(**yaml.safe_load(example)).keys()
