"""How steps are applied to Kubernetes, and which preconditions they have."""

from __future__ import annotations

import base64
from dataclasses import replace
from typing import TYPE_CHECKING

import pytest
from cryptography import x509

from etcd_operator import pki
from etcd_operator.act.execute import Executor
from etcd_operator.act.membership import MembershipExecutor
from etcd_operator.kube.errors import AlreadyExists, Conflict, NotFound, Refused
from etcd_operator.plan.model import Create, CreateCA, Delete, KeepCA, Patch, Step
from etcd_operator.resources.ca_change import Start
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import cluster_labels
from tests.builders import (
    IDENTITY,
    MEMBERS,
    NOW,
    Stage,
    a_meta,
    a_secret,
    an_observation,
    having,
    object_json,
    secret_json,
    with_data,
)
from tests.unit.fakes import FakeEtcd, FakeKube
from tests.unit.plan.decide import decide, secret_step

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Meta, Observation

MEMBER = MEMBERS[0]
SERVICE: Json = {"metadata": {"name": "orders", "namespace": "shop"}, "spec": {}}
CREATE_CA = CreateCA(IDENTITY.peer_ca_secret, Start(None, None, ""), cluster_labels(IDENTITY), "first start")


@pytest.fixture
def kube() -> FakeKube:
    return FakeKube()


async def do(kube: FakeKube, step: Step, observed: Observation | None = None) -> None:
    observed = observed or an_observation(Stage.OBJECTS_CREATED)
    await Executor(kube, MembershipExecutor(FakeEtcd(), observed, lambda: 10.0), observed).execute(step)


def secret(kube: FakeKube, name: str) -> dict[str, bytes]:
    """Return the decoded data of a stored Secret."""
    body = kube.objects[Kind.SECRET, "shop", name]
    return {key: base64.b64decode(value) for key, value in body["data"].items()}


async def test_an_object_is_created_as_planned(kube: FakeKube) -> None:
    await do(kube, Create(Kind.SERVICE, "orders", SERVICE, "missing"))
    assert kube.named(Kind.SERVICE) == {"orders"}


async def test_an_existing_object_is_never_adopted(kube: FakeKube) -> None:
    kube.put(Kind.SERVICE, {**SERVICE, "spec": {"of": "another owner"}})
    with pytest.raises(AlreadyExists):
        await do(kube, Create(Kind.SERVICE, "orders", SERVICE, "missing"))
    assert kube.objects[Kind.SERVICE, "shop", "orders"]["spec"] == {"of": "another owner"}


async def test_an_object_is_patched_only_if_it_has_not_changed_since_the_read(kube: FakeKube) -> None:
    stored = kube.put(Kind.SERVICE, object_json(Kind.SERVICE, a_meta("orders")))["metadata"]
    observed = a_meta("orders")
    with pytest.raises(Conflict):
        await do(kube, Patch(Kind.SERVICE, observed, {"metadata": {"labels": {"a": "b"}}}, "test"))
    current = _identity(stored)
    await do(kube, Patch(Kind.SERVICE, current, {"metadata": {"labels": {"a": "b"}}}, "test"))
    assert kube.objects[Kind.SERVICE, "shop", "orders"]["metadata"]["labels"]["a"] == "b"


async def test_a_patch_that_changes_nothing_counts_as_rejected(kube: FakeKube) -> None:
    about = kube.put(Kind.SERVICE, object_json(Kind.SERVICE, a_meta("orders")))["metadata"]
    unchanged = Patch(Kind.SERVICE, _identity(about), {"metadata": {"labels": about["labels"]}}, "a webhook undid it")
    with pytest.raises(Refused, match="the Service is unchanged"):
        await do(kube, unchanged)


def _identity(about: Json) -> Meta:
    return replace(a_meta(about["name"]), uid=about["uid"], resource_version=about["resourceVersion"])


