"""`recover` believes no copied object, uses or refuses the source that it is given, and forgets no emergency."""

import base64
from copy import deepcopy

import pytest

from etcd_operator.record import read_record
from etcd_operator.resources.names import BOOTSTRAP_DISABLED
from etcd_operator.resources.ownership import CLUSTER_ID as ID_LABEL
from etcd_operator.resources.ownership import CLUSTER_UID, DATA_REVISION, DATA_STATE, MEMBER, UNREAD
from etcd_operator.resources.secret import INITIAL_CLUSTER
from kubectl_etcd.cluster import orphans
from kubectl_etcd.commands.recover_plan import ChoiceNeededError, Members, decide, examine
from kubectl_etcd.commands.restore_sources import Wanted
from tests.unit.fakes import apply_merge_patch
from tests.unit.plugin.recorded import (
    CLUSTER_ID,
    FIRST,
    LEADER,
    NOW,
    SECOND,
    UID,
    FakeKube,
    a_backup,
    objects,
    with_stream,
)

VOTERS = [LEADER, FIRST, SECOND]
QUORUM = Members(CLUSTER_ID, VOTERS, [], "3.6.18", serve=True, others=[], revisions=dict.fromkeys(VOTERS, 50))
SEEN = {"clusterID": CLUSTER_ID, "revision": 50, "member": LEADER, "at": "2026-12-26T11:00:00Z"}


class Namespace:
    """The objects after the status was lost. With `imported`, a tool has created them since they were `seen`."""

    def __init__(self, *, uid="new", imported=True, seen=SEEN, stream=False):
        found = objects()
        self.cluster = with_stream(found["EtcdCluster"]) if stream else found["EtcdCluster"]
        self.cluster["metadata"]["uid"], self.cluster["status"] = uid, {"recovery": {"lastSeen": seen}}
        self.claims = {each["metadata"]["name"]: each for each in found["PersistentVolumeClaim"]}
        for each in self.claims.values():
            each["metadata"] |= {
                "creationTimestamp": f"2026-12-26T{11 if imported else 10}:30:00Z",
                "ownerReferences": [],
            }
        data = {INITIAL_CLUSTER: base64.b64encode(BOOTSTRAP_DISABLED.encode()).decode()}
        self.secrets = [{"metadata": deepcopy(each["metadata"]), "data": data} for each in self.claims.values()]
        self.pods = []

    def with_claim(self, name, **labels):
        """Add a claim that the Secrets don't know."""
        self.claims[name] = deepcopy(self.claims[FIRST])
        self.claims[name]["metadata"]["name"] = name
        self.claims[name]["metadata"]["labels"] |= {MEMBER: name} | labels
        return self

    def marked(self, state, *names):
        """Give claims a state."""
        for name in names:
            self.claims[name]["metadata"]["annotations"] = {DATA_STATE: state, DATA_REVISION: "40"}
        return self

    def recover(self, source=None, quorum=QUORUM, backups=()):
        """Return the decision."""
        kube = FakeKube(secrets=self.secrets, pods=self.pods, persistentvolumeclaims=list(self.claims.values()))
        return decide(examine(orphans.read(kube, self.cluster), quorum, list(backups), NOW), Wanted(source), [])


def record_of(recovery):
    return read_record(apply_merge_patch({}, recovery.stages[1][-1].patch)["status"])


@pytest.mark.parametrize(
    ("namespace", "certainty"),
    [
        pytest.param(Namespace(uid=UID, imported=False), "None", id="a lost status"),
        pytest.param(Namespace(imported=False, stream=True), "None", id="orphans"),
        pytest.param(Namespace(uid=UID), "Unknown", id="copied claims under the same UID"),
        pytest.param(Namespace(), "Unknown", id="an export"),
        pytest.param(Namespace(imported=False, seen=None), "Unknown", id="another Kubernetes"),
        pytest.param(Namespace(seen=SEEN | {"revision": 60}), "Known", id="an older export"),
    ],
)
def test_members_that_are_the_best_copy_keep_running_with_their_true_loss(namespace, certainty):
    recovery = namespace.recover()
    assert (recovery.source, recovery.loss.certainty, record_of(recovery).copied) == (None, certainty, False)
    assert bool(record_of(recovery).accepted_rollback) is (certainty == "Known")


