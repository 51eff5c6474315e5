"""Every saved decision is read back as it was written, and the planner reads the status only through `record/`."""

import ast
from dataclasses import fields, is_dataclass, replace
from datetime import timedelta
from pathlib import Path

import pytest

import etcd_operator
from etcd_operator.api.adoption import AdoptionPhase
from etcd_operator.api.pin import Pin
from etcd_operator.api.restore import InPlacePhase
from etcd_operator.api.seal import SealPhase
from etcd_operator.api.sizing import Sizing
from etcd_operator.record import (
    ClusterRecord,
    Doubt,
    InPlace,
    PendingCleanup,
    Removal,
    RemovalCause,
    Replaced,
    Restore,
    RestorePhase,
    Rollback,
    SourceVolume,
    StreamPoint,
    VolumeCheck,
    read_record,
    record_status,
)
from etcd_operator.record.adoption import Adoption, OldMember, Replayed, Tokens
from etcd_operator.record.choices import choices_status, with_saved_choices
from etcd_operator.record.maintenance import HashCheck, Maintenance, Move, Round, RoundCause, Turn
from etcd_operator.record.seal import Seal
from etcd_operator.record.users import AuthRecord, auth_fields, read_auth
from tests.builders import NOW, a_spec

LATER = NOW + timedelta(minutes=1)
VOLUME = SourceVolume("a", term=2, index=3, size=4, majority=True)
RESTORE = Restore(
    "s",
    "r",
    "p",
    "t",
    1,
    2,
    3,
    RestorePhase.JOINING,
    "u",
    ("c",),
    VOLUME,
    "ab",
    authentication=True,
    stream_missed_at="2026-12-17T06:00:00Z",
    target=StreamPoint("revision 2", "t", 4, arriving=True, stopped=True),
    doubt=Doubt.COPIED,
    unread=("e",),
    stored_revision=2,
)
MAINTENANCE = Maintenance(
    Round(RoundCause.REQUESTED, NOW, ("a",), Turn("a", "uid", 5, NOW, started=True), 7, LATER, "failed"),
    request="1",
    repairs=(NOW,),
    hashes=HashCheck(NOW, True, "failed", ("a",), (("a",), ("b",)), LATER, ("b",), ("c",), NOW, ("d",)),  # noqa: FBT003
    move=Move("a", "c", NOW, "layout", LATER, "failed"),
)
ONE_CLUSTER = ClusterRecord(
    voters=("a", "b"),
    joining=("c",),
    removing=Removal("b", RemovalCause.SCALE_DOWN, "too many", retain_volume=True),
    pending_cleanup=(PendingCleanup("d", retain_volume=True),),
    volume_checks=(VolumeCheck("a", "uid"),),
    target_version="3.6.16",
    previous_version="3.5.35",
    oldest_log_version="3.5.34",
    force_snapshots=True,
    cluster_id=0xABC,
    restore=RESTORE,
    no_backup_at="store/path",
    recovered=True,
    copied=True,
    unconfirmed=True,
    replaces=("earlier",),
    former_clusters=(Replaced(0xDEF, "restore", "3.5.35", 9),),
    abandoned=(("e", "node"),),
    rollback=Rollback(9, "a", 5, NOW, ("a",), ("b",), LATER),
    maintenance=MAINTENANCE,
    seal=Seal(0xABC, 2, SealPhase.SEALED, NOW, raised=True, store_name="s", path="p", revision=9, message="words"),
    adoption=Adoption(AdoptionPhase.HOLDING, (OldMember(0xA1, "old-0"),), Tokens.JWT, "a", "key", Replayed("c", "uid")),
)
FULL = replace(ONE_CLUSTER, in_place=InPlace("r", "uid", InPlacePhase.STARTING, ONE_CLUSTER, 9, "starting", "words"))
COMPLETE = replace(ONE_CLUSTER, restore=replace(RESTORE, phase=RestorePhase.COMPLETE))


def unset(value):
    """Return the fields that the example leaves empty, so that a round trip wouldn't notice their loss."""
    if isinstance(value, tuple):
        return [name for each in value for name in unset(each)]
    own = [(each.name, getattr(value, each.name)) for each in fields(value)] if is_dataclass(value) else []
    return [found for name, each in own if name != "other" for found in (unset(each) if each else [name])]


def test_the_example_sets_every_field():
    assert unset(FULL) == []


@pytest.mark.parametrize("record", [ClusterRecord(), FULL, COMPLETE])
def test_a_membership_record_survives_a_round_trip(record):
    assert read_record(record_status(record)) == record


def test_the_decisions_about_users_survive_a_round_trip():
    record = AuthRecord(managed=True, removing=("a",), revoked=("b",), synced=True)
    assert not unset(record)
    assert read_auth({"auth": auth_fields(record)}) == record
    assert read_auth({}) == AuthRecord()


def test_the_choices_survive_a_round_trip():
    chosen = replace(a_spec(), sizing=Sizing(1, 2, 3), pins=(Pin("3.5.35", "tag", "digest"), *a_spec().pins))
    assert with_saved_choices(a_spec(), choices_status(chosen), {"3.5.35"}) == chosen


@pytest.mark.parametrize("package", ["plan", "resources"])
def test_decisions_read_no_raw_status(package):
    reads = [
        f"{path.name}:{node.lineno}"
        for path in (Path(etcd_operator.__file__).parent / package).rglob("*.py")
        for node in ast.walk(ast.parse(path.read_text()))
        if isinstance(node, ast.Attribute) and ast.unparse(node).endswith("cluster.status")
    ]
    assert reads == []
