"""The simulated etcd responds to membership changes like the real one (tests/membership_contract.py)."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING

import pytest

from etcd_operator.etcd.client import Endpoint
from etcd_operator.resources.kinds import Kind
from tests.membership_contract import EXIT_REASONS, INITIAL_MEMBERS, RUNS, SCENARIOS, perform
from tests.simulation.etcd import Etcd
from tests.simulation.etcd_client import SimEtcdClient
from tests.simulation.kubernetes import ApiServer
from tests.simulation.process import Exit, Launch
from tests.simulation.reconfiguration import HEALTH_INTERVAL
from tests.simulation.volumes import EMPTY, MOUNT, Files
from tests.simulation.wire import Connection, Disturbance

if TYPE_CHECKING:
    import asyncio

    from etcd_operator.kube.port import Json
    from tests.membership_contract import Scenario

_CHECKED: Files = {**EMPTY, MOUNT / "data": None}
"""A volume on which the start check has passed and etcd never ran."""


@dataclass(slots=True)
class SimulatedStage:
    """Runs the members in the simulated etcd. Each role is also the name of its Pod, claim and Service."""

    etcd: Etcd = field(default_factory=lambda: Etcd(ApiServer(datetime(2026, 11, 22, tzinfo=UTC))))

    @property
    def client(self) -> SimEtcdClient:
        """Return a client whose requests all arrive."""
        return SimEtcdClient(self.etcd, Connection(Disturbance(), lambda _: None))

    async def found(self, count: int) -> None:
        """Start the first members, and transfer leadership to the one with the role "leader"."""
        for who in INITIAL_MEMBERS[:count]:
            self._launch(who, INITIAL_MEMBERS[:count], state="new")
        self.etcd.settle()
        leader = self.etcd.leaders[0]
        target = self.etcd.processes["leader"]
        if leader.pod != target.pod:
            self.etcd.transfer_leadership(leader, target)
        self.etcd.settle()

    async def kill(self, who: str) -> None:
        """See `Kill`."""
        self.etcd.kill(who)
        self.etcd.settle()

    async def start(self, who: str, named: tuple[str, ...], *, emptied: bool) -> str:
        """See `Start`."""
        if emptied:
            self.etcd.empty(who)
            self.etcd.volumes[who] = _CHECKED
        launched = self._launch(who, named, state="existing")
        self.etcd.settle()
        return _words(launched) if launched is not None else await self._outcome(who)

    async def ends(self, who: str) -> str:
        """See `Ends`."""
        self.etcd.settle()
        return await self._outcome(who)

    async def votes(self, who: str) -> None:
        """See `Votes`."""
        self.etcd.settle()
        assert not self.etcd.processes[who].learns, f"{who} doesn't know that it is a voter"

    async def rest(self) -> None:
        """See `Rest`."""
        self.etcd.server.now += timedelta(seconds=HEALTH_INTERVAL + 1)
        self.etcd.settle()

    async def applied(self) -> None:
        """Do nothing: the simulated etcd applies a change before it answers."""

    def endpoint(self, who: str) -> Endpoint:
        """Return an endpoint with the role as its host."""
        return Endpoint(who, f"{who}:2379", None)

    def peer_url(self, who: str) -> str:
        """Return the peer URL, with the name of the Service as its host."""
        return f"http://{who.replace(' ', '-')}.shop.svc:2380"

    async def _outcome(self, who: str) -> str:
        ended = self.etcd.exits.get(who)
        return RUNS if ended is None else _words(ended)

    def _launch(self, who: str, named: tuple[str, ...], *, state: str) -> Exit | None:
        """Start a process. Return how it exited, or None if it runs."""
        service: Json = {"metadata": {"name": who.replace(" ", "-")}, "spec": {"selector": {"member": who}}}
        pod: Json = {"metadata": {"name": who, "labels": {"member": who}}, "spec": {}}
        for kind, body in ((Kind.SERVICE, service), (Kind.POD, pod)):
            if self.etcd.server.find(kind, "shop", body["metadata"]["name"]) is None:
                self.etcd.server.create(kind, "shop", body)
        self.etcd.server.patch(Kind.POD, "shop", who, {"metadata": {"uid": who}})
        self.etcd.volumes.setdefault(who, _CHECKED)
        arguments = (
            f"--name={who}",
            f"--initial-advertise-peer-urls={self.peer_url(who)}",
            f"--advertise-client-urls=http://{who}.shop.svc:2379",
            "--initial-cluster-token=token",
            f"--initial-cluster-state={state}",
        )
        initial_cluster = ",".join(f"{other}={self.peer_url(other)}" for other in named)
        environment = {"ETCD_INITIAL_CLUSTER": initial_cluster}
        launched = self.etcd.launch(Launch("shop", who, who, who, who, "3.6.18", arguments, environment, {}))
        return launched if isinstance(launched, Exit) else None


def _words(ended: Exit) -> str:
    return next((words for words in EXIT_REASONS if words in ended.message), ended.message)


@pytest.mark.parametrize("play", SCENARIOS, ids=lambda play: play.name)
def test_the_simulated_etcd_responds_like_the_real_one_to(loop: asyncio.AbstractEventLoop, play: Scenario) -> None:
    answers = loop.run_until_complete(perform(SimulatedStage(), play))
    assert dict(zip((act.says for act in play.acts), answers, strict=True)) == {
        act.says: act.answer for act in play.acts
    }
