"""What comes from outside: what users request, what happens to machines, and what people delete or edit by hand.

Each function returns an event, and its docstring says what happens.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.observe.parse import SELECTED_NODE
from etcd_operator.resources.kinds import Kind
from tests.simulation.actual_state import actual_state
from tests.simulation.controllers import FULL
from tests.simulation.etcd import NoLeader
from tests.simulation.invariants import after_manual_removal
from tests.simulation.process import Exit
from tests.simulation.reconfiguration import Refused
from tests.simulation.scenario import NAME, NAMESPACE, Event

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.changes import Add, Remove
    from tests.simulation.nodes import Nodes
    from tests.simulation.world import World


@dataclass(frozen=True, slots=True)
class Name:
    """The name of an object, which depends on the world; `says` is how scenarios call it."""

    says: str
    of: Callable[[World], str]


def change(says: str, part: Json, *, when: Callable[[World], bool]) -> Event:
    """The user changes the spec."""
    return Event(says, when, lambda world: world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, {"spec": part}))


def delete_cluster(*, when: Callable[[World], bool]) -> Event:
    """The user deletes the EtcdCluster."""
    return Event("the EtcdCluster is deleted", when, lambda world: world.server.delete(Kind.CLUSTER, NAMESPACE, NAME))


def create_again(*, when: Callable[[World], bool]) -> Event:
    """The user applies the same manifest again."""
    return Event("the EtcdCluster is created again", when, lambda world: world.create_cluster())


def delete(kind: Kind, what: Name, *, when: Callable[[World], bool]) -> Event:
    """A user deletes an object, if it exists."""

    def do(world: World) -> None:
        name = what.of(world)
        if world.server.find(kind, NAMESPACE, name) is not None:
            world.server.delete(kind, NAMESPACE, name)

    return Event(f"the {kind.value.kind} {what.says} is deleted by hand", when, do)


def edit(kind: Kind, what: Name, part: Json, *, when: Callable[[World], bool]) -> Event:
    """A user edits the spec of an object."""
    return Event(
        f"the {kind.value.kind} {what.says} is edited by hand",
        when,
        lambda world: world.server.patch(kind, NAMESPACE, what.of(world), {"spec": part}),
    )


def unlabel(number: int, *labels: str, when: Callable[[World], bool]) -> Event:
    """A user removes labels from the Pod of a member."""

    def do(world: World) -> None:
        bare = {"metadata": {"labels": dict.fromkeys(labels)}}
        world.server.patch(Kind.POD, NAMESPACE, world.record.all_members[number], bare)

    return Event(f"the Pod of member {number} loses {len(labels)} labels", when, do)


def create_unowned(kind: Kind, name: str, labels: dict[str, str], *, when: Callable[[World], bool]) -> Event:
    """A user creates an object of their own."""
    body = {"metadata": {"name": name, "labels": labels}, "spec": {"selector": {"app": "theirs"}}}
    return Event(
        f"a user creates a {kind.value.kind} {name}", when, lambda world: world.server.create(kind, NAMESPACE, body)
    )


def member(number: int) -> Name:
    """Return the name of a member, by its position in the record."""
    return Name(f"of member {number}", lambda world: world.record.all_members[number])


def fixed(name: str) -> Name:
    """Return a name that is the same in every world."""
    return Name(name, lambda _: name)


def wipe_status(*parts: str, when: Callable[[World], bool]) -> Event:
    """A user removes parts of the status."""

    def do(world: World) -> None:
        wiped = {"status": dict.fromkeys(parts)}
        world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, wiped, status=True)

    return Event(f"{', '.join(parts)} of the status is removed by hand", when, do)


def restore_record(*, when: Callable[[World], bool]) -> Event:
    """A user restores the recorded names, as the condition asks."""

    def do(world: World) -> None:
        members = [name for name in world.history.named if name not in world.history.cleaned_up]
        record = {"membership": {"voters": members}}
        world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, {"status": record}, status=True)

    return Event("the record is restored by hand", when, do)


def operator_stops(*, when: Callable[[World], bool]) -> Event:
    """The operator is down from now on."""

    def do(world: World) -> None:
        world.operator_down = True
        world.restart_operator()

    return Event("the operator goes down", when, do)


def operator_starts(*, when: Callable[[World], bool]) -> Event:
    """The operator is up again."""

    def do(world: World) -> None:
        world.operator_down = False

    return Event("the operator comes up", when, do)


def change_nodes(says: str, do: Callable[[Nodes], object], *, when: Callable[[World], bool]) -> Event:
    """Something happens to the nodes or their images."""
    return Event(says, when, lambda world: do(world.nodes))


def quota(limits: dict[Kind, int], *, when: Callable[[World], bool]) -> Event:
    """An administrator sets the quota of the namespace."""

    def do(world: World) -> None:
        world.server.limits = limits

    return Event(f"the quota becomes {limits or 'unlimited'}", when, do)


def inject(*injected: tuple[str, Json], when: Callable[[World], bool]) -> Event:
    """From now on, a webhook adds only these entries to each new Pod, each to the list of that name in its spec."""

    def do(world: World) -> None:
        world.server.injected = injected

    return Event(f"a webhook injects {[part for part, _ in injected] or 'nothing'}", when, do)


def time_passes(days: int, *, when: Callable[[World], bool]) -> Event:
    """Many days pass at once."""

    def do(world: World) -> None:
        world.server.now += timedelta(days=days)

    return Event(f"{days} days pass", when, do)


def connect(*, when: Callable[[World], bool]) -> Event:
    """The network between all members works again."""

    def do(world: World) -> None:
        world.etcd.cut = frozenset()

    return Event("all members are connected", when, do)


def share_volumes(*, when: Callable[[World], bool]) -> Event:
    """The volumes are on the network, so any node can mount them."""

    def do(world: World) -> None:
        for claim in world.server.list(Kind.CLAIM):
            anywhere = {"metadata": {"annotations": {SELECTED_NODE: None}}}
            world.server.patch(Kind.CLAIM, NAMESPACE, claim["metadata"]["name"], anywhere)

    return Event("any node can mount the volumes", when, do)


def force_delete_pod(number: int, *, when: Callable[[World], bool]) -> Event:
    """A user deletes the Pod of a member without waiting for its kubelet."""

    def do(world: World) -> None:
        name = world.record.all_members[number]
        if world.server.find(Kind.POD, NAMESPACE, name) is not None:
            world.server.remove(Kind.POD, NAMESPACE, name)

    return Event(f"the Pod of member {number} is deleted by force", when, do)


def evict(number: int, *, when: Callable[[World], bool]) -> Event:
    """The kubelet evicts a Pod. Its object stays, as failed, until it is deleted."""

    def do(world: World) -> None:
        for pod in _pods(world, (number,), emptied=False):
            world.nodes.restart_sandbox(pod)
            status = {"phase": "Failed", "reason": "Evicted", "message": "The node was low on resource: memory."}
            world.server.patch(Kind.POD, NAMESPACE, pod["metadata"]["name"], {"status": status}, status=True)

    return Event(f"the Pod of member {number} is evicted", when, do)


def cut_off(*numbers: int, when: Callable[[World], bool]) -> Event:
    """These members are disconnected from their peers."""

    def do(world: World) -> None:
        world.etcd.cut = frozenset(world.record.all_members[number] for number in numbers)

    return Event(f"members {numbers} are cut off", when, do)


def stall_pods(*numbers: int, when: Callable[[World], bool]) -> Event:
    """The Pods of these members make no progress, as with a slow node or volume."""

    def do(world: World) -> None:
        world.nodes.stalled = frozenset(world.record.all_members[number] for number in numbers)

    return Event(f"the Pods of members {numbers} make no progress", when, do)


def resume_pods(*, when: Callable[[World], bool]) -> Event:
    """All Pods make progress again."""

    def do(world: World) -> None:
        world.nodes.stalled = frozenset()

    return Event("all Pods make progress", when, do)


def restart_containers(*numbers: int, when: Callable[[World], bool], emptied: bool = False) -> Event:
    """The etcd containers of these members exit and restart in place, on their own volumes or emptied ones."""

    def do(world: World) -> None:
        for pod in _pods(world, numbers, emptied=emptied):
            world.nodes.restart_container(pod)

    return Event(f"containers {numbers} restart{_where(emptied)}", when, do)


def restart_sandboxes(*numbers: int, when: Callable[[World], bool], emptied: bool = False) -> Event:
    """The sandboxes of these members' Pods are recreated, as after a reboot."""

    def do(world: World) -> None:
        for pod in _pods(world, numbers, emptied=emptied):
            world.nodes.restart_sandbox(pod)

    return Event(f"sandboxes {numbers} restart{_where(emptied)}", when, do)


