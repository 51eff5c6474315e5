"""The plugin counts the old members of an adoption, gives only safe advice, and rebuilds a lost record."""

import pytest

from etcd_operator.api.cluster import TLS, ClientTLS, PeerTLS
from etcd_operator.record.adoption import OldMember
from etcd_operator.resources.ownership import ADOPTED_FROM
from kubectl_etcd.cluster import placement
from kubectl_etcd.commands import status
from kubectl_etcd.commands.adopt import lost_status, progress
from kubectl_etcd.errors import PluginError
from tests.unit.plugin.recorded import DOWN, FIRST, LEADER, SECOND, UP, FakeKube, a_health, answer, objects

OLD = [OldMember(number + 1, f"old-{number}") for number in range(3)]
GUEST, OWN = (TLS(ClientTLS.MUTUAL, PeerTLS.AUTO, guest=guest) for guest in (True, False))


def _draining(*states, stop="old-2"):
    found = objects()
    members = [{"name": old.name, "id": str(old.id), "state": state} for old, state in zip(OLD, states, strict=True)]
    step = {"action": "StopMember", "member": stop, "message": "Stop it"}
    found["EtcdCluster"]["status"]["adoption"] = {"phase": "Draining", "members": members, "next": step}
    found["EtcdCluster"]["metadata"]["annotations"] = {ADOPTED_FROM: "shop/statefulset/old"}
    return found


def _with_source(**spec):
    return FakeKube(statefulsets=[{"metadata": {"name": "old", "namespace": "shop"}, "spec": spec}])


def test_the_advice_keeps_the_claims_and_counts_from_the_first_ordinal(capsys):
    kube = _with_source(persistentVolumeClaimRetentionPolicy={"whenScaled": "Delete"}, ordinals={"start": 1})
    progress.show(kube, a_health(_draining("Removed", "Healthy", "Healthy")))
    _, first, second = capsys.readouterr().out.split("$ ")
    assert '"whenScaled":"Retain"' in first
    assert "--replicas=1" in second


def test_old_members_count_toward_the_quorum_and_their_nodes_are_unknown():
    health = a_health(_draining("Healthy", "Stopped", "Removed"))
    assert (health.size, health.healthy, health.may_fail) == (5, 4, 1)
    assert placement.losses(health) == {"node": None, "zone": None}


@pytest.mark.parametrize(
    ("stop", "operator", "advice"), [("old-2", UP, ["--replicas=2"]), ("another-2", UP, []), ("old-2", DOWN, [])]
)
def test_the_advice_stops_only_the_member_that_the_operator_asks_for(capsys, stop, operator, advice):
    progress.show(_with_source(), a_health(_draining("Removed", "Healthy", "Healthy", stop=stop), operator=operator))
    assert [word for word in capsys.readouterr().out.split() if word.startswith("--replicas")] == advice


def _cluster(stage="Hold"):
    return {"spec": {"bootstrap": {"adopt": {"stage": stage}}, "auth": {"enabled": True}}}


@pytest.mark.parametrize(
    ("stage", "voters", "old", "phase"),
    [("Hold", 2, OLD, "Joining"), ("Finish", 2, OLD, "Joining"), ("Finish", 2, OLD[:2], "Draining")],
)
def test_a_lost_adoption_continues_before_the_commit_while_the_old_members_are_a_quorum(stage, voters, old, phase):
    found = lost_status.recovered(_cluster(stage), [GUEST], voters, old, has_auth=True)
    assert (found["phase"], found["tokens"], len(found["source"])) == (phase, "Simple", len(old))


@pytest.mark.parametrize(("pods", "others"), [([GUEST], []), ([GUEST, OWN], OLD), ([OWN], None)])
def test_no_adoption_is_recorded_once_the_old_members_have_left(pods, others):
    assert lost_status.recovered(_cluster(), pods, 3, others, has_auth=True) is None


@pytest.mark.parametrize(
    ("pods", "others", "words"),
    [([GUEST], None, "may still vote"), ([], None, "may still vote"), ([GUEST], OLD[:2], "only be finished")],
)
def test_recover_refuses_if_the_phase_is_in_doubt(pods, others, words):
    with pytest.raises(PluginError, match=words):
        lost_status.recovered(_cluster(), pods, 2, others, has_auth=True)


def test_recover_does_not_take_the_authentication_of_the_source_from_the_spec():
    assert lost_status.recovered(_cluster(), [GUEST], 2, OLD, has_auth=False)["tokens"] == "Unused"
    with pytest.raises(PluginError, match="Undo whichever has changed"):
        lost_status.recovered({"spec": {"bootstrap": {"adopt": {}}}}, [GUEST], 2, OLD, has_auth=True)


def test_the_size_of_a_database_without_a_quota_is_shown_alone(capsys):
    answers = {name: answer(quota=-1, size=2**21, in_use=2**20) for name in (LEADER, FIRST, SECOND)}
    status.show_one(FakeKube(), a_health(answers=answers), None)
    assert "  2.0Mi, 1.0Mi in use\n" in capsys.readouterr().out
