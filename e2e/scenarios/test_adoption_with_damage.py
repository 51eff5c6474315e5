"""A new member finds different data during an adoption, and a user follows docs/runbooks/Crashing.md."""

import json

import pytest

from e2e.support.adoptions import awaits, follow_advice, stop_old_members
from e2e.support.invariants import all_members_have_the_same_data
from e2e.support.kube import Kind
from e2e.support.maintenance import damage_a_value
from e2e.support.sources import NAME, Source


def _members(source):
    return {each.get("name"): each for each in json.loads(source.ctl("member", "list", "--write-out=json"))["members"]}


def _old_hashes(source):
    revision = json.loads(source.ctl("get", "any", "--write-out=json"))["header"]["revision"]
    urls = ",".join(each["clientURLs"][0] for name, each in _members(source).items() if name.startswith(NAME))
    found = source.ctl("endpoint", "hashkv", f"--rev={revision}", f"--endpoints={urls}", "--write-out=json")
    return {each["HashKV"]["hash"] for each in json.loads(found)}


@pytest.mark.parametrize("phase", ["Holding", "Draining"])
def test_the_right_data_remains_and_the_damaged_claim_is_kept(cluster, kube, namespace, phase):
    source = Source(kube, namespace).start()
    shop = source.apply(source.manifest())
    follow_advice(shop, "Consent")
    awaits(shop, "Finish")
    if phase == "Draining":
        follow_advice(shop, "Finish")
        awaits(shop, "StopMember")
    damaged = shop.members()[0]
    value = damage_a_value(cluster, shop, damaged, is_compared=False)
    kube.delete(Kind.POD, namespace, damaged)
    shop.becomes_blocked("Crashing", "etcdctl endpoint hashkv")
    assert len(_old_hashes(source)) == 1

    if phase == "Holding":
        shop.change(bootstrap={"adopt": {"stage": "Cancel"}})
        awaits(shop, "Delete")
        assert len(_members(source)) == source.replicas
        assert source.ctl("get", value[::-1], "--print-value-only").strip() == value
    else:
        source.ctl("member", "remove", f"{_members(source)[damaged]['ID']:x}")
        stop_old_members(shop)
        all_members_have_the_same_data(shop.becomes_healthy())
        with shop.etcd() as etcd:
            assert etcd.get(value[::-1]) == value
    assert "deletionTimestamp" not in shop.claim(damaged)["metadata"]
