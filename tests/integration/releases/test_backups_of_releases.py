"""The backups of each release open whole, and the JSON of `etcd-backup` only grows (tests/releases/README.md)."""

import subprocess

import pytest

from e2e.cluster import binaries
from e2e.support import etcd_process
from e2e.support.releases import ROOT, having
from etcd_backup.store.location import Location
from etcd_backup.store.s3 import Store
from tests.releases.backups import DATA, Agent, fields, store_server
from tests.releases.interface import leaves


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with store_server(tmp_path_factory.mktemp("store")) as running:
        yield running


@pytest.fixture(scope="module")
def saved(server, tmp_path_factory):
    """The JSON of today's `save`."""
    return Agent(ROOT, Location(server.bucket, "today", server.url), tmp_path_factory.mktemp("save")).save()


@pytest.mark.parametrize("release", having("store"), ids=str)
def test_the_backups_of_a_release_open_whole_and_each_report_has_its_fields(release, server, saved, tmp_path):
    location, folder = Location(server.bucket, release.commit, server.url), release.folder / "store"
    store = Store(location)
    for file in folder.rglob("*"):
        if file.is_file():
            store.put(str(file.relative_to(folder)), file.read_bytes())

    used, then = Agent(ROOT, location, tmp_path).use(), release.read("reports.json")

    assert sorted(set(then["fields"]) - set(fields(saved | used))) == []
    for command, described in then["described"].items():
        assert [field for field in leaves(described) if field not in list(leaves(used[command]))] == []
    assert _restored(tmp_path) == DATA


def _restored(folder):
    """Return what etcd serves from the fetched snapshot."""
    restore = [binaries.ensure("etcdutl", version="3.6"), "snapshot", "restore", "snapshot.db", "--data-dir=m0"]
    subprocess.run(restore, cwd=folder, check=True, capture_output=True)
    with etcd_process.running("3.6", folder) as etcd:
        lines = etcd.ctl("get", "", "--prefix").split()
    return dict(zip(lines[::2], lines[1::2], strict=True))
