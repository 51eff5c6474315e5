"""Guards without which the wrong CA could be trusted, or members and clients could be locked out."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "../backup/etcd_backup/cli/command.py",
        (
            "no option takes a private key",
            '            _refuse_private_keys({**values, "result_file": result_file})\n',
            "",
        ),
        ("no usage error quotes a key", "context.meta[__name__] or has_private_key(error.format_message())", "False"),
    ),
    *mutations(
        "pki/chains.py",
        ("CA: another key identifier needs a rotation", " {identifier and identifier.digest.hex()}", ""),
    ),
    *mutations(
        "plan/facts/ca.py",
        (
            "no CA is created after bootstrap",
            "if not record.bootstrapped and not observed.pods",
            "if not observed.pods",
        ),
    ),
    *mutations(
        "plan/facts/ca_rotation.py",
        ("CA: all members have restarted", "and not has_outdated_trust(pod, observed.secrets[member])", ""),
        ("CA: clients have the bundle", "secret.data[keys.CA_BUNDLE] != ca.clients_bundle", "False"),
        ("CA: a failed handshake proves nothing", "found is None or found.failure:", "found is None:"),
        ("CA: members accept the new one", "elif not found.accepts_new:", "elif False:"),
        ("CA: members reject the old one", "elif found.accepts_old:", "elif False:"),
    ),
    *mutations(
        "plan/rules/ca.py",
        ("CA: a stage ends only with settled members", "not members_are_settled(state) or ", ""),
        ("CA: applications are waited for", " or awaits_confirmation(state.observed, state.cas)", ""),
        ("CA: a stage ends only with proofs", "    if missing:", "    if False:"),
        ("CA: stages are skipped only after expiry", " and ca.old_expires_at <= now", ""),
        ("CA: a user's is never renewed", "not ca.keys.ca.source and pki", "pki"),
        ("CA: an unreadable Secret keeps its copy", "own.own_server or ca.keys.server", "own.own_server"),
    ),
    *mutations(
        "plan/rules/certificates.py",
        (
            "no CA is created once a process may trust another one",
            "if name not in state.observed.secrets and may_create_ca(state, name) and",
            "if name not in state.observed.secrets and",
        ),
    ),
    *mutations(
        "resources/ca.py",
        (
            "peers and clients have different CAs",
            "CLIENT: identity.client_ca_secret",
            "CLIENT: identity.peer_ca_secret",
        ),
        ("CA: an old copy is never used", "if ca.generation < known:", "if False:"),
        ("CA: an unknown one is never used", "if trusted and pki", "if False and pki"),
        (
            "CA: only this rotation's ID confirms it",
            "annotations.get(RETIRE_CA) != ca.rotation_id",
            "annotations.get(RETIRE_CA) is None",
        ),
    ),
    *mutations(
        "resources/ca_change.py",
        (
            "CA: members never trust a user's root",
            "[each.ca.certificate for each in after",
            "[each.ca.anchor for each in after",
        ),
        ("CA: another key needs a rotation", " and KeySet(copy.ca).ca_id == keys.ca_id", ""),
    ),
    *mutations(
        "resources/ca_secret.py",
        ("CA: a half-written Secret is never used", "!= _checksum(data, state):", "is None:"),
    ),
)
