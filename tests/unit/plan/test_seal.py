"""A seal publishes a revision only with proof, and from then on only a user can end it."""

from dataclasses import replace
from datetime import timedelta

import pytest

from etcd_operator.agent_api.reports import FoundBackup, RestoreReports
from etcd_operator.agent_api.stream import Need, NeedReason
from etcd_operator.api.backup import BackupPhase
from etcd_operator.api.seal import SealPhase, SealRequest
from etcd_operator.etcd.alarms import seal_member
from etcd_operator.plan.unsaved import repair
from etcd_operator.record.seal import Seal, read_mark, seal_mark
from etcd_operator.resources.ownership import SEAL, UNDO_SEAL
from tests.builders import CLUSTER_ID, IDENTITY, NOW, START_CHECK, a_backup, having, reporting, with_record, with_status
from tests.unit.plan.decide import ENTROPY, block_reasons, created_body, decide, steps_of, with_state
from tests.unit.plan.in_place import PATH, SERVING, A, B, C, in_phase, ran, stopped
from tests.unit.plan.test_inspection import wal
from tests.unit.plan.test_stream import OPEN, POD, REPORT, streaming
from tests.unit.status.write import status_of

REVISION = 600
BASE = a_backup(f"orders-{NOW:%Y%m%d-%H%M%S}-seal-1", phase=BackupPhase.COMPLETE, path="shop/orders/uid/b", revision=20)
LATE = NOW + timedelta(minutes=2)
STOPPED = stopped(SERVING, A, B, C)


def a_seal(phase, **changes):
    seal = Seal(CLUSTER_ID, 1, SealPhase(phase), NOW, phase != "Preparing", "prod", BASE.path, REVISION)
    return replace(seal, **changes)


def annotated(thing, annotations):
    return replace(thing, meta=replace(thing.meta, annotations={**thing.meta.annotations, **annotations}))


def marked(observed, seal):
    return having(observed, *(annotated(each, {SEAL: seal_mark(seal)}) for each in observed.claims.values()))


def at(phase, observed=STOPPED, **changes):
    return marked(with_record(observed, seal=a_seal(phase, **changes)), a_seal(phase, **changes))


def undone(observed, attempt=1):
    return replace(observed, cluster=annotated(observed.cluster, {UNDO_SEAL: f"{CLUSTER_ID:x}-{attempt}"}))


def running(*blocked, report=REPORT, **spec):
    """Return a cluster with a current stream, whose `blocked` members report the alarm of the first seal."""
    notes = created_body(decide(streaming(pod=None)), "Pod", POD.meta.name)["metadata"]["annotations"]
    observed = replace(streaming(pod=annotated(POD, notes), report=report, **spec), backups=(BASE,))
    for name in (A, B, C):
        errors = (f"memberID:{seal_member(1)} alarm:CORRUPT ",) * (name in blocked)
        observed = reporting(observed, name, revision=REVISION, errors=errors)
    return observed


def read(observed, **reports):
    found = zip((A, B, C), reports.values(), strict=False)
    return replace(observed, volume_pods={name: ran(observed, name, each).volume_pods[name] for name, each in found})


def phase(observed):
    seal = decide(observed).record.seal
    return seal and seal.phase


def test_a_request_runs_once_and_only_for_its_cluster():
    request = SealRequest(CLUSTER_ID)
    assert phase(running(seal=request)) == "Preparing"
    assert phase(running(seal=SealRequest(CLUSTER_ID + 1))) is None
    assert phase(marked(running(seal=request), a_seal("Undone"))) == "Undone"
    assert phase(at("Undone", running(seal=replace(request, attempt=2)))) == "Preparing"
    assert phase(at("Sealed", running(seal=replace(request, attempt=2)))) == "Sealed"


@pytest.mark.parametrize(
    ("observed", "words"),
    [
        (SERVING, "Set spec.backup.continuous"),
        (running(replicas=0), "hibernated"),
        (with_record(running(), joining=("orders-zzzzz",)), "being added"),
        (with_state(running(), B, "Damaged"), "different data"),
        (reporting(running(), B, errors=("memberID:7 alarm:NOSPACE",)), "NOSPACE"),
        (replace(running(), backups=(replace(BASE, tested=False),)), "has failed"),
        (replace(running(report=None), at=LATE), "isn't running"),
    ],
)
def test_a_seal_that_cannot_succeed_never_blocks_a_write(observed, words):
    assert phase(at("Preparing", running())) == "Sealing"
    seal = decide(at("Preparing", observed)).record.seal
    assert (seal.phase, seal.raised) == ("Aborted", False)
    assert words in seal.message


def test_a_backup_that_does_not_become_a_base_aborts_the_seal():
    observed = at("Preparing", running(report=replace(REPORT, need=Need(NeedReason.USERS_CHANGED, "0" * 16))))
    assert phase(observed) == "Preparing"
    assert phase(replace(with_status(observed, status_of(observed, decide(observed))), at=LATE)) == "Aborted"


@pytest.mark.parametrize(
    "observed",
    [
        running(A),
        running(A, B, report=replace(REPORT, protected_revision=REVISION - 1)),
        running(A, B, report=replace(REPORT, windows=(replace(OPEN, until_revision=30),))),
        running(A, B, report=replace(REPORT, windows=(replace(OPEN, from_revision=30),))),
        streaming(running(A, B)),
    ],
    ids=["no quorum is blocked", "behind", "no open window", "a gap after the backup", "an outdated Pod"],
)
def test_members_stop_only_when_the_stream_has_everything(observed):
    assert decide(at("Flushing", running(A, B), revision=0)).record.seal == a_seal("Stopping")
    assert phase(at("Flushing", observed)) == "Flushing"
    assert phase(replace(at("Flushing", observed), at=LATE)) == "Aborted"


