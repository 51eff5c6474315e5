"""Which backups a revert may use."""

from datetime import UTC, datetime
from types import SimpleNamespace

from etcd_backup.catalog.listing import State
from etcd_backup.revert import backups


def test_only_intact_backups_of_the_current_history_count():
    def backup(revision, cluster_id="a", day=3, state=State.VERIFIED):
        parts = {"source": SimpleNamespace(cluster_id=cluster_id), "snapshot": SimpleNamespace(revision=revision)}
        return SimpleNamespace(
            state=state, manifest=SimpleNamespace(created=datetime(2026, 1, day, tzinfo=UTC), **parts)
        )

    found = [backup(5), backup(1), backup(2, cluster_id="b"), backup(3, day=1), backup(4, state=State.FAILED)]
    source = backups.Backups(None, found, "a", datetime(2026, 1, 2, tzinfo=UTC), (), None, 1)
    assert [each.snapshot.revision for each in source.manifests] == [1, 5]
