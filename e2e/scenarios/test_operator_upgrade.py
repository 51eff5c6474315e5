"""The operator takes over the clusters of each release, continues work that is under way, and restarts no member."""

import os
from contextlib import ExitStack, contextmanager

import pytest

from deploy.render import NAMESPACE, definitions
from e2e.support.admission import Policy
from e2e.support.adoptions import awaits, finish, follow_advice
from e2e.support.backups import back_up
from e2e.support.clusters import EtcdCluster
from e2e.support.guarantees import quorum_always_runs, wait_for_writes, writing
from e2e.support.invariants import has_exactly
from e2e.support.kube import Kind
from e2e.support.maintenance import MI, compact_all, defragmented, fill, last_round, request_defragmentation
from e2e.support.operator import PREVIOUS_IMAGE
from e2e.support.releases import FORMAT_1, RELEASES, having
from e2e.support.restores import EtcdRestore, destroy_volumes
from e2e.support.rotation import awaits_confirmation, complete_rotation, request_rotation
from e2e.support.service import service
from e2e.support.sources import NAME, Source
from e2e.support.store import Store
from e2e.support.users import EtcdUser
from e2e.support.waiting import eventually
from e2e.support.watch import Watch
from e2e.support.writer import Writer

DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"

WITH_LONG_WORK = [
    each for each in having("interface.json") if "EtcdRestore/v1alpha1" in each.read("interface.json")["schemas"]
]
"""The releases that restore in place, rotate CAs and defragment."""

WITH_ADOPTION = having("stream")
"""The releases that adopt a running etcd and change TLS modes. Both came with the change stream."""

KEYS = [f"order-{number}" for number in range(10)]

WRITE_TIMEOUT = 30.0
"""Seconds. A write must fail because of the upgrade, not because the machine is busy."""


@pytest.fixture(params=RELEASES, ids=str)
def release(request):
    return request.param


@pytest.fixture
def checkout(release, tmp_path):
    """The files of the release."""
    try:
        return release.extract(tmp_path)
    except OSError as error:
        pytest.skip(str(error))


@pytest.fixture
def clusters(kube, namespaces):
    """A cluster that stays as it is, one that grows and one that shrinks. They aren't created yet."""
    with ExitStack() as stack:
        words = ("stable", "growing", "shrinking")
        yield {word: EtcdCluster(kube, stack.enter_context(namespaces.new(word))) for word in words}


@pytest.mark.serial
@pytest.mark.usefixtures("nodes")
def test_the_clusters_of_a_release_continue_after_the_upgrade(operator, release, checkout, clusters):
    stable, growing, shrinking = clusters.values()
    operator.cluster.have_etcd(release.manifest()["spec"]["version"])
    with ExitStack() as upgrade, ExitStack() as removal_held:
        with operator.replaced_by(checkout):
            _create(release, clusters)
            _hold_while_joining(growing, operator.cluster.nodes)
            _hold_while_removing(shrinking, removal_held)
            if os.environ.get("RECORD_RELEASE"):
                release.write("clusters.json", {word: _objects(cluster) for word, cluster in clusters.items()})
            before = {word: _running(cluster) for word, cluster in clusters.items()}
            secrets, leaving = _secrets(stable), shrinking.status()["membership"]["removing"]["member"]
            endpoints = upgrade.enter_context(Watch(stable.kube, stable.namespace, [Kind.SLICE]))
            writers = {word: upgrade.enter_context(_writer(cluster)) for word, cluster in clusters.items()}

            # The old operator must keep working with the new CRDs.
            for definition in definitions():
                stable.kube.apply(definition.read_text(), namespace=NAMESPACE)
            stable.change(recovery={"replaceAfter": "6m"})
            _becomes_stable(stable)
            assert _leading_image(operator) == PREVIOUS_IMAGE
        assert _leading_image(operator) != PREVIOUS_IMAGE

        _apply(release, stable, replicas=3)
        stable.change(recovery={"replaceAfter": "7m"})
        stable.becomes_healthy()
        growing.change(paused=False)
        growing.becomes_healthy()
        assert shrinking.status()["membership"]["removing"]["cause"] == "ScaleDown"
        assert _running(shrinking) == before["shrinking"]
        for writer in writers.values():
            wait_for_writes(writer)
        # A member that leaves etcd may fail the write that it is working on, with or without an upgrade.
        assert writers["shrinking"].failures == ()
        removal_held.close()
        shrinking.becomes_healthy()
        operator.becomes_idle()

    assert writers["stable"].failures == writers["growing"].failures == ()
    for word, cluster in clusters.items():
        with cluster.etcd() as etcd:
            assert etcd.missing(writers[word].acknowledged) == []
    assert all(_ready_endpoints(change.object) for change in endpoints.changes())
    assert (_running(stable), _secrets(stable)) == (before["stable"], secrets)
    assert before["growing"].items() <= _running(growing).items()
    assert _running(shrinking).items() < before["shrinking"].items()
    has_exactly(stable, 3)
    has_exactly(growing, 3)
    assert leaving not in shrinking.members()
    kept = {claim["metadata"]["name"] for claim in shrinking.claims() if "deletionTimestamp" not in claim["metadata"]}
    assert kept == before["shrinking"].keys()
    _has_the_names_of(release, growing)
    _new_pods_have_the_settings_of_the_manifest(shrinking)
    _rotates_the_cas_of_the_release(stable, writers["stable"].acknowledged)