def delete_pods(*numbers: int, when: Callable[[World], bool], emptied: bool = False) -> Event:
    """A user deletes the Pods of these members."""

    def do(world: World) -> None:
        for pod in _pods(world, numbers, emptied=emptied):
            world.server.delete(Kind.POD, NAMESPACE, pod["metadata"]["name"])

    return Event(f"Pods {numbers} are deleted{_where(emptied)}", when, do)


def claims_lost(*numbers: int, when: Callable[[World], bool]) -> Event:
    """Kubernetes reports that the volumes of these claims are gone, and the Pods on them end."""

    def do(world: World) -> None:
        for pod in _pods(world, numbers, emptied=False):
            name = pod["metadata"]["name"]
            if uid := _claim_uid(world, name):
                world.etcd.remove_volume(uid)
                world.server.patch(Kind.CLAIM, NAMESPACE, name, {"status": {"phase": "Lost"}}, status=True)
                world.nodes.restart_sandbox(pod)

    return Event(f"the volumes of members {numbers} are lost", when, do)


def delete_unready(*, when: Callable[[World], bool]) -> Event:
    """A user deletes the Pods that aren't ready."""

    def do(world: World) -> None:
        for pod in world.server.list(Kind.POD):
            if any(entry["type"] == "Ready" and entry["status"] == "False" for entry in pod["status"]["conditions"]):
                world.server.delete(Kind.POD, NAMESPACE, pod["metadata"]["name"])

    return Event("Pods that are not ready are deleted by hand", when, do)


