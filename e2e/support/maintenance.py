"""Gives a cluster work for its maintenance, and waits for the result."""

import secrets

from e2e.cluster import Cluster
from e2e.support.clusters import EtcdCluster
from e2e.support.damage import Volume
from e2e.support.kube import Json, Kind
from e2e.support.waiting import DEADLINE, eventually
from etcd_operator.etcd.errors import Refusal, RefusedError
from etcd_operator.resources.ownership import DEFRAGMENT

MI = 2**20
VALUE = "x" * (MI // 2)

QUICK_ALARM: Json = {"compact-hash-check-time": "1s"}
"""With these `extraArgs`, etcd 3.6 raises CORRUPT a second after a compaction, instead of a minute."""


def fill(orders: EtcdCluster, *, keys: int, writes: int = 10**4, value: str = VALUE) -> bool:
    """Write `value` to `keys` keys in turn. Return whether etcd has raised NOSPACE before the last of the `writes`."""
    with orders.etcd() as etcd:
        leader = etcd.leader()
        try:
            for number in range(writes):
                etcd.put(f"large-{number % keys}", value, member=leader)
        except RefusedError as error:
            if error.reason is not Refusal.NO_SPACE:
                raise
            return True
    return False


def compact_all(orders: EtcdCluster) -> int:
    """Compact up to the newest revision, and return that."""
    with orders.etcd() as etcd:
        revision = max(status.revision for status in etcd.statuses().values())
        etcd.compact(revision)
    return revision


def last_round(orders: EtcdCluster) -> Json:
    """Return the running or the last defragmentation; empty if there was none."""
    found: Json = orders.status().get("maintenance", {}).get("defragmentation", {})
    return found


def request_defragmentation(orders: EtcdCluster) -> None:
    """Ask for one, as users do."""
    patch = {"metadata": {"annotations": {DEFRAGMENT: secrets.token_hex(4)}}}
    orders.kube.patch(Kind.CLUSTER, orders.namespace, orders.name, patch)


def defragmented(
    orders: EtcdCluster, *, after: Json | None = None, cause: str | None = None, within: float = DEADLINE
) -> Json:
    """Wait until another round than `after` has succeeded and the cluster is healthy. Return the round.

    With `cause`, other rounds don't count: a routine one may begin just before an alarm, which ends it.
    """

    def has_finished() -> Json:
        found = last_round(orders)
        assert found != after, orders.status()["plan"]
        assert cause in {None, found.get("cause")}, found
        assert "finishedAt" in found, orders.status()["plan"]
        return found

    found = eventually(has_finished, within=within)
    assert "failure" not in found, found
    orders.becomes_healthy()
    return found


def damage_a_value(cluster: Cluster, orders: EtcdCluster, member: str, *, is_compared: bool = True) -> str:
    """Write a key, change its value on the disk of `member`, and return the value. The key is its reverse.

    In a cluster whose data `is_compared` as routine maintenance, this happens after the first comparison.
    """
    if is_compared:
        eventually(lambda: _all_are_trusted(orders))
    value = f"precious-{secrets.token_hex(4)}"
    volume = Volume.of(cluster, orders.kube, orders.claim(member))
    with orders.etcd() as etcd:
        etcd.put(value[::-1], value, member=member)
        for _ in range(6):  # Each write moves the database's last page. These fill it, so that the value stays put.
            etcd.put("filler", VALUE[:8192], member=member)
        last = f"last-{secrets.token_hex(4)}"
        etcd.put("filler", last, member=member)

    def has_committed() -> None:
        assert volume.database_holds(last), f"{member} has not committed the writes to its database"

    eventually(has_committed)  # etcd commits after it has responded, and the value's page can move until then.
    volume.damage_database(value)
    return value


def _all_are_trusted(orders: EtcdCluster) -> None:
    hashes = orders.status()["maintenance"]["hashCheck"]
    assert set(hashes["trusted"]) == set(orders.members()), f"not all members are trusted: {hashes}"


def is_replaced(orders: EtcdCluster, member: str, *, within: float = DEADLINE) -> None:
    """Wait until the cluster is healthy without `member`, and check that its claim is kept."""

    def has_left() -> None:
        assert member not in orders.members(), orders.status()["plan"]

    eventually(has_left, within=within)
    orders.becomes_healthy(within=within)
    assert "deletionTimestamp" not in orders.claim(member)["metadata"]