@pytest.mark.serial
@pytest.mark.parametrize("release", WITH_LONG_WORK, ids=str)
def test_restores_a_rotation_and_a_defragmentation_continue_after_the_upgrade(operator, release, checkout, namespaces):
    """The four clusters share one upgrade. Each piece of work is held in its middle until the new operator leads."""
    version = release.manifest()["spec"]["version"]
    operator.cluster.have_etcd(version)
    with ExitStack() as stack:
        restoring, recovering, rotating, defragmenting = clusters = [
            EtcdCluster(operator.kube, stack.enter_context(namespaces.new(word)))
            for word in ("restoring", "recovering", "rotating", "defragmenting")
        ]
        with ExitStack() as work:
            with operator.replaced_by(checkout):
                restoring.apply(version=version, replicas=1, backup={"storeName": "prod"})
                recovering.apply(version=version)
                rotating.apply(version=version)
                defragmenting.apply(version=version, auth={"enabled": True})
                Store(operator.kube, restoring.namespace).start(operator.cluster)
                work.enter_context(_in_a_restore_of_a_backup(restoring.becomes_healthy()))
                work.enter_context(_in_a_restore_from_a_volume(recovering.becomes_healthy()))
                work.enter_context(_in_a_rotation(rotating.becomes_healthy()))
                work.enter_context(_in_a_defragmentation(defragmenting.becomes_healthy()))
                before = [_running_members(cluster) for cluster in clusters]
                assert _leading_image(operator) == PREVIOUS_IMAGE
            _takes_over(operator, clusters)
            assert [_running_members(cluster) for cluster in clusters] == before


@pytest.mark.serial
@pytest.mark.parametrize("release", WITH_ADOPTION, ids=str)
def test_an_adoption_and_a_tls_change_continue_after_the_upgrade(operator, release, checkout, namespaces):
    version = release.manifest()["spec"]["version"]
    operator.cluster.have_etcd(version)
    with namespaces.new("adopting") as first, namespaces.new("encrypting") as second, ExitStack() as work:
        with operator.replaced_by(checkout):
            encrypting = EtcdCluster(operator.kube, second)
            encrypting.apply(version=version, tls={"client": "Disabled", "peer": "Disabled"})
            adopting = work.enter_context(_in_an_adoption(Source(operator.kube, first).start()))
            work.enter_context(_in_a_tls_change(encrypting.becomes_healthy()))
            before = _running(adopting), _running(encrypting)
            assert _leading_image(operator) == PREVIOUS_IMAGE
        _takes_over(operator, [adopting, encrypting])
        assert (_running(adopting), _running(encrypting)) == before


def _takes_over(operator, clusters):
    """Wait until the new operator has reconciled each cluster."""
    assert _leading_image(operator) != PREVIOUS_IMAGE
    for cluster in clusters:
        cluster.change(recovery={"replaceAfter": "7m"})
        eventually(lambda cluster=cluster: _is_reconciled(cluster))