def delete_with_claims(*numbers: int, when: Callable[[World], bool]) -> Event:
    """A user deletes the claims and the Pods of these members."""

    def do(world: World) -> None:
        for pod in _pods(world, numbers, emptied=False):
            name = pod["metadata"]["name"]
            for kind in (Kind.CLAIM, Kind.POD):
                if world.server.find(kind, NAMESPACE, name) is not None:
                    world.server.delete(kind, NAMESPACE, name)

    return Event(f"Pods and claims {numbers} are deleted", when, do)


def damage(number: int, *, when: Callable[[World], bool]) -> Event:
    """The log on a member's volume is corrupted, and its process exits."""
    words = '{"level":"fatal","msg":"discovery failed","error":"walpb: crc mismatch"}'
    return _broken_volume(number, f"the log of member {number} is damaged", Exit(1, words), when=when)


def fill_up(number: int, *, when: Callable[[World], bool]) -> Event:
    """A member's volume is full, and its process exits."""
    return _broken_volume(number, f"the volume of member {number} is full", FULL, when=when)


def free_space(*, when: Callable[[World], bool]) -> Event:
    """Every full volume has space again, because a user has deleted files that aren't etcd's."""

    def do(world: World) -> None:
        world.etcd.damaged = {uid: end for uid, end in world.etcd.damaged.items() if end != FULL}

    return Event("no volume is full", when, do)


def _broken_volume(number: int, says: str, end: Exit, *, when: Callable[[World], bool]) -> Event:
    """A member's process exits, and so does every later one on its volume."""

    def do(world: World) -> None:
        for pod in _pods(world, (number,), emptied=False):
            uid = _claim_uid(world, pod["metadata"]["name"])
            if uid in world.etcd.stored:
                world.etcd.damaged[uid] = end
                world.nodes.restart_container(pod)

    return Event(says, when, do)


def copy_data(number: int, *, with_data_of: int, when: Callable[[World], bool]) -> Event:
    """A member's volume gets the data of another member, and the sandbox of its Pod is recreated."""

    def do(world: World) -> None:
        names = [world.record.all_members[one] for one in (number, with_data_of)]
        uid, other = (world.server.get(Kind.CLAIM, NAMESPACE, name)["metadata"]["uid"] for name in names)
        world.etcd.volumes[uid], world.etcd.stored[uid] = world.etcd.volumes[other], world.etcd.stored[other]
        for pod in _pods(world, (number,), emptied=False):
            world.nodes.restart_sandbox(pod)

    return Event(f"the volume of member {number} gets the data of member {with_data_of}", when, do)


def stop_replication(*numbers: int, when: Callable[[World], bool]) -> Event:
    """These members receive no more log entries."""

    def do(world: World) -> None:
        world.etcd.slow = frozenset(world.record.all_members[number] for number in numbers)

    return Event(f"members {numbers} receive no log entries", when, do)


def resume_replication(*, when: Callable[[World], bool]) -> Event:
    """All members receive log entries again."""

    def do(world: World) -> None:
        world.etcd.slow = frozenset()

    return Event("all members receive log entries", when, do)


