"""The Job of an EtcdRevert."""

from dataclasses import replace

from etcd_operator.api.backup import StoreSpec
from etcd_operator.api.revert import RevertSpec
from etcd_operator.api.times import timestamp
from etcd_operator.record import Rollback
from etcd_operator.resources.client_pod import BACKUP_OF
from etcd_operator.resources.revert_job import revert_job
from tests.builders import CLUSTER_ID, NOW, START_CHECK, Stage, a_meta, an_observation, with_record

STABLE = an_observation(Stage.STABLE)
SPEC = RevertSpec("orders", CLUSTER_ID, prefix="/config/$(HOME)", target=7, until=8, confirmed=True)


def job(spec=SPEC, observed=STABLE, store=None):
    return revert_job(a_meta("config"), spec, observed.cluster, store, START_CHECK, attempt=1)


def arguments(**changes):
    return set(job(**changes)["spec"]["template"]["spec"]["containers"][0]["args"])


def test_only_a_confirmed_revert_writes():
    assert {"--confirm", "--prefix=/config/$$(HOME)", f"--cluster-id={CLUSTER_ID:x}"} <= arguments()
    assert "--confirm" not in arguments(spec=replace(SPEC, confirmed=False))


def test_the_pod_is_admitted_like_a_backup_but_the_job_holds_up_no_backup():
    assert BACKUP_OF in job()["spec"]["template"]["metadata"]["labels"]
    assert BACKUP_OF not in job()["metadata"]["labels"]


def test_after_a_rollback_only_newer_backups_count():
    observed = with_record(STABLE, rollback=Rollback(9, "orders-bbbbb", 5, NOW, accepted_at=NOW))
    store = StoreSpec.parse({"s3": {"bucket": "backups"}})
    assert f"--not-before={timestamp(NOW)}" in arguments(observed=observed, store=store)


def test_the_agent_knows_which_backups_are_the_clusters_own():
    (container,) = job()["spec"]["template"]["spec"]["containers"]
    assert {"name": "ETCD_BACKUP_UID", "value": STABLE.cluster.meta.uid} in container["env"]
