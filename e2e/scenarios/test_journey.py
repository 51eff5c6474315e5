"""One cluster goes through all main operations while an application writes. No acknowledged write is lost."""

from contextlib import contextmanager
from dataclasses import dataclass, field

import pyrage

from e2e.support.backups import back_up
from e2e.support.clusters import VERSION, EtcdCluster
from e2e.support.etcd import Etcd
from e2e.support.guarantees import writing
from e2e.support.invariants import all_members_have_the_same_data, has_exactly
from e2e.support.kube import Kind
from e2e.support.restores import EtcdRestore, destroy_volumes
from e2e.support.service import service
from e2e.support.store import Store, secret
from e2e.support.waiting import eventually
from etcd_operator.resources.restore_pod import IDENTITY_KEY

NEXT_VERSION = "3.7.5"

SPEC = {
    "backup": {"storeName": "prod"},
    "bootstrap": {"restore": {"storeName": "prod", "identitySecretName": "backup-key", "ifMissing": "StartEmpty"}},
}
"""The same manifest creates the cluster and restores it."""


@dataclass
class Journey:
    """The cluster, and what the steps so far have done to it."""

    orders: EtcdCluster
    keys: list[str] = field(default_factory=list)
    """The acknowledged writes that the cluster must have."""
    backup: dict = field(default_factory=dict)
    """The status of the newest EtcdBackup."""
    saved_keys: list[str] = field(default_factory=list)
    """The writes that were acknowledged before that backup began."""
    last_revision: int = 0
    """The last revision that a client saw before the cluster was lost."""

    @contextmanager
    def writing(self):
        """Write during the block. Afterwards, all members must have the writes of this and all earlier steps."""
        with writing(self.orders) as written:
            yield
        self.keys += written.acknowledged
        with self.orders.etcd() as etcd:
            assert etcd.missing(self.keys) == []
        all_members_have_the_same_data(self.orders)


def create(journey):
    journey.orders.apply(version=VERSION, **SPEC).becomes_healthy()
    with journey.writing():
        has_exactly(journey.orders, 3)


def scale_to_5_and_back(journey):
    for replicas in (5, 3):
        with journey.writing():
            journey.orders.scale(replicas)
            journey.orders.becomes_healthy()
            has_exactly(journey.orders, replicas)


def lose_the_volume_of_the_leader(journey):
    orders = journey.orders
    before = orders.identities()
    with orders.etcd() as etcd:
        victim = etcd.leader()

    def replaced():
        assert victim not in orders.members(), orders.status()["plan"]
        orders.becomes_healthy(within=0)

    with journey.writing():
        for kind in (Kind.CLAIM, Kind.POD):
            orders.kube.delete(kind, orders.namespace, victim)
        eventually(replaced)
        has_exactly(orders, 3)
    del before[victim]
    assert before.items() < orders.identities().items()


def upgrade(journey):
    orders = journey.orders
    before = orders.identities()
    with journey.writing():
        orders.change(version=NEXT_VERSION)
        eventually(lambda: orders.runs(NEXT_VERSION))
    assert orders.identities() == before


def take_a_backup(journey):
    journey.saved_keys = list(journey.keys)
    with journey.writing():
        journey.backup = back_up(journey.orders, "journey")
    assert journey.backup["restoreTest"]["result"] == "Passed", journey.backup


def lose_everything(journey):
    orders = journey.orders
    with orders.etcd() as etcd:
        journey.last_revision = etcd.put("after the backup", "lost")
    orders.delete()
    orders.becomes_gone()

    def no_volume_is_left():
        assert orders.claims() == []

    eventually(no_volume_is_left)


def restore(journey):
    orders = journey.orders
    orders.apply(version=NEXT_VERSION, **SPEC).becomes_healthy()
    assert orders.status()["restore"]["path"] == journey.backup["path"]
    with orders.etcd() as etcd:
        assert etcd.get("after the backup") is None
        assert etcd.put("after the restore", "kept") > journey.last_revision
    journey.keys = list(journey.saved_keys)
    with journey.writing():
        has_exactly(orders, 3)


def lose_two_volumes_and_restore_from_the_third(journey):
    orders = journey.orders
    application = service(orders)
    survivor, *lost = orders.members()
    with Etcd(application) as etcd:
        etcd.put("last write", "kept")
    with orders.etcd() as etcd:
        # Only a majority must have an acknowledged write, and that could be the two others.
        assert etcd.get("last write", member=survivor) == "kept"
    destroy_volumes(orders, *lost)
    assert EtcdRestore.proposed(orders).completes()["source"]["claimName"] == survivor
    with Etcd(application) as etcd:
        assert eventually(lambda: etcd.get("last write")) == "kept"
        assert etcd.missing(journey.keys) == []
    all_members_have_the_same_data(orders)


STEPS = (
    create,
    scale_to_5_and_back,
    lose_the_volume_of_the_leader,
    upgrade,
    take_a_backup,
    lose_everything,
    restore,
    lose_two_volumes_and_restore_from_the_third,
)


def test_a_cluster_keeps_its_data_from_its_creation_to_its_restore(cluster, orders):
    cluster.have_etcd(VERSION, NEXT_VERSION)
    identity = pyrage.x25519.Identity.generate()
    Store(orders.kube, orders.namespace).start(cluster, encryption={"recipients": [str(identity.to_public())]})
    orders.kube.apply(secret("backup-key", {IDENTITY_KEY: str(identity)}), namespace=orders.namespace)
    journey = Journey(orders)
    for step in STEPS:
        step(journey)