def test_another_store_aborts_the_seal():
    assert phase(at("Flushing", running(A, B), store_name="other")) == "Aborted"


def test_the_alarm_is_not_taken_for_corruption():
    observed = at("Sealing", running(A, B, C))
    status = status_of(observed, decide(observed))
    conditions = {each["type"]: (each["status"], each["reason"]) for each in status["conditions"]}
    assert (conditions["Available"], conditions["Degraded"][0]) == (("False", "Sealed"), "False")
    assert (status["phase"], status["plan"]["blocked"]) == ("Sealing", [])


def with_revision(report, revision):
    return replace(report, log=replace(report.log, revision=revision))


PROVED = read(at("Stopping"), a=wal(A), b=wal(B))


@pytest.mark.parametrize(
    "observed",
    [
        pytest.param(read(at("Stopping"), a=wal(A)), id="a minority"),
        pytest.param(read(at("Stopping"), a=wal(A), b=wal(A)), id="two copies of one member"),
        pytest.param(read(at("Stopping"), a=wal(A), b=wal(B, unapplied=1)), id="an entry that may write"),
        pytest.param(read(at("Stopping"), a=wal(A), b=with_revision(wal(B), 599)), id="an old volume"),
        pytest.param(read(at("Stopping"), a=wal(A, 1), b=wal(B, 1), c=wal(C)), id="all are read"),
        pytest.param(read(at("Stopping"), a=wal(A), b=wal(B), c=with_revision(wal(C), 601)), id="a later write"),
        pytest.param(with_state(PROVED, B, "Outdated"), id="a bad volume"),
        pytest.param(with_record(PROVED, copied=True), id="copies"),
        pytest.param(marked(PROVED, a_seal("Sealing")), id="the claims would allow an abort"),
        pytest.param(having(PROVED, SERVING.pods[C]), id="a member runs"),
    ],
)
def test_the_revision_is_published_only_with_proof(observed):
    assert status_of(PROVED, decide(PROVED))["seal"]["revision"] == REVISION
    assert "revision" not in status_of(observed, decide(observed))["seal"]
    late = decide(replace(observed, at=LATE))
    assert (late.record.seal.phase, block_reasons(late)[0]) == ("Stopping", "SealIncomplete")
    assert late.blocked[0].message.endswith(f"{UNDO_SEAL}={CLUSTER_ID:x}-1")


@pytest.mark.parametrize(
    "observed",
    [
        marked(running(), a_seal("Sealed")),
        marked(at("Flushing", running()), a_seal("Sealed")),
        marked(at("Aborted", running()), a_seal("Sealed")),
        running(A),
        at("Preparing", running(A)),
        at("Aborted", running(A), raised=False),
        undone(at("Stopping", running()), attempt=2),
    ],
)
def test_any_record_of_a_seal_stops_the_members(observed):
    assert phase(observed) == "Stopping"
    assert steps_of(decide(observed)) >= {f"delete Pod {name}" for name in (A, B, C)}


def test_a_claim_proves_that_a_seal_can_be_aborted_only_while_the_members_run():
    assert phase(marked(running(A, B), a_seal("Sealing"))) == "Flushing"
    assert phase(marked(STOPPED, a_seal("Sealing"))) == "Stopping"


def test_no_member_starts_while_the_status_cannot_be_saved():
    assert repair(STOPPED, start_check=START_CHECK, entropy=ENTROPY)
    assert not repair(marked(STOPPED, a_seal("Sealed")), start_check=START_CHECK, entropy=ENTROPY)


def test_an_undo_reaches_the_claims_before_the_members_start():
    assert steps_of(decide(undone(at("Sealed")))) == {f"patch PersistentVolumeClaim {name}" for name in (A, B, C)}
    assert f"create Pod {A}" in steps_of(decide(at("Undone")))
    assert steps_of(decide(at("Undone", running(A, B, C)))) == {"clear seal 1"}


@pytest.mark.parametrize(
    "text",
    ["", "[]", "null", "{}", "[" * 10_000, seal_mark(a_seal("Stopping")).replace("Stopping", "Sealed")],
    ids=range(6),
)
def test_an_annotation_that_the_operator_has_not_written_is_ignored(text):
    assert read_mark(text) is None


def test_a_restore_has_to_name_the_seal():
    def starts(observed, **fields):
        return decide(asking(observed, **fields)).record.in_place is not None

    seal = a_seal("Sealed").id
    assert starts(at("Sealed"), replacesSeal=seal)
    assert not starts(at("Sealed"))
    assert not starts(at("Undone", SERVING), replacesSeal=seal)
    assert phase(asking(at("Flushing", running(A, B)))) == "Aborted"


@pytest.mark.parametrize(("reached", "unread"), [("Sealed", ()), ("Stopping", (A, B, C))])
def test_a_failback_counts_the_volumes_as_read_only_after_the_proof(reached, unread):
    found = FoundBackup(PATH, created_at="2026-11-22T11:00:00Z", size=1, revision=700, etcd_version="3.6.18")
    observed = in_phase(at(reached), "Preparing", replacesSeal=a_seal(reached).id)
    plan = decide(ran(observed, IDENTITY.restore_pod, RestoreReports(found=found)))
    assert plan.record.in_place.other.restore.unread == unread


def asking(observed, **fields):
    return replace(observed, restores=in_phase(SERVING, "Preparing", **fields).restores)
