"""The reports of the agent to the operator fit into a termination message."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING

from etcd_backup.cli.console import Console, Output
from etcd_backup.cli.results import document_of
from etcd_backup.formats.manifest import Comparison, DataObject, Snapshot, Source
from tests.unit.backup.backups import backup

if TYPE_CHECKING:
    from pathlib import Path

    import pytest

MAX_BYTES = 12 * 1024 // 7
"""Size of a termination message with seven containers: five of the Job, and two that a service mesh injects."""

UID = "7142b324-1540-4256-91de-f9fb459757a5"


def report(folder: Path, document: dict[str, object]) -> str:
    """Return what the operator can read of a result."""
    file = folder / "report"
    with Console(Output.JSON, file) as console:
        console.result(document, "")
    return file.read_text()


def test_a_manifest_with_the_longest_possible_names_fits(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    saved = backup(
        "n" * 128,
        cluster=f"{'s' * 63}/{'c' * 52}",
        uid=UID,
        snapshot=Snapshot(size=8 * 2**30, sha256="a" * 64, revision=2**53),
        data=DataObject(file="snapshot-0a1b2c3d.db.zst.age", size=8 * 2**30, sha256="b" * 64, version_id="v" * 32),
        source=Source(f"https://{'c' * 52}-bbbbb.{'s' * 63}.svc:2379", "c" * 16, "d" * 16, "3.6.18"),
        recipients=("age1" + "q" * 58,) * 16,
        comparison=Comparison(("a" * 16,) * 3, ("b" * 16,) * 3),
        context={"spec": {"replicas": 3}},
        replaces=(UID,) * 100,
        replaces_cluster_ids=("c" * 16,) * 100,
        restored_from=f"{'s' * 63}/{'c' * 52}/{UID}/{'n' * 128}",
    )
    assert len(report(tmp_path, {**document_of(saved), "created": True})) < MAX_BYTES
    capsys.readouterr()


def test_the_names_of_hundreds_of_backups_fit(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    names = [f"{'c' * 52}-20261217-{number:06}" for number in range(1000)]
    written = report(tmp_path, {"dryRun": False, "deleted": names, "leftovers": names, "kept": names})
    assert len(written) < MAX_BYTES
    assert json.loads(written)["kept"]
    assert json.loads(capsys.readouterr().out)["kept"] == names, "the output has all names"


def test_a_lineage_that_fits_is_reported(tmp_path):
    written = report(tmp_path, document_of(backup("first", replaces=(UID,))))
    assert json.loads(written)["manifest"]["lineage"]["replaces"] == [UID]
