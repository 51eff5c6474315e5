"""Which objects `recover` takes over, and when it refuses. e2e/scenarios/test_recover.py runs the command."""

import pytest

from etcd_operator.api.network import PolicySettings
from etcd_operator.resources.names import Identity
from etcd_operator.resources.ownership import CLUSTER, CLUSTER_UID, DATA_STATE, USER
from etcd_operator.resources.policies import network_policies
from kubectl_etcd.cluster import orphans
from kubectl_etcd.commands.recover import _listed
from kubectl_etcd.errors import PluginError
from tests.unit.fakes import apply_merge_patch
from tests.unit.plugin.recorded import UID, FakeKube, objects

RESOURCES = {"services": "Service", orphans.CLAIMS: "PersistentVolumeClaim"}


def restored():
    """Return the cluster with a new UID, and its objects without owners."""
    found = objects()
    resources = {resource: found[kind] for resource, kind in RESOURCES.items()}
    resources["secrets"] = [{"metadata": {"name": "orders-client", "labels": {CLUSTER: "orders", CLUSTER_UID: UID}}}]
    resources["networkpolicies"] = list(
        network_policies(Identity("orders", "shop", UID), PolicySettings(), "ops").values()
    )
    for each in (each for of_kind in resources.values() for each in of_kind):
        each["metadata"].pop("ownerReferences", None)
    found["EtcdCluster"]["metadata"]["uid"] = "new"
    return found["EtcdCluster"], resources


def test_no_selector_keeps_the_old_uid():
    cluster, resources = restored()
    changes = list(orphans.wider_selectors(orphans.read(FakeKube(**resources), cluster)))
    assert len(changes) == len(resources["services"]) + len(resources["networkpolicies"])
    assert all(UID not in str(apply_merge_patch(each.target, each.patch)["spec"]) for each in changes)


def test_claims_get_no_owner_and_those_of_other_clusters_stay_as_they_are():
    cluster, resources = restored()
    *own, earlier = resources[orphans.CLAIMS]
    earlier["metadata"]["labels"][CLUSTER_UID] = "an even earlier one"
    changes = orphans.new_owners(orphans.read(FakeKube(**resources), cluster), [])
    relabel = {"metadata": {"labels": {CLUSTER_UID: "new"}}}
    assert [each[1:] for each in changes if each.resource == orphans.CLAIMS] == [(each, relabel) for each in own]


def test_the_secret_of_a_user_goes_to_its_etcd_user():
    cluster, resources = restored()
    secret = {"metadata": {"name": "cart-etcd-user", "labels": {CLUSTER: "orders", USER: "cart"}}}
    resources["secrets"].append(secret)
    changes = orphans.new_owners(
        orphans.read(FakeKube(**resources), cluster), [{"metadata": {"name": "cart", "uid": "u"}}]
    )
    ((owner,),) = (each.patch["metadata"]["ownerReferences"] for each in changes if each.target is secret)
    assert (owner["kind"], owner["uid"]) == ("EtcdUser", "u")


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"labels": {CLUSTER_UID: "third"}}, "several earlier clusters"),
        ({"ownerReferences": [{"uid": UID}]}, "Kubernetes is about to delete it"),
    ],
)
def test_objects_that_may_be_of_another_cluster_are_not_taken(change, message):
    cluster, resources = restored()
    resources["secrets"][0]["metadata"] |= change
    with pytest.raises(PluginError, match=message):
        orphans.read(FakeKube(**resources), cluster)


@pytest.mark.parametrize("state", ["", "Outdated", "Damaged", "Disputed", "MayBeNewer", "Superseded"])
def test_a_listed_member_that_has_only_a_claim_is_recorded_unless_its_data_must_stay_out(state):
    cluster, resources = restored()
    about = resources[orphans.CLAIMS][0]["metadata"]
    about["annotations"] = {DATA_STATE: state}
    member = {"ID": 1, "name": about["name"], "peerURLs": [f"https://{about['name']}.shop.svc:2380"]}
    answer = {"header": {"cluster_id": 1}, "members": [member]}
    found = _listed(answer, orphans.read(FakeKube(**resources), cluster), "3.6.18")
    assert (found.voters, found.others) == ([about["name"]] if state in {"", "Outdated"} else [], [])
    assert [*found.voters, *found.former] == [about["name"]]
