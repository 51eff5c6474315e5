"""Scenarios in which the database is fragmented, full or damaged, or a volume is from an earlier time."""

from dataclasses import replace
from datetime import timedelta

from etcd_operator.api.conditions import BlockReason
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.ownership import DEFRAGMENT
from etcd_operator.resources.secret import MINIMUM_REVISION
from etcd_operator.resources.start_options import USUAL
from tests.simulation import events, membership, outcomes, rollbacks, triggers
from tests.simulation import restore_requests as requests
from tests.simulation.databases import Database
from tests.simulation.invariants import require
from tests.simulation.kubernetes import secret_data
from tests.simulation.nodes import Nodes
from tests.simulation.scenario import NAME, NAMESPACE, Event, Scenario, spec
from tests.simulation.triggers import at_once, settled
from tests.spec import maintenance_settings

MI = 2**20
QUOTA = {"quota": "1Gi"}
FRAGMENTED = Database(size=600 * MI, live=100 * MI)
FULL_OF_HISTORY = Database(size=1025 * MI, live=100 * MI, history=900 * MI)
FULL_OF_KEYS = Database(size=1025 * MI, live=1000 * MI)


def is_calm(world):
    """Return whether the members have been connected for long enough, and the operator has nothing to do."""
    links = world.etcd.links.values()
    old = all(world.server.now - since > timedelta(seconds=6) for since in links)
    return old and world.status.get("plan", {}).get("action") == "Stable"


def grows_to(database, *, when=is_calm):
    """The database of every member changes. If it is too large, etcd raises NOSPACE."""

    def do(world):
        for process in world.etcd.processes.values():
            world.etcd.set_database(process, database)
        world.etcd.alarms |= {"NOSPACE"} if database.size > 1024 * MI else set()

    return Event(f"the databases become {database}", when, do)


def damage(*, leader, alarm=True, when=is_calm):
    """A value changes on the disk of the leader, or of a follower that has the right data."""

    def do(world):
        (leads,) = world.etcd.leaders
        followers = (one for one in world.etcd.followers(leads) if not world.etcd.database(one).flaw)
        victim = leads if leader else next(followers)
        world.etcd.set_database(victim, Database(flaw=victim.member))
        world.etcd.alarms |= {"CORRUPT"} if alarm else set()

    return Event(f"the data of {'the leader' if leader else 'a follower'} is damaged", when, do)


def restart_one(*, damaged):
    """The Pod of a member with damaged data, or of one with the right data, is deleted."""

    def do(world):
        found = (one for one in world.etcd.processes.values() if bool(world.etcd.database(one).flaw) is damaged)
        world.server.delete(Kind.POD, NAMESPACE, next(found).member)

    return Event("a member restarts", at_once, do)


def lose_a_healthy_member():
    """The volume of a member with the right data is lost."""

    def do(world):
        name = next(one.member for one in world.etcd.processes.values() if not world.etcd.database(one).flaw)
        events.claims_lost(world.members.index(name), when=at_once).do(world)

    return Event("a member with the right data loses its volume", at_once, do)


def request(*, when=at_once):
    """A user asks for a defragmentation."""
    patch = {"metadata": {"annotations": {DEFRAGMENT: "now"}}}
    return Event("a user asks for it", when, lambda world: world.server.patch(Kind.CLUSTER, NAMESPACE, NAME, patch))


def _databases(world):
    return [world.etcd.database(process) for process in world.etcd.processes.values()]


def _starts_as_usual(world):
    for pod in world.server.list(Kind.POD):
        found = {key: pod["metadata"]["annotations"].get(key, value) for key, value in USUAL.items()}
        require(world, found == USUAL, f"{pod['metadata']['name']} would start with {found}")


def defragmented(members=3):
    """Return a check: the same members serve, none has free space, and the status says how much was freed.

    A former operator's late request creates a Pod that doesn't defragment. The round then ends with a warning.
    """

    def end(world):
        outcomes.replaced(0, members=members)(world)
        _starts_as_usual(world)
        said = world.status["maintenance"]["defragmentation"]
        if "failure" in said and any("late: create Pod" in line for line in world.log_lines):
            warnings = [each["message"] for each in world.status["warnings"]]
            require(world, any(said["failure"] in each for each in warnings), f"the warnings are {warnings}")
            return
        require(world, all(each.size == each.in_use for each in _databases(world)), f"they are {_databases(world)}")
        require(world, said["freedBytes"] > 0 and "finishedAt" in said and "failure" not in said, f"status: {said}")

    return end


