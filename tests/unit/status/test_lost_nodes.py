"""The status names the nodes that are down."""

from tests.builders import not_responding
from tests.unit.plan.in_place import SERVING, cut_off
from tests.unit.status.write import status_of


def test_the_blocker_and_the_members_name_their_nodes():
    status = status_of(cut_off(not_responding(SERVING), 1, 2))
    assert "(node node-1 is not ready, node node-2 is not ready)" in status["plan"]["blocked"][0]["message"]
    named = {each["node"] for each in status["members"] if each["message"].startswith(f"node {each['node']} is not")}
    assert named == {"node-1", "node-2"}
