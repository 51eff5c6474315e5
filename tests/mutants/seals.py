"""Guards without which a move could lose a write, or let both sides serve."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/in_place/prepare.py",
        ("only a proved seal has read the volumes", " and old.record.seal.phase is SealPhase.SEALED", ""),
    ),
    *mutations(
        "plan/facts/seal.py",
        ("an undo names its seal", ".get(UNDO_SEAL) == seal.id", ".get(UNDO_SEAL)"),
        ("the claims remember a seal", "*recovered)", ")"),
        ("an old mark lets no sealed member start", "if may_be_old else", "if False else"),
        ("an unexplained alarm is a seal", "attempt = max(observed.etcd.seals, default=0)", "attempt = 0"),
        ("a seal in preparation explains no alarm", ">= (attempt, True)", ">= (attempt, False)"),
        ("a seal names its cluster", " and request.cluster_id == cluster.record.cluster_id", ""),
    ),
    *mutations(
        "plan/seal/readiness.py",
        ("a seal waits for the last write", "report.protected_revision < revision", "False"),
        ("a seal needs an open window", "elif not report.is_open:", "elif False:"),
        ("the seal's backup is in the window", " or base < report.windows[-1].from_revision", ""),
        ("a seal needs the stream of its store", " or not has_current_pod(state)", ""),
        ("a seal keeps its store", "backup.store_name != seal.store_name", "False"),
    ),
    *mutations(
        "plan/seal/phases.py",
        ("claims forget a seal before members start", "if awaits_undo_marks(state):", "if False:"),
        ("a seal runs once", "(0 if record.seal is None else record.seal.attempt)", "0"),
    ),
    *mutations(
        "plan/seal/proof.py",
        ("a seal needs a majority of the volumes", ">= quorum(len(record.voters))", ">= 1"),
        ("no entry follows a seal", " if each.unapplied == 0", ""),
        ("sealed volumes have the revision", " and each.revision == seal.revision", ""),
        ("a bad volume proves no seal", " and name not in doubted", ""),
        ("copies prove no seal", " or record.has_old_data", ""),
        ("claims have a seal before it is published", "if unmarked_claims(state, seal):", "if False:"),
        ("members stop before a seal is published", "plan = plan or _prove(", "plan = _prove("),
    ),
    *mutations("plan/facts/in_place.py", ("a restore names the seal", "not names_the_seal(spec, record)", "False")),
    *mutations("plan/unsaved.py", ("no repair starts sealed members", " or is_sealed:", ":")),
)