def untouched(*, blocked=None, warning=None):
    """Return a check: no Pod was recreated, and the status has this blocker or warning."""

    def end(world):
        outcomes.same_pods(world)
        require(world, not world.calls, f"I13: still writes: {[str(call) for call in world.calls]}")
        if blocked:
            outcomes.blocked(blocked)(world)
        warned = [each["reason"] for each in world.status.get("warnings", ())]
        require(world, warning in (None, *warned), f"the warnings are {warned}")

    return end


def repaired(members=3):
    """Return a check: all members have the right data, and the claim of the damaged one is kept."""

    def end(world):
        outcomes.healthy(members, kept=1)(world)
        _starts_as_usual(world)
        require(world, not any(each.flaw for each in _databases(world)), f"the databases are {_databases(world)}")

    return end


def _keeps_the_right_data(world):
    outcomes.blocked(BlockReason.CORRUPT)(world)
    require(world, any(not each.flaw for each in _databases(world)), "no member with the right data is left")


def _scenario(name, end, *script, change=None, settings=None):
    wanted = {"etcd": QUOTA, "maintenance": maintenance_settings(**(settings or {})), **(change or {})}
    return Scenario(name, end, spec(wanted), script, disturbed_after=len(script))


def _serves_and_says_why(world):
    outcomes.healthy(3)(world)
    failure = world.record.maintenance.round.failure
    require(world, "no space left" in failure, f"the round has the failure {failure!r}")


_WITHOUT = {"maintenance": None}
_NIGHT = {"window": {"schedule": "0 2 * * *", "duration": "3h", "timeZone": "Etc/UTC"}}
_NOON = {"window": {**_NIGHT["window"], "schedule": "0 11 * * *"}}
_NEVER = {"window": {**_NIGHT["window"], "schedule": "0 2 30 2 *"}}
_GROWN = grows_to(FRAGMENTED)
_FULL = grows_to(FULL_OF_HISTORY)

_DEFRAGMENTATION = (
    _scenario("members are defragmented", defragmented(), _GROWN),
    _scenario("the defragmentation fails", _serves_and_says_why, grows_to(replace(FRAGMENTED, can_defragment=False))),
    _scenario("3.5 is defragmented", defragmented(), _GROWN, change={"version": "3.5.37"}),
    # With answers from before the databases grew, the request would find nothing to do. A restart outdates those.
    _scenario(
        "a defragmentation on request",
        defragmented(),
        _GROWN,
        restart_one(damaged=False),
        request(when=settled),
        change=_WITHOUT,
    ),
    _scenario("fragmented without maintenance", untouched(warning="Fragmented"), _GROWN, change=_WITHOUT),
    _scenario("fragmented outside the window", untouched(), _GROWN, settings=_NIGHT),
    _scenario(
        "fragmented in a window that never opens",
        untouched(blocked=BlockReason.INVALID_WINDOW),
        grows_to(FRAGMENTED, when=settled),
        settings=_NEVER,
    ),
    _scenario("one member is fragmented", untouched(warning="Fragmented"), _GROWN, change={"replicas": 1}),
    _scenario(
        "one member is fragmented in its window", defragmented(1), _GROWN, change={"replicas": 1}, settings=_NOON
    ),
    _scenario(
        "fragmented without room for the copy",
        untouched(blocked=BlockReason.DEFRAGMENTATION),
        grows_to(Database(size=1000 * MI, live=450 * MI)),
        change={"storage": {"size": "1500Mi"}},
    ),
)

_NO_SPACE = (
    _scenario("NOSPACE is repaired", defragmented(), _FULL, settings=_NIGHT),
    _scenario("NOSPACE of one member is repaired", defragmented(1), _FULL, change={"replicas": 1}),
    _scenario("NOSPACE without maintenance", untouched(blocked=BlockReason.NO_SPACE), _FULL, change=_WITHOUT),
    _scenario(
        "NOSPACE without compaction",
        untouched(blocked=BlockReason.NO_SPACE),
        _FULL,
        settings={"compactOnNoSpace": False},
    ),
    _scenario("NOSPACE by live data", untouched(blocked=BlockReason.NO_SPACE), grows_to(FULL_OF_KEYS)),
    _scenario(
        "NOSPACE by live data, then the quota is raised",
        outcomes.replaced(0),
        grows_to(FULL_OF_KEYS),
        events.change("the quota is raised", {"etcd": {"quota": "2Gi"}}, when=settled),
    ),
)

