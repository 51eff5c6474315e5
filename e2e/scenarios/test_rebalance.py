"""Members that were created on one node spread out again: one on request, and one by `maintenance.rebalance`."""

import secrets

from e2e.support.guarantees import writing
from e2e.support.kube import Kind
from e2e.support.plugin import Plugin
from e2e.support.waiting import eventually


def test_members_on_one_node_spread_out_again(cluster, kube, orders):
    # A label of this scenario's own makes nodes usable, so other scenarios keep all nodes.
    label, plugin = f"example.com/usable-{secrets.token_hex(4)}", Plugin(kube.kubeconfig, orders.namespace)
    first, *others = cluster.nodes
    kube.kubectl("label", "node", first, f"{label}=true")
    try:
        orders.apply(pod={"nodeSelector": {label: "true"}}).becomes_healthy()
        kube.kubectl("label", "node", *others, f"{label}=true")
        crowded = plugin.json("status", "orders")
        assert crowded["nodeLoss"] == {"worst": first, "stops": 3, "healthyAfter": 0, "keepsQuorum": False}
        assert crowded["zoneLoss"]["stops"] == 3

        old = orders.members()
        with writing(orders):
            assert f"Replaced {old[0]}." in plugin.text("replace", "orders", old[0], "--wait")
            assert set(old) - set(orders.members()) == {old[0]}
            orders.change(maintenance={"rebalance": True})
            eventually(lambda: _has_moved_one(orders))
            orders.becomes_healthy()

        spread = plugin.json("status", "orders")
        assert (spread["nodeLoss"]["keepsQuorum"], spread["zoneLoss"]["keepsQuorum"]) == (True, True)
        assert len(set(old) & set(orders.members())) == 1
        eventually(lambda: _has_no_other_claims(orders))
    finally:
        kube.kubectl("label", "node", *cluster.nodes, f"{label}-")


def _has_moved_one(orders):
    move = orders.status()["maintenance"]["rebalance"]
    assert "finishedAt" in move
    assert "failure" not in move, move


def _has_no_other_claims(orders):
    assert {claim["metadata"]["name"] for claim in orders.owned(Kind.CLAIM)} == set(orders.members())
