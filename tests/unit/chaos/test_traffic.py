"""The addresses that the application uses."""

from base64 import b64encode
from dataclasses import dataclass
from typing import cast

from e2e.chaos.traffic import voters
from e2e.support.kube import Json, Kind, Kube
from etcd_operator.resources.ownership import MEMBER, SERVING, TRUE


@dataclass
class Pods:
    """A Kubernetes with some Pods and one Secret."""

    pods: list[Json]

    def list(self, kind: Kind, _: str, *, labels: str) -> list[Json]:
        """Return the Pods that have the selected role. All of them are members of the cluster."""
        assert kind is Kind.POD
        wanted = dict(each.split("=") for each in labels.split(",") if each.startswith(f"{SERVING}="))
        return [pod for pod in self.pods if wanted.items() <= pod["metadata"]["labels"].items()]

    def get(self, kind: Kind, _: str, name: str) -> Json:
        """Return the Secret for applications."""
        assert (kind, name) == (Kind.SECRET, "orders-client")
        return {"data": {"endpoints": b64encode(b"http://orders.shop.svc:2379").decode()}}


def pod(name: str, *, role: str = TRUE, ready: str = "True", address: str = "10.0.0.1") -> Json:
    status: Json = {"conditions": [{"type": "Ready", "status": ready}]}
    return {
        "metadata": {"labels": {MEMBER: name, SERVING: role}},
        "status": {**status, "podIP": address} if address else status,
    }


def test_the_application_uses_selected_and_ready_pods_that_have_an_address() -> None:
    pods = [
        pod("a"),
        pod("b", ready="False"),
        pod("c", role="learner"),
        pod("d", address=""),
        pod("e", address="10.0.0.5"),
    ]
    found = voters(cast("Kube", Pods(pods)), "shop", "orders")
    assert [(each.member, each.address, each.tls) for each in found] == [
        ("a", "10.0.0.1:2379", None), ("e", "10.0.0.5:2379", None),
    ]  # fmt: skip
