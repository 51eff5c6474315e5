"""`make etcd-releases` notices releases that the pins and tables lack."""

from dataclasses import replace

from deploy.etcd_releases import MODULE, differences, releases_in
from etcd_operator.etcd.versions import NEWEST, Version

KNOWN = {replace(newest, patch=patch) for newest in NEWEST.values() for patch in range(newest.patch + 1)}


def test_only_final_releases_count():
    listing = f"{MODULE} v3.5.0-alpha.0 v3.6.9 v3.6.10 v3.7.0-rc.0 v3.8.0-alpha.0\n"
    assert releases_in(listing) == {Version(3, 6, 9), Version(3, 6, 10)}


def test_the_pins_and_tables_agree_with_the_releases_that_they_know():
    assert list(differences(KNOWN)) == []


def test_a_new_patch_release_is_reported_once_with_its_changelog():
    (found,) = differences(KNOWN | {Version(3, 6, 99), Version(3, 6, 100)})
    assert found.startswith(f"etcd 3.6.100 is released, and {NEWEST[6]} is tested")
    assert found.endswith("CHANGELOG-3.6.md")


def test_a_new_minor_version_is_reported():
    (found,) = differences(KNOWN | {Version(3, 99, 0)})
    assert "3.99.0 is released, and the operator rejects its minor version" in found


def test_a_table_that_names_no_release_is_reported():
    (found,) = differences(KNOWN - {NEWEST[6], Version(3, 6, 9)})
    assert f"names {NEWEST[6]}, which isn't released" in found


def test_a_pin_that_differs_from_the_recommended_release_is_reported(monkeypatch):
    monkeypatch.setitem(NEWEST, 7, Version(3, 7, 99))
    (found,) = differences(KNOWN | {NEWEST[7]})
    assert "but NEWEST has 3.7.99" in found
