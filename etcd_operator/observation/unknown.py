"""The result of a read that failed."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Unknown:
    """A read that failed. The object may exist, in any state."""

    reason: str


@dataclass(frozen=True, slots=True)
class Unauthorized(Unknown):
    """A read that etcd rejected because authentication is enabled and the operator can't identify itself."""
