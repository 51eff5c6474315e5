"""Guards without which a change of a CA would lock out a member or a client."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/rules/authorities.py",
        ("CA: a stage ends only with settled members", "not members_are_settled(state) or ", ""),
        ("CA: applications are waited for", " or awaits_confirmation(state.observed, state.cas)", ""),
        ("CA: no stage ends while one is unusable", " or unusable_cas(state):", ":"),
        ("CA: a stage ends only with proofs", "    if missing:", "    if False:"),
        ("CA: running backups are waited for", "backups is None or backups:", "backups is None:"),
        ("CA: unknown backups are waited for", "backups is None or backups:", "backups:"),
        ("CA: no rotation starts during a restore", "not is_restoring(state) and ", ""),
        (
            "CA: no rotation starts beside a damaged one",
            " and unusable_cas(state).keys() <= state.cas.intact.keys()",
            "",
        ),
        ("CA: one rotation at a time", " and _is_free(state, ca, start)", ""),
        ("CA: no stage ends with expired keys", "for name in expired]", "for name in ()]"),
        ("CA: stages are skipped only after expiry", " and ca.old_expires_at <= now", ""),
        ("CA: a user's is never renewed", "not ca.keys.ca.source and pki", "pki"),
        ("CA: an expired one is never renewed", " < ca.keys.ca.expires_at:", ":"),
        ("CA: an unreadable Secret keeps its copy", "own.own_server or ca.keys.server", "own.own_server"),
        ("CA: both end their rotation together", " if number == lowest", ""),
    ),
    *mutations(
        "plan/facts/rotation.py",
        ("CA: no stage ends while a member joins", " or record.joining", ""),
        ("CA: no stage ends during a restore", " or is_restoring(state):", ":"),
        ("CA: members' Secrets have the stage", "secrets_are_current(state) and all(", "all("),
        ("CA: all members serve", "member in membership.serving", "True"),
        ("CA: all members have restarted", "and not has_outdated_trust(pod, observed.secrets[member])", ""),
        ("CA: clients have the bundle", "secret.data[keys.CA_BUNDLE] != ca.clients_bundle", "False"),
        ("CA: clients have the signer", "(keys.CERTIFICATE in secret.data and", "(False and"),
        ("CA: a failed handshake proves nothing", "found is None or found.failure:", "found is None:"),
        ("CA: members accept the new one", "elif not found.accepts_new:", "elif False:"),
        ("CA: members reject the old one", "elif found.accepts_old:", "elif False:"),
        ("CA: members serve their certificates", "elif pki.certificates(found.served) != wanted:", "elif False:"),
    ),
    *mutations(
        "plan/planner.py",
        ("CA: all Secrets are written first", "renew_cas(state) if is_busy else ", ""),
        ("CA: a step that keeps failing stops no renewal", "renew_cas(state) if is_busy", "None if is_busy"),
        ("CA: a rejected budget stops no rotation", "any(concerns_certificates(step) for", "any(step for"),
        ("CA: its copy is updated first", "(keep_client_ca(state) or decision)", "decision"),
    ),
    *mutations(
        "plan/facts/own_secrets.py",
        ("CA: a user's old copy is rejected", "    if offered is None or used is None or", "    if True or"),
        ("CA: a new cluster waits for the user's", "own.rejected and state.takeover.client_ca is None", "False"),
    ),
    *mutations(
        "plan/facts/member_certificates.py",
        ("CA: mounted keys stay in the Secret", "if key.startswith(role)", "if False"),
    ),
    *mutations(
        "plan/rules/certificates.py",
        (
            "CA: only the stage's signer counts",
            "bundle=used.ca.certificate",
            "bundle=state.cas.usable[leaf.ca_secret].bundle",
        ),
    ),
    *mutations(
        "resources/authorities.py",
        (
            "peers and clients have different CAs",
            "CLIENT: identity.client_ca_secret",
            "CLIENT: identity.peer_ca_secret",
        ),
        ("an unusable CA issues no certificates", " if name not in self.problems}", "}"),
        ("CA: a rotation ends before the new one expires", "min(end, ca.keys.ca.expires_at)", "end"),
        ("CA: an old copy is never used", "if ca.generation < known:", "if False:"),
        ("CA: the status exposes an old copy", "max((saved, ", "max((0, "),
        ("CA: an unknown one is never used", "if trusted and pki", "if False and pki"),
        ("CA: an expired one is never used", "if ca.expires_at <= observed.at:", "if False:"),
        (
            "CA: only this rotation's ID confirms it",
            "annotations.get(RETIRE_CA) != ca.rotation_id",
            "annotations.get(RETIRE_CA) is None",
        ),
    ),
    *mutations(
        "resources/ca_secret.py",
        ("CA: a half-written Secret is never used", "!= _checksum(data, state):", "is None:"),
        ("CA: keys without a state are never used", "if stray := sorted(", "if stray := () and sorted("),
        ("CA: its bundle has it", "if ca.keys.ca.certificate not in pki.certificates(ca.bundle):", "if not ca.bundle:"),
    ),
    *mutations(
        "resources/ca_change.py",
        (
            "CA: members never trust a user's root",
            "[each.ca.certificate for each in after",
            "[each.ca.anchor for each in after",
        ),
        ("CA: another key needs a rotation", " and KeySet(copy.ca).ca_id == keys.ca_id", ""),
        ("CA: another root of the servers needs a rotation", " and offered.server_id == keys.server_id", ""),
        ("CA: members restart for the gateway", " or new.gateway != ca.gateway", ""),
    ),
    *mutations(
        "resources/trust.py",
        ("CA: a Pod can't start with an old bundle", "files = (*trust.markers, ", "files = (*(), "),
        ("CA: an old Secret restarts no member", "offered.peer > has.peer", "offered.peer != has.peer"),
    ),
    *mutations(
        "plan/facts/own_secrets.py", ("CA: its issuer can't replace it", " or _is_above(found.own_ca, ca.keys.ca)", "")
    ),
    *mutations(
        "plan/blockers.py",
        ("CA: an expired one is no lost quorum", "elif _run_with_earlier_cas(state):", "elif False:"),
    ),
    *mutations("pki/issue.py", ("CA: a renewal is valid at once", "old.not_valid_before_utc", "now")),
    *mutations(
        "resources/authorities.py",
        ("CA: a short life leaves time to confirm", "min(UNCONFIRMED_BEFORE_EXPIRY, shortest / 4)", "timedelta(0)"),
    ),
)
