"""Real etcd answers each change of its member list as the contract says (tests/membership_contract.py)."""

import asyncio
import shutil
from dataclasses import dataclass, field
from functools import partial
from http.client import HTTPException
from typing import NoReturn

import pytest

from etcd_operator.etcd.client import Endpoint, EtcdClient
from etcd_operator.etcd.errors import EtcdError
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from etcd_operator.etcd.versions import Version
from tests.integration.etcd_servers import (
    STABLE_LEADER,
    Lab,
    Server,
    accepts_changes,
    healthy,
    in_sync,
    initial_cluster,
    leader_of,
    until,
)
from tests.membership_contract import (
    DATA_LOST,
    EXIT_REASONS,
    FIVE,
    INITIAL_MEMBERS,
    JUST_STARTED,
    RUNS,
    SCENARIOS,
    WITHIN,
    Scenario,
    perform,
)

QUICK = 0.2
"""Seconds for one attempt, if a call is repeated until it succeeds."""


@dataclass(slots=True)
class RealStage:
    """Runs plays on real servers of one version. They use no TLS, so that their metrics can be read."""

    version: Version
    lab: Lab
    client: EtcdClient
    arguments: tuple[str, ...] = ()
    servers: dict[str, Server] = field(default_factory=dict)
    running: set[str] = field(default_factory=set)

    async def found(self, count: int) -> None:
        """See `TestCluster.found`."""
        servers = await self.lab.connected_cluster(self.client, self.version, count, arguments=self.arguments)
        leader = await leader_of(self.client, servers)
        self.servers = dict(
            zip(INITIAL_MEMBERS, [leader, *(each for each in servers if each is not leader)], strict=False)
        )
        self.running = set(self.servers)

    async def kill(self, who: str) -> None:
        """See `Kill`."""
        member_id = (await self.client.status(self.endpoint(who), within=WITHIN)).member_id
        await asyncio.to_thread(self._server(who).kill)
        self.running.discard(who)
        for other in self.running:
            await until(lambda other=other: self._has_noticed(other, member_id))  # type: ignore[misc]

    async def start(self, who: str, named: tuple[str, ...], *, emptied: bool) -> str:
        """See `Start`."""
        server = self._server(who)
        if emptied:
            shutil.rmtree(server.data)
        members = initial_cluster(self._server(other) for other in named) if named else "none=http://none.invalid:2380"
        # The list contains the servers' own names, not their names in the play.
        await asyncio.to_thread(server.start, members, state="existing", arguments=self.arguments)
        outcome = await until(lambda: self._outcome(who))
        if outcome == RUNS:
            running = [self._server(other) for other in self.running]
            member_id = (await self.client.status(self.endpoint(who), within=WITHIN)).member_id
            await in_sync(running, member_id)
        return outcome

    async def ends(self, who: str) -> str:
        """See `Ends`."""
        words = await until(lambda: self._exit_reason(who))
        for other in self.running:
            await healthy(self.client, self._server(other))
        return words

    async def votes(self, who: str) -> None:
        """See `Votes`."""
        await until(lambda: self._knows_that_it_votes(who))

    async def rest(self) -> None:
        """Wait until all running members would add a member. They are asked to add a known URL, so nothing changes."""
        # The leader is last: it silently drops a change until it has applied the previous one, even a rejected one.
        for who in sorted(self.running, key=lambda who: who == "leader"):
            await accepts_changes(self.client, self._server(who))

    async def applied(self) -> None:
        """See `TestCluster.applied`."""
        for who in self.running:
            await until(partial(self._has_applied, who))

    def endpoint(self, who: str) -> Endpoint:
        """See `TestCluster.endpoint`."""
        return self._server(who).endpoint()

    def peer_url(self, who: str) -> str:
        """See `TestCluster.peer_url`."""
        return self._server(who).peer_url

    def _server(self, who: str) -> Server:
        if who not in self.servers:
            self.servers[who] = self.lab.server(self.version, who.replace(" ", "-"))
        return self.servers[who]

    async def _knows_that_it_votes(self, who: str) -> None:
        assert not (await self.client.status(self.endpoint(who), within=WITHIN)).is_learner, f"{who} is still a learner"

    async def _has_applied(self, who: str) -> None:
        try:
            raft = await asyncio.to_thread(self._server(who).raft_status)
        except (OSError, HTTPException):
            return  # it was removed, and exits
        assert not raft["progress"] or raft["applied"] == raft["commit"], f"the leader {who} is behind: {raft}"

    async def _has_noticed(self, who: str, gone: int) -> None:
        assert not (await self._server(who).active_peers())[gone], f"{who} is still connected to {gone:x}"

    async def _outcome(self, who: str) -> str:
        """Return RUNS, or why the server exited."""
        try:
            await self.client.status(self.endpoint(who), within=QUICK)
        except EtcdError:
            return await self._exit_reason(who)
        self.running.add(who)
        return RUNS

    async def _exit_reason(self, who: str) -> str:
        server = self._server(who)
        await asyncio.to_thread(server.exit_code)
        self.running.discard(who)
        said = server.output()
        return next((words for words in EXIT_REASONS if words in said), said)


@pytest.fixture(scope="module")
async def results(version: Version, tmp_path_factory: pytest.TempPathFactory) -> dict[str, list[str] | BaseException]:
    """The outcomes of each play, or its exception.

    Plays run at the same time, because they mostly wait. JUST_STARTED runs alone, because it has only five seconds.
    """
    found: dict[str, list[str] | BaseException] = {}
    for plays in ([JUST_STARTED], [play for play in SCENARIOS if play is not JUST_STARTED]):
        outcomes = await asyncio.gather(
            *(_run_play(play, version, Lab(tmp_path_factory.mktemp("play"))) for play in plays), return_exceptions=True
        )
        found |= {play.name: outcome for play, outcome in zip(plays, outcomes, strict=True)}
    return found


async def _run_play(play: Scenario, version: Version, lab: Lab) -> list[str]:
    client = GrpcEtcdClient()
    try:
        # A longer election timeout also delays the first election, and can keep a removed member running for minutes.
        arguments = STABLE_LEADER if play in (DATA_LOST, FIVE) else ()
        return await perform(RealStage(version, lab, client, arguments), play)
    finally:
        await client.close()
        await asyncio.to_thread(lab.close)


@pytest.mark.parametrize("play", SCENARIOS, ids=lambda play: play.name)
def test_etcd_answers_each_change_as_the_contract_says(
    results: dict[str, list[str] | BaseException], play: Scenario
) -> None:
    outcome = results[play.name]
    if isinstance(outcome, BaseException):
        _failed(outcome)
    assert dict(zip((act.says for act in play.acts), outcome, strict=True)) == {
        act.says: act.answer for act in play.acts
    }


def _failed(outcome: BaseException) -> NoReturn:
    raise outcome