@pytest.mark.parametrize("kind", [Kind.POD, Kind.CLAIM, Kind.SECRET, Kind.SERVICE])
async def test_an_object_is_deleted_only_if_it_has_not_changed_since_the_read(kube: FakeKube, kind: Kind) -> None:
    stored = kube.put(kind, object_json(kind, a_meta(MEMBER)))["metadata"]
    with pytest.raises(Conflict):
        await do(kube, Delete(kind, a_meta(MEMBER), "it had not started yet"))
    assert kube.named(kind) == {MEMBER}
    await do(kube, Delete(kind, _identity(stored), "ended"))
    assert kube.named(kind) == set()


@pytest.mark.parametrize("grace", [None, 0, 1])
async def test_the_grace_period_of_a_step_is_passed_to_kubernetes(kube: FakeKube, *, grace: int | None) -> None:
    stored = kube.put(Kind.POD, object_json(Kind.POD, a_meta(MEMBER)))["metadata"]
    await do(kube, Delete(Kind.POD, _identity(stored), "it has left", grace=grace))
    assert kube.graces == [grace]


async def test_another_object_with_the_same_name_is_not_deleted(kube: FakeKube) -> None:
    body = object_json(Kind.CLAIM, a_meta(MEMBER))
    body["metadata"]["uid"] = "another"
    kube.put(Kind.CLAIM, body)
    with pytest.raises(Conflict):
        await do(kube, Delete(Kind.CLAIM, a_meta(MEMBER), "given up"))
    assert kube.named(Kind.CLAIM) == {MEMBER}


async def test_deleting_a_missing_object_raises_not_found(kube: FakeKube) -> None:
    with pytest.raises(NotFound):
        await do(kube, Delete(Kind.POD, a_meta(MEMBER), "ended"))


async def test_each_ca_gets_a_new_key_and_can_sign(kube: FakeKube) -> None:
    await do(kube, CREATE_CA)
    first = secret(kube, IDENTITY.peer_ca_secret)
    assert first["ca.crt"] == first["tls.crt"]
    assert pki.ca_problem(pki.KeyPair(first["tls.crt"], first["tls.key"]), now=NOW) is None
    kube.objects.clear()
    await do(kube, CREATE_CA)
    assert secret(kube, IDENTITY.peer_ca_secret)["tls.key"] != first["tls.key"]


async def test_an_existing_ca_is_never_overwritten(kube: FakeKube) -> None:
    await do(kube, CREATE_CA)
    existing = secret(kube, IDENTITY.peer_ca_secret)
    with pytest.raises(AlreadyExists):
        await do(kube, CREATE_CA)
    assert secret(kube, IDENTITY.peer_ca_secret) == existing


async def test_the_secret_of_a_ca_has_the_labels_and_the_owner_of_the_cluster(kube: FakeKube) -> None:
    await do(kube, CREATE_CA)
    about = kube.objects[Kind.SECRET, "shop", IDENTITY.peer_ca_secret]["metadata"]
    assert about["labels"] == cluster_labels(IDENTITY)
    assert [owner["uid"] for owner in about["ownerReferences"]] == [IDENTITY.uid]


async def test_the_secret_of_a_member_has_all_planned_keys_and_valid_certificates(kube: FakeKube) -> None:
    observed = an_observation(Stage.OBJECTS_CREATED)
    step = secret_step(decide(observed), MEMBER)
    await do(kube, step, observed)
    data = secret(kube, MEMBER)
    assert data.keys() == {
        *("peer.crt", "peer.key", "peer-ca.crt", "server.crt", "server.key", "client-ca.crt", "initial-cluster"),
    }
    for certificate in step.wanted.certificates:
        bundle = observed.secrets[certificate.ca_secret].data["ca.crt"]
        pair = pki.KeyPair(data[f"{certificate.prefix}.crt"], data[f"{certificate.prefix}.key"])
        names = certificate.names
        assert (
            pki.reissue_reason(
                pair, certificate.profile, common_name=certificate.common_name, names=names, bundle=bundle, now=NOW
            )
            is None
        )


