"""Clusters are scaled while an application writes. No acknowledged write is lost, and no member name is reused."""

from collections.abc import Callable, Iterator

import pytest

from e2e.support.clusters import EtcdCluster
from e2e.support.guarantees import writing
from e2e.support.invariants import has_exactly
from e2e.support.kube import Kind, Kube
from e2e.support.namespaces import Namespaces
from e2e.support.waiting import eventually
from e2e.support.watch import Watch
from etcd_operator.etcd.quorum import quorum


@pytest.fixture(scope="module")
def orders(kube: Kube, namespaces: Namespaces) -> Iterator[EtcdCluster]:
    """A cluster of three members. It has three again after each scenario."""
    with namespaces.new("resize") as namespace:
        yield EtcdCluster(kube, namespace).apply().becomes_healthy()


def resize(orders: EtcdCluster, size: int) -> set[str]:
    """Scale to `size` members, wait until the cluster is healthy, and return the members' names.

    Fails if the disruption budget ever protects fewer members than a quorum of etcd's voters.
    """
    orders.scale(size)

    def resized() -> None:
        _budget_covers_the_voters(orders)
        orders.becomes_healthy(within=0)

    eventually(resized)
    return set(orders.members())


def claims(orders: EtcdCluster) -> set[str]:
    return {claim["metadata"]["name"] for claim in orders.claims()}


def test_scaling_from_3_to_5_and_back_retains_or_deletes_claims_as_specified(orders: EtcdCluster) -> None:
    """A new member that got the claim of a removed one would never start."""
    first = set(orders.members())
    orders.change(storage={"whenScaled": "Retain"})
    with writing(orders):
        five = resize(orders, 5)
        assert first < five
        has_exactly(orders, 5)
        three = resize(orders, 3)
        kept = five - three
        assert len(three) == 3
        assert three < five
        eventually(lambda: _only_claims_are_left(orders, kept))
        assert claims(orders) == five

        # The retained claims belong to removed members, so no new member may use them.
        again = resize(orders, 5)
        assert three < again
        assert not again & kept
        assert claims(orders) == five | again
        orders.change(storage={"whenScaled": "Delete"})
        last = resize(orders, 3)
        assert len(last) == 3
        eventually(lambda: _are_the_claims(orders, last | kept))
    for claim in kept:
        orders.kube.delete(Kind.CLAIM, orders.namespace, claim)
    has_exactly(orders, 3)


def test_scaling_from_3_to_1_and_back(orders: EtcdCluster) -> None:
    """The way leads through two voters, where the quorum needs both: those that remain must keep serving."""
    with writing(orders):
        (last,) = resize(orders, 1)
        has_exactly(orders, 1)
        three = resize(orders, 3)
        assert last in three
        has_exactly(orders, 3)


@pytest.mark.parametrize("moment", ["a member is provisioned", "a member is a learner", "a member has become a voter"])
def test_scaling_up_can_be_reverted_at_any_stage(orders: EtcdCluster, moment: str) -> None:
    """Changing `replicas` and changing it back at once must not leave extra members or claims."""
    before = set(orders.members())
    with writing(orders), Watch(orders.kube, orders.namespace, [Kind.CLUSTER]) as watch:
        reached: dict[str, Callable[[], None]] = {
            "a member is provisioned": lambda: _a_member_was(watch, "Provisioning"),
            "a member is a learner": lambda: _a_member_was(watch, "Syncing"),
            "a member has become a voter": lambda: _a_voter_was_added(watch, before),
        }
        orders.change(replicas=5)
        eventually(reached[moment], every=0.02)
        resize(orders, 3)
    has_exactly(orders, 3)
    # Both new members may have become voters before the change was reverted. Then any two members may be removed.
    added = max(map(len, _voters(watch))) - len(before)
    assert len(before - set(orders.members())) <= added


def _budget_covers_the_voters(orders: EtcdCluster) -> None:
    """Check that the disruption budget protects a quorum of etcd's voters.

    The operator raises the budget before a promotion and lowers it after a removal. The voters may change while the
    budget is read, so the smaller number of voters before and after that counts.
    """
    with orders.etcd() as etcd:
        before = sum(1 for member in etcd.member_list().members if not member.is_learner)
        budget = orders.kube.get(Kind.BUDGET, orders.namespace, orders.name)["spec"]["minAvailable"]
        after = sum(1 for member in etcd.member_list().members if not member.is_learner)
    if budget < quorum(min(before, after)):
        pytest.fail(f"minAvailable is {budget} with {before}, then {after} voters")


def _only_claims_are_left(orders: EtcdCluster, removed: set[str]) -> None:
    for kind in (Kind.POD, Kind.SERVICE, Kind.SECRET):
        found = {body["metadata"]["name"] for body in orders.owned(kind)} & removed
        assert not found, f"{kind.value.plural} of removed members: {sorted(found)}"


def _are_the_claims(orders: EtcdCluster, wanted: set[str]) -> None:
    found = claims(orders)
    assert found == wanted, f"unexpected {sorted(found - wanted)}, missing {sorted(wanted - found)}"


def _a_member_was(watch: Watch, phase: str) -> None:
    """Check that any status so far had a member in this phase. Polling could miss a short one."""
    phases = {member["phase"] for change in watch.changes() for member in change.object["status"]["members"]}
    assert phase in phases, f"phases were {phases}"


def _a_voter_was_added(watch: Watch, before: set[str]) -> None:
    voting = _voters(watch)[-1]
    assert before < voting, f"the only voters are {sorted(voting)}"


def _voters(watch: Watch) -> list[set[str]]:
    """Return the voters of each status so far."""
    return [set(change.object["status"]["membership"]["voters"]) for change in watch.changes()]
