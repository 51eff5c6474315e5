"""What the names of segments can't show: for which keys they are encrypted, and which ones an audit couldn't read."""

from __future__ import annotations

import hashlib
import json
import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_backup.formats.manifest import FORMAT, Reader
from etcd_backup.formats.segment import MILLISECOND

if TYPE_CHECKING:
    from collections.abc import Iterable

TRANSITIONS = "transitions"
FINDINGS = "test-audit.json"

_TRANSITION = re.compile(rf"{TRANSITIONS}/([0-9a-f]{{16}})-([0-9]{{20}})-([0-9]{{13}})((?:-[0-9a-f]{{8}})*)")
_MOST_KEYS = 16
"""More don't fit into the name of a file."""


@dataclass(frozen=True, slots=True)
class Transition:
    """From `time` on, the segments after `revision` are encrypted for `keys`. It is an empty object."""

    timeline: str
    revision: int
    time: int
    keys: frozenset[str]

    @property
    def file(self) -> str:
        """Its name, relative to the stream's folder."""
        place = f"{TRANSITIONS}/{self.timeline}-{self.revision:020}-{self.time // MILLISECOND:013}"
        return "-".join((place, *sorted(self.keys)))


def parse_transition(file: str) -> Transition | None:
    """Return None if `file` isn't the name of a transition."""
    if (found := _TRANSITION.fullmatch(file)) is None:
        return None
    return Transition(found[1], int(found[2]), int(found[3]) * MILLISECOND, frozenset(found[4].split("-")[1:]))


def fingerprints(recipients: Iterable[str]) -> frozenset[str]:
    """Return short hashes of public keys. The comment of an SSH key doesn't count."""
    hashes = {hashlib.sha256(" ".join(each.split()[:2]).encode(errors="replace")).hexdigest() for each in recipients}
    return frozenset(each[:8] for each in sorted(hashes)[:_MOST_KEYS])


@dataclass(frozen=True, slots=True)
class Findings:
    """What the last audit has found. Segments are named as TIMELINE/NAME.

    `backups` are the names of those that can't be restored. Each of `segments` has a readable segment, one that isn't,
    and the next readable one: none between the two counts. `ends` are the places where the stream breaks off, so that
    a new gap changes the file, and the streamer lists the stream again.
    """

    backups: tuple[str, ...] = ()
    segments: tuple[tuple[str, ...], ...] = ()
    ends: tuple[str, ...] = ()

    def encode(self) -> bytes:
        """Return the content of the file."""
        lists = {"backups": self.backups, "segments": [" ".join(each) for each in self.segments], "ends": self.ends}
        return f"{json.dumps({'formatVersion': FORMAT, **lists}, indent=2)}\n".encode()


def read_findings(content: bytes) -> Findings:
    """Parse the file; raises DamagedError."""
    document = Reader.parse(content, "the audit of the change stream")
    segments = tuple(tuple(each.split(" ")) for each in document.strings("segments"))
    return Findings(document.strings("backups"), segments, document.strings("ends"))