@contextmanager
def _in_an_adoption(source):
    """During the block, etcd has the old members and the operator's. Then the old ones leave. Yield the cluster."""
    with Writer({NAME: source.service()}, interval=0.1) as writer:
        cluster = source.apply(source.manifest())
        follow_advice(cluster, "Consent")
        awaits(cluster, "Finish")
        cluster_id, joined = cluster.status()["clusterID"], _running(cluster)
        yield cluster
        source.move_applications(cluster)
        finish(cluster)
        wait_for_writes(writer)
    assert cluster.status()["clusterID"] == cluster_id
    with cluster.etcd() as etcd:
        assert {each.name for each in etcd.member_list().members} == joined.keys()
        assert etcd.missing(writer.acknowledged) == []


@contextmanager
def _in_a_tls_change(cluster):
    """During the block, only some members have restarted to accept TLS. Then all of them use it."""

    def has_arrived():
        saved = cluster.status()["tls"]
        assert (saved.get("peer"), saved.get("announced")) == ("Mutual", "Mutual")

    members, tls = cluster.identities(), {"client": "Mutual", "peer": "Mutual", "allowPlaintext": True}
    with writing(cluster, service(cluster)):
        with _before_the_last_restart(cluster, lambda: cluster.change(tls=tls)):
            yield
        eventually(has_arrived)
        assert cluster.becomes_healthy().identities() == members
    assert cluster.status()["endpoints"].startswith("https://")
    with cluster.etcd() as etcd:
        assert all(url.startswith("https://") for each in etcd.member_list().members for url in each.peer_urls)


@contextmanager
def _in_a_restore_of_a_backup(cluster):
    """During the block, the backup is on a new volume and the old member still serves. Then the restore completes."""
    _write_keys(cluster)
    path = back_up(cluster, "first", restoreTest=False)["path"]
    old_id, (old_member,) = cluster.status()["clusterID"], cluster.members()
    restore = EtcdRestore(cluster, "go-back").apply(backup={"storeName": "prod", "path": path}, paused=True)
    restore.reports(progress="paused", phase="Preparing")
    yield
    restore.change(paused=False)
    assert restore.completes()["clusterID"] != old_id
    _has_the_keys(cluster)
    assert "deletionTimestamp" not in cluster.claim(old_member)["metadata"]


