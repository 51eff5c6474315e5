"""Guards without which a user could get access that it shouldn't have, or lose access that it needs."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/facts/users.py",
        ("users without the mark aren't deleted", " and role_of(user) in (store.users.get(username) or ())", ""),
        ("users with other roles aren't changed", "bool(others) and mark not in roles", "False"),
        ("users of client Secrets with root aren't adopted", "roles if mark == CLIENT_ROLE else roles -", "roles -"),
        ("users that a Secret names aren't deleted", " and name not in named", ""),
        ("users don't keep a second permission", "if one.keys == other.keys", "if False"),
        ("users are deleted only after two observations", " if name in announced", ""),
        ("users that a Secret wrongly names get no role", " if not is_foreign(store, name, role)", ""),
        ("users lose roles that were added by hand", "sorted(present - wanted)", "()"),
        ("roles of other users aren't deleted", " if store.roles[role] is not None", ""),
        ("revoked users get no new permissions", " if user.meta.name not in map(user_of, unnamed)", ""),
        ("users exist before authentication is enabled", "(changes or unnamed)", "unnamed"),
        ("revoked users are gone before authentication is enabled", "(changes or unnamed)", "changes"),
        ("wrong users close a cluster", "is_open or not isinstance(observed.users, Unknown)", "is_open"),
        ("unread users don't open a cluster without authentication", "is_open or not", "not"),
    ),
    *mutations(
        "plan/facts/user_secrets.py",
        ("no Secret of other users is written", "secret.meta.owner == user.meta.uid and not", "not"),
        ("an earlier EtcdUser's Secret names no users", " or secret.meta.owner not in {None, user.meta.uid}", ""),
        ("revoked users don't come back", ".without(revoked)", ""),
        ("previous users can't be kept longer", "min(until, now + OVERLAP)", "until"),
        ("previous users expire", " if now < until", ""),
    ),
    *mutations(
        "resources/ownership.py",
        ("only a Secret that opts in is taken over", "secret.meta.labels.get(TAKE_OVER) == TRUE and ", ""),
        ("a Secret with an owner isn't taken over", " and not secret.owners", ""),
    ),
    *mutations(
        "plan/rules/offered_secrets.py",
        ("an old CA is taken over as new only if sealed", " if state.record.is_sealed else {}", ""),
        ("a user's Secret is taken over only if offered", " is not None and is_offered(secret)", " is not None"),
    ),
    *mutations(
        "plan/facts/awaited_secrets.py",
        ("a cluster waits for the CA to be taken over", '"" if secret or observed.offered_ca else missing', '""'),
    ),
    *mutations(
        "observe/users.py",
        ("only a Secret that opts in gives a password", "labels=label, ", ""),
    ),
    *mutations(
        "resources/services.py",
        ("a load balancer of another class isn't changed", " or conflict(service, settings):", ":"),
    ),
    *mutations(
        "plan/rules/network.py",
        ("a wanted NetworkPolicy isn't deleted", "name not in wanted and not", "not"),
    ),
    *mutations(
        "plan/rules/objects.py",
        ("users are right before the first traffic", "        and not keeps_clients_out(state.observed)\n", ""),
    ),
    *mutations(
        "plan/rules/restore.py",
        ("users are right before a restore is complete", " or not is_settled(state.observed)", ""),
    ),
    *mutations(
        "plan/rules/users.py",
        ("unread users aren't deleted", " or isinstance(users, Unknown) or", " or"),
        ("users revoked before a move stay revoked", "*inherited, ", "*(), "),
    ),
    *mutations(
        "../plugin/kubectl_etcd/commands/move/export.py",
        ("users revoked before a move are exported", '" ".join(revoked)', '""'),
    ),
    *mutations(
        "resources/users.py",
        ("users can't choose their name", "Login(username) if username_is_own else None", "Login(username)"),
        ("users with a chosen password can't choose their name", "username_is_own and not", "not"),
        ("a chosen password can't be edited", "texts.get(prefix + CHECKSUM) == chosen.checksum", "True"),
        ("users don't get an edited password", "username == _username(user, password)", "True"),
        ("users can't name others as previous", " and user_of(found[1]) == user", ""),
    ),
)
