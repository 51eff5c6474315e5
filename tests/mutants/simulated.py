"""Bugs that the simulation must detect. Each proves that an invariant of data, quorum or access can fail."""

from __future__ import annotations

from dataclasses import dataclass

from tests.mutants.mutation import Mutation


@dataclass(frozen=True, slots=True)
class Fault:
    """A bug to put into the operator: in `module`, a path inside the package, `wrong` replaces `right`.

    The scenario with the title `scenario` must then fail with a message that matches the pattern `expected_message`.
    """

    says: str
    module: str
    right: str
    wrong: str
    scenario: str
    expected_message: str

    @property
    def mutation(self) -> Mutation:
        """The change of the source."""
        return Mutation(self.module, self.says, self.right, self.wrong)


FAULTS = (
    Fault(
        "clients reach a member before bootstrap is disabled for it",
        "plan/rules/objects.py",
        "and not keeps_clients_out(state.observed)\n        and bootstrap_disabled(state, member)\n",
        "and not keeps_clients_out(state.observed)\n",
        "create 3",
        "may still bootstrap",
    ),
    Fault(
        "clients reach a member before its claim is marked",
        "plan/rules/objects.py",
        "\n        and not _is_unmarked(state, member)\n",
        "\n",
        "create 3",
        "I17",
    ),
    Fault(
        "a lost claim with data is replaced by an empty one",
        "plan/rules/objects.py",
        "if member not in observed.claims and (may_bootstrap(state, member) or state.record.restoring):",
        "if member not in observed.claims:",
        "a claim and its Pod are deleted by hand",
        "replaces lost data",
    ),
    Fault(
        "a Pod is created with the state `new` after bootstrap",
        "plan/rules/pods.py",
        "if not record.bootstrapped and record.restore is None and member not in record.joining:",
        "if True:",
        "1 of 3 Pods deleted by hand",
        "I4",
    ),
    Fault(
        "unowned objects with the labels of the cluster are adopted",
        "observe/objects.py",
        "(kind is Kind.CLAIM or parse.meta(body).owner == uid)",
        "True",
        "an unowned Secret orders-client with all cluster labels is in the way, then deleted",
        "changes an object that it doesn't own",
    ),
    Fault(
        "a Pod is recreated because it is not ready",
        "plan/rules/pods.py",
        "if pod.finished and not _is_healthy(state, member):",
        "if pod.finished or (state.record.bootstrapped and not pod.ready):",
        "all nodes are powered off and on, operator up",
        "I3, I7",
    ),
    Fault(
        "a claim is deleted before its Pod has stopped",
        "plan/rules/cleanup.py",
        "yield Delete(Kind.POD, pod.meta, why, grace=0 if away else None)\n        return\n",
        "yield Delete(Kind.POD, pod.meta, why, grace=0 if away else None)\n",
        "3 to 1 once etcd runs, before bootstrap",
        "I6",
    ),
    Fault(
        "the status contains the data of Secrets",
        "status/document.py",
        '"clientSecret": identity.client_secret,',
        '"clientSecret": str([dict(secret.data) for secret in observed.secrets.values()]),',
        "create 1",
        "I11",
    ),
    Fault(
        "members that were dropped before bootstrap are not cleaned up",
        "plan/rules/lifecycle.py",
        "pending_cleanup=(*record.pending_cleanup, *given_up),\n        target",
        "pending_cleanup=(),\n        target",
        "3 to 5 once Pods exist, before bootstrap",
        "I5: 2 clusters have a leader",
    ),
    Fault(
        "a member is added before it is ready to join",
        "plan/facts/joining.py",
        "if pod is None or not pod.start_check_running or pod.problem is not None or pod.meta.deleting:",
        "if pod is None:",
        "3 to 5",
        "I2: the member isn't ready to join",
    ),
    Fault(
        "a lost member is removed before its replacement is ready",
        "plan/rules/reconfiguration.py",
        "if not record.joining or membership.learners or any(",
        "if True or any(",
        "a volume is lost",
        "I2: no replacement is ready",
    ),
    Fault(
        "a healthy member is stopped although another one is down",
        "plan/rules/reconfiguration.py",
        "if pod is not None and may_stop(membership.size, remaining):",
        "if pod is not None:",
        "3 to 1 while a node is permanently off",
        "I3: stops a member that serves",
    ),
    Fault(
        "members are restarted because of outdated reports by kubelets that are cut off",
        "plan/rules/pods.py",
        "all_fail(state) and all(node_is_back(state, name) for name in state.record.voters)",
        "all_fail(state)",
        "a setting changes while all kubelets are cut off since a loss of quorum, without permission to read nodes",
        "I3: stops a member that serves",
    ),
    Fault(
        "etcd 3.7 starts on log entries of 3.5",
        "plan/rules/versions.py",
        (
            "if membership is not None and is_higher(membership, asked) and needs_snapshot(oldest, "
            "parse_version(asked)):"
        ),
        "if False:",
        "upgrade from 3.5 to 3.6, then to 3.7",
        "panic: execute job failed",
    ),
    Fault(
        "the objects of a member are deleted before etcd has removed it",
        "plan/rules/cleanup.py",
        "return membership is not None and state.etcd_member(member) is None",
        "return True",
        "3 to 5, then back to 3 while a learner is syncing",
        "I6: deletes the claim of a member",
    ),
    Fault(
        "claims are deleted although whenScaled is Retain",
        "plan/rules/cleanup.py",
        "claims = {} if retain_volume else observed.claims",
        "claims = observed.claims",
        "3 to 5 to 3 to 5, whenScaled Retain",
        "I6: deletes a claim that must be kept",
    ),
    Fault(
        "the claim of a member that a user has removed is deleted",
        "plan/rules/desired_members.py",
        "retain_volume=keep or name != ours",
        "retain_volume=False",
        "a member is removed by hand",
        "I6: deletes the claim of a member that a user removed",
    ),
    Fault(
        "the Pod of a dead member is force-deleted before etcd has removed the member",
        "plan/rules/reconfiguration.py",
        "return act(state, Action.REPLACE_MEMBER, Delete(Kind.POD, pod.meta, why))",
        "return act(state, Action.REPLACE_MEMBER, Delete(Kind.POD, pod.meta, why, grace=0))",
        "a volume is lost when no node has room for a replacement",
        "I3: force-deletes the Pod of a voter",
    ),
    Fault(
        "members are added as voters",
        "act/membership.py",
        "learner=True",
        "learner=False",
        "3 to 5",
        "I2: adds a voter",
    ),
    Fault(
        "the start check does not ask other members",
        "startcheck/check.py",
        "    if ever_started():",
        "    if False:",
        "the third member's second Pod starts while the operator is down, then its volume is emptied",
        "I14: started on an empty directory",
    ),
    Fault(
        "a cluster that has a leader is bootstrapped again",
        "plan/rules/lifecycle.py",
        "    if state.has_leader():\n",
        "    if False:\n",
        "3 to 5 while the operator can't reach the members that have bootstrapped",
        "is bootstrapped again",
    ),
    Fault(
        "the node where a hibernated member may still run is forgotten",
        "status/document.py",
        "or observed.cluster.last_nodes.get(name)",
        "or (observed.cluster.last_nodes.get(name) if observed.cluster.spec.replicas else None)",
        "3 to 0 to 3 while a node is cut off, and its Pod is force-deleted",
        "two processes run as",
    ),
    Fault(
        "clients reach a restored cluster before two members have its data",
        "plan/rules/restore.py",
        "if len(membership.in_quorum) < min(2, state.spec.replicas) or",
        "if not membership.in_quorum or",
        "restored with 3 members",
        "I15",
    ),
    Fault(
        "a store that can't be reached counts as empty",
        "plan/facts/restore.py",
        "return recent and found.error_reason == ErrorReason.NOT_FOUND and is_current(state, found)",
        "return recent and is_current(state, found)",
        "a store that can't be reached never counts as empty",
        "I9: acknowledged writes are lost",
    ),
    Fault(
        "a restore in place doesn't wait for a majority that is cut off",
        "plan/in_place/phases.py",
        " or fence(self.state, request):",
        ":",
        "a restore in place waits while two nodes are cut off",
        "I5: 2 clusters have a leader",
    ),
    Fault(
        "the worst log is restored",
        "recovery/compare.py",
        "return max(current, ",
        "return min(logs, ",
        "restored from the volumes of two survivors, of which member 3 lags behind",
        "I9: acknowledged writes are lost",
    ),
    Fault(
        "an EtcdRestore replaces a cluster with another ID",
        "plan/facts/in_place.py",
        "spec.cluster_id == record.cluster_id and ",
        "",
        "an EtcdRestore has the wrong ID",
        "R5",
    ),
    Fault(
        "a rotation doesn't wait for applications",
        "resources/ca.py",
        "    if ca is None or ca.stage is not RotationStage.WAITING:",
        "    if True:",
        "the CAs of a single member are rotated",
        "the running application rejects",
    ),
)

IN_THE_WALK = (
    (
        Mutation(
            "recovery/loss.py",
            "a backup is said to lose nothing",
            "    loss = _within(history, copy, majority=majority)",
            "    loss = NOTHING",
        ),
        (("backup",), ("write", 3), ("restore", "backup")),
        "D4",
    ),
    (
        Mutation(
            "recovery/loss.py",
            "a lost revision is said to be kept",
            "copy.revision, missing)",
            "copy.revision + 1, missing)",
        ),
        (("backup",), ("write", 3), ("wait", 1), ("restore", "backup")),
        "D4",
    ),
    (
        Mutation(
            "status/recovery.py",
            "earlier volumes have no recovery options",
            "BlockReason.EARLIER_VOLUMES not in reasons",
            "True",
        ),
        (("delete cluster", "background"), ("settle",)),
        "S9",
    ),
    (
        Mutation(
            "plan/facts/ca.py",
            "an expired CA waits for a TLS change",
            "name in state.cas.due(state.observed.at)",
            "False",
        ),
        (("tls", "plain peers"), ("wait", 4), ("expire", "all")),
        "L3",
    ),
)
"""Bugs that the rules of the random walk must detect, each with a history and the rule that it breaks."""
