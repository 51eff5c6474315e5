"""The API server stores the client Service as `spec.service` says, and the simulation treats it the same way."""

from uuid import uuid4

import pytest

from e2e.support.apiserver import RefusedError
from etcd_operator.api.network import ServiceSettings
from etcd_operator.kube.errors import Refused
from etcd_operator.observe import parse
from etcd_operator.resources.names import Identity
from etcd_operator.resources.services import class_conflict, client_service, exposure, refusal_remedy
from tests.simulation.kubernetes import merged
from tests.simulation.services import admitted

SERVICES = "/api/v1/namespaces/default/services"
PRIVATE = {
    "type": "LoadBalancer",
    "loadBalancerClass": "example.com/internal",
    "loadBalancerSourceRanges": ["10.0.0.0/8"],
    "annotations": {"example.com/scheme": "internal"},
    "labels": {"team": "shop"},
}


def parsed(settings):
    return settings and ServiceSettings.parse(settings)


def create(server, settings):
    identity = Identity(f"orders-{uuid4().hex[:8]}", "default", str(uuid4()))
    return server.request("POST", SERVICES, client_service(identity, parsed(settings)))


def patched(server, body, patch):
    where = f"{SERVICES}/{body['metadata']['name']}"
    return server.request("PATCH", where, patch, content_type="application/merge-patch+json")


def test_each_change_takes_one_patch(apiserver):
    body = create(apiserver, PRIVATE | {"nodePort": 30001})
    assert not exposure(parse.service(body), parsed(PRIVATE | {"nodePort": 30001}))
    body = patched(apiserver, body, {"metadata": {"labels": {"own": "1"}}})
    for settings in (
        PRIVATE | {"nodePort": 30002, "labels": {"tier": "data"}},
        {"type": "NodePort", "nodePort": 30003},
        PRIVATE | {"loadBalancerClass": "example.com/other"},
        {"type": "ClusterIP"},
        PRIVATE | {"nodePort": 30004},
        None,
    ):
        patch = exposure(parse.service(body), parsed(settings))
        simulated, body = admitted(body, merged(body, patch)), patched(apiserver, body, patch)
        wanted, spec = settings or {"type": "ClusterIP"}, body["spec"]
        assert not exposure(parse.service(body), parsed(settings))
        assert (spec["type"], spec.get("loadBalancerClass")) == (wanted["type"], wanted.get("loadBalancerClass"))
        assert wanted.get("nodePort") in {None, spec["ports"][0].get("nodePort")}
        assert (simulated["spec"].get("loadBalancerClass"), simulated["spec"]["ports"]) == (
            spec.get("loadBalancerClass"),
            spec["ports"],
        )
        labels = {key: value for key, value in body["metadata"]["labels"].items() if "/" not in key}
        assert labels == {"own": "1", **wanted.get("labels", {})}
    assert "annotations" not in body["metadata"]


@pytest.mark.parametrize(("before", "after"), [(None, "a"), ("a", "b"), ("a", None)])
def test_a_load_balancer_cannot_change_its_class(apiserver, before, after):
    body = create(apiserver, PRIVATE | {"loadBalancerClass": before})
    assert class_conflict(parse.service(body), parsed(PRIVATE | {"loadBalancerClass": after}))
    patch = {"spec": {"loadBalancerClass": after}}
    with pytest.raises(RefusedError, match="may not change once set"):
        patched(apiserver, body, patch)
    with pytest.raises(Refused, match="may not change once set"):
        admitted(body, merged(body, patch))


def test_a_port_that_is_taken_or_out_of_range_names_the_field(apiserver):
    create(apiserver, {"type": "NodePort", "nodePort": 30010})
    for port, words in ((30010, "already allocated"), (2379, "not in the valid range")):
        with pytest.raises(RefusedError, match=words) as raised:
            create(apiserver, {"type": "NodePort", "nodePort": port})
        assert "set service.nodePort to another port" in refusal_remedy(str(raised.value))
