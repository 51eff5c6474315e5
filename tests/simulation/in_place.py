"""Scenarios in which an EtcdRestore replaces the data of a cluster."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator.api.conditions import BlockReason
from etcd_operator.etcd.errors import hex_id
from etcd_operator.observe.parse import SELECTED_NODE
from etcd_operator.plan.restore_pods import RETRY_AFTER
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import KEPT_CA, MARKED, TRUE
from etcd_operator.resources.secret import CERTIFICATE
from tests.simulation import events, outcomes, restores, triggers
from tests.simulation import restore_requests as requests
from tests.simulation.invariants import require
from tests.simulation.kubernetes import secret_data
from tests.simulation.nodes import GRACE, Nodes
from tests.simulation.restore_pods import SECOND
from tests.simulation.restore_requests import FIRST, apply, backup, volumes
from tests.simulation.scenario import NAME, NAMESPACE, Event, Scenario, spec
from tests.spec import backup_settings, restore_settings

if TYPE_CHECKING:
    from collections.abc import Callable

    from etcd_operator.kube.port import Json
    from tests.simulation.world import World

    Check = Callable[[World], None]

NOTICED = triggers.after(2 * GRACE)
"""Nothing changes any more, and Kubernetes has reported silent nodes."""


def phases(world: World) -> dict[str, str]:
    """Return the phase of each EtcdRestore."""
    return {body["metadata"]["name"]: body["status"]["phase"] for body in world.server.list(Kind.RESTORE)}


def restored(members: int, *, times: int = 1) -> Check:
    """Return a check: a new cluster is healthy, and the volumes of earlier ones are kept and can't start."""

    def end(world: World) -> None:
        require(world, len(world.lineage.completed) == times, f"the EtcdRestores are {phases(world)}")
        require(world, set(phases(world).values()) == {"Complete"}, f"the EtcdRestores are {phases(world)}")
        outcomes.healthy(members)(world)
        for about in (claim["metadata"] for claim in world.server.list(Kind.CLAIM)):
            data = world.etcd.stored.get(about["uid"])
            if data is not None and hex_id(data.cluster_id) in world.lineage.earlier:
                require(world, not about.get("ownerReferences"), f"the old claim {about['name']} has an owner")
                away = about["annotations"].get(SELECTED_NODE) in world.nodes.silent
                require(world, away or MARKED in about["annotations"], f"the old claim {about['name']} isn't marked")

    return end


def _unharmed(phase: str, reason: BlockReason | None = None) -> Check:
    """Return a check: the old members have served all the time, and the EtcdRestore has this phase and blocker."""

    def end(world: World) -> None:
        require(world, phases(world) == {FIRST: phase}, f"the EtcdRestores are {phases(world)}")
        conditions = world.server.get(Kind.RESTORE, NAMESPACE, FIRST)["status"]["conditions"]
        found = next(each["reason"] for each in conditions if each["type"] == "Blocked")
        require(world, found == (reason or "NotBlocked"), f"the EtcdRestore is blocked by {found}")
        outcomes.serves(world)
        pods = {pod["metadata"]["uid"] for pod in world.server.list(Kind.POD)}
        require(world, pods >= {f"pod-{member}-1" for member in world.members}, f"Pods were recreated: {pods}")

    return end


def _scenario(name: str, end: Check, *script: Event, change: Json | None = None, disturbed: bool = True) -> Scenario:
    """Return a scenario that is disturbed from its last event on, unless other scenarios cover its steps."""
    return Scenario(
        name,
        end,
        spec(change),
        script,
        before=requests.create_store,
        disturbed_after=len(script) + (not disturbed),
        settle_time=2 * RETRY_AFTER,
    )


def _from_backup(members: int = 3, **settings: object) -> tuple[Event, ...]:
    """Return the events in which a backup is taken, the application writes more, and the backup is requested."""
    serves = triggers.receives_traffic(members)
    return requests.back_up(when=serves), apply(backup, when=serves, **settings)


def _store_is_away(world: World) -> None:
    world.nodes.store = replace(world.nodes.store, available=False)


def _only_the_second_store_is_left(world: World) -> None:
    _store_is_away(world)
    events.restart_sandboxes(0, when=triggers.at_once, emptied=True).do(world)


def _has_selected(world: World) -> bool:
    return "restore" in world.status.get("inPlace", {})


def _is_prepared(world: World) -> bool:
    return _has_selected(world) and world.status["inPlace"]["restore"]["phase"] == "Joining"


def _with_earlier_backup(world: World) -> None:
    requests.create_store(world)
    world.nodes.store = restores.BACKUP


def _learner_has_data(world: World) -> bool:
    return any(one.learns and one.data.log.puts for one in world.etcd.processes.values())


def _has_the_same_client_ca(world: World) -> None:
    restored(3)(world)
    secrets = world.server.list(Kind.SECRET, labels=f"{KEPT_CA}={TRUE}")
    names = (f"{NAME}-client-ca", *(body["metadata"]["name"] for body in secrets))
    cas = [secret_data(world.server, NAMESPACE, name)[CERTIFICATE] for name in names]
    require(world, len(cas) == 3 and len(set(cas)) == 1, f"{names} don't have the same CA")


