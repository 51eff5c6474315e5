"""The operator's connection to everything outside it, and everything that can go wrong there."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum
from typing import TYPE_CHECKING, TypeVar

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from etcd_operator.resources.kinds import Kind
    from tests.simulation.changes import Change
    from tests.simulation.etcd import Etcd
    from tests.simulation.kube_client import Call
    from tests.simulation.kubernetes import ApiServer

Answer = TypeVar("Answer")


class Crashed(Exception):  # noqa: N818 - not an error that the operator handles
    """The operator's process has ended. It does nothing after this."""


class CallFailure(Enum):
    """What goes wrong with one write or change."""

    CRASH = "the operator crashes once the call is committed"
    LOST_REPLY = "the reply is lost"
    LOST_CALL = "the call never arrives"


@dataclass(frozen=True, slots=True)
class Disturbance:
    """What happens to one reconcile of the operator: a mishap at its call number `at`, and outdated reads.

    `stale` has an earlier state of the server for some kinds. `past` is an earlier state of etcd, in which members
    answer for themselves. The member list needs a quorum, so it is never outdated unless the whole reconcile is
    `frozen`: then the operator has observed, was stopped, and now acts on what it saw, with the revisions that `lease`
    had then. The empty fate is an ordinary reconcile.
    """

    at: int | None = None
    mishap: CallFailure | None = None
    stale: Mapping[Kind, ApiServer] = field(default_factory=dict)
    past: Etcd | None = None
    frozen: bool = False
    lease: str = ""

    def of(self, number: int) -> CallFailure | None:
        """Return what goes wrong with the call of this number, counted from 0."""
        return self.mishap if number == self.at else None


@dataclass(slots=True)
class Connection:
    """Carries writes to the API server and changes to etcd, in order. `on_send` is called just before each."""

    fate: Disturbance
    on_send: Callable[[Call | Change], None]
    sent: list[Call | Change] = field(default_factory=list)
    _dead: bool = False

    def require_alive(self) -> None:
        """Raise Crashed if the operator has crashed."""
        if self._dead:
            raise Crashed

    def send(self, call: Call | Change, carry_out: Callable[[], Answer], *, lost: Callable[[], Exception]) -> Answer:
        """Deliver a call as its fate allows. Raises what the other side answers, `lost` if it doesn't, or Crashed."""
        self.require_alive()
        mishap = self.fate.of(len(self.sent))
        self.sent.append(call)
        if mishap is CallFailure.LOST_CALL:
            raise lost()
        self.on_send(call)
        try:
            answer = carry_out()
        finally:
            self._dead = mishap is CallFailure.CRASH
        if mishap is CallFailure.CRASH:
            raise Crashed
        if mishap is CallFailure.LOST_REPLY:
            raise lost()
        return answer
