"""How etcd answers changes of its member list, as test scenarios for both the simulated and the real etcd.

A scenario is called a play, and each of its steps an act. Every rule about membership that the operator relies on is
checked by an act.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Protocol

from etcd_operator.etcd.errors import EtcdError, Refusal, RefusedError

if TYPE_CHECKING:
    from etcd_operator.etcd.client import Endpoint, EtcdClient, MemberList

INITIAL_MEMBERS = ("leader", "follower", "other", "fourth", "fifth")
"""Names of the initial members. "leader" is the one that leads after the bootstrap."""

ADDED_MEMBERS = ("joining", "second joining", "temporary")
"""Names of members that are added later."""

UNKNOWN = "unlisted"
"""The name of a member that isn't in the member list."""

UNANSWERED = "unanswered"
RUNS = "runs"
EXIT_REASONS = (
    "member count is unequal",
    "no match found for existing member",
    "couldn't find local name",
    "permanently removed from the cluster",
    "tocommit",
)
"""Parts of etcd's log that say why it exited."""

WITHIN = 10.0
"""Seconds to wait for an answer.

Longer than the election timeout: a leader drops all changes for that long while it tries to transfer leadership.
"""


@dataclass(frozen=True, slots=True)
class Kill:
    """Kills a member, and waits until the others have noticed."""

    who: str


@dataclass(frozen=True, slots=True)
class Start:
    """Starts a member on its data, or lets it join the members in `named`. If `emptied`, its data is deleted first.

    Waits until it has exited, or until it runs and the leader knows that it has caught up.
    """

    who: str
    named: tuple[str, ...] = ()
    emptied: bool = False


@dataclass(frozen=True, slots=True)
class Ends:
    """Waits until a running member exits by itself, and until the others are healthy."""

    who: str


@dataclass(frozen=True, slots=True)
class Votes:
    """Waits until a member has applied its own promotion. Other members may list it as a voter earlier."""

    who: str


@dataclass(frozen=True, slots=True)
class Rest:
    """Waits until the running members have been connected for as long as etcd requires before a change."""


@dataclass(frozen=True, slots=True)
class Add:
    """Calls MemberAdd."""

    who: str
    at: str = "leader"
    learner: bool = True


@dataclass(frozen=True, slots=True)
class Remove:
    """Calls MemberRemove."""

    who: str
    at: str = "leader"


@dataclass(frozen=True, slots=True)
class Promote:
    """Calls MemberPromote."""

    who: str
    at: str = "leader"


@dataclass(frozen=True, slots=True)
class Move:
    """Calls MoveLeader."""

    who: str
    at: str = "leader"


@dataclass(frozen=True, slots=True)
class List:
    """Calls MemberList, which needs a quorum."""

    at: str = "leader"


Action = Kill | Start | Ends | Votes | Rest | Add | Remove | Promote | Move | List


@dataclass(frozen=True, slots=True)
class Step:
    """A step of a play: what it shows, what is done, and the expected outcome.

    The outcome is a member list, a refusal, or why a process exits.
    """

    says: str
    deed: Action
    answer: str = ""


@dataclass(frozen=True, slots=True)
class Scenario:
    """Steps that run one after the other in a new cluster with `founders` members."""

    name: str
    founders: int
    acts: tuple[Step, ...]


class TestCluster(Protocol):
    """A cluster in which scenarios run. Members have the names in INITIAL_MEMBERS and ADDED_MEMBERS."""

    @property
    def client(self) -> EtcdClient:
        """The client that calls the members."""

    async def found(self, count: int) -> None:
        """Start the initial members together. Return when all are healthy and named, with "leader" as the leader."""

    async def kill(self, who: str) -> None:
        """See `Kill`."""

    async def start(self, who: str, named: tuple[str, ...], *, emptied: bool) -> str:
        """See `Start`. Return RUNS, or why the process exited."""

    async def ends(self, who: str) -> str:
        """See `Ends`. Return why the process exited."""

    async def votes(self, who: str) -> None:
        """See `Votes`."""

    async def rest(self) -> None:
        """See `Rest`."""

    async def applied(self) -> None:
        """Wait until the leader's Raft knows that all committed entries are applied.

        Until then it silently drops membership changes, although etcd may have answered the previous one.
        """

    def endpoint(self, who: str) -> Endpoint:
        """Return the endpoint of a member for clients."""

    def peer_url(self, who: str) -> str:
        """Return the peer URL of a member."""


async def perform(stage: TestCluster, play: Scenario) -> list[str]:
    """Run a play. Return the outcome of each act."""
    await stage.found(play.founders)
    cast = Runner(stage)
    await cast.learn("leader")
    return [await cast.do(act.deed) for act in play.acts]


