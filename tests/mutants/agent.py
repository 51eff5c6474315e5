"""Guards of `etcd-backup`, without which it would blame, skip or delete a good backup, or trust what it reads."""

from __future__ import annotations

from tests.mutants.mutation import mutations

_AGENT = "../backup/etcd_backup"

ALL = (
    *mutations(
        f"{_AGENT}/verify.py",
        (
            "a test only fails if the programs restore other data",
            "        programs.confirm_damage(error, manifest.source.version, snapshot.parent)\n",
            "        del error\n",
        ),
        ("an empty etcd fails no test", "revision == EMPTY.contents.revision < manifest.snapshot.revision", "False"),
    ),
    *mutations(f"{_AGENT}/staged.py", ("a backup isn't judged by another's data", "if is_other or not", "if not")),
    *mutations(
        f"{_AGENT}/fetch.py",
        ("one damaged download fails no test", "with suppress(DamagedError):", "with suppress():"),
        ("no more is unpacked than was saved", "whole.size + len(block) > expected.size", "False"),
    ),
    *mutations(
        f"{_AGENT}/catalog.py",
        (
            "a newer backup isn't skipped because the store fails",
            "backup.may_be_newer_than(newest) and not isinstance(error, ArchivedError)",
            "False",
        ),
        ("a backup whose test can't be read isn't chosen", "if backup is newest:", "if False:"),
        (
            "no backup is chosen while an answer is missing",
            "elif not isinstance(error, RejectedError) and backup.manifest is None:",
            "elif False:",
        ),
        ("unreadable backups aren't called damaged", "            raise error\n", "            continue\n"),
    ),
    *mutations(
        f"{_AGENT}/prune.py",
        ("a backup whose test can't be read isn't pruned", " if backup not in unreadable]", "]"),
        ("an unreadable backup may protect others", "unneeded = [] if doubtful else ", "unneeded = "),
        ("prune fails without any manifest", "    require_any_manifest(backups)\n", ""),
        (
            "data stays if its manifest can't be read",
            "StoreError):\n        return True",
            "StoreError):\n        return False",
        ),
        ("an unreadable backup may be the last verified one", "tested and not superseded and not force", "False"),
    ),
    *mutations(
        f"{_AGENT}/store.py",
        ("a denied object that is listed isn't missing", "all(item.key != key for item in", "all(True for item in"),
        (
            "a denied object isn't missing without a listing",
            "        except StoreError:\n            return False",
            "        except StoreError:\n            return True",
        ),
    ),
    *mutations(
        f"{_AGENT}/snapshot_file.py",
        ("a file without a hash needs consent", "if not given:", "if False:"),
        ("consent doesn't accept a file that is cut off", "if size < head.size:", "if False:"),
        ("unpacking stops after the last page", "size > head.size + _UNUSED", "False"),
    ),
    *mutations(
        f"{_AGENT}/command.py",
        (
            "no option takes a private key",
            '            _refuse_private_keys({**values, "result_file": result_file})\n',
            "",
        ),
        ("no usage error quotes a key", "context.meta[__name__] or has_private_key(error.format_message())", "False"),
    ),
    *mutations(
        "agent_api/untrusted.py",
        ("JSON for etcd_backup and of Pods has a limited size", "len(content) > limits.size", "False"),
        ("JSON for etcd_backup and of Pods has a limited depth", "depth > limits.depth", "False"),
    ),
    *mutations(
        "observe/restore.py",
        ("the progress of etcd_backup follows no redirect", ", allow_redirects=False", ""),
        ("the progress of etcd_backup is short", " or length > _LARGEST_PROGRESS", ""),
    ),
)