_CORRUPTION = (
    _scenario("a damaged follower is replaced", repaired(), damage(leader=False)),
    _scenario("a damaged leader is replaced", repaired(), damage(leader=True)),
    _scenario("a damaged member of 5 is replaced", repaired(5), damage(leader=True), change={"replicas": 5}),
    _scenario(
        "the daily comparison finds damage",
        repaired(),
        damage(leader=False, alarm=False),
        events.time_passes(1, when=at_once),
    ),
    _scenario(
        "a damaged member fails its initial check",
        repaired(),
        damage(leader=False, alarm=False),
        restart_one(damaged=True),
    ),
    _scenario(
        "a healthy member fails its initial check",
        repaired(),
        damage(leader=True, alarm=False),
        restart_one(damaged=False),
    ),
    _scenario(
        "a damaged leader is copied", _keeps_the_right_data, damage(leader=True, alarm=False), lose_a_healthy_member()
    ),
    _scenario(
        "all members differ",
        untouched(blocked=BlockReason.CORRUPT),
        damage(leader=True, alarm=False),
        damage(leader=False),
    ),
    _scenario(
        "a second member is damaged", _keeps_the_right_data, damage(leader=False), damage(leader=False, when=settled)
    ),
    _scenario(
        "damage without maintenance", untouched(blocked=BlockReason.CORRUPT), damage(leader=False), change=_WITHOUT
    ),
    _scenario(
        "damage without replaceCorrupt",
        untouched(blocked=BlockReason.CORRUPT),
        damage(leader=False),
        settings={"replaceCorrupt": False},
    ),
)


def _is_protected(world):
    """Return whether nothing changes, and each member's Secret has a revision that the copies lack."""
    copied = max(data.log.revision for data in world.copies.values())
    saved = (int(secret_data(world.server, NAMESPACE, name).get(MINIMUM_REVISION, 0)) for name in world.members)
    return settled(world) and min(saved) > copied


_COPIED = (
    rollbacks.copy_volumes(when=triggers.receives_traffic(3)),
    events.time_passes(
        1, when=lambda world: MINIMUM_REVISION in secret_data(world.server, NAMESPACE, world.members[0])
    ),
)
_TWO = (*_COPIED, rollbacks.put_back(2, when=_is_protected), events.resume_pods(when=settled))

_EARLIER_VOLUMES = (
    _scenario(
        "a volume from an earlier time doesn't vote",
        outcomes.healthy(3, kept=1),
        *_COPIED,
        rollbacks.put_back(1, when=_is_protected, first=False),
    ),
    _scenario("two volumes from an earlier time don't vote", rollbacks.is_contained, *_TWO),
    _scenario("two volumes from an earlier time are accepted", outcomes.healthy(3, kept=1), *_TWO, rollbacks.accept()),
    _scenario(
        "two volumes from an earlier time are restored",
        rollbacks.has_all_writes,
        *_TWO,
        requests.apply(rollbacks.printed, when=settled),
    ),
)

ALL = (*_DEFRAGMENTATION, *_NO_SPACE, *_CORRUPTION, *_EARLIER_VOLUMES)


def _is_busy(world):
    return bool(world.etcd.databases) and world.status["plan"]["action"] != "Stable" and len(world.members) == 3


def _accidents(*, end):
    return (
        *(events.restart_containers(number, when=_is_busy) for number in range(3)),
        *(events.delete_pods(number, when=_is_busy) for number in range(3)),
        *(events.restart_sandboxes(number, when=_is_busy) for number in range(3)),
        *end,
    )


def _during(name, end, event, *more):
    base = _scenario(name, end, event, change={"recovery": {"replaceAfter": "60s"}})
    return replace(base, settle_time=membership.SETTLE_TIME), _accidents(end=more)


def _writes_again(world):
    outcomes.healthy(world.replicas, kept=None)(world)
    _starts_as_usual(world)


_LOSSES = (
    *(events.on_node_of(number, "is off", Nodes.power_off, when=_is_busy) for number in (0, 2)),
    events.claims_lost(1, when=_is_busy),
    membership.resized(5, when=_is_busy),
)

AT_EVERY_MOMENT = (
    _during("a defragmentation", _writes_again, _GROWN, *_LOSSES),
    _during("a repair of NOSPACE", _writes_again, _FULL, *_LOSSES),
    _during("a repair of damage", repaired(), damage(leader=True)),
)
