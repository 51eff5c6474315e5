"""The Pod of a member."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

import pytest

from etcd_operator.resources.pod import FirstStart, OperatorImage, Restart, member_pod, start_command
from etcd_operator.resources.settings import APPLIED_SETTINGS, applied_settings
from etcd_operator.resources.start import InitialClusterState
from etcd_operator.startcheck import check as startcheck
from tests.unit.resources.build import FIRST_START, IDENTITY, MEMBER, START_CHECK, container, pod, spec

if TYPE_CHECKING:
    from pathlib import Path

    from etcd_operator.api.cluster import Json

CONTAINERS = ["etcd-version", "start-check", "etcd"]
OTHERS = ("orders-bbbbb", "orders-ccccc")
JOINING = FirstStart(InitialClusterState.EXISTING, peers=OTHERS, cluster_id=0x11C0C2F34659C362)
RESTART_WITH_CHECK = Restart(check_volume=True)
PEER_FILES = {"peer.crt", "peer.key", "peer-ca.crt"}


def environment(body: Json) -> dict[str, Any]:
    return {variable["name"]: variable for variable in body.get("env", ())}


def test_a_joining_member_tries_its_image_before_the_start_check() -> None:
    body = pod(start=JOINING)["spec"]
    assert [entry["name"] for entry in (*body["initContainers"], *body["containers"])] == CONTAINERS


@pytest.mark.parametrize("start", [FIRST_START, RESTART_WITH_CHECK], ids=["first start", "restart with volume check"])
def test_other_members_do_not_try_the_image_first(start: FirstStart | Restart) -> None:
    assert [entry["name"] for entry in pod(start=start)["spec"]["initContainers"]] == ["start-check"]


def test_a_restarted_member_has_no_init_containers() -> None:
    assert pod(start=Restart())["spec"]["initContainers"] == []


def test_etcd_starts_through_the_link_that_the_start_check_creates() -> None:
    for start in (FIRST_START, JOINING, Restart(), RESTART_WITH_CHECK):
        command = container(pod(start=start), "etcd")["command"]
        assert command == [start_command(MEMBER)] == ["/var/lib/etcd/data/member/start-orders-x7k2p"]


def test_the_termination_message_has_room_for_the_cause_of_a_panic() -> None:
    assert environment(container(pod(start=Restart()), "etcd"))["GOTRACEBACK"]["value"] == "none"


def test_a_first_start_reads_the_initial_cluster_from_the_members_secret() -> None:
    source = {"secretKeyRef": {"name": MEMBER, "key": "initial-cluster"}}
    for name in ("start-check", "etcd"):
        assert environment(container(pod(), name))["ETCD_INITIAL_CLUSTER"]["valueFrom"] == source
    assert "--initial-cluster=$(ETCD_INITIAL_CLUSTER)" in container(pod(), "start-check")["args"]


def test_a_restarted_member_may_not_bootstrap() -> None:
    body = pod(start=RESTART_WITH_CHECK)
    for name in ("start-check", "etcd"):
        found = container(body, name)
        assert "ETCD_INITIAL_CLUSTER" not in environment(found)
        assert "--initial-cluster=none=http://none.invalid:2380" in found["args"]


def test_the_initial_cluster_is_never_both_a_flag_and_in_the_environment() -> None:
    for start in (FIRST_START, JOINING, Restart()):
        etcd = container(pod(start=start), "etcd")
        flag = any(argument.startswith("--initial-cluster=") for argument in etcd["args"])
        assert flag != ("ETCD_INITIAL_CLUSTER" in environment(etcd))


@pytest.mark.parametrize("start", [FIRST_START, RESTART_WITH_CHECK], ids=["first start", "restart with volume check"])
def test_a_start_check_that_asks_no_peers_mounts_only_the_data(start: FirstStart | Restart) -> None:
    whole = pod(start=start)
    body = container(whole, "start-check")
    assert body["image"] == START_CHECK.reference
    assert body["command"] == ["python3", "-I", "-m", "etcd_operator.startcheck"]
    assert [argument.partition("=")[0] for argument in body["args"]] == [
        "--name",
        "--data-dir",
        "--initial-cluster",
        "--etcd",
    ]
    assert [mount["name"] for mount in body["volumeMounts"]] == ["data"]
    assert [volume["name"] for volume in whole["spec"]["volumes"]] == ["data", "tls"]


def test_a_joining_member_asks_the_members_of_its_cluster_and_waits() -> None:
    assert container(pod(start=JOINING), "start-check")["args"][4:] == [
        "--wait",
        "--peers=https://orders-bbbbb.shop.svc:2380,https://orders-ccccc.shop.svc:2380",
        "--peer-url=https://orders-x7k2p.shop.svc:2380",
        "--cluster-id=11c0c2f34659c362",
        "--peer-cert-file=/etc/etcd-operator/member/peer.crt",
        "--peer-key-file=/etc/etcd-operator/member/peer.key",
        "--peer-trusted-ca-file=/etc/etcd-operator/member/peer-ca.crt",
    ]


def test_a_first_member_asks_the_others_without_waiting_for_the_cluster() -> None:
    args = container(pod(start=FirstStart(InitialClusterState.NEW, peers=OTHERS)), "start-check")["args"]
    assert "--peers=https://orders-bbbbb.shop.svc:2380,https://orders-ccccc.shop.svc:2380" in args
    assert "--wait" not in args
    assert not [argument for argument in args if argument.startswith("--cluster-id")]


def test_a_start_check_that_asks_peers_mounts_no_key_but_that_for_peers() -> None:
    body = pod(start=JOINING)
    mounts = {mount["name"]: mount for mount in container(body, "start-check")["volumeMounts"]}
    assert set(mounts) == {"data", "peer-tls"}
    assert mounts["peer-tls"]["readOnly"] is True
    volume = next(volume for volume in body["spec"]["volumes"] if volume["name"] == "peer-tls")
    assert {item["key"] for item in volume["secret"]["items"]} == PEER_FILES
    assert volume["secret"]["secretName"] == MEMBER
    assert volume["secret"]["defaultMode"] == 0o440
    assert "peer-tls" not in {mount["name"] for mount in container(body, "etcd")["volumeMounts"]}


def test_peers_without_tls_are_asked_without_tls() -> None:
    body = pod(start=JOINING, tls={"client": "Mutual", "peer": "Off"})
    check = container(body, "start-check")
    assert "--peers=http://orders-bbbbb.shop.svc:2380,http://orders-ccccc.shop.svc:2380" in check["args"]
    assert not [argument for argument in check["args"] if argument.startswith("--peer-") and "file" in argument]
    assert [mount["name"] for mount in check["volumeMounts"]] == ["data"]
    assert [volume["name"] for volume in body["spec"]["volumes"]] == ["data", "tls"]


@pytest.mark.parametrize("peer", ["Mutual", "Off"])
@pytest.mark.parametrize(
    "start", [FIRST_START, JOINING, FirstStart(InitialClusterState.NEW, peers=OTHERS), RESTART_WITH_CHECK], ids=str
)
def test_the_start_check_accepts_the_arguments_of_the_pod(
    start: FirstStart | Restart, peer: str, tmp_path: Path
) -> None:
    args = container(pod(start=start, tls={"peer": peer}), "start-check")["args"]
    data = next(argument for argument in args if argument.startswith("--data-dir"))
    initial_cluster = next(argument for argument in args if argument.startswith("--initial-cluster"))
    replaced = {
        data: f"--data-dir={tmp_path / 'data'}",
        initial_cluster: "--initial-cluster=none=http://none.invalid:2380",
    }
    arguments = [replaced.get(argument, argument) for argument in args]
    assert startcheck.main(arguments, termination_log=tmp_path / "message") is startcheck.ExitCode.DATA_LOST


def test_the_tag_of_etcds_image_is_its_version() -> None:
    body = pod(
        start=JOINING, version="3.5.37", image={"repository": "registry.example:5000/etcd", "pullPolicy": "Always"}
    )
    for name in ("etcd", "etcd-version"):
        assert container(body, name)["image"] == "registry.example:5000/etcd:v3.5.37"
        assert container(body, name)["imagePullPolicy"] == "Always"


def test_the_pull_secrets_of_the_user_and_of_the_start_check_are_merged() -> None:
    start_check = OperatorImage(reference="r", pull_policy="Always", pull_secrets=("ours", "both"))
    body = pod(start_check=start_check, image={"pullSecrets": [{"name": "theirs"}, {"name": "both"}]})
    assert body["spec"]["imagePullSecrets"] == [{"name": "theirs"}, {"name": "both"}, {"name": "ours"}]


@pytest.mark.parametrize("name", CONTAINERS)
def test_every_container_meets_the_restricted_pod_security_standard(name: str) -> None:
    body = pod(start=JOINING)
    assert container(body, name)["securityContext"] == {
        "allowPrivilegeEscalation": False,
        "capabilities": {"drop": ["ALL"]},
        "readOnlyRootFilesystem": True,
    }
    assert body["spec"]["securityContext"]["runAsNonRoot"] is True
    assert body["spec"]["securityContext"]["runAsUser"] == 65532
    assert body["spec"]["securityContext"]["fsGroup"] == 65532
    assert body["spec"]["securityContext"]["seccompProfile"] == {"type": "RuntimeDefault"}


def test_a_member_has_neither_a_service_account_token_nor_variables_for_services() -> None:
    body = pod()["spec"]
    assert body["automountServiceAccountToken"] is False
    assert body["enableServiceLinks"] is False


@pytest.mark.parametrize("name", CONTAINERS)
def test_init_containers_have_the_same_resources_as_etcd(name: str) -> None:
    resources = {"requests": {"cpu": "1", "memory": "1Gi"}, "limits": {"cpu": "1", "memory": "1Gi"}}
    assert container(pod(start=JOINING, resources=resources), name)["resources"] == resources


@pytest.mark.parametrize(
    ("request_", "limit", "expected"),
    [("250m", "100m", "100m"), ("250m", 0.1, 0.1), (2, "1500m", "1500m"), (0.5, "0.5", 0.5), ("1", None, "1")],
)
def test_the_cpu_request_is_never_above_the_limit(request_: Any, limit: Any, expected: Any) -> None:
    resources: Any = {"requests": {"cpu": request_, "memory": "1Gi"}}
    if limit is not None:
        resources["limits"] = {"cpu": limit}
    found = container(pod(resources=resources), "etcd")["resources"]
    assert found == {**resources, "requests": {"cpu": expected, "memory": "1Gi"}}


def test_a_pod_has_volumes_for_the_claim_and_the_certificates() -> None:
    data, tls = pod()["spec"]["volumes"]
    assert data["persistentVolumeClaim"] == {"claimName": MEMBER}
    assert tls["secret"]["secretName"] == MEMBER
    assert tls["secret"]["defaultMode"] == 0o440
    files = {item["key"] for item in tls["secret"]["items"]}
    assert files == {"peer.crt", "peer.key", "peer-ca.crt", "server.crt", "server.key", "client-ca.crt"}


@pytest.mark.parametrize("client", ["Mutual", "Server", "Off"])
@pytest.mark.parametrize("peer", ["Mutual", "Off"])
def test_every_file_on_the_command_line_is_mounted(client: str, peer: str) -> None:
    body = pod(tls={"client": client, "peer": peer})
    etcd, prefix = container(body, "etcd"), "/etc/etcd-operator/member/"
    wanted = {argument.partition("=")[2] for argument in etcd["args"] if f"={prefix}" in argument}
    mounts = {mount["name"]: mount["mountPath"] for mount in etcd["volumeMounts"]}
    found = {
        f"{mounts[volume['name']]}/{item['path']}"
        for volume in body["spec"]["volumes"]
        for item in volume.get("secret", {}).get("items", ())
    }
    assert wanted <= found
    assert bool(found) == (client != "Off" or peer != "Off")


def test_only_the_readiness_probe_depends_on_a_quorum() -> None:
    etcd = container(pod(), "etcd")
    paths = {probe: etcd[probe]["httpGet"]["path"] for probe in ("startupProbe", "livenessProbe", "readinessProbe")}
    assert paths == {"startupProbe": "/livez", "livenessProbe": "/livez", "readinessProbe": "/readyz"}
    assert {etcd[probe]["httpGet"]["port"] for probe in paths} == {2381}


@pytest.mark.parametrize(("election_ms", "seconds"), [(1000, 3), (250, 2), (5000, 11)])
def test_the_readiness_probe_allows_the_time_of_an_election(election_ms: int, seconds: int) -> None:
    probe = container(pod(etcd={"electionTimeoutMs": election_ms}), "etcd")["readinessProbe"]
    assert probe["timeoutSeconds"] == seconds


def test_members_prefer_different_nodes_and_zones() -> None:
    body = pod()["spec"]
    (preference,) = body["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
    own = {"matchLabels": {"etcd-operator.dev/cluster-uid": IDENTITY.uid}}
    assert preference["podAffinityTerm"] == {"labelSelector": own, "topologyKey": "kubernetes.io/hostname"}
    (spread,) = body["topologySpreadConstraints"]
    assert spread["whenUnsatisfiable"] == "ScheduleAnyway"
    assert spread["topologyKey"] == "topology.kubernetes.io/zone"
    assert spread["labelSelector"] == own


def test_a_pod_can_use_the_node_and_zone_of_a_member_that_is_being_removed() -> None:
    body = member_pod(
        IDENTITY, spec(), MEMBER, start=FIRST_START, start_check=START_CHECK, leaving=("orders-ccccc", "orders-bbbbb")
    )
    (preference,) = body["spec"]["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
    (spread,) = body["spec"]["topologySpreadConstraints"]
    remaining = {
        "matchLabels": {"etcd-operator.dev/cluster-uid": IDENTITY.uid},
        "matchExpressions": [
            {"key": "etcd-operator.dev/member", "operator": "NotIn", "values": ["orders-bbbbb", "orders-ccccc"]}
        ],
    }
    assert preference["podAffinityTerm"]["labelSelector"] == spread["labelSelector"] == remaining


def test_the_users_scheduling_settings_replace_the_preferences() -> None:
    user = {
        "affinity": {"nodeAffinity": {}},
        "topologySpreadConstraints": [],
        "nodeSelector": {"disk": "fast"},
        "tolerations": [{"key": "dedicated", "operator": "Exists"}],
        "priorityClassName": "high",
    }
    body = pod(pod=user)["spec"]
    assert {key: body[key] for key in user} == user


def test_the_users_labels_and_annotations_are_kept_but_cannot_replace_the_operators() -> None:
    labels = {"team": "shop", "app.kubernetes.io/name": "other", "etcd-operator.dev/member": "another"}
    about = pod(pod={"labels": labels, "annotations": {"note": "hello"}})["metadata"]
    assert about["labels"]["team"] == "shop"
    assert about["labels"]["app.kubernetes.io/name"] == "etcd"
    assert about["labels"]["etcd-operator.dev/member"] == MEMBER
    assert about["annotations"]["note"] == "hello"


def test_the_user_cannot_enable_traffic_with_a_label() -> None:
    labels = pod(pod={"labels": {"etcd-operator.dev/serving": "true"}})["metadata"]["labels"]
    assert "etcd-operator.dev/serving" not in labels


def test_the_applied_settings_do_not_depend_on_the_kind_of_start_or_the_start_check() -> None:
    other = replace(START_CHECK, reference="example.com/etcd-operator:2", pull_policy="Always", pull_secrets=("new",))
    for start in (
        FIRST_START,
        FirstStart(InitialClusterState.NEW, peers=OTHERS),
        JOINING,
        Restart(),
        RESTART_WITH_CHECK,
    ):
        for start_check in (START_CHECK, other):
            assert pod(start=start, start_check=start_check)["metadata"]["annotations"][
                APPLIED_SETTINGS
            ] == applied_settings(spec())


@pytest.mark.parametrize(("start", "absent"), [(FIRST_START, set()), (Restart(), {"start-check"})])
def test_annotations_for_init_containers_that_the_pod_lacks_are_left_out(start, absent) -> None:
    prefix, names = "container.apparmor.security.beta.kubernetes.io/", {"etcd", "start-check", "injected"}
    written = {prefix + name: "runtime/default" for name in (*names, "etcd-version")}
    found = pod(start=start, pod={"annotations": written})["metadata"]["annotations"]
    assert found.keys() & written.keys() == {prefix + name for name in names - absent}


@pytest.mark.parametrize(
    ("context", "policy"),
    [
        ({}, "OnRootMismatch"),
        ({"runAsUser": 5000}, "Always"),
        ({"runAsUser": 5000, "fsGroupChangePolicy": "OnRootMismatch"}, "OnRootMismatch"),
    ],
)
def test_the_files_are_opened_to_the_group_if_the_spec_sets_the_user(context, policy) -> None:
    assert pod(pod={"securityContext": context})["spec"]["securityContext"]["fsGroupChangePolicy"] == policy