@dataclass(slots=True)
class Runner:
    """Runs the acts of a play, and remembers the IDs that etcd has given to the members."""

    stage: TestCluster
    ids: dict[str, int] = field(default_factory=dict)

    async def do(self, deed: Action) -> str:
        """Run one act. Return its outcome as text without IDs and addresses."""
        match deed:
            case Kill(who):
                await self.stage.kill(who)
                return ""
            case Start(who, named, emptied):
                return await self.stage.start(who, named, emptied=emptied)
            case Ends(who):
                return await self.stage.ends(who)
            case Votes(who):
                await self.stage.votes(who)
                return ""
            case Rest():
                await self.stage.rest()
                return ""
            case _:
                await self.stage.applied()
                return await self._answer(deed)

    async def learn(self, at: str) -> str:
        """Return the member list as text, and remember the members' IDs."""
        return self._described(await self.stage.client.member_list(self.stage.endpoint(at), within=WITHIN))

    async def _answer(self, deed: Add | Remove | Promote | Move | List) -> str:
        try:
            return await self._ask(deed)
        except RefusedError as refused:
            return refused.reason
        except EtcdError as error:
            return f"{UNANSWERED}, outcome {'unknown' if error.outcome_unknown else 'known'}"

    async def _ask(self, deed: Add | Remove | Promote | Move | List) -> str:
        client, at = self.stage.client, self.stage.endpoint(deed.at)
        match deed:
            case Add(who, _, learner):
                added = await client.member_add(at, self.stage.peer_url(who), learner=learner, within=WITHIN)
                self.ids[who] = added.id
                return await self.learn(deed.at)
            case Remove(who):
                return self._described(await client.member_remove(at, self._id(who), within=WITHIN))
            case Promote(who):
                return self._described(await client.member_promote(at, self._id(who), within=WITHIN))
            case Move(who):
                await client.move_leader(at, self._id(who), within=WITHIN)
                leads = (await client.status(at, within=WITHIN)).leader_id == self._id(who)
                return f"{who} leads" if leads else f"{who} does not lead"
            case List():
                return await self.learn(deed.at)

    def _id(self, who: str) -> int:
        return self.ids.get(who, 4711)

    def _described(self, listed: MemberList) -> str:
        roles = {self.stage.peer_url(who): who for who in (*INITIAL_MEMBERS, *ADDED_MEMBERS)}
        entries: list[str] = []
        for member in listed.members:
            who = roles[member.peer_urls[0]]
            self.ids[who] = member.id
            kind = " (learner)" if member.is_learner else ""
            entries.append(f"{who}{kind}{'' if member.started else ' not started'}")
        return ", ".join(sorted(entries))


def listed(*members: str) -> str:
    """Return the text of a member list."""
    return ", ".join(sorted(members))


TRIO = ("leader", "follower", "other")
REMOVED = "permanently removed from the cluster"
SILENT, SILENT_CHANGE = f"{UNANSWERED}, outcome known", f"{UNANSWERED}, outcome unknown"
UNSTARTED_LEARNER = "joining (learner) not started"

JUST_STARTED = Scenario(
    "the cluster has just started",
    3,
    (
        Step("no member can be added right after the start", Add("joining"), Refusal.UNHEALTHY_CLUSTER),
        Step("no voter can be removed right after the start", Remove("other"), Refusal.UNHEALTHY_CLUSTER),
    ),
)

MEMBER_JOINS = Scenario(
    "a fourth member joins",
    3,
    (
        Step("the members have been connected for a while", Rest()),
        Step("a voter can't be promoted", Promote("follower"), Refusal.NOT_A_LEARNER),
        Step("an unlisted member can't be promoted", Promote(UNKNOWN), Refusal.MEMBER_NOT_FOUND),
        Step("an unlisted member can't be removed", Remove(UNKNOWN), Refusal.MEMBER_NOT_FOUND),
        Step("a peer URL can't be added twice", Add("other"), Refusal.PEER_URL_EXISTS),
        Step("the leader can transfer leadership to itself", Move("leader"), "leader leads"),
        Step("leadership can't move to an unlisted member", Move(UNKNOWN), Refusal.BAD_TRANSFEREE),
        Step("a follower can't transfer leadership", Move("other", at="follower"), Refusal.NOT_LEADER),
        Step("a learner is added", Add("joining"), listed(*TRIO, UNSTARTED_LEARNER)),
        Step("a second learner can't be added", Add("second joining"), Refusal.TOO_MANY_LEARNERS),
        Step("a learner can't be promoted before it has started", Promote("joining"), Refusal.LEARNER_NOT_READY),
        Step("leadership can't move to a learner", Move("joining"), Refusal.BAD_TRANSFEREE),
        Step(
            "the learner exits if its list lacks a member",
            Start("joining", ("leader", "follower", "joining")),
            "member count is unequal",
        ),
        Step(
            "the learner exits if its list has a wrong member",
            Start("joining", ("leader", "follower", "second joining", "joining")),
            "no match found for existing member",
        ),
        Step("the learner exits if its list lacks the learner", Start("joining", TRIO), "couldn't find local name"),
        Step("the learner starts with the correct list", Start("joining", (*TRIO, "joining")), RUNS),
        Step("a learner can't return the member list", List("joining"), Refusal.NOT_SERVED_BY_LEARNER),
        Step("a learner can't remove a member", Remove("other", at="joining"), Refusal.NOT_SERVED_BY_LEARNER),
        Step("a follower forwards the promotion", Promote("joining", at="follower"), listed(*TRIO, "joining")),
        Step("the new member knows that it is a voter", Votes("joining")),
        Step("leadership moves to the new voter", Move("joining"), "joining leads"),
        Step("leadership moves back", Move("leader", at="joining"), "leader leads"),
        Step("the new voter can be removed at once", Remove("joining"), listed(*TRIO)),
        Step("the removed member exits", Ends("joining"), REMOVED),
        Step("the removed member can't start again on its data", Start("joining"), REMOVED),
    ),
)

