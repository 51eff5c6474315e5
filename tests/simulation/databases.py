"""What the simulated etcd knows beyond its log: the sizes of the database files, damaged values, and alarms."""

from dataclasses import dataclass

from tests.simulation.process import Exit

SMALL = 20480

INCONSISTENT = Exit(1, '{"level":"fatal","msg":"discovery failed","error":"1 found data inconsistency with peers"}')
"""How a member exits whose initial check finds a peer with another hash."""


@dataclass(frozen=True, slots=True)
class Database:
    """A file of `size` bytes. Keys take `live` of them, and old revisions `history`. A `flaw` changes its hash."""

    size: int = SMALL
    live: int = SMALL
    history: int = 0
    flaw: str = ""
    can_defragment: bool = True

    @property
    def in_use(self):
        """The bytes that aren't free."""
        return self.live + self.history


def checks_at_start(flags):
    """Return whether etcd compares its hash with those of its peers before it serves."""
    gates = flags.get("feature-gates", "")
    return "InitialCorruptCheck=true" in gates or flags.get("experimental-initial-corrupt-check") == "true"
