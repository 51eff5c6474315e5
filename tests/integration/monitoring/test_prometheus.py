"""A real Prometheus uses what the chart renders: the keep-list, EC2 discovery, federation and remote write."""

import re
from urllib.parse import parse_qs

import pytest
import yaml

from deploy.render import OBSERVABILITY
from e2e.cluster.versions import MINOR_VERSIONS
from e2e.support import dashboards, etcd_process
from e2e.support.prometheus_process import relabelings, running, serving
from e2e.support.versions import each_etcd
from e2e.support.waiting import eventually

FAST = {"scrape_interval": "1s", "evaluation_interval": "1s"}
AWS = {"AWS_ACCESS_KEY_ID": "discovery", "AWS_SECRET_ACCESS_KEY": "not-a-secret", "AWS_EC2_METADATA_DISABLED": "true"}
INSTANCES = b"""<DescribeInstancesResponse><reservationSet><item><ownerId>1</ownerId><instancesSet><item>
<instanceId>i-1</instanceId><imageId>ami-1</imageId><instanceType>t3.small</instanceType>
<instanceState><name>running</name></instanceState><privateIpAddress>127.0.0.1</privateIpAddress>
<placement><availabilityZone>eu-west-1a</availabilityZone></placement>
</item></instancesSet></item></reservationSet></DescribeInstancesResponse>"""


def members_job(objects, etcd):
    (endpoint,) = objects["PodMonitor/team-members"]["spec"]["podMetricsEndpoints"]
    targets = [
        {"targets": [url.removeprefix("http://")], "labels": {"namespace": "shop", "cluster": "orders", "pod": url}}
        for url in etcd.endpoints
    ]
    keep = relabelings(endpoint["metricRelabelings"])
    return {"job_name": "EtcdCluster", "static_configs": targets, "metric_relabel_configs": keep}


@pytest.mark.parametrize("version", each_etcd(MINOR_VERSIONS))
def test_a_member_of_seven_has_at_most_400_series_and_all_that_rules_and_dashboards_use(stack, version, tmp_path):
    texts = [(OBSERVABILITY / "rules.yaml").read_text(), str(dashboards.DASHBOARDS)]
    used = set(re.findall(r"\b(?:etcd_(?!operator|cluster\b)|grpc_server_|process_)\w+", " ".join(texts)))
    if version == "3.5":
        used.remove("etcd_network_known_peers")  # the rules work without it
    with etcd_process.running(version, tmp_path, size=7) as etcd:
        etcd.ctl("put", "a", "b")
        config = {"global": FAST, "scrape_configs": [members_job(stack(keepMetrics=["os_fd_.*"]), etcd)]}
        with running(tmp_path / "prometheus", config) as server:

            def all_are_scraped():
                assert {*used, "os_fd_limit"} - server.api.labels('{job="EtcdCluster"}', "__name__") == set()
                assert server.api.value("count(etcd_network_peer_round_trip_time_seconds_count)") == 7 * 6

            eventually(all_are_scraped)
            assert server.api.value('max(count by (pod) ({job="EtcdCluster"}))') <= 400


def test_ec2_discovery_asks_for_the_tags_and_scrapes_the_instances(stack, tmp_path):
    requests = []

    def ec2(_, body):
        requests.append({name: value for name, (value,) in parse_qs(body.decode()).items()})
        return INSTANCES if requests[-1]["Action"] == "DescribeInstances" else b"<DescribeAvailabilityZonesResponse/>"

    with serving(ec2) as api, serving(lambda path, _: f'asked{{path="{path}"}} 1\n'.encode()) as port:
        where = {"region": "eu-west-1", "tags": {"team": "shop"}, "endpoint": f"http://127.0.0.1:{api}"}
        objects = stack(exporters=[{"name": "machines", "port": port, "path": "/node", "ec2": where}])
        secret = objects["Prometheus/team"]["spec"]["additionalScrapeConfigs"]
        jobs = yaml.safe_load(objects[f"Secret/{secret['name']}"]["stringData"][secret["key"]])
        assert jobs[0]["ec2_sd_configs"][0]["endpoint"] == where["endpoint"]
        with running(tmp_path / "prometheus", {"global": FAST, "scrape_configs": jobs}, env=AWS) as server:
            eventually(
                lambda: server.api.value('asked{job="machines", instance="i-1", zone="eu-west-1a", path="/node"}')
            )
    assert {
        "Filter.1.Name": "instance-state-name", "Filter.1.Value.1": "running",
        "Filter.2.Name": "tag:team", "Filter.2.Value.1": "shop",
    }.items() <= requests[-1].items()  # fmt: skip


def test_federation_and_remote_write_send_only_the_aggregates(stack, tmp_path):
    with (
        etcd_process.running("3.6", tmp_path) as etcd,
        running(tmp_path / "written", {}, "--web.enable-remote-write-receiver") as written,
    ):
        objects = stack(federation={"enabled": True}, remoteWrite=[{"url": f"http://{written.address}/api/v1/write"}])
        (write,) = objects["Prometheus/team"]["spec"]["remoteWrite"]
        (endpoint,) = objects["PodMonitor/team-federation"]["spec"]["podMetricsEndpoints"]
        config = {
            "global": FAST,
            "rule_files": [str(OBSERVABILITY / "rules.yaml")],
            "scrape_configs": [members_job(objects, etcd)],
            "remote_write": [{"url": write["url"], "write_relabel_configs": relabelings(write["writeRelabelConfigs"])}],
        }
        with running(tmp_path / "team", config) as team:
            job = {
                "job_name": "federation", "metrics_path": endpoint["path"], "params": endpoint["params"],
                "honor_labels": endpoint["honorLabels"], "static_configs": [{"targets": [team.address]}],
            }  # fmt: skip
            with running(tmp_path / "federating", {"global": FAST, "scrape_configs": [job]}) as federating:
                for api in (federating.api, written.api):
                    assert eventually(lambda api=api: api.value('etcd_cluster:voters:count{cluster="orders"}')) == 1
                    assert api.query('{cluster="orders", __name__!~"etcd_cluster:.+"}') == []
