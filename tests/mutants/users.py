"""The guards of users, authentication and network access (docs/adr/0019-users.md)."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "plan/facts/auth.py",
        ("users without the mark aren't deleted", " and role_of(user) in (store.users.get(username) or ())", ""),
        ("users with other roles aren't changed", " or (bool(roles) and mark not in roles)", ""),
        ("users from before their mark aren't adopted", "mark not in store.roles or roles is None", "roles is None"),
        ("users that a Secret names aren't deleted", "if name not in named and user_of", "if user_of"),
        ("users of a Secret with another owner aren't deleted", " and user_of(name) not in doubtful", ""),
        ("users are deleted only after two observations", " if name in announced", ""),
        ("previous users aren't created again", " if name in store.users or name not in saved.previous", ""),
        ("users that a Secret wrongly names get no role", " if not is_foreign(store, name, role)", ""),
        ("users lose roles that were added by hand", "sorted(present - wanted)", "()"),
        ("users keep a prefix while its access changes", "if each.keys not in ranges", "if each not in wanted"),
        ("users of client Secrets are deleted only with the mark", " and CLIENT_ROLE in (roles or ())", ""),
        ("users keep their mark until they are deleted", "    used |= {role_of(", "    _ = {role_of("),
        ("roles of other users aren't deleted", " if role.startswith(ROLE_PREFIX)", ""),
        ("revoked users get no new permissions", " if user.meta.name not in map(user_of, unnamed)", ""),
        ("users exist before authentication is enabled", "(changes or unnamed)", "unnamed"),
        ("revoked users are gone before authentication is enabled", "(changes or unnamed)", "changes"),
        ("users hold back no restarted member", " or any(pod.receives_traffic for pod in observed.pods.values())", ""),
        ("unread users don't close a cluster that had the right ones", "return is_known or not", "return True or not"),
        ("wrong users close a cluster that had the right ones", "return is_known or not", "return not"),
    ),
    *mutations(
        "plan/facts/logins.py",
        ("no Secret of other users is written", " if secret.meta.owner == user.meta.uid else None", ""),
        ("users aren't rotated without a CA", " or ca in unusable_cas(state)", ""),
        ("users get credentials only when they work", " == wanted_roles(user):", " != ():"),
        ("previous users work for a day", " | {saved.current.username: now + OVERLAP}", ""),
        ("previous users expire", " if now < until", ""),
        ("users are rotated once for each value", '{"", saved.rotated}', '{""}'),
    ),
    *mutations(
        "resources/users.py",
        ("users can't choose their name", "user_of(username) == user if password", "True if password"),
        ("users can't choose their password", "username == _username(user, password)", "True"),
        ("users can't name others as previous", " and user_of(found[1]) == user", ""),
    ),
    *mutations("plan/rules/users.py", ("unread users aren't deleted", " or isinstance(users, Unknown) or", " or")),
    *mutations(
        "plan/rules/restore.py",
        ("users are right before a restore is complete", " or not is_settled(state.observed)", ""),
    ),
    *mutations(
        "plan/rules/objects.py",
        ("users are right before the first traffic", "        and not keeps_clients_out(state.observed)\n", ""),
        ("users with a password keep their endpoints", "return view.rejects_operator", "return False"),
        ("users with a password don't reach a silent member", "return view.rejects_operator", "return True"),
    ),
    *mutations(
        "plan/rules/network.py",
        ("a paused cluster gets no NetworkPolicy", "cluster.spec.paused or cluster", "cluster"),
        ("a wanted NetworkPolicy isn't deleted", "name not in wanted and not", "not"),
    ),
)
