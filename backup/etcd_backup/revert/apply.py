"""Carries out the plan of a revert. Each write compares the key's revision, so it can be repeated at any time."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING

from etcd_backup.revert.keys import Keys
from etcd_backup.revert.live import CompactedError, TooLargeError, Write
from etcd_operator.agent_api.revert import WRITES, Verdict

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from etcd_backup.revert.ledger import Entry, Ledger
    from etcd_backup.revert.live import Live

MOST_KEYS, MOST_BYTES = 128, 2**20
"""The size of a transaction, within etcd's default limits. A larger key is written alone."""

_RACED, _UNSURE = "raced", "unsure:"
"""Verdicts until the end: the key wasn't as expected, perhaps because of a transaction whose answer was lost."""

Batch = list[tuple["Entry", Write]]


def apply(live: Live, keys: Keys, ledger: Ledger, planned_at: int, record: Callable[[int], None]) -> None:
    """Write the keys of the ledger, and leave the result there. `record` gets the revision of each transaction."""
    if ledger.counts().keys().isdisjoint(WRITES):
        return
    for batch in _batches(ledger):
        _write(live, ledger, batch, record, live.failures)
    with suppress(CompactedError):
        for change in live.changes(keys, planned_at, live.newest(), puts=False):
            ledger.deleted(change)
    for entry in ledger.entries(_RACED, *(_UNSURE + verdict for verdict in WRITES)):
        _settle(live, ledger, entry, record)
    # No comparison notices that an absent key was written and deleted again after the plan.
    for entry in ledger.entries(Verdict.CREATE):
        if planned_at < entry.deleted < entry.written:
            live.transact([Write(entry.key, None, entry.written)])
            ledger.settle(entry.key, Verdict.NEWER)


def _batches(ledger: Ledger) -> Iterator[Batch]:
    batch: Batch = []
    size = 0
    for entry in ledger.entries(*WRITES):
        write = Write(entry.key, ledger.old_value(entry.key), entry.expected)
        more = 2 * len(write.key) + len(write.value or b"")
        if batch and (len(batch) == MOST_KEYS or size + more > MOST_BYTES):
            yield batch
            batch, size = [], 0
        batch.append((entry, write))
        size += more
    if batch:
        yield batch


def _write(live: Live, ledger: Ledger, batch: Batch, record: Callable[[int], None], failures: int) -> None:
    """Write the keys of a batch that are still as planned. Halving it finds the others."""
    try:
        revision = live.transact([write for _, write in batch])
    except TooLargeError:  # the cluster has lower limits
        if len(batch) == 1:
            raise
        revision = None
    if revision is not None:
        record(revision)
        for entry, _ in batch:
            ledger.settle(entry.key, entry.verdict, revision)
    elif len(batch) == 1:
        entry = batch[0][0]
        ledger.settle(entry.key, _RACED if live.failures == failures else _UNSURE + entry.verdict)
    else:
        _write(live, ledger, batch[: len(batch) // 2], record, failures)
        _write(live, ledger, batch[len(batch) // 2 :], record, failures)


def _settle(live: Live, ledger: Ledger, entry: Entry, record: Callable[[int], None]) -> None:
    """Find out what has happened to a key that wasn't as expected."""
    found = next(live.read(Keys.only(entry.key), 0), None)
    value, revision = (None, entry.deleted) if found is None else (found.value, found.revision)
    if value != ledger.old_value(entry.key) or (found is not None and found.lease):
        ledger.settle(entry.key, Verdict.NEWER)
    elif entry.verdict == _RACED or revision <= entry.last:
        ledger.settle(entry.key, Verdict.BACK)
    else:
        record(revision)
        ledger.settle(entry.key, entry.verdict.removeprefix(_UNSURE), revision)
