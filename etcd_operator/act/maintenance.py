"""Compacts etcd and compares the members' hashes. Both may take minutes, and neither changes a key."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from typing import TYPE_CHECKING

from etcd_operator.etcd.errors import EtcdError, Refusal, RefusedError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from etcd_operator.etcd.client import Endpoint, EtcdClient

    Groups = tuple[tuple[str, ...], ...]

WITHIN = 300.0
"""Seconds for one member's compaction or hash."""

READ_WITHIN = 5.0

COMMITS = 3
"""Each request to compact ends with a commit. The pages of one count as free only after later ones."""

ATTEMPTS = 6
"""Comparisons before the operator gives up for now. Under constant compaction, some aren't comparable."""


class IncomparableError(Exception):
    """The hashes say nothing, for example because the members have compacted different revisions."""


async def compact(etcd: EtcdClient, members: Sequence[Endpoint], revision: int) -> None:
    """Compact up to `revision`, and return when every member has freed the space. Raises EtcdError.

    All members but the first answer that the revision is compacted, after they have finished their own compaction.
    """

    async def on(member: Endpoint) -> None:
        try:
            await etcd.compact(member, revision, within=WITHIN)
        except RefusedError as error:
            if error.reason is not Refusal.COMPACTED:
                raise

    for _ in range(COMMITS):
        await asyncio.gather(*map(on, members))


async def compare_hashes(etcd: EtcdClient, members: Sequence[Endpoint]) -> Groups:
    """Return the members grouped by the hash of their keys, the largest group first.

    A difference counts only if a second comparison has the same groups. Raises IncomparableError.
    """
    before: Groups | None = None
    why = ""
    for _ in range(ATTEMPTS):
        try:
            groups = await _compare_once(etcd, members)
        except IncomparableError as error:
            why = str(error)
            continue
        except EtcdError as error:
            raise IncomparableError(str(error)) from error
        if len(groups) == 1 or groups == before:
            return groups
        before, why = groups, "a difference didn't repeat"
    raise IncomparableError(why)


async def _compare_once(etcd: EtcdClient, members: Sequence[Endpoint]) -> Groups:
    """Ask one member at a time, because a hash pauses its writes."""
    revisions = {(await etcd.status(member, within=READ_WITHIN)).revision for member in members}
    revision, hashes = min(revisions), None
    with suppress(_CompactedError):
        hashes = await _hashes(etcd, members, revision)
    if hashes is None or all(newest == revision for *_, newest in hashes.values()):
        # For a compacted revision, etcd returns the hash that it has computed back then, or 3.5 an error.
        hashes = await _hashes(etcd, members, 0)
        if any(newest != revision for *_, newest in hashes.values()):
            raise IncomparableError("the revision was compacted or has changed meanwhile")
    if len({compacted for _, compacted, _ in hashes.values()}) > 1:
        raise IncomparableError("the members have compacted different revisions")
    groups: dict[int, list[str]] = {}
    for name, (value, *_) in sorted(hashes.items()):
        groups.setdefault(value, []).append(name)
    return tuple(sorted(map(tuple, groups.values()), key=len, reverse=True))


class _CompactedError(Exception):
    """The requested revision is compacted."""


async def _hashes(etcd: EtcdClient, members: Sequence[Endpoint], revision: int) -> dict[str, tuple[int, int, int]]:
    """Return the hash, the compacted revision and the newest revision of each member."""
    found = {}
    for member in members:
        try:
            answer = await etcd.hash_kv(member, revision, within=WITHIN)
        except RefusedError as error:
            if error.reason is Refusal.COMPACTED and revision:
                raise _CompactedError from error
            raise
        found[member.member] = (answer.hash, answer.compact_revision, answer.revision)
    return found
