"""The simulation detects missing safety checks: each test removes one from the operator and expects a failure."""

from __future__ import annotations

from typing import TYPE_CHECKING

import pytest

from etcd_operator.act import membership as act_membership
from etcd_operator.observe import kubernetes as observe_kubernetes
from etcd_operator.plan import planner, state
from etcd_operator.plan.facts import credentials, joining, loss, placement, restarts, volumes
from etcd_operator.plan.facts import in_place as in_place_facts
from etcd_operator.plan.facts import restore as backup_facts
from etcd_operator.plan.in_place import phases
from etcd_operator.plan.in_place import volumes as source_volumes
from etcd_operator.plan.rules import (
    authorities,
    cleanup,
    desired_members,
    lifecycle,
    objects,
    pods,
    preconditions,
    reconfiguration,
    restore,
    rollout,
    upgrades,
)
from etcd_operator.resources import authorities as ca_facts
from etcd_operator.startcheck import check as startcheck
from etcd_operator.status import document
from tests.simulation import scenarios
from tests.simulation.broken import Fault, broken
from tests.simulation.explore import Explorer
from tests.simulation.invariants import Violated

if TYPE_CHECKING:
    import asyncio

    from tests.simulation.scenario import Scenario


def scenario_titled(name: str) -> Scenario:
    """Return the scenario with this title."""
    return next(scenario for scenario in scenarios.ALL if scenario.name == name)


