"""Guards without which a restore from the change stream could have wrong data, or a window could be lost."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "../backup/etcd_backup/formats/segment.py",
        (
            "a segment of another timeline is refused",
            "if not content.startswith(expected, len(_MAGIC) + 1):",
            "if False:",
        ),
    ),
    *mutations(
        "../backup/etcd_backup/catalog/revisions.py",
        ("no segment is skipped", "if segment.name.first > last + 1:", "if False:"),
        ("the segments reach the target", "if last < until:", "if False:"),
        ("overlapping segments agree", "if seen.setdefault(number, found) != found:", "if False:"),
    ),
    *mutations(
        "../backup/etcd_backup/catalog/windows.py",
        ("a base is of its window's timeline", " and each.link.timeline == timeline)", ")"),
        ("a backup from within a gap is no base", " and run.has(each.link.revision))", ")"),
    ),
    *mutations(
        "../backup/etcd_backup/catalog/targets.py",
        ("the latest write isn't one before a gap", " and view.windows[-1].run == view.runs[-1] else", " else"),
        ("a revision of two timelines is refused", "if len(fitting) > 1 or (", "if False and ("),
        ("a discarded revision is refused", "(fitting and may_be_reused(", "(False and may_be_reused("),
        ("a time of two UIDs is refused", "in fitting})) > 1", "in fitting})) > 9"),
        (
            "the latest write is not before a backup",
            "if window and (self.chosen.snapshot",
            "if False and (self.chosen.snapshot",
        ),
    ),
    *mutations(
        "../backup/etcd_backup/catalog/moments.py",
        ("a revision that was caught up has no time", "(entry.live and marked", "(marked"),
        ("a time during a clock's step back is refused", "if is_past and before_step:", "if False:"),
        ("a time that a clock showed twice is refused", "if number > revision and time <", "if False and time <"),
    ),
    *mutations(
        "../backup/etcd_backup/catalog/stream_retention.py",
        ("the newest writes outlast the window", "if is_tip or pinned or run", "if pinned or run"),
        ("the segments of a running restore stay", "if is_tip or pinned or run", "if is_tip or run"),
        ("segments stay while a base may be unreadable", "if any(each.unreadable for each in backups)", "if False"),
    ),
    *mutations(
        "../backup/etcd_backup/commands/prune.py",
        ("the base of a window isn't pruned", " if backup not in stream.bases]", "]"),
    ),
    *mutations(
        "../backup/etcd_backup/commands/fold.py",
        ("a base of another history isn't folded", "not last_rows.items() <= self._shared.items()", "False"),
    ),
    *mutations(
        "../backup/etcd_backup/streamer/continuity.py",
        ("a timeline goes on only with the same data", "if known.digest in found:", "if True:"),
        ("a rollback begins a timeline", ' if head < known.last else ""', ' if False else ""'),
    ),
    *mutations(
        "../backup/etcd_backup/streamer/recorder.py",
        ("a mark waits for its revision", " and self._pending[0].revision <= self.last:", ":"),
    ),
)
