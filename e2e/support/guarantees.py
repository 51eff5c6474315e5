"""Checks that writes continue, that no acknowledged write is lost, and that a quorum always runs."""

import secrets
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

from e2e.support.clusters import EtcdCluster
from e2e.support.kube import Kind
from e2e.support.outages import outages, quorum_losses
from e2e.support.service import service
from e2e.support.waiting import eventually
from e2e.support.watch import Watch
from e2e.support.writer import Writer
from etcd_operator.etcd.client import Endpoint


@contextmanager
def writing(orders: EtcdCluster, at: Mapping[str, Endpoint] | None = None) -> Iterator[Writer]:
    """Write continuously during the block, through the client Service or to the endpoints `at`.

    Raises AssertionError if writes stop, if an acknowledged write is missing afterwards, or if fewer than a quorum of
    the members ran at any moment.
    """
    prefix = f"write-{secrets.token_hex(4)}"
    with quorum_always_runs(orders), Writer(at or service(orders), prefix=prefix, interval=0.05) as written:
        wait_for_writes(written)
        yield written
        wait_for_writes(written)
    with orders.etcd() as etcd:
        assert etcd.missing(written.acknowledged) == []


def wait_for_writes(written: Writer, writes: int = 10) -> None:
    """Wait until etcd has acknowledged `writes` more writes."""
    wanted = len(written.acknowledged) + writes

    def acknowledged() -> None:
        assert len(written.acknowledged) >= wanted, f"writes stopped: {written.failures[-1:]}"

    eventually(acknowledged)


@contextmanager
def quorum_always_runs(orders: EtcdCluster) -> Iterator[None]:
    """Raise AssertionError if fewer than a quorum of the members ran etcd at any moment during the block.

    Members that were removed during the block don't count.
    """
    voters = set(orders.members())
    with Watch(orders.kube, orders.namespace, [Kind.POD]) as watch:
        before = orders.pods()
        yield
        after = orders.pods()
    seen = (*before, *(change.object for change in watch.changes()), *after)
    removed = voters - set(orders.members())
    found = [outage for outage in outages(seen) if outage.member not in removed]
    assert not (losses := quorum_losses(found, voters)), f"fewer than a quorum of {sorted(voters)} ran: {losses[0]}"
