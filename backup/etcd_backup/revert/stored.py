"""All that a store has of the running cluster's history, under its own UID and under earlier ones."""

from __future__ import annotations

import sys
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from itertools import chain, count
from typing import TYPE_CHECKING, NamedTuple

from etcd_backup.catalog.history import histories, in_order
from etcd_backup.errors import DamagedError, InputError, NotFoundError, RejectedError
from etcd_backup.revert.backups import unreachable
from etcd_backup.revert.continuity import DivergedError, shared_until
from etcd_backup.revert.sources import Past
from etcd_backup.revert.stream import Stream

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from etcd_backup.formats.manifest import Manifest
    from etcd_backup.revert.backups import Backups
    from etcd_backup.revert.keys import Change, Keys
    from etcd_backup.revert.live import Live


class _Part(NamedTuple):
    """The stream and the backups of one UID. They count up to the revision `until`."""

    stream: Stream
    until: int

    def manifests(self) -> list[Manifest]:
        return [each for each in self.stream.backups.manifests if each.snapshot.revision <= self.until]

    def begins_before(self, revision: int) -> bool:
        return self.stream.start is not None and self.stream.start < min(revision, self.until + 1)

    def spans(self, since: int) -> list[tuple[int, int]]:
        return [(start, min(last, self.until)) for start, last in self.stream.spans(since) if start <= self.until]

    def past(self, keys: Keys, target: int, wanted: int) -> Past:
        source, changes, reaches = self.stream.past(keys, target, wanted)
        return Past(source, (each for each in changes if each.revision <= self.until), min(reaches, self.until))

    def extend(self, past: Past, keys: Keys, wanted: int) -> Past:
        """Add the changes that follow `past`. A backup may have the writes from before the stream began."""
        after, changes = past.reaches, past.changes
        reaches = after
        if after < wanted and not any(start <= after <= last for start, last in self.spans(after)):
            with suppress(NotFoundError):
                _, more, reaches = self.past(keys, after, wanted)
                changes = chain(changes, (each for each in more if each.revision > after))
        for start, last in self.spans(after):
            if start <= reaches < min(last, wanted):
                changes = chain(changes, self.stream.changes(keys, reaches, min(last, wanted)))
                reaches = min(last, wanted)
        return Past(past.source, changes, max(after, reaches))


class Stored:
    """The past of `live`. Without `uid`, the cluster's own UID is that of the newest backup.

    An earlier UID is compared with the cluster only when it is needed. `warnings` say what was left out, and why.
    """

    def __init__(self, live: Live, read: Callable[[], Backups], uid: str | None) -> None:
        self.warnings: list[str] = []
        self._live, self._read, self._uid = live, read, uid
        self._parts: list[_Part] = []

    def past(self, keys: Keys, target: int, wanted: int) -> Past:
        """See `Archive.past`."""
        parts = self._back_to(lambda part: any(each.snapshot.revision <= target for each in part.manifests()))
        for place, part in enumerate(parts):
            if target > part.until:
                continue
            try:
                past = part.past(keys, target, wanted)
            except NotFoundError:
                continue
            for later in parts[place + 1 :]:
                past = later.extend(past, keys, wanted)
            return past
        earlier = [each for part in parts for each in part.manifests() if each.snapshot.revision < target]
        raise self._not_found(str(unreachable(target, earlier)))

    def spans(self, after: int) -> list[tuple[int, int]]:
        """As `Stream.spans`, at least as far back as the revision `after`."""
        return [span for part in self._streaming(after) for span in part.spans(after)]

    def starts(self, after: int) -> list[int]:
        """Return the revisions after which the streams of `spans` begin."""
        return [part.stream.start or 0 for part in self._streaming(after) if part.begins_before(sys.maxsize)]

    def changes(self, keys: Keys, after: int, last: int) -> Iterator[Change]:
        """As `Stream.changes`, within one of the `spans`."""
        parts = (
            it for it in self._streaming(after) if any(start <= after and last <= end for start, end in it.spans(after))
        )
        return next(parts).stream.changes(keys, after, last)

    def revision_at(self, time: int) -> int:
        """See `Stream.revision_at`."""
        part = self._at(time)
        if self.warnings and not part.stream.began_by(time):
            raise self._not_found("the cluster's own change stream doesn't reach back to that time")
        if (revision := part.stream.revision_at(time)) > part.until:
            raise self._not_found(f"revision {revision} of that time may belong to another history")
        return revision

    def revision_before(self, time: int) -> int | None:
        """See `Stream.revision_before`."""
        part = self._at(time)
        revision = part.stream.revision_before(time)
        return None if revision is None else min(revision, part.until)

    def revision_of(self, backup: str) -> int:
        """Return the revision of the backup with this name or path. Raises NotFoundError unless it has this history."""
        for part in self._newest_first():
            for each in part.manifests():
                if backup in (each.path.name, str(each.path)):
                    return each.snapshot.revision
        raise self._not_found(f'the store has no usable backup "{backup}" of the cluster\'s current history')

    def _not_found(self, cause: str) -> NotFoundError:
        return NotFoundError(". ".join((cause, *self.warnings)))

    def _streaming(self, after: int) -> list[_Part]:
        return self._back_to(lambda part: part.begins_before(after))

    def _at(self, time: int) -> _Part:
        parts = self._back_to(lambda part: part.stream.began_by(time))
        return next((each for each in parts if each.stream.start is not None), parts[-1])

    def _back_to(self, is_early_enough: Callable[[_Part], bool]) -> list[_Part]:
        """Return the parts from the newest one that is early enough, or else all of them. The oldest is first."""
        parts: list[_Part] = []
        for part in self._newest_first():
            parts.insert(0, part)
            if is_early_enough(part):
                break
        return parts

    def _newest_first(self) -> Iterator[_Part]:
        for place in count():
            if place == len(self._parts):
                if (part := next(self._unread, None)) is None:
                    return
                self._parts.append(part)
            yield self._parts[place]

    @cached_property
    def _unread(self) -> Iterator[_Part]:
        backups = self._read()
        uids = [each.path.uid for each in reversed(in_order(backups.manifests))]
        own = self._uid or next(iter(uids), "")
        yield _Part(Stream(backups.of(own)), sys.maxsize)
        for uid in dict.fromkeys(each for each in uids if each != own):
            witnesses = [each for part in reversed(self._parts) for each in part.manifests()]
            try:
                earlier = _since_last_rollback(backups.of(uid))
                until = shared_until(earlier, self._live, witnesses) if earlier.backups.manifests else 0
            except (DivergedError, DamagedError, InputError, RejectedError) as error:
                self.warnings.append(f"The data of the earlier UID {uid} isn't used: {error}")
                return
            if until < earlier.last_revision():
                after = f" after revision {until}" if until else ""
                self.warnings.append(
                    f"The data of the earlier UID {uid} isn't used{after}: the writes that could show that the "
                    "cluster continues it are compacted"
                )
            yield _Part(earlier, until)


def _since_last_rollback(backups: Backups) -> Stream:
    """Return the last history of an earlier UID. The record of its rollbacks may be lost, so the store decides."""
    manifests = histories(backups.manifests)[-1]
    if (timeline := Stream(backups).timeline) is not None and timeline.parent is not None:
        manifests = [
            each
            for each in manifests
            if (each.link.timeline == timeline.id if each.link else each.created > timeline.created)
        ]
    return Stream(replace(backups, listed=[each for each in backups.listed if each.manifest in manifests]))