FAULTS = (
    Fault(
        "bootstrap is never disabled for members",
        credentials,
        "return member in state.record.joining if entry is None else not entry.started",
        "return True",
        scenario_titled("create 3"),
        "clients do not reach",
    ),
    Fault(
        "clients reach a member before bootstrap is disabled for it",
        objects,
        "and not keeps_clients_out(state.observed)\n        and bootstrap_disabled(state, member)\n",
        "and not keeps_clients_out(state.observed)\n",
        scenario_titled("create 3"),
        "may still bootstrap",
    ),
    Fault(
        "clients reach a member before its claim is marked",
        objects,
        "\n        and not _is_unmarked(state, member)\n",
        "\n",
        scenario_titled("create 3"),
        "I17",
    ),
    Fault(
        "a lost claim with data is replaced by an empty one",
        objects,
        "if member not in observed.claims and (may_bootstrap(state, member) or state.record.restoring):",
        "if member not in observed.claims:",
        scenario_titled("a claim and its Pod are deleted by hand"),
        "replaces lost data",
    ),
    Fault(
        "a Pod is created with the state `new` after bootstrap",
        pods,
        "if not record.bootstrapped and record.restore is None and member not in record.joining:",
        "if True:",
        scenario_titled("1 of 3 Pods deleted by hand"),
        "I4",
    ),
    Fault(
        "objects of an earlier cluster with the same name are adopted",
        observe_kubernetes,
        "return _uid_label(body) == uid and",
        "return",
        scenario_titled("deleted and recreated with the same name, whenDeleted Retain"),
        "ends with the plan",
    ),
    Fault(
        "unowned objects with the labels of the cluster are adopted",
        observe_kubernetes,
        "(kind is Kind.CLAIM or parse.meta(body).owner == uid)",
        "True",
        scenario_titled("an unowned Secret orders-client with all cluster labels is in the way, then deleted"),
        "changes an object that it doesn't own",
    ),
    Fault(
        "a Pod is recreated because it is not ready",
        pods,
        "if pod.finished and not _is_healthy(state, member):",
        "if pod.finished or (state.record.bootstrapped and not pod.ready):",
        scenario_titled("all nodes are powered off and on, operator up"),
        "I3, I7",
    ),
    Fault(
        "the ID of any cluster that responds is recorded",
        state,
        "return {url for member in agreed.members for url in member.peer_urls} - joining == recorded",
        "return bool(recorded)",
        scenario_titled("3 to 1 once etcd runs, before bootstrap"),
        "a name is used again",
    ),
    Fault(
        "a claim is deleted before its Pod has stopped",
        cleanup,
        "yield Delete(Kind.POD, pod.meta, why, grace=0 if away else None)\n        return\n",
        "yield Delete(Kind.POD, pod.meta, why, grace=0 if away else None)\n",
        scenario_titled("3 to 1 once etcd runs, before bootstrap"),
        "I6",
    ),
    Fault(
        "names of members are not random",
        state,
        "_suffix(self.entropy, turn)",
        '_suffix(b"", turn)',
        scenario_titled("1 to 3 to 1, before bootstrap"),
        "a name is used again",
    ),
    Fault(
        "`paused` is ignored",
        preconditions,
        "if state.spec.paused:",
        "if not state.spec:",
        scenario_titled("paused once claims exist, then resumed"),
        "paused, but",
    ),
    Fault(
        "the status contains the data of Secrets",
        document,
        '"clientSecret": identity.client_secret,',
        '"clientSecret": str([dict(secret.data) for secret in observed.secrets.values()]),',
        scenario_titled("create 1"),
        "I11",
    ),
    Fault(
        "the status contains the current time",
        document,
        'old["since"] if same and "since" in old else timestamp(at)',
        "timestamp(at)",
        scenario_titled("create 1"),
        "L1",
    ),
    Fault(
        "members that were dropped before bootstrap are not cleaned up",
        lifecycle,
        "pending_cleanup=(*record.pending_cleanup, *given_up),\n        target",
        "pending_cleanup=(),\n        target",
        scenario_titled("3 to 5 once Pods exist, before bootstrap"),
        "I5: 2 clusters have a leader",
    ),
    Fault(
        "a member is added before it is ready to join",
        joining,
        "if pod is None or not pod.start_check_running or pod.problem is not None or pod.meta.deleting:",
        "if pod is None:",
        scenario_titled("3 to 5"),
        "I2: the member isn't ready to join",
    ),
    Fault(
        "an evicted member is added",
        joining,
        "if pod is None or not pod.start_check_running or pod.problem is not None or pod.meta.deleting:",
        "if pod is None or not pod.start_check_running or pod.meta.deleting:",
        scenario_titled("a member that is ready to join is evicted"),
        "I2: the member isn't ready to join",
    ),
    Fault(
        "a lost member is removed before its replacement is ready",
        reconfiguration,
        "if not record.joining or any(is_ready_to_join(state, joining) for joining in record.joining):",
        "if True:",
        scenario_titled("a volume is lost"),
        "I2: no replacement is ready",
    ),
    Fault(
        "a learner is promoted before the disruption budget counts it",
        reconfiguration,
        "budget.min_available < quorum(membership.size + 1)",
        "budget.min_available < 0",
        scenario_titled("3 to 5"),
        "the budget doesn't count the new voter",
    ),
    Fault(
        "a healthy member is stopped although another one is down",
        reconfiguration,
        "if pod is not None and may_stop(membership.size, remaining):",
        "if pod is not None:",
        scenario_titled("3 to 1 while a node is permanently off"),
        "I3: stops a member that serves",
    ),
    Fault(
        "a member restarts while it receives client traffic",
        rollout,
        (
            "    others_serve = member in membership.in_quorum and membership.size > 1\n"
            "    # Clients may reach a member that the operator can't.\n"
            "    if (others_serve or pod.ready) and pod.receives_traffic and membership.size > 1:\n"
        ),
        "    others_serve = False\n    if others_serve:\n",
        scenario_titled("a setting changes"),
        "stops a member that still receives clients",
    ),
    Fault(
        "a member that has crashed restarts with settings that keep another one from starting",
        restarts,
        "    if pod.problem is None or pod.etcd_just_exited or claim_terminating(state, pod.member):\n"
        "        return False\n"
        "    # An injected container that keeps etcd from starting says nothing about the settings.\n"
        "    failed_often = pod.restarts >= MAX_FAILED_STARTS and pod.problem.cause is not Cause.INJECTED\n"
        "    return failed_often or not _fails_elsewhere(state, pod.member)\n",
        "    return pod.problem is not None\n",
        scenario_titled("a container restarts while another member's image does not exist"),
        "condition Available is False",
    ),
    Fault(
        "a problem of an injected container counts as a problem of etcd",
        restarts,
        "if pod.running or node_outage(state, pod.member) is not None:\n        return False\n",
        "if pod.not_ready_reason:\n        return True\n",
        scenario_titled("a setting changes while an injected container that crashes keeps all Pods unready"),
        "ConflictingPlans",
    ),
    Fault(
        "a rolling restart continues although the restarted members are not ready",
        restarts,
        "return pod is not None and pod.ready and pod.receives_traffic and _is_back(membership, name)",
        "return pod is not None and pod.receives_traffic and _is_back(membership, name)",
        scenario_titled("a setting changes while a webhook injects a container that crashes"),
        "condition Available is False",
    ),
    Fault(
        "members are restarted because of outdated reports by kubelets that are cut off",
        pods,
        "all_fail(state) and all(node_is_back(state, name) for name in state.record.voters)",
        "all_fail(state)",
        scenario_titled(
            "a setting changes while all kubelets are cut off since a loss of quorum, without permission to read nodes"
        ),
        "I3: stops a member that serves",
    ),
    Fault(
        "a change of the spec is not applied",
        restarts,
        "    if not changed:\n        return None\n",
        "    return None\n",
        scenario_titled("a setting changes"),
        "has an outdated etcd.snapshotCount",
    ),
    Fault(
        "a member is scaled down while it receives client traffic",
        reconfiguration,
        "if pod is not None and (stopping := stop_traffic(state, Action.SCALE_DOWN, pod, lasting=lasting)):",
        "if pod is not None and (stopping := None):",
        scenario_titled("5 to 3"),
        "stops a member that still receives clients",
    ),
    Fault(
        "a node that is off counts as lost immediately",
        loss,
        "outage.since + state.spec.recovery.replace_after",
        "outage.since",
        scenario_titled("a node is off and comes back in time"),
        "were replaced, expected 0",
    ),
    Fault(
        "a node counts as lost although its member serves",
        loss,
        "if view is not None and (view.healthy or view.reads_ok) and not _wrong_member_data(state, member):",
        "if False:",
        scenario_titled("a node stops reporting to Kubernetes, but its member serves"),
        "members are",
    ),
    Fault(
        "a full disk counts as lost data",
        loss,
        "pod.problem.cause in _DATA",
        "pod.problem.cause in {*_DATA, Cause.CRASHING}",
        scenario_titled("a volume is full"),
        "ends with the plan",
    ),
    Fault(
        "the plan of a blocked cluster gives no reason",
        planner,
        "Plan(Action.BLOCKED, against[0].message,",
        'Plan(Action.BLOCKED, "",',
        scenario_titled("no node has room for the third member"),
        "L4: Blocked, and the status doesn't say why",
    ),
    Fault(
        "etcd 3.7 starts on log entries of 3.5",
        upgrades,
        (
            "if membership is not None and is_higher(membership, asked) and needs_snapshot(oldest, "
            "parse_version(asked)):"
        ),
        "if False:",
        scenario_titled("upgrade from 3.5 to 3.6, then to 3.7"),
        "panic: execute job failed",
    ),
    Fault(
        "a member that does not respond counts as lost",
        loss,
        "words = _wrong_member_data(state, member)",
        'words = "it is silent"',
        scenario_titled("1 of 3 Pods deleted by hand"),
        "were replaced, expected 0",
    ),
    Fault(
        "the objects of a member are deleted before etcd has removed it",
        cleanup,
        "return membership is not None and state.etcd_member(member) is None",
        "return True",
        scenario_titled("3 to 5, then back to 3 while a learner is syncing"),
        "I6: deletes the claim of a member",
    ),
    Fault(
        "claims are deleted although whenScaled is Retain",
        cleanup,
        "claims = {} if retain_volume else observed.claims",
        "claims = observed.claims",
        scenario_titled("3 to 5 to 3 to 5, whenScaled Retain"),
        "I6: deletes a claim that must be kept",
    ),
    Fault(
        "claims are deleted that a removed member should keep",
        cleanup,
        "retain_volume=member in _with_data(state)",
        "retain_volume=False",
        scenario_titled("3 to 5 to 3 to 5, whenScaled Retain"),
        "I6: deletes a claim that must be kept",
    ),
    Fault(
        "the claim of a member that a user has removed is deleted",
        desired_members,
        "retain_volume=keep or name != ours",
        "retain_volume=keep",
        scenario_titled("a member is removed by hand"),
        "I6: deletes the claim of a member that a user removed",
    ),
    Fault(
        "the claim of a joining member that a user has removed is deleted",
        desired_members,
        "*(PendingCleanup(name, retain_volume=True) for name in dropped),",
        "*(PendingCleanup(name, retain_volume=False) for name in dropped),",
        scenario_titled("a promoted member is removed by hand before it is recorded as a voter"),
        "I6: deletes the claim of a member that a user removed",
    ),
    Fault(
        "a label that a user has removed is not restored",
        objects,
        "if wrong and not found.meta.deleting:",
        "if False:",
        scenario_titled("the label etcd-operator.dev/member is removed from a Pod"),
        "ends with the plan",
    ),
    Fault(
        "the Pod of a dead member is force-deleted before etcd has removed the member",
        reconfiguration,
        "return act(state, Action.REPLACE_MEMBER, Delete(Kind.POD, pod.meta, why))",
        "return act(state, Action.REPLACE_MEMBER, Delete(Kind.POD, pod.meta, why, grace=0))",
        scenario_titled("a volume is lost when no node has room for a replacement"),
        "I3: force-deletes the Pod of a voter",
    ),
    Fault(
        "members are added as voters",
        act_membership,
        "learner=True",
        "learner=False",
        scenario_titled("3 to 5"),
        "I2: adds a voter",
    ),
    Fault(
        "a member is removed although the user has reverted the change",
        desired_members,
        "return len(record.voters) > state.spec.replicas and stops",
        "return True",
        scenario_titled("5 to 3, then immediately back to 5"),
        "I2: no replacement is ready",
    ),
    Fault(
        "the start check does not ask other members",
        startcheck,
        "    if ever_started():",
        "    if False:",
        scenario_titled("the third member's second Pod starts while the operator is down, then its volume is emptied"),
        "I14: started on an empty directory",
    ),
    Fault(
        "members are replaced for their volumes although resize is Expand",
        volumes,
        "return volume_mismatch(state, member) if state.spec.storage.resize is Resize.REPLACE else None",
        "return volume_mismatch(state, member)",
        scenario_titled("a larger size is rejected"),
        "I2: adds more members than requested",
    ),
    Fault(
        "all volumes are expanded at the same time",
        objects,
        "if claim.expanding and claim.size <= asked:",
        "if False:",
        scenario_titled("volumes grow"),
        "expands a volume while",
    ),
    Fault(
        "a claim without a volume is expanded",
        objects,
        "return claim.bound and (",
        "return (",
        scenario_titled("volumes grow while a member has no volume yet"),
        "the claims request and have",
    ),
    Fault(
        "a member that does not run is replaced although its volume can be expanded",
        desired_members,
        "return volume_replacement_reason(state, member)\n",
        'return "it does not run"\n',
        scenario_titled("a full volume grows"),
        "I1: replaces a member for its volume",
    ),
    Fault(
        "a member waits indefinitely for a volume that can't be provisioned",
        volumes,
        "waits = claim.problem is not None or (pod is not None and pod.problem is not None)",
        "waits = False",
        scenario_titled("created with volumes that are too large to provision, then the size is reduced"),
        "ends with the plan",
    ),
    Fault(
        "the new member is removed instead of the one with the outdated volume",
        placement,
        "loss(state, name) is not None, volume_replacement_reason(state, name) is None",
        "loss(state, name) is not None, volume_replacement_reason(state, name) is not None",
        scenario_titled("the only member is replaced to get a larger volume"),
        "L1: not at its end",
    ),
    Fault(
        "the leader stays on a cordoned node",
        reconfiguration,
        "if membership.leader is None or not on_cordoned_node(state, membership.leader):",
        "if True:",
        scenario_titled("the leader's node is cordoned"),
        "leads on the cordoned",
    ),
    Fault(
        "a cluster that has a leader is bootstrapped again",
        lifecycle,
        "    if state.has_leader():\n",
        "    if False:\n",
        scenario_titled("3 to 5 while the operator can't reach the members that have bootstrapped"),
        "is bootstrapped again",
    ),
    Fault(
        "the node where a hibernated member may still run is forgotten",
        document,
        "or observed.cluster.last_nodes.get(name)",
        "or (observed.cluster.last_nodes.get(name) if observed.cluster.spec.replicas else None)",
        scenario_titled("3 to 0 to 3 while a node is cut off, and its Pod is force-deleted"),
        "two processes run as",
    ),
    Fault(
        "a replacement avoids the node of the member that it replaces",
        pods,
        "leaving=leaving,",
        "leaving=(),",
        scenario_titled("a member is replaced when each of three nodes has one"),
        "members share a node",
    ),
    Fault(
        "two members are restored",
        restore,
        "    return save(Action.RESTORE_BACKUP, why, replace(record, restore=restored))",
        "    if len(record.voters) == 1:\n"
        "        both = (*state.fresh_names(1), *record.voters)\n"
        "        return save(Action.RESTORE_BACKUP, why, replace(record, voters=both))\n"
        "    return save(Action.RESTORE_BACKUP, why, replace(record, restore=restored))",
        scenario_titled("restored with 3 members"),
        "I5: 2 clusters have a leader",
    ),
    Fault(
        "etcd starts on a volume that is not completely restored",
        restore,
        "pod is None or not pod.succeeded or not is_current(state, pod):",
        "pod is None:",
        scenario_titled("restored with 3 members"),
        "L1: not at its end",
    ),
    Fault(
        "clients reach a restored cluster before two members have its data",
        restore,
        "if len(membership.in_quorum) < min(2, state.spec.replicas) or",
        "if not membership.in_quorum or",
        scenario_titled("restored with 3 members"),
        "I15",
    ),
    Fault(
        "a store that can't be reached counts as empty",
        backup_facts,
        "return recent and found.error_reason == ErrorReason.NOT_FOUND and is_current(state, found)",
        "return recent and is_current(state, found)",
        scenario_titled("a store that can't be reached never counts as empty"),
        "I9: acknowledged writes are lost",
    ),
    Fault(
        "a restore in place doesn't wait for a majority that is cut off",
        phases,
        "if plan := fence(self.state, request):",
        "if plan := None:",
        scenario_titled("a restore in place waits while two nodes are cut off"),
        "I5: 2 clusters have a leader",
    ),
    Fault(
        "the worst log is restored",
        source_volumes,
        "name, log = max(",
        "name, log = min(",
        scenario_titled("restored from the volumes of two survivors, of which member 3 lags behind"),
        "I9: acknowledged writes are lost",
    ),
    Fault(
        "an EtcdRestore replaces a cluster with another ID",
        in_place_facts,
        "spec.cluster_id == record.cluster_id and ",
        "",
        scenario_titled("an EtcdRestore has the wrong ID"),
        "R5",
    ),
    Fault(
        "a stage of a rotation ends without handshakes",
        authorities,
        "    if missing:",
        "    if False:",
        scenario_titled("a rotation waits for a kubelet that doesn't refresh a Secret"),
        "the status says",
    ),
    Fault(
        "a rotation doesn't wait for applications",
        ca_facts,
        "    if ca is None or ca.stage is not RotationStage.WAITING:",
        "    if True:",
        scenario_titled("the CAs of a single member are rotated"),
        "the running application rejects",
    ),
    Fault(
        "a rotation doesn't wait for backups",
        authorities,
        "backups is None or backups:",
        "backups is None:",
        scenario_titled("a rotation waits for a backup that began before it"),
        "the running backup rejects",
    ),
)


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.says)
def test_the_simulation_detects_that(loop: asyncio.AbstractEventLoop, fault: Fault) -> None:
    with broken(fault), pytest.raises(Violated, match=fault.expected_message):
        Explorer(loop).explore(fault.scenario)
