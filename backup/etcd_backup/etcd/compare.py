"""Compares a member's data with that of other voters. A snapshot's own hash also fits damaged values."""

from __future__ import annotations

import time
from contextlib import suppress
from typing import TYPE_CHECKING

from etcd_backup.errors import EtcdError, RefusedError
from etcd_backup.etcd.members import current_revision, hash_of
from etcd_backup.formats.manifest import Comparison

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from etcd_backup.etcd.members import Access, Member

_ATTEMPTS = 5
"""A compaction between two requests makes their hashes incomparable."""

_MISMATCHES = 2
"""How often two members must differ before that counts."""

_LONGEST = 60.0
"""Seconds for the comparison of two members."""


def sources(
    access: Access, members: Sequence[Member], *, deadline: float
) -> Iterator[tuple[Member, Comparison | None]]:
    """Yield the members that are in the majority of those that could be compared, each when it is asked for.

    Members that couldn't be compared come last, and only if no two members differ. Raises RefusedError if members
    differ, and none is in a majority.
    """
    if len(access.endpoints) == 1:
        yield members[0], None
        return
    results: list[tuple[Member, Comparison]] = []
    for member in members:
        results.append((member, compare(access, member, members, deadline=deadline)))
        if _has_majority(results[-1][1]):
            yield results[-1]
    mismatches = [f"{member.endpoint} and member {other}" for member, found in results for other in found.differing]
    if not mismatches:
        yield from (result for result in results if not result[1].agreeing)
    elif not any(_has_majority(found) for _, found in results):
        raise RefusedError(
            f"no majority of the members has the same data ({mismatches[0]} differ), so a backup could be damaged",
            "repair the cluster first; `etcdctl snapshot save` saves one member as it is",
        )


def _has_majority(found: Comparison) -> bool:
    return bool(found.agreeing) and len(found.agreeing) >= len(found.differing)


def compare(access: Access, source: Member, members: Sequence[Member], *, deadline: float) -> Comparison:
    """Compare `source` with one of `members` after the other, until most of them agree with it.

    Only one member hashes at a time, so the others keep a quorum for writes. The leader should come last.
    """
    others = {each.member_id: each for each in members if each.member_id != source.member_id}
    agreeing: list[str] = []
    differing: list[str] = []
    for other in others.values():
        if 2 * (len(agreeing) + 1) > len(others) + 1:
            break
        same = _have_same_data(access, source, other, min(deadline, time.monotonic() + _LONGEST))
        if same is not None:
            (agreeing if same else differing).append(other.member_id)
    return Comparison(tuple(agreeing), tuple(differing))


def _have_same_data(access: Access, source: Member, other: Member, deadline: float) -> bool | None:
    """Return None if that can't be found out."""
    mismatches = 0
    for _ in range(_ATTEMPTS):
        same = None
        with suppress(EtcdError):
            same = _compare_once(access, source, other, deadline)
        if same:
            return True
        mismatches += same is False
        if mismatches >= _MISMATCHES:
            return False
        if time.monotonic() >= deadline:
            break
    return None


def _compare_once(access: Access, source: Member, other: Member, deadline: float) -> bool | None:
    # A later linearizable read never has a lower revision, unless the member has lost writes.
    before = current_revision(access, other)
    if current_revision(access, source) < before:
        return False
    ours = hash_of(access, source, 0, within=deadline - time.monotonic())
    reached = current_revision(access, other)
    if reached < ours.revision:
        return False
    # For the revision of a compaction, etcd answers with the hash that it has computed back then.
    theirs = hash_of(
        access, other, 0 if reached == ours.revision else ours.revision, within=deadline - time.monotonic()
    )
    if (theirs.revision, theirs.compacted) != (ours.revision, ours.compacted):
        return None
    return theirs.value == ours.value
