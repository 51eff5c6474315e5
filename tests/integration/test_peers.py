"""The start check with real etcd, rendered Pods and mutual TLS: everything that docs/adr/0006-joining.md relies on."""

from __future__ import annotations

import shutil
import signal
from typing import TYPE_CHECKING

import pytest
from docker.errors import APIError

from e2e.cluster.waiting import until
from etcd_operator.resources import names
from etcd_operator.resources.pod import FirstStart, InitialClusterState, Restart, member_pod
from etcd_operator.startcheck.check import ExitCode
from tests.integration import rendered
from tests.integration.etcd_servers import add_member, promote_member, remove_member
from tests.integration.rendered import MEMBERS, NEW, WITHIN, Cluster, agreed_list, others, read, write
from tests.unit.resources.build import IDENTITY, START_CHECK

if TYPE_CHECKING:
    from etcd_operator.etcd.grpc_client import GrpcEtcdClient
    from tests.integration.kubelet import Running

version, kubelet, cluster, client = rendered.version, rendered.kubelet, rendered.cluster, rendered.client

JOINING = "orders-fffff"
ABSENT = "waiting to be listed as a member"
UNCONFIRMED = "listed as not started; waiting for a quorum to confirm it"


def begin(cluster: Cluster, member: str, start: FirstStart, *, millicores: int = 0) -> Running:
    """Create the member's Pod and start its start check."""
    running = cluster.kubelet.create(member_pod(IDENTITY, cluster.spec, member, start=start, start_check=START_CHECK))
    running.begin_start_check(millicores=millicores)
    return running


def waits_in_start_check(running: Running, words: str) -> None:
    """Wait until the start check logs `words`, and check that it is still running."""
    said = [f"{running.name}: {words}"]
    until(
        lambda: running.start_check_log()[-1:] == said or not running.start_check_running,
        f"{running.name} logs {words}",
        seconds=WITHIN,
    )
    assert running.start_check_running, running.start_check_log()


async def test_a_joining_member_starts_once_etcd_lists_it_and_waits_once_it_is_removed(
    cluster: Cluster, client: GrpcEtcdClient
) -> None:
    members = [begin(cluster, member, FirstStart(InitialClusterState.NEW, peers=others(member))) for member in MEMBERS]
    for member in members:
        assert member.await_start_check() is ExitCode.PASSED
        member.run_etcd()
    rendered.await_cluster_version(members)
    at = cluster.endpoint(members[0])
    cluster_id = (await agreed_list(client, at)).cluster_id
    await write(client, at)

    cluster.enable_bootstrap([JOINING], joining=[JOINING])
    joining = FirstStart(InitialClusterState.EXISTING, peers=MEMBERS, cluster_id=cluster_id)
    joining_member = begin(cluster, JOINING, joining)
    waits_in_start_check(joining_member, ABSENT)

    url = names.peer_url(IDENTITY, JOINING, cluster.spec.tls)
    learner = await add_member(client, at, url, learner=True)
    assert joining_member.await_start_check() is ExitCode.PASSED
    joining_member.run_etcd()
    promoted = await promote_member(client, at, learner.id)
    assert [member.is_learner for member in promoted.members if member.id == learner.id] == [False]
    joining_member.await_probe("/readyz")
    assert await read(client, cluster.endpoint(joining_member)) == b"value"

    joining_member.stop()
    joining_member.empty_the_volume()
    assert joining_member.run_start_check() is ExitCode.DATA_LOST
    await remove_member(client, at, learner.id)
    joining_member.begin_start_check()
    waits_in_start_check(joining_member, ABSENT)
    assert joining_member.end_start_check() == 128 + signal.SIGTERM


def test_an_emptied_member_does_not_start_even_if_bootstrap_is_enabled_for_it(cluster: Cluster) -> None:
    member = cluster.bootstrap()[0]
    cluster.enable_bootstrap(MEMBERS)
    member.stop()
    member.empty_the_volume()
    for state in InitialClusterState:
        emptied = cluster.start(member.name, FirstStart(state, peers=others(member.name)))
        assert emptied.verdict is ExitCode.DATA_LOST
        assert emptied.message is not None
        assert "etcd lists it as started" in emptied.message.message
        assert not list(emptied.volume.iterdir())
    # With so little CPU, the start check needs more than a second before it sends its first request.
    slow = begin(cluster, member.name, FirstStart(InitialClusterState.NEW, peers=others(member.name)), millicores=25)
    assert slow.await_start_check() is ExitCode.DATA_LOST


def test_a_member_without_a_quorum_cannot_let_an_emptied_member_start(cluster: Cluster) -> None:
    emptied, one, two = cluster.bootstrap()
    cluster.enable_bootstrap(MEMBERS)
    for member in (emptied, one, two):
        member.remove()
    emptied.empty_the_volume()
    one.run_etcd()
    one.await_probe("/livez")
    joining = begin(cluster, emptied.name, FirstStart(InitialClusterState.EXISTING, peers=others(emptied.name)))
    until(lambda: bool(joining.start_check_log()), "the start check has an answer", seconds=WITHIN)
    # After a restart, 3.5 and 3.7 list every member as not started until they reach a quorum.
    two.run_etcd()
    assert joining.await_start_check() is ExitCode.DATA_LOST


def test_a_member_does_not_start_on_the_volume_of_another_member(cluster: Cluster) -> None:
    owner = cluster.start(MEMBERS[0], NEW)
    owner.await_probe("/livez")
    owner.stop()
    inspected = member_pod(
        IDENTITY, cluster.spec, MEMBERS[1], start=Restart(check_volume=True), start_check=START_CHECK
    )
    other = cluster.kubelet.create(inspected)
    shutil.copytree(owner.volume, other.volume, symlinks=True, dirs_exist_ok=True)
    assert other.run_start_check() is ExitCode.DATA_LOST
    assert other.message is not None
    assert other.message.message == f"the volume of {other.name} holds the data of {owner.name}"
    with pytest.raises(APIError, match="no such file or directory"):
        cluster.start(other.name, Restart())
    assert owner.run_start_check() is ExitCode.PASSED


async def test_the_start_check_waits_until_a_quorum_confirms_that_a_member_never_started(
    cluster: Cluster, client: GrpcEtcdClient
) -> None:
    first, second = (cluster.start(member, NEW) for member in MEMBERS[:2])
    for member in (first, second):
        member.await_probe("/readyz")
    await agreed_list(client, cluster.endpoint(first))  # until then, it may list no member as started
    second.stop()
    late = begin(cluster, MEMBERS[2], FirstStart(InitialClusterState.NEW, peers=others(MEMBERS[2])))
    waits_in_start_check(late, UNCONFIRMED)
    second.run_etcd()
    assert late.await_start_check() is ExitCode.PASSED
    late.run_etcd()
    late.await_probe("/readyz")