@contextmanager
def _in_a_restore_from_a_volume(cluster):
    """During the block, the first new member runs and a quota keeps the others out. Then the restore completes."""
    _write_keys(cluster)
    survivor, *lost = cluster.members()
    destroy_volumes(cluster, *lost)
    quota = {"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "claims"}}
    cluster.kube.apply(quota | {"spec": {"hard": {"persistentvolumeclaims": "2"}}}, namespace=cluster.namespace)
    restore = EtcdRestore.proposed(cluster)
    restore.reports("exceeded quota", phase="Starting")
    eventually(lambda: cluster.status()["leader"])
    first = _running_members(cluster)
    yield
    cluster.kube.delete(Kind.QUOTA, cluster.namespace, "claims")
    assert restore.completes()["source"]["claimName"] == survivor
    assert first.items() < _running_members(cluster).items()
    _has_the_keys(cluster)


@contextmanager
def _in_a_rotation(cluster):
    """During the block, only some members have restarted to trust the new CAs. Then the rotation completes."""
    members, old = cluster.identities(), service(cluster)[cluster.name].tls.ca
    with writing(cluster) as written:
        with _before_the_last_restart(cluster, lambda: request_rotation(cluster, "1")) as restarted:
            assert cluster.status()["certificates"]["rotation"]["stage"] == "TrustingBoth"
            yield
        rotation = awaits_confirmation(cluster)
        assert restarted.items() < _running(cluster).items()
    with quorum_always_runs(cluster):
        complete_rotation(cluster, rotation)
        assert cluster.becomes_healthy().identities() == members
    assert old not in service(cluster)[cluster.name].tls.ca
    with cluster.etcd() as etcd:
        assert etcd.missing(written.acknowledged) == []


@contextmanager
def _in_a_defragmentation(cluster):
    """During the block, only some members are defragmented. Then the round finishes. An EtcdUser writes all along."""
    user = EtcdUser(cluster, "app").apply(permissions=[{"prefix": "write-", "access": "ReadWrite"}]).becomes()
    credentials = user.secret()
    fill(cluster, keys=1, writes=20)
    compact_all(cluster)
    with writing(cluster, user.endpoints()):
        with _before_the_last_restart(cluster, lambda: request_defragmentation(cluster)) as restarted:
            begun = last_round(cluster)
            assert "finishedAt" not in begun
            yield
        finished = defragmented(cluster)
    assert finished["startedAt"] == begun["startedAt"]
    assert finished["freedBytes"] > begun["freedBytes"] > 0
    with cluster.etcd() as etcd:
        assert max(status.db_size for status in etcd.statuses().values()) < 10 * MI, "`fill` has written 10 MiB"
    assert restarted.items() < _running(cluster).items()
    assert user.becomes().secret() == credentials


@contextmanager
def _before_the_last_restart(cluster, start):
    """Start work that restarts the leader last, and forbid that during the block. Yield the Pods that are new."""
    kube, namespace, leader, before = cluster.kube, cluster.namespace, cluster.status()["leader"], _running(cluster)
    with Policy(
        kube,
        namespace,
        rule={"operations": ["DELETE"], "resources": ["pods"], "resourceNames": [leader]},
        message="this Pod must stay",
        attempt=lambda: kube.kubectl(f"--namespace={namespace}", "delete", "pod", leader, "--dry-run=server"),
    ):
        start()
        cluster.becomes_blocked("RejectedByKubernetes", "this Pod must stay")
        restarted = dict(_running(cluster).items() - before.items())
        assert restarted
        yield restarted


def _write_keys(cluster):
    """Write KEYS, and wait until every member has them."""
    with cluster.etcd() as etcd:
        for key in KEYS:
            etcd.put(key, key)
        for member in cluster.members():
            assert etcd.get(KEYS[-1], member=member) == KEYS[-1]


def _has_the_keys(cluster):
    with cluster.etcd() as etcd:
        assert etcd.missing(KEYS) == []


def _is_reconciled(cluster):
    found = cluster.object()
    assert found["status"]["observedGeneration"] == found["metadata"]["generation"]


def _running_members(cluster):
    """Return `_running` for the voters, without the Pods of backups and restores."""
    voters = cluster.members()
    return {name: found for name, found in _running(cluster).items() if name in voters}


def _create(release, clusters):
    for word, cluster in clusters.items():
        _apply(release, cluster, replicas=1 if word == "growing" else 3)
    for cluster in clusters.values():
        _becomes_stable(cluster)


def _apply(release, cluster, *, replicas):
    manifest = release.manifest()
    manifest["spec"]["replicas"] = replicas
    classes = (each["metadata"] for each in cluster.kube.list(Kind.STORAGE_CLASS))
    default = next(each["name"] for each in classes if each.get("annotations", {}).get(DEFAULT_CLASS) == "true")
    manifest["spec"]["storage"]["className" if release == FORMAT_1 else "storageClassName"] = default
    cluster.kube.apply(manifest, namespace=cluster.namespace)


def _becomes_stable(cluster, action="Stable"):
    """Wait with fields that all releases have."""

    def check():
        found = cluster.object()
        assert found["status"]["observedGeneration"] == found["metadata"]["generation"]
        assert found["status"]["plan"]["action"] == action, found["status"]["plan"]

    eventually(check)


def _hold_while_joining(cluster, nodes):
    """Scale to three members, and pause while the Pod of a new one waits in the start check of the release."""
    cluster.kube.kubectl("cordon", *nodes)
    cluster.scale(3)

    def has_a_new_pod():
        assert len(cluster.pods()) > 1

    def waits_to_join():
        checks = (each for pod in cluster.pods() for each in pod["status"].get("initContainerStatuses", ()))
        assert any(each["name"] == "start-check" and "running" in each["state"] for each in checks)

    eventually(has_a_new_pod)
    cluster.change(paused=True)
    _becomes_stable(cluster, "Paused")
    cluster.kube.kubectl("uncordon", *nodes)
    eventually(waits_to_join)


def _hold_while_removing(cluster, stack):
    """Scale to one member. Until `stack` is closed, no Pod can leave the Service, so the removal can't proceed."""
    kube, namespace, member = cluster.kube, cluster.namespace, cluster.pods()[0]["metadata"]["name"]
    label = {"metadata": {"labels": {"attempt": "refused"}}}
    policy = Policy(
        kube,
        namespace,
        rule={"operations": ["UPDATE"], "resources": ["pods"]},
        message="Pods can't be changed",
        attempt=lambda: kube.patch(Kind.POD, namespace, member, label, dry_run=True),
    )
    stack.enter_context(policy)
    cluster.scale(1)
    cluster.becomes("Blocked", "True")


def _writer(cluster):
    return Writer(service(cluster), interval=0.1, within=WRITE_TIMEOUT)


def _has_the_names_of(release, cluster):
    """Check that the status and the Pods have what programs of the release look for."""
    status, recorded = cluster.status(), release.read("clusters.json")["stable"]
    then = recorded["EtcdCluster"]["status"]
    assert status.keys() >= then.keys() - {"warnings"}
    assert {each["type"] for each in status["conditions"]} >= {each["type"] for each in then["conditions"]}
    assert ("onDelete" in status) == (release == FORMAT_1)
    for pod in cluster.pods():
        assert pod["metadata"]["labels"].keys() >= recorded["Pod"][0]["metadata"]["labels"].keys()


def _new_pods_have_the_settings_of_the_manifest(cluster):
    """Change a setting of a cluster with one member, and check that its Pod is recreated with all the others."""
    (member,) = cluster.members()
    cluster.change(etcd={"snapshotCount": 5000})

    def check():
        pod = cluster.pod(member)
        wanted = {"--snapshot-count=5000", "--heartbeat-interval=200", "--election-timeout=2000"}
        assert wanted <= set(pod["spec"]["containers"][0]["args"])

    eventually(check)
    assert cluster.becomes_healthy().status()["whenDeleted"] == "Delete"


def _rotates_the_cas_of_the_release(cluster, keys):
    members, old = cluster.identities(), service(cluster)[cluster.name].tls.ca
    request_rotation(cluster, "1")
    complete_rotation(cluster, awaits_confirmation(cluster))
    assert cluster.becomes_healthy().identities() == members
    assert old not in service(cluster)[cluster.name].tls.ca
    with cluster.etcd() as etcd:
        assert etcd.missing(keys) == []


def _running(cluster):
    """Return the UID of each member's Pod, and how often its containers were restarted."""
    return {pod["metadata"]["name"]: (pod["metadata"]["uid"], _restarts(pod["status"])) for pod in cluster.pods()}


def _restarts(status):
    statuses = (*status.get("initContainerStatuses", ()), *status.get("containerStatuses", ()))
    return sum(found["restartCount"] for found in statuses)


def _secrets(cluster):
    """Return the content of each Secret but the operator's own: that of 35b41e2 is issued again, for the user root.

    The minimum revision is left out, because either operator raises it after its first comparison of the hashes.
    """
    return {
        (each["metadata"]["name"], each["metadata"]["uid"], key): value
        for each in cluster.owned(Kind.SECRET)
        for key, value in each["data"].items()
        if each["metadata"]["name"] != f"{cluster.name}-operator" and not key.startswith("minimum-revision")
    }


def _ready_endpoints(endpoint_slice):
    return [each for each in endpoint_slice.get("endpoints") or () if each["conditions"]["ready"]]


def _objects(cluster):
    """Return the EtcdCluster and its objects by kind, without Secrets and managed fields."""
    found = {kind.value.kind: cluster.owned(kind) for kind in (Kind.POD, Kind.CLAIM, Kind.SERVICE, Kind.BUDGET)}
    own = cluster.object()
    for body in (own, *(body for bodies in found.values() for body in bodies)):
        body["metadata"].pop("managedFields", None)
    return {"EtcdCluster": own, **found}


def _leading_image(operator):
    (leading,) = (pod for pod in operator.pods() if pod["metadata"]["name"] == operator.leader())
    return leading["spec"]["containers"][0]["image"]
