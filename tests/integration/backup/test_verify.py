"""Only damaged data fails a restore test, and `save --verify` succeeds only for a tested backup."""

import hashlib
import os
from dataclasses import replace

import pyrage
import pytest

from e2e.cluster import binaries
from e2e.support import etcd_process
from e2e.support.agent_command import programs, run
from etcd_backup.catalog.listing import find
from etcd_backup.codecs import zstd
from etcd_backup.formats.manifest import encode


@pytest.fixture(scope="module")
def etcd(tmp_path_factory):
    with etcd_process.running("3.6", tmp_path_factory.mktemp("etcd")) as running:
        etcd_process.fill(running, keys=5, size=100)
        yield running


def test_relative_folders_and_programs_work(etcd, location, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    relative = (f"--{name}={os.path.relpath(binaries.ensure(name, version='3.6'))}" for name in ("etcd", "etcdutl"))
    saved = run(location, "save", "orders", *etcd.options(), "--verify", "--folder=.", *relative)
    assert (saved.exit_code, saved.document["state"]) == (0, "Verified"), saved.notes


def test_a_wrong_program_leaves_a_backup_verified(etcd, location, store):
    assert run(location, "save", "orders", *etcd.options(), "--verify", *programs("3.6")).exit_code == 0
    etcdctl, etcdutl = (binaries.ensure(name, version="3.6") for name in ("etcdctl", "etcdutl"))
    for wrong in (f"--etcdutl={etcdctl}", "--etcdutl=true", f"--etcd={etcdutl}", f"--etcdutl={__file__}"):
        ended = run(location, "verify", "orders", *programs("3.6"), wrong)
        assert (ended.exit_code, find(store, "orders")[0].state) == (8, "Verified"), ended.notes


def test_data_that_has_its_hash_but_stops_etcd_fails_the_test(etcd, location, store):
    assert run(location, "save", "orders", *etcd.options()).exit_code == 0
    manifest = find(store, "orders")[0].manifest
    key = manifest.path.key(manifest.data.file)
    database = zstd.decompress(store.get(key))[:-32].replace(b"\n\x04key2", b"\xff\xffkey2")
    snapshot = database + hashlib.sha256(database).digest()
    data = zstd.compress(snapshot)
    store.put(key, data)
    whole = replace(manifest.snapshot, sha256=hashlib.sha256(snapshot).hexdigest())
    changed = replace(manifest, snapshot=whole, data=replace(manifest.data, size=len(data)))
    store.put(manifest.path.key("manifest.json"), encode(changed))
    ended = run(location, "verify", "orders", *programs("3.6"))
    assert (ended.exit_code, "failed on the restored data" in ended.notes) == (6, True), ended.notes
    assert find(store, str(manifest.path))[0].state == "Failed"


def test_a_repeated_save_tests_the_backup_that_it_finds(etcd, location):
    save = ("save", "orders", "--name=nightly", *etcd.options(), "--verify")
    assert run(location, *save, "--etcd=not-installed").exit_code == 8
    again = run(location, *save, *programs("3.6"))
    assert (again.exit_code, again.document["created"], again.document["state"]) == (0, False, "Verified")


def test_a_repeated_save_of_an_encrypted_backup_succeeds_only_after_its_test(etcd, location, tmp_path):
    identity, key = pyrage.x25519.Identity.generate(), tmp_path / "key.txt"
    key.write_bytes(f"{identity}\r\n".encode("utf-8-sig"))
    save = ("save", "orders", "--name=nightly", f"--recipient={identity.to_public()}", *etcd.options(), "--verify")
    assert run(location, *save, "--etcd=not-installed").exit_code == 8
    assert run(location, *save, *programs("3.6")).exit_code == 9
    assert run(location, "verify", "orders", f"--identity={key}", *programs("3.6")).exit_code == 0
    assert run(location, *save, *programs("3.6")).document["state"] == "Verified"