@pytest.mark.parametrize(
    ("namespace", "backups"),
    [
        pytest.param(Namespace(stream=True), [], id="a stream"),
        pytest.param(Namespace().with_claim("later"), [], id="another claim"),
        pytest.param(Namespace(imported=False), [a_backup("later", "11:00", 60)], id="a newer backup"),
        pytest.param(Namespace(seen=SEEN | {"clusterID": "b"}), [], id="a later restore"),
    ],
)
def test_a_copied_quorum_is_not_preferred_to_what_may_be_newer(namespace, backups):
    with pytest.raises(ChoiceNeededError):
        namespace.recover(backups=backups)
    assert namespace.recover("members", backups=backups).loss.certainty != "None"


@pytest.mark.parametrize("quorum", [QUORUM, None])
def test_the_stream_of_the_earlier_uid_is_restored_on_request(quorum):
    recovery = Namespace(stream=True).recover("stream", quorum)
    assert recovery.source.spec["backup"]["target"]["path"].endswith(f"/orders/{UID}")
    assert record_of(recovery).copied


def test_pods_that_the_operator_recreated_during_an_outage_are_no_sign_of_copies():
    namespace = Namespace(imported=False)
    namespace.pods = objects()["Pod"]
    for pod in namespace.pods:
        pod["metadata"] |= {"creationTimestamp": "2026-12-26T11:30:00Z", "ownerReferences": []}
    assert namespace.recover().loss.certainty == "None"


def test_the_stream_is_refused_if_the_members_have_everything():
    with pytest.raises(ChoiceNeededError, match="the members have every write"):
        Namespace(imported=False, stream=True).recover("stream")


def test_without_a_quorum_all_claims_and_the_store_are_compared():
    recovery = Namespace(stream=True).with_claim("later").recover(quorum=None)
    assert ("orNewer" in recovery.source.spec["volumes"], "later" in record_of(recovery).voters) == (True, True)


def test_a_claim_that_the_user_passes_over_is_marked():
    mark, _ = Namespace().with_claim("later").recover("members").stages[1]
    assert (mark.target["metadata"]["name"], UNREAD in mark.patch["metadata"]["annotations"]) == ("later", True)


def test_an_export_from_before_a_restore_does_not_undo_that_restore():
    recovery = Namespace(seen=SEEN | {"clusterID": "b"}).with_claim("later", **{ID_LABEL: "b"}).recover(quorum=None)
    assert (recovery.source.spec["volumes"], record_of(recovery).named) == ({"clusterID": "b"}, {"later", *VOTERS})
    with pytest.raises(ChoiceNeededError):
        Namespace(seen=None).with_claim("later", **{ID_LABEL: "b"}).recover(quorum=None)


def test_a_rollback_survives_a_lost_status():
    namespace = Namespace(uid=UID, seen=None).marked("Outdated", FIRST, SECOND).marked("MayBeNewer", LEADER)
    rollback = record_of(recovery := namespace.recover()).rolled_back
    assert (rollback.behind, rollback.held, recovery.loss.certainty) == ((FIRST, SECOND), (LEADER,), "Known")


def test_an_accepted_rollback_a_doubt_and_a_restore_survive_a_lost_status():
    namespace = Namespace(uid=UID, imported=False, seen=SEEN | {"afterRollback": SEEN["at"]}).marked(
        "Unverified", FIRST
    )
    record = record_of(namespace.with_claim("old", **{ID_LABEL: "a", CLUSTER_UID: f"{UID}.a"}).recover())
    assert (record.accepted_rollback, record.maintenance.hashes.unchecked) == (SEEN["at"], (FIRST,))
    assert [each.cluster_id for each in record.former_clusters] == [0xA]


def test_copies_stay_copies_if_the_status_is_lost_again():
    again = Namespace(uid=UID, seen=None)
    for mark in Namespace(seen=None).recover("volumes").stages[1][:-1]:
        again.claims[mark.target["metadata"]["name"]] = apply_merge_patch(mark.target, mark.patch)
    assert again.recover().loss.certainty == "Unknown"


def test_the_store_is_read_where_the_newest_backup_is_whatever_an_exported_status_says():
    namespace = Namespace(stream=True)
    namespace.cluster["status"] |= {"clusterID": CLUSTER_ID, "backup": {"continuous": {"last": {"epoch": CLUSTER_ID}}}}
    for backups, uid in (([], UID), ([a_backup("later", "11:00", 90, clusterUID="later")], "later")):
        assert namespace.recover("newest", backups=backups).source.spec["volumes"]["orNewer"]["path"].endswith(uid)


def test_a_superseded_volume_that_etcd_still_lists_shows_an_accepted_rollback():
    namespace = Namespace(uid=UID, imported=False).with_claim("old").marked("Superseded", "old")
    record = record_of(namespace.recover(quorum=QUORUM._replace(former=("old",))))
    assert record.accepted_rollback
    assert "old" not in record.named