def _is_backed_up(world: World) -> bool:
    found = {each["type"]: each["status"] for each in world.status.get("conditions", ())}
    return found.get("BackupHealthy") == "True"


def _restored_and_backed_up(world: World) -> None:
    restored(1)(world)
    require(world, _is_backed_up(world), "the restored cluster has no backup")


def _request_backup(world: World) -> None:
    world.server.create(Kind.BACKUP, NAMESPACE, {"metadata": {"name": "by-hand"}, "spec": {"clusterName": NAME}})


def _nodes_off(*numbers: int, when: Callable[[World], bool]) -> tuple[Event, ...]:
    first, *others = numbers
    return (
        events.on_node_of(first, "is off", Nodes.power_off, when=when),
        *(events.on_node_of(number, "is off", Nodes.power_off, when=triggers.at_once) for number in others),
    )


def _damaged(*numbers: int, when: Callable[[World], bool]) -> tuple[Event, ...]:
    first, *others = numbers
    return events.damage(first, when=when), *(events.damage(number, when=triggers.at_once) for number in others)


def _majority_lost(members: int, how: str) -> Scenario:
    lost, serves = range(members // 2 + 1), triggers.receives_traffic(members)
    script = {
        "claim": (events.delete_with_claims(*lost, when=serves), apply(volumes, when=triggers.settled)),
        "damaged log": (*_damaged(*lost, when=serves), apply(volumes, when=triggers.settled)),
        "node": (
            *_nodes_off(*lost, when=serves),
            apply(volumes, when=NOTICED),
            requests.list_stopped_nodes(when=triggers.settled),
        ),
    }[how]
    name = f"restored from volumes after {len(lost)} of {members} members are lost by {how}"
    disturbed = members == 3 and how != "damaged log"
    return _scenario(name, restored(members), *script, change={"replicas": members}, disturbed=disturbed)


def _has_second_volume(world):
    joining = world.record.in_place.other.joining if _is_prepared(world) else ()
    claim = world.server.find(Kind.CLAIM, NAMESPACE, joining[0]) if joining else None
    return claim is not None and claim["status"]["phase"] == "Bound"


def _second_node(world):
    claim = world.server.get(Kind.CLAIM, NAMESPACE, world.record.in_place.other.joining[0])
    return claim["metadata"]["annotations"][SELECTED_NODE]


_LOSSES_OF_A_PLACE = {
    "off": lambda world: world.nodes.power_off(_second_node(world)),
    "cordoned": lambda world: world.nodes.cordon(_second_node(world)),
}


def _restored_on_three_nodes(world):
    restored(3)(world)
    nodes = {world.server.get(Kind.POD, NAMESPACE, name)["spec"]["nodeName"] for name in world.members}
    require(world, len(nodes) == 3, f"the members run on {nodes}")


_SERVES = triggers.receives_traffic(3)
_ONE = {"replicas": 1}
_DELETE = {"storage": {"whenDeleted": "Delete"}}

FROM_BACKUP = _scenario("3 members are restored in place from a backup", restored(3), *_from_backup())
FROM_VOLUMES = _majority_lost(3, "claim")

_BACKUPS = (
    FROM_BACKUP,
    _scenario(
        "a paused restore in place has the second volume",
        _restored_on_three_nodes,
        *_from_backup(paused=True),
        requests.resume(when=_has_second_volume),
    ),
    *(
        replace(
            _scenario(
                f"the node of a restore's second volume is {how}",
                outcomes.healthy(3),
                *_from_backup(paused=True),
                Event(f"that node is {how}", _has_second_volume, lose),
                requests.resume(when=NOTICED),
            ),
            settle_time=timedelta(minutes=20),
        )
        for how, lose in _LOSSES_OF_A_PLACE.items()
    ),
    _scenario(
        "1 member is restored in place from a backup", restored(1), *_from_backup(1), change=_ONE, disturbed=False
    ),
    _scenario(
        "a restore in place is paused, then resumed",
        restored(1),
        *_from_backup(1, paused=True),
        requests.resume(when=triggers.after(timedelta(minutes=6))),
        change=_ONE,
    ),
    _scenario(
        "a restore in place stops first, whenDeleted Delete",
        restored(1),
        *_from_backup(1, stopFirst=True),
        change={**_ONE, **_DELETE},
    ),
    _scenario(
        "restored in place with whenDeleted Delete",
        restored(3),
        *_from_backup(),
        change=_DELETE,
        disturbed=False,
    ),
    replace(
        _scenario(
            "restored in place although spec.bootstrap names another backup",
            restored(1),
            *_from_backup(1),
            change={**_ONE, "bootstrap": {"restore": restore_settings()}},
        ),
        before=_with_earlier_backup,
    ),
    _scenario(
        "a cluster with backups is restored in place",
        _restored_and_backed_up,
        Event("an EtcdBackup is created", triggers.receives_traffic(1), _request_backup),
        requests.back_up(when=_is_backed_up),
        apply(backup, when=triggers.settled),
        change={**_ONE, "backup": backup_settings(restoreTest="Never")},
    ),
    _scenario(
        "a restore in place is undone",
        restored(1, times=2),
        *_from_backup(1),
        apply(volumes, name="undo", when=lambda world: bool(world.lineage.completed) and triggers.settled(world)),
        change=_ONE,
    ),
    _scenario(
        "a restore in place is cancelled while the new members start",
        outcomes.healthy(3),
        *_from_backup(),
        requests.cancel(when=triggers.has_learner),
    ),
    _scenario(
        "a complete restore in place is applied again",
        lambda world: require(world, phases(world) == {FIRST: "Rejected"}, f"the EtcdRestores are {phases(world)}"),
        *_from_backup(1),
        requests.apply_again(when=lambda world: bool(world.lineage.completed)),
        change=_ONE,
    ),
)

_CUT_OFF = _scenario(
    "a restore in place waits while two nodes are cut off",
    outcomes.blocked(BlockReason.MEMBERS_MAY_RUN),
    *_from_backup(),
    events.on_node_of(0, "is cut off", Nodes.cut_off, when=_is_prepared),
    events.on_node_of(1, "is cut off", Nodes.cut_off, when=triggers.at_once),
)

_VOLUMES = (
    *(_majority_lost(members, how) for members in (3, 5) for how in ("claim", "node", "damaged log")),
    *(
        _scenario(
            f"restored from the volumes of two survivors, of which member {behind} lags behind",
            restored(5),
            events.stop_replication(behind, when=triggers.receives_traffic(5)),
            events.delete_with_claims(0, 1, 2, when=triggers.receives_traffic(5)),
            apply(volumes, when=triggers.settled),
            change={"replicas": 5},
            disturbed=False,
        )
        for behind in (3, 4)
    ),
    _scenario(
        "the only volume that is left is older than a backup",
        outcomes.blocked(BlockReason.NO_USABLE_VOLUME),
        events.stop_replication(2, when=_SERVES),
        Event("an EtcdBackup is created", _SERVES, _request_backup),
        events.delete_with_claims(0, 1, when=triggers.settled),
        apply(volumes, when=triggers.settled),
        disturbed=False,
    ),
    _scenario(
        "restored from the volume of a learner",
        restored(3),
        events.change("replicas changes to 3", {"replicas": 3}, when=triggers.receives_traffic(1)),
        events.claims_lost(0, when=_learner_has_data),
        apply(volumes, when=triggers.settled),
        change=_ONE,
        disturbed=False,
    ),
    _scenario(
        "restored from the volumes of a deleted EtcdCluster",
        _has_the_same_client_ca,
        events.delete_cluster(when=lambda world: _SERVES(world) and triggers.settled(world)),
        events.create_again(when=triggers.cluster_gone),
        apply(volumes, when=triggers.at_once),
    ),
    _scenario(
        "restored from the volumes of a deleted EtcdCluster whose majority is cut off at first",
        _has_the_same_client_ca,
        events.on_node_of(
            0, "is cut off", Nodes.cut_off, when=lambda world: _SERVES(world) and triggers.settled(world)
        ),
        events.on_node_of(1, "is cut off", Nodes.cut_off, when=triggers.at_once),
        events.delete_cluster(when=triggers.at_once),
        events.create_again(when=triggers.cluster_gone),
        apply(volumes, when=triggers.at_once),
        events.every_node_on(when=NOTICED),
        disturbed=False,
    ),
)

_BAD_INPUT = (
    _scenario("an EtcdRestore has the wrong ID", _unharmed("Rejected"), *_from_backup(clusterID="1234")),
    _scenario("volumes are requested while a quorum serves", _unharmed("Rejected"), apply(volumes, when=_SERVES)),
    *(
        _scenario(
            f"the backup of an EtcdRestore is missing, stopFirst {first}",
            _unharmed("Preparing", BlockReason.BACKUP_NOT_FOUND),
            apply(backup, when=_SERVES, stopFirst=first),
            disturbed=first,
        )
        for first in (False, True)
    ),
    replace(
        _scenario(
            "the store goes away during a restore in place",
            _unharmed("Preparing", BlockReason.STORE_UNAVAILABLE),
            *_from_backup(),
            Event("the store doesn't respond", _has_selected, _store_is_away),
            disturbed=False,
        ),
        settle_time=timedelta(),  # the operator tries again indefinitely
    ),
)

_SECOND_STORE = _scenario(
    "the volume and the first store are lost, and the second store has a backup",
    restored(1),
    requests.back_up(when=triggers.receives_traffic(1), store=SECOND),
    Event("the volume and the first store are lost", triggers.settled, _only_the_second_store_is_left),
    apply(requests.both_stores, when=triggers.settled, skipStores=["prod"]),
    change={"replicas": 1},
)

ALL = (*_BACKUPS, _SECOND_STORE, _CUT_OFF, *_VOLUMES, *_BAD_INPUT)