def hide_from_operator(*numbers: int, when: Callable[[World], bool]) -> Event:
    """The operator can't reach these members any more. Their peers and the application can."""

    def do(world: World) -> None:
        world.unreachable = frozenset(world.record.all_members[number] for number in numbers)

    return Event(f"the operator can't reach members {numbers}", when, do)


def show_to_operator(*, when: Callable[[World], bool]) -> Event:
    """The operator can reach every member again."""

    def do(world: World) -> None:
        world.unreachable = frozenset()

    return Event("the operator can reach all members", when, do)


def stop_serving(*numbers: int, when: Callable[[World], bool]) -> Event:
    """These members are in the quorum, but don't serve clients yet."""

    def do(world: World) -> None:
        world.etcd.mute = frozenset(world.record.all_members[number] for number in numbers)

    return Event(f"members {numbers} don't serve clients yet", when, do)


def resume_serving(*, when: Callable[[World], bool]) -> Event:
    """Every member in the quorum serves clients."""

    def do(world: World) -> None:
        world.etcd.mute = frozenset()

    return Event("all members serve clients", when, do)


def on_node_of(
    number: int, says: str, do: Callable[[Nodes, str], object], *, when: Callable[[World], bool], apart: bool = False
) -> Event:
    """Something happens to the node of a member; `apart` also disconnects the member from its peers."""

    def happen(world: World) -> None:
        name = world.record.all_members[number]
        pod = world.server.find(Kind.POD, NAMESPACE, name)
        if pod is not None and "nodeName" in pod["spec"]:
            do(world.nodes, pod["spec"]["nodeName"])
            world.etcd.cut = frozenset({name}) if apart else world.etcd.cut

    return Event(f"the node of member {number} {says}", when, happen)


def on_leaders_node(says: str, do: Callable[[Nodes, str], object], *, when: Callable[[World], bool]) -> Event:
    """Something happens to the node of the leader."""

    def happen(world: World) -> None:
        (leader,) = world.etcd.leaders
        do(world.nodes, world.server.get(Kind.POD, NAMESPACE, leader.member)["spec"]["nodeName"])

    return Event(f"the leader's node {says}", when, happen)


def followers_claim_to_lead(*, when: Callable[[World], bool]) -> Event:
    """Each follower answers Status as the leader of the previous term."""

    def do(world: World) -> None:
        world.etcd.woken = frozenset(world.record.all_members)

    return Event("followers say that they still lead", when, do)


def every_node_on(*, when: Callable[[World], bool]) -> Event:
    """Every existing node is on and schedulable, and all members are connected."""

    def do(world: World) -> None:
        for node in world.server.list(Kind.NODE):
            world.nodes.power_on(node["metadata"]["name"])
            world.nodes.cordon(node["metadata"]["name"], cordoned=False)
        world.etcd.cut = frozenset()

    return Event("all nodes are on", when, do)


def etcdctl(says: str, what: Callable[[World], Add | Remove], *, when: Callable[[World], bool]) -> Event:
    """A user changes the members with etcdctl. etcd may reject the change, or not answer."""

    def do(world: World) -> None:
        for leader in world.etcd.leaders:
            before = actual_state(world).names
            try:
                what(world).apply(world.etcd, leader)
            except (Refused, NoLeader) as error:
                world.tell(f"  {error or 'no answer'}")
            world.history = after_manual_removal(world, before - actual_state(world).names)

    return Event(says, when, do)


def _where(emptied: bool) -> str:  # noqa: FBT001 - the function puts it into words
    return " on emptied volumes" if emptied else ""


def _pods(world: World, numbers: tuple[int, ...], *, emptied: bool) -> list[Json]:
    """Return the existing Pods of these members, after deleting everything on their volumes if `emptied`."""
    members = (world.record.all_members[number] for number in numbers)
    found = [pod for name in members if (pod := world.server.find(Kind.POD, NAMESPACE, name)) is not None]
    for pod in found if emptied else ():
        uid = _claim_uid(world, pod["metadata"]["name"])
        if uid in world.etcd.volumes:
            world.etcd.empty(uid)
    return found


def _claim_uid(world: World, member: str) -> str:
    """Return the UID of a member's claim; empty if it is gone."""
    claim = world.server.find(Kind.CLAIM, NAMESPACE, member)
    return "" if claim is None else str(claim["metadata"]["uid"])
