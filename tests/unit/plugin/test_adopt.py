"""The manifest has the source's settings, and each hazard is named. e2e/scenarios/test_adoption.py runs the command."""

import base64
from datetime import timedelta

import pytest
from cryptography import x509

from etcd_operator import pki
from etcd_operator.etcd.versions import NEWEST, Version
from kubectl_etcd.adopt import source as sources
from kubectl_etcd.adopt import workload as workloads
from kubectl_etcd.adopt.hazards import NEIGHBORS, hazards
from kubectl_etcd.adopt.manifest import Adoption, manifest
from kubectl_etcd.adopt.secrets import secrets
from kubectl_etcd.errors import PluginError
from tests.unit.plugin.recorded import NOW, FakeKube

HOSTS = [f"shop-etcd-{number}.shop-etcd-headless" for number in range(3)]
LABELS = {"app.kubernetes.io/name": "etcd", "app.kubernetes.io/instance": "shop"}
CHART = {
    "ETCD_ON_K8S": "yes",
    "ETCD_NAME": "$(MY_POD_NAME)",
    "ETCD_LISTEN_CLIENT_URLS": "http://0.0.0.0:2379",
    "ETCD_AUTH_TOKEN": "jwt,priv-key=/certs/token/jwt-token.pem,sign-method=RS256,ttl=10m",
    "ETCD_ELECTION_TIMEOUT": "3000",
    "ETCD_PEER_AUTO_TLS": "true",
}
CA = pki.new_ca("theirs", fresh=pki.fresh(), now=NOW - timedelta(days=1))


def _secret(name, **data):
    encoded = {
        key.replace("__", ".").replace("_", "-"): base64.b64encode(value).decode() for key, value in data.items()
    }
    return {"metadata": {"name": name}, "data": encoded}


def adoption(variables=None, *, command=(), peers="http", namespace="shop", container=None, **answers):
    password = {"name": "ETCD_ROOT_PASSWORD", "valueFrom": {"secretKeyRef": {"name": "shop-etcd", "key": "root"}}}
    etcd = {
        "name": "etcd",
        "image": "etcd",
        "command": list(command),
        "env": [{"name": name, "value": value} for name, value in (variables or {}).items()]
        + [password] * (variables is CHART),
        "volumeMounts": [{"name": "token", "mountPath": "/certs/token/"}],
        **(container or {}),
    }
    spec = {"containers": [etcd], "volumes": [{"name": "token", "secret": {"secretName": "jwt"}}]}
    about = {"namespace": "shop", "labels": LABELS, "ownerReferences": [{"uid": "u"}]}
    claim = {"spec": {"storageClassName": "fast", "resources": {"requests": {"storage": "8Gi"}}}}
    kube = FakeKube(
        statefulsets=[
            {
                "metadata": {"name": "shop-etcd", "namespace": "shop", "uid": "u"},
                "spec": {"selector": {"matchLabels": LABELS}, "volumeClaimTemplates": [claim]},
            }
        ],
        pods=[
            {"metadata": about | {"name": host[:11]}, "spec": spec, "status": {"phase": "Running"}} for host in HOSTS
        ],
        secrets=[
            _secret("shop-etcd", root=b"the password"),
            _secret("jwt", jwt_token__pem=b"the key"),
            _secret("ca", tls__crt=CA.certificate, tls__key=CA.key),
        ],
    )
    members = [
        {
            "name": host[:11],
            "peerURLs": [f"{peers}://{host}:2380"],
            "clientURLs": ["http://shop-etcd:2379", f"http://{host}:2379"],
        }
        for host in HOSTS
    ]
    source = sources.Source("7204", Version(3, 5, 9), members, 2**20, [], has_auth=False, is_kubernetes=False)
    workload = workloads.read(kube, "sts/shop-etcd")
    credentials = sources.credentials(kube, workload, None)
    return kube, Adoption(workload, source._replace(**answers), "shop", namespace, frozenset(credentials)), credentials


def found(built, **neighbors):
    return {each.name: each.blocks for each in hazards(built[1], dict.fromkeys(NEIGHBORS, ()) | neighbors)}


def test_the_manifest_for_the_chart_has_its_settings_and_no_secret():
    kube, chart, credentials = adoption(CHART, peers="https", has_auth=True)
    assert manifest(chart)["spec"] == {
        "replicas": 3,
        "version": str(NEWEST[5]),
        "storage": {"size": "8Gi", "storageClassName": "fast"},
        "etcd": {
            "quota": "2Gi",
            "autoCompaction": {"mode": "Periodic", "retention": "87600h"},
            "electionTimeoutMs": 3000,
        },
        "tls": {"peer": "Adopted", "client": "Mutual", "allowPlaintext": True},
        "auth": {"enabled": True, "tokenKeySecretName": "shop-token", "tokenSignMethod": "RS256", "tokenTTL": "10m"},
        "bootstrap": {
            "adopt": {
                "endpoints": [f"http://{host}.shop.svc:2379" for host in HOSTS],
                "clusterID": "7204",
                "credentialsSecretName": "shop-source",
                "peerTLS": "Auto",
                "stage": "Hold",
            }
        },
    }
    copies = {each["metadata"]["name"]: each["data"] for each in secrets(kube, chart, credentials, None)}
    assert base64.b64decode(copies["shop-source"]["password"]) == b"the password"
    assert base64.b64decode(copies["shop-token"]["token.key"]) == b"the key"