ONE_DOWN = Scenario(
    "one of three members is down, then the cluster shrinks and grows",
    3,
    (
        Step("the members have been connected for a while", Rest()),
        Step("a member dies", Kill("other")),
        Step("no learner can be added", Add("joining"), Refusal.UNHEALTHY_CLUSTER),
        Step("no voter can be added", Add("joining", learner=False), Refusal.UNHEALTHY_CLUSTER),
        Step("a healthy member can't be removed", Remove("follower"), Refusal.UNHEALTHY_CLUSTER),
        Step("leadership can't move to the dead member", Move("other"), SILENT_CHANGE),
        Step("the dead member is removed", Remove("other"), listed("leader", "follower")),
        Step(
            "now a learner can be added",
            Add("temporary"),
            listed("leader", "follower", "temporary (learner) not started"),
        ),
        Step("a learner can always be removed", Remove("temporary"), listed("leader", "follower")),
        Step("one of two members is removed", Remove("follower"), "leader"),
        Step("the removed member exits", Ends("follower"), REMOVED),
        Step("the last member can't be removed", Remove("leader"), Refusal.NOT_ENOUGH_STARTED_MEMBERS),
        Step("a learner can be added to a single member at once", Add("joining"), listed("leader", UNSTARTED_LEARNER)),
        Step("the learner starts", Start("joining", ("leader", "joining")), RUNS),
        Step("the learner is promoted", Promote("joining"), listed("leader", "joining")),
        Step("a third member can't be added right after a change", Add("second joining"), Refusal.UNHEALTHY_CLUSTER),
        Step("the two members have been connected for a while", Rest()),
        Step(
            "now a third member can be added",
            Add("second joining"),
            listed("leader", "joining", "second joining (learner) not started"),
        ),
    ),
)

LEADER_REMOVED = Scenario(
    "the leader is removed",
    3,
    (
        Step("the members have been connected for a while", Rest()),
        Step("a learner is added", Add("joining"), listed(*TRIO, UNSTARTED_LEARNER)),
        Step("the learner starts", Start("joining", (*TRIO, "joining")), RUNS),
        Step("the learner dies", Kill("joining")),
        Step("the dead learner can still be promoted", Promote("joining"), listed(*TRIO, "joining")),
        Step("the dead voter is removed", Remove("joining"), listed(*TRIO)),
        Step("a follower forwards the leader's removal", Remove("leader", at="follower"), listed("follower", "other")),
        Step("the removed leader exits", Ends("leader"), REMOVED),
        Step("the other members still have a quorum", List("follower"), listed("follower", "other")),
    ),
)

DATA_LOST = Scenario(
    "a member loses its data, then the cluster loses its quorum",
    3,
    (
        Step("a member dies", Kill("other")),
        Step("the member panics on an empty volume", Start("other", TRIO, emptied=True), "tocommit"),
        Step("the member panics again on the data of that start", Start("other"), "tocommit"),
        Step("leadership moves to a follower", Move("follower"), "follower leads"),
        Step("the new leader doesn't notice the lost data, and the member starts", Start("other"), RUNS),
        Step("the member dies again", Kill("other")),
        Step("leadership moves back", Move("leader", at="follower"), "leader leads"),
        Step("the dead member is removed", Remove("other"), listed("leader", "follower")),
        Step("one of two members dies", Kill("follower")),
        Step("without a quorum the member list can't be read", List(), SILENT),
        Step("without a quorum no member can be added", Add("joining"), Refusal.UNHEALTHY_CLUSTER),
        Step("without a quorum the dead member can't be removed", Remove("follower"), SILENT_CHANGE),
    ),
)

FIVE = Scenario(
    "one of five members is down",
    5,
    (
        Step("a member dies", Kill("fifth")),
        Step("the members have been connected for a while", Rest()),
        Step("a learner is added", Add("joining"), listed(*INITIAL_MEMBERS, UNSTARTED_LEARNER)),
        Step("the learner is removed", Remove("joining"), listed(*INITIAL_MEMBERS)),
        Step("a healthy member is removed", Remove("fourth"), listed(*TRIO, "fifth")),
        Step("a second healthy member is removed", Remove("other"), listed("leader", "follower", "fifth")),
        Step("a third healthy member can't be removed", Remove("follower"), Refusal.UNHEALTHY_CLUSTER),
        Step("the dead member can still be removed", Remove("fifth"), listed("leader", "follower")),
    ),
)

SCENARIOS = (JUST_STARTED, MEMBER_JOINS, ONE_DOWN, LEADER_REMOVED, DATA_LOST, FIVE)
