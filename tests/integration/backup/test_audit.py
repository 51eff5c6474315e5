"""`prune --audit` and the options of `save` for earlier clusters, with a real store."""

import json

from e2e.support.agent_command import programs, run
from etcd_operator.agent_api.reports import Audit
from tests.integration.backup.clock import await_next_second


def test_earlier_clusters_and_changed_backups_are_reported(location, store, etcd, tmp_path):
    def save(uid, name, *more):
        return run(
            location, "save", "shop/orders", f"--uid={uid}", f"--name={name}", "--inherit", *etcd.options(), *more
        )

    def audit(uid, name):
        file = tmp_path / "report"
        ended = run(location, "prune", f"shop/orders/{uid}", "--keep-all", f"--audit={name}", f"--result-file={file}")
        assert ended.exit_code == 0, ended.notes
        return Audit.parse(json.loads(file.read_text()))

    old = save("a1", "mine", "--verify", *programs("3.6")).document
    found = audit("a1", "mine")
    assert (found.problem, found.lost, found.verified_at) == ("", (), old["manifest"]["createdAt"])

    await_next_second(store, f"{old['path']}/restore-test.json")
    again = save("b2", "mine", "--unique-name")
    assert (again.exit_code, again.document["error"]["path"]) == (7, old["path"])
    assert save("b2", "first", "--unique-name").exit_code == 0
    assert [(each.uid, each.keys) for each in audit("b2", "first").earlier] == [("a1", old["restoreTest"]["keys"])]
    assert save("b2", "second", "--replaces=a1").exit_code == 0
    assert save("b2", "third").document["manifest"]["lineage"]["replaces"] == ["a1"]
    found = audit("b2", "third")
    assert (found.problem, found.earlier) == ("", ())

    data = old["manifest"]["data"]
    store.put(f"{old['path']}/{data['file']}", bytes(data["sizeBytes"]))
    assert audit("a1", "mine").lost == ("mine: its data was written again after it was checked",)