async def test_the_private_key_of_a_ca_is_in_no_other_secret(kube: FakeKube) -> None:
    observed = an_observation(Stage.OBJECTS_CREATED)
    for step in decide(observed).steps:
        await do(kube, step, observed)
    keys = {observed.secrets[name].data["tls.key"] for name in (IDENTITY.peer_ca_secret, IDENTITY.client_ca_secret)}
    for _, _, name in kube.objects:
        assert keys.isdisjoint(secret(kube, name).values())


async def test_valid_certificates_are_kept_when_the_initial_cluster_changes(kube: FakeKube) -> None:
    observed = _stored(kube, an_observation(Stage.BOOTSTRAPPED))
    before = secret(kube, MEMBER)
    await do(kube, secret_step(decide(observed), MEMBER), observed)
    after = secret(kube, MEMBER)
    assert after["initial-cluster"] != before["initial-cluster"]
    assert {key: value for key, value in after.items() if key != "initial-cluster"} == {
        key: value for key, value in before.items() if key != "initial-cluster"
    }


async def test_only_the_invalid_certificate_is_replaced(kube: FakeKube) -> None:
    stable = an_observation(Stage.STABLE)
    observed = _stored(kube, having(stable, with_data(stable.secrets[MEMBER], {"peer.crt": b"garbage"})))
    before = secret(kube, MEMBER)
    await do(kube, secret_step(decide(observed), MEMBER), observed)
    after = secret(kube, MEMBER)
    assert x509.load_pem_x509_certificate(after["peer.crt"])
    assert after["peer.key"] != before["peer.key"]
    assert after["server.crt"] == before["server.crt"]


async def test_a_secret_that_has_changed_since_the_read_is_not_written(kube: FakeKube) -> None:
    observed = _stored(kube, an_observation(Stage.BOOTSTRAPPED))
    step = secret_step(decide(observed), MEMBER)
    kube.put(Kind.SECRET, kube.objects[Kind.SECRET, "shop", MEMBER])
    with pytest.raises(Conflict):
        await do(kube, step, observed)


async def test_keys_that_users_add_to_a_secret_are_kept(kube: FakeKube) -> None:
    bootstrapped = an_observation(Stage.BOOTSTRAPPED)
    observed = _stored(kube, having(bootstrapped, with_data(bootstrapped.secrets[MEMBER], {"note": b"mine"})))
    await do(kube, secret_step(decide(observed), MEMBER), observed)
    assert secret(kube, MEMBER)["note"] == b"mine"


def _stored(kube: FakeKube, observed: Observation) -> Observation:
    """Store the Secrets of `observed` in `kube`, and return `observed` with their new UIDs and resourceVersions."""
    for found in observed.secrets.values():
        about = kube.put(Kind.SECRET, secret_json(found))["metadata"]
        meta = replace(found.meta, uid=about["uid"], resource_version=about["resourceVersion"])
        observed = having(observed, replace(a_secret(found.meta.name, found.data), meta=meta))
    return observed


async def test_a_kept_ca_belongs_to_the_claims_and_can_be_used_again(kube):
    observed, name = an_observation(Stage.STABLE), IDENTITY.kept_ca_secret
    owners = tuple(claim.meta for claim in observed.claims.values())
    await do(kube, KeepCA(name, IDENTITY.client_ca_secret, {}, owners, None, "keep"), observed)
    references = kube.objects[Kind.SECRET, "shop", name]["metadata"]["ownerReferences"]
    assert [(each["kind"], each["uid"]) for each in references] == [
        ("PersistentVolumeClaim", each.uid) for each in owners
    ]
    await do(kube, CreateCA("again", Start(None, None, ""), {}, "restore", copy_of=name), observed)
    assert secret(kube, name) == secret(kube, "again") == observed.secrets[IDENTITY.client_ca_secret].data
