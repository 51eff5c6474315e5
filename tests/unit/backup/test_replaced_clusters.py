"""Which backups are chosen and kept after a restore has replaced a cluster."""

import json
from datetime import UTC, datetime

import pytest

from etcd_backup.catalog.listing import choose
from etcd_backup.catalog.retention import Policy, expired
from etcd_backup.errors import DamagedError, RefusedError
from etcd_backup.formats.manifest import Source, encode, read_manifest
from tests.unit.backup.backups import backup, manifest

NOW = datetime(2026, 12, 18, tzinfo=UTC)


def taken(hour, cluster_id, test="passed", *, replaces="", **changes):
    """Return a backup of the cluster "a", "b" or "c". Each has higher revisions than the one before."""
    return backup(
        f"20261217-{hour:02}0000",
        test,
        source=Source("", cluster_id, "8e", "3.6.18"),
        revision=int(cluster_id, 16) * 1000 + hour,
        replaces_cluster_ids=tuple(replaces),
        **changes,
    )


def newest(*backups):
    return choose(sorted(backups, key=lambda each: each.manifest.created, reverse=True), "shop/orders")


def deleted(*backups, **policy):
    return [int(path.name[9:11]) for path in expired(backups, Policy(**policy), NOW)]


SOURCE, OLD, NEW, LATE = taken(1, "a"), taken(2, "a"), taken(3, "b", replaces="a"), taken(4, "a")


def test_a_late_upload_is_not_the_newest_backup_but_can_be_named():
    assert newest(OLD, NEW, LATE) is NEW
    assert choose([LATE, NEW, OLD], str(LATE.path)) is LATE


def test_a_replaced_cluster_is_not_chosen_if_the_new_one_has_no_good_backup():
    with pytest.raises(DamagedError, match="except those of a replaced cluster: name one"):
        newest(OLD, taken(3, "b", "failed", replaces="a"))


def test_a_cluster_with_another_uid_continues_the_one_that_it_replaces_and_its_ancestors():
    first, second = taken(1, "9", uid="u0"), taken(2, "a", restored_from="shop/orders/u0/x")
    new = taken(3, "b", replaces="a", uid="u2")
    assert newest(first, second, new, LATE) is new
    with pytest.raises(RefusedError, match="several clusters"):
        newest(first, OLD, new)


def test_a_late_upload_counts_as_older_than_the_new_cluster():
    newer = taken(5, "b", replaces="a")
    assert deleted(OLD, NEW, LATE, last=1) == [2, 4]
    assert deleted(OLD, NEW, LATE, daily=1) == [2, 4]
    assert deleted(OLD, NEW, LATE, newer, last=2) == [2, 4]
    assert deleted(OLD, NEW, taken(4, "a", "failed"), last=1) == [2, 4]


def test_late_uploads_of_two_replaced_clusters_are_deleted():
    backups = (OLD, taken(3, "c", replaces="ab"), taken(4, "b", replaces="a"), taken(5, "a"))
    assert newest(*backups) is backups[1]
    assert deleted(*backups, last=1) == [2, 5, 4]


def test_the_source_stays_until_a_backup_of_the_new_cluster_is_verified():
    lineage = {"replaces": "a", "restored_from": str(SOURCE.path)}
    untested = taken(3, "b", "", **lineage)
    assert deleted(SOURCE, OLD, untested, LATE, last=1) == [2]
    assert deleted(SOURCE, OLD, untested, LATE, taken(5, "b", **lineage), last=1) == [1, 2, 4, 3]


def test_replaced_ids_are_an_optional_field_of_format_1():
    written = manifest(replaces_cluster_ids=("a", "b"))
    assert read_manifest(encode(written), written.path) == written
    document = written.to_json()
    assert (document["formatVersion"], document["lineage"].pop("replacesClusterIDs")) == (1, ["a", "b"])
    assert read_manifest(json.dumps(document).encode(), written.path) == manifest()
