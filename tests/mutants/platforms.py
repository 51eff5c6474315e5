"""Guards for what platforms do to Pods: limits, policies, assigned users, and waits that don't end."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "observe/sizing.py",
        (
            "the quota of a cluster with clients never changes",
            "record.accepts_clients or replaces_one",
            "replaces_one",
        ),
        ("an EtcdRestore doesn't change the quota", " or replaces_one or", " or"),
        ("a restored cluster keeps its quota", " or bool(record.replaced)", ""),
        (
            "a cluster with named members keeps its quota",
            "observed.cluster.record.voters or observed.pods",
            "observed.pods",
        ),
        ("a cluster that has lost its status keeps its quota", " or observed.claims)", ")"),
        ("the quota of an earlier release ignores a LimitRange", "sizing.log_reserve and sizing.m", "sizing.m"),
        ("the first Pods are recreated for their quota only once they are placed", " and _is_placed(observed)", ""),
        ("the reserve never keeps a backup from fitting its quota", "if needed < _FULL", "if 0 < _FULL"),
        ("restored data leaves room for writes", "_FULLEST_START * quota", "quota"),
        ("the reserve is given up only for a larger quota", "max(quotas, key=quotas.__getitem__)", "options[-1]"),
        ("a lost status doesn't change the quota", "_on_claims(observed) or sizing", "sizing"),
    ),
    *mutations(
        "plan/rules/rollout.py",
        ("a dry run comes before a member loses its clients", "case (Patch() | Delete() as", "case (Delete() as"),
        ("a dry run comes before a member loses its Pod", "case (Patch() | Delete() as", "case (Patch() as"),
    ),
    *mutations(
        "act/dry_runs.py",
        ("a rejected dry run stops no member", "if not fits_instead_of(refusal, old.admitted):", "if not refusal:"),
        ("after a slow dry run the members are observed again", "return self._slow is None", "return True"),
        ("a slow dry run counts only for the same Pod", " and self._slow[0] == successor", ""),
        ("a slow dry run counts only for a while", " and started - self._slow[1] < SLOW_RESULT_LASTS", ""),
    ),
    *mutations(
        "api/cluster.py",
        ("a tag or digest counts only for its version", " if pin.version == self.version)", ")"),
    ),
    *mutations(
        "plan/facts/images.py",
        (
            "an image with another version than its Pod is noticed",
            "state.wrong_pins.get(name)",
            "state.wrong_pins.get('')",
        ),
    ),
    *mutations(
        "plan/facts/restarts.py",
        ("an image with another version reaches only one member", " if name in wrong}", " if wrong}"),
    ),
    *mutations(
        "resources/from_members.py",
        ("the anti-affinity of members doesn't repel their backups", " if key not in repelled}", "}"),
        ("backups get no annotation for a container of members", " if not key.startswith(CONTAINER_ANNOTATIONS)", ""),
    ),
    *mutations(
        "plan/stalls.py",
        ("a cluster at rest is not stalled", " or plan.action in _NO_WAIT", ""),
        ("the time of a wait starts again with its message", "if same and ", "if "),
        ("a blocker with its own reason is not also a stall", "(plan.blocked and not causes) or ", ""),
        ("a paused EtcdRestore is not stalled", "run.progress == PAUSED", "not run"),
        ("a paused EtcdRestore hides no other stall", "plan.action is Action.PREPARE_RESTORE and ", ""),
        ("a restore gives a running backup its time", "backup.path in plan.message for", "not backup for"),
    ),
    *mutations(
        "act/admission.py",
        (
            "a Pod has no user only if a dry run shows that it gets one",
            "if not has_ids(admitted):",
            "if not admitted:",
        ),
    ),
    *mutations(
        "resources/tuning.py",
        ("the quota leaves room for the log", "(holds - reserve) // 2,", "holds // 2,"),
        ("the log between two snapshots fits beside the quota", "if not spec.sizing.log_reserve:", "if spec:"),
    ),
    *mutations(
        "plan/rules/objects.py",
        ("claims record the sizing", '"labels": labels, **kept}', '"labels": labels}'),
    ),
    *mutations(
        "observe/pins.py",
        ("the spec decides on the pin of its version", "{spec.version, *(pin", "{*(pin"),
        ("a pin that members have given up stays forgotten", " and all(pin.is_set for pin in found)", ""),
    ),
    *mutations(
        "resources/pod.py",
        (
            "a member gets no annotation for an init container that it lacks",
            ".pop(prefix + name, None)",
            ".get(prefix + name)",
        ),
        ("another user can read etcd's files", 'policy = "Always" if', 'policy = "OnRootMismatch" if'),
    ),
    *mutations(
        "resources/security.py",
        ("an ID of the spec is never dropped", " or name in chosen}", " or value != USER}"),
        ("a dropped fsGroup needs a replacement", ' and "fsGroup" in spec.get("securityContext", {})', ""),
    ),
    *mutations(
        "plan/state.py",
        ("the version that a member reports is compared with its pin", "!= pin.version", "is None"),
        (
            "an evicted member doesn't get an image that is known to be wrong",
            "replace(self._with_safe_image(member),",
            "replace(self.spec,",
        ),
        ("a wrong image is never taken from another Pod", " and pin not in self.wrong_pins.values():", ":"),
        ("without a correct Pod the wrong pin is left out", "return replace(spec, pins=())", "return spec"),
        ("the member with the wrong image keeps showing it", " or member in self.wrong_pins", ""),
        ("a corrected image is used", " or spec.pin not in self.wrong_pins.values()", " or not self.wrong_pins"),
    ),
)
