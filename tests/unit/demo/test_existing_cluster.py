"""The demo destroys volumes of its EtcdCluster, so it must not take over one of a user."""

from unittest.mock import Mock

import pytest

from e2e.demo import __main__ as main
from e2e.demo.cluster import DemoError


def test_the_demo_changes_nothing_if_the_users_kubernetes_has_an_etcd_cluster_with_its_name(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    kube, operator = Mock(spec=["find"]), Mock(spec=[])  # any other call fails
    monkeypatch.setenv("OPERATOR_IMAGE", "")
    monkeypatch.setattr(main, "current", Mock())
    monkeypatch.setattr(main, "Kube", lambda _: kube)
    monkeypatch.setattr(main, "Operator", operator)
    with pytest.raises(DemoError, match="shop/orders exists"):
        main.demo(image="operator", namespace="shop")