def test_flags_in_a_shell_script_count_and_win_over_variables():
    script = "exec etcd --name $HOSTNAME \\\n --quota-backend-bytes '8589934592'"
    script += " --auto-compaction-retention=2 --enable-v2 \\\n --max-txn-ops 512"
    built = adoption({"ETCD_MAX_TXN_OPS": "256"}, command=("sh", "-c", script))
    spec = manifest(built[1])["spec"]
    assert spec["etcd"] == {
        "quota": "8Gi",
        "autoCompaction": {"mode": "Periodic", "retention": "2h"},
        "extraArgs": {"max-txn-ops": "512"},
    }
    assert spec["storage"]["size"] == "17Gi"
    assert found(built) == {"V2API": False, "OldMembers": False, "Clients": False}


def test_the_certificate_for_dialing_has_no_names_and_the_key_of_the_ca_is_not_copied():
    kube, own_ca, _ = adoption(peers="https")
    with pytest.raises(PluginError, match="--peer-ca"):
        secrets(kube, own_ca, {}, None)
    (secret,) = secrets(kube, own_ca, {}, "ca")
    data = {key: base64.b64decode(value) for key, value in secret["data"].items()}
    serving, dialing = (x509.load_pem_x509_certificate(data[f"{each}.crt"]) for each in ("tls", "dial"))
    assert not any(isinstance(each.value, x509.SubjectAlternativeName) for each in dialing.extensions)
    assert [each.value for each in serving.extensions.get_extension_for_class(x509.SubjectAlternativeName).value] == [
        "*.shop.svc"
    ]
    assert CA.key not in data.values()


@pytest.mark.parametrize(
    ("name", "blocks", "how"),
    [
        ("PreUpgradeJob", False, {"variables": CHART}),
        ("NoCompaction", False, {}),
        ("Gateway", False, {"has_auth": True}),
        ("PreStopHook", False, {"container": {"lifecycle": {"preStop": {}}}}),
        ("KubernetesData", False, {"is_kubernetes": True}),
        ("DisasterRecovery", True, {"variables": {"ETCD_DISASTER_RECOVERY": "yes"}}),
        ("UnknownSettings", True, {"command": ["etcd", "--quota-backend-bytes=$(QUOTA)"]}),
        ("UnknownSettings", True, {"command": ["etcd", "--config-file", "/etc/etcd.yml"]}),
        ("PeerAllowList", True, {"command": ["etcd", "--peer-cert-allowed-cn=etcd"]}),
        ("PeerRevocations", True, {"command": ["etcd", "--peer-crl-file=/crl"]}),
        ("SeparateHTTP", True, {"command": ["etcd", "--listen-client-http-urls=http://0.0.0.0:2378"]}),
        ("TokenMethod", True, {"variables": {"ETCD_AUTH_TOKEN": "jwt,sign-method=HS256"}}),
        ("ServerOnlyTLS", True, {"command": ["etcd", "--listen-client-urls=https://0.0.0.0:2379"], "has_auth": True}),
        ("Alarm", True, {"errors": ["alarm:NOSPACE"]}),
        ("Unhealthy", True, {"members": [{"peerURLs": ["http://a.b.c:2380"]}]}),
        ("ShortPeerNames", True, {"namespace": "another"}),
    ],
)
def test_a_hazard_of_the_source_is_named(name, blocks, how):
    assert found(adoption(**how))[name] is blocks


@pytest.mark.parametrize(
    ("resource", "called", "spec", "expected"),
    [
        ("services", "shop-etcd", {"selector": LABELS}, set()),
        ("services", "shop", {"selector": LABELS}, {"NameTaken"}),
        (
            "poddisruptionbudgets",
            "x",
            {"selector": {"matchLabels": {"app.kubernetes.io/name": "etcd"}}},
            {"WideSelector"},
        ),
        ("networkpolicies", "x", {"podSelector": {}}, {"NetworkPolicy"}),
    ],
)
def test_a_hazard_of_another_object_is_named(resource, called, spec, expected):
    neighbor = {"metadata": {"name": called}, "spec": spec}
    assert found(adoption(), **{resource: [neighbor]}).keys() - found(adoption()).keys() == expected


@pytest.mark.parametrize(("flags", "is_advised"), [((), True), (("--client-crl-file=/crl",), False)])
def test_the_old_ca_is_advised_only_if_the_source_accepts_all_its_certificates(flags, is_advised):
    _, built, _ = adoption(command=["etcd", "--listen-client-urls=https://0.0.0.0:2379", *flags])
    (hazard,) = (each for each in hazards(built, dict.fromkeys(NEIGHBORS, ())) if each.name == "ClientCA")
    assert ("clientCASecretName" in hazard.remedy) is is_advised
