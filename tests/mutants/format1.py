"""Guards that keep the volumes, Pods and endpoints of a cluster that the first release created."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "format1/read.py",
        ("onScaleIn: Retain keeps volumes", ', "onScaleIn": "whenScaled"}', "}"),
        ("an old default doesn't override whenScaled: Retain", " and part.get(new) == _DEFAULTS.get(new)", ""),
        ("keepClaim keeps the volume", "renamed(each, CLEANUP)", '{**each, "retainVolume": False}'),
        ("nothing is saved through the old CRD", ' and "whenDeleted" not in stored["storage"]', " and False"),
        ("nothing is saved through a CRD that hides old fields", 'if "voters" not in saved:', "if False:"),
        ("an outdated copy of the voters isn't read", ' or saved.get("voters")', ""),
        ("an old Pod isn't restarted", "if MADE_FROM not in stored:", "if True:"),
        ("renamed settings restart no member", "renamed(found, SETTINGS)", "found"),
        ("an old claim counts as earlier data", "return is_old and", "return False and"),
    ),
    *mutations(
        "format1/cluster.py",
        ("the Service keeps its selector", "if _has_role(selector := _client_selector(stored)):", "if False:"),
        (
            "the budget keeps its selector",
            'if _has_role(labels := budget.selector.get("matchLabels", {})):',
            "if False:",
        ),
        ("selectors show the format", " or any(map(_has_role, (_client_selector(stored), *budgets)))", ""),
        ("the label that the Service selects decides", "    if _has_role(selector):", "    if False:"),
        ("a member leaves the old Service before it stops", "if SERVING in labels:", "if False:"),
        ("a label patch doesn't replace a planned step", " if step.name not in changed", ""),
        ("a paused cluster isn't changed", "cluster.spec.paused or ", ""),
        ("Argo CD doesn't delete claims", "Kind.SERVICE | Kind.BUDGET", "Kind.SERVICE | Kind.BUDGET | Kind.CLAIM"),
        ("an old operator finds its membership", "status.in_both_formats(new) if is_used(stored) else new", "new"),
    ),
)
