"""What `save` takes from the backups of earlier clusters."""

from dataclasses import replace

import pytest

from etcd_backup.catalog.predecessors import require_unused_name, with_inherited_lineage
from etcd_backup.errors import NameTakenError
from tests.unit.backup.memory_store import MemoryStore
from tests.unit.backup.test_audit import add, default, taken


@pytest.fixture
def store():
    return MemoryStore()


def test_the_lineage_outlasts_the_backups_that_recorded_it(store):
    source = add(store, taken(1))
    first = add(store, taken(2, "b2", restored_from=str(source.path)))
    second = add(store, with_inherited_lineage(store, taken(3, "b2", restored_from=str(first.path))))
    store.delete(first.path.key("manifest.json"))
    assert default(store) == second.path
    assert with_inherited_lineage(store, taken(4, "unrelated")).replaces == ()


def test_a_name_of_an_earlier_cluster_is_taken(store):
    old = add(store, taken(1))
    require_unused_name(store, taken(2, "b2").path)
    with pytest.raises(NameTakenError) as refusal:
        require_unused_name(store, replace(old.path, uid="b2"))
    assert refusal.value.to_json()["path"] == str(old.path)
