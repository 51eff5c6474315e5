"""The status that the operator writes fits the CRD: no field is dropped, and no old field remains."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.merge_patch import merge_patch
from tests.builders import MEMBERS, Stage, a_pod, an_observation, having, not_responding, with_status, without
from tests.integration.kube.objects import a_cluster, as_seen
from tests.unit.status.write import status_of

if TYPE_CHECKING:
    from e2e.support.apiserver import ApiServer
    from etcd_operator.kube.client import KubeClient
    from etcd_operator.kube.port import Json
    from etcd_operator.observation import Observation

DEFINITION = Path(__file__).parents[3] / "crds" / "etcdcluster.yaml"
STABLE = an_observation(Stage.STABLE)

OBSERVATIONS: dict[str, Observation] = {
    **{stage.name: an_observation(stage) for stage in Stage},
    "one member doesn't respond": not_responding(STABLE, MEMBERS[2]),
    "no member responds": not_responding(STABLE),
    "a claim is missing": without(STABLE, Kind.CLAIM, MEMBERS[1]),
    "a Pod is missing and another one isn't running": having(
        without(STABLE, Kind.POD, MEMBERS[1]), a_pod(MEMBERS[0], running=False)
    ),
}


@pytest.fixture(scope="module", autouse=True)
def definition(apiserver: ApiServer) -> None:
    """Install the CRD."""
    apiserver.install(DEFINITION)


async def written(kube: KubeClient, body: Json, status: Json) -> Json:
    """Write `status` as a reconcile does. Return the cluster as stored."""
    changes = merge_patch(body.get("status", {}), status)
    return await kube.patch(
        Kind.CLUSTER,
        body["metadata"]["namespace"],
        body["metadata"]["name"],
        {"status": changes},
        precondition=as_seen(body),
        status=True,
    )


@pytest.mark.parametrize("observed", OBSERVATIONS.values(), ids=OBSERVATIONS)
async def test_the_status_is_stored_as_written(kube: KubeClient, namespace: str, observed: Observation) -> None:
    body = await kube.create(Kind.CLUSTER, namespace, a_cluster())
    wanted = status_of(observed)
    stored = (await written(kube, body, wanted))["status"]
    assert stored == wanted
    assert merge_patch(stored, status_of(with_status(observed, stored))) == {}


async def test_a_new_status_leaves_no_fields_of_the_old_one(kube: KubeClient, namespace: str) -> None:
    body = await kube.create(Kind.CLUSTER, namespace, a_cluster())
    for observed in (STABLE, not_responding(STABLE), without(STABLE, Kind.CLAIM, MEMBERS[1]), STABLE):
        wanted = status_of(with_status(observed, body.get("status", {})))
        body = await written(kube, body, wanted)
        assert body["status"] == wanted


async def test_the_cluster_id_cannot_be_removed(kube: KubeClient, namespace: str) -> None:
    body = await written(kube, await kube.create(Kind.CLUSTER, namespace, a_cluster()), status_of(STABLE))
    not_bootstrapped = replace(
        STABLE, cluster=replace(STABLE.cluster, record=replace(STABLE.cluster.record, cluster_id=None))
    )
    with pytest.raises(Exception, match="clusterID can't change"):
        await written(kube, body, status_of(not_responding(without(not_bootstrapped, Kind.SECRET), *MEMBERS[:3])))
