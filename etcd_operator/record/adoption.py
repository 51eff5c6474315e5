"""What the operator has decided about the adoption of a running etcd: `status.adoption`."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING

from etcd_operator.api.adoption import AdoptionPhase
from etcd_operator.etcd.errors import hex_id

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json


class Tokens(StrEnum):
    """What a login at the source returns. `UNUSED` means that its authentication is disabled."""

    UNUSED = "Unused"
    SIMPLE = "Simple"
    JWT = "JWT"


@dataclass(frozen=True, slots=True)
class OldMember:
    """A voter of the source at the start of the adoption."""

    id: int
    name: str


@dataclass(frozen=True, slots=True)
class Replayed:
    """A learner that has replayed the whole log in the Pod with this UID, and so has revived old simple tokens."""

    member: str
    pod_uid: str


@dataclass(frozen=True, slots=True)
class Adoption:
    """An adoption whose source has passed the checks (docs/adr/0025-adoption.md).

    `source` never changes. `interference` is a member of ours that someone else has removed before the commit.
    `key_digest` identifies the key of the JWTs as it was checked; empty if unknown.
    """

    phase: AdoptionPhase
    source: tuple[OldMember, ...]
    tokens: Tokens = Tokens.UNUSED
    interference: str = ""
    key_digest: str = ""
    replayed: Replayed | None = None

    @property
    def is_guest(self) -> bool:
        """Whether the etcd cluster isn't ours alone: it has old members, or was given back to them."""
        return self.phase not in {AdoptionPhase.SECURING, AdoptionPhase.COMPLETE}

    @property
    def is_undecided(self) -> bool:
        """Whether the adoption can still be finished or cancelled."""
        return self.phase in {AdoptionPhase.JOINING, AdoptionPhase.HOLDING}

    @property
    def is_cancelled(self) -> bool:
        """Whether our members are leaving, or have left."""
        return self.phase in {AdoptionPhase.CANCELLING, AdoptionPhase.CANCELLED}


def read_adoption(saved: Json) -> Adoption | None:
    """Return what was saved to `status.adoption`. During the checks, that is only a report."""
    if "source" not in saved:
        return None
    return Adoption(
        phase=AdoptionPhase[saved["phase"].upper()],
        source=tuple(OldMember(int(each["id"], 16), each["name"]) for each in saved["source"]),
        tokens=Tokens(saved["tokens"]),
        interference=saved.get("interference", ""),
        key_digest=saved.get("keyDigest", ""),
        replayed=Replayed(saved["replayed"]["member"], saved["replayed"]["podUID"]) if "replayed" in saved else None,
    )


def adoption_fields(adoption: Adoption) -> Json:
    """Return the fields of `status.adoption` in which `adoption` is saved."""
    fields = {
        "phase": str(adoption.phase),
        "source": [{"id": hex_id(each.id), "name": each.name} for each in adoption.source],
        "tokens": str(adoption.tokens),
        "interference": adoption.interference,
        "keyDigest": adoption.key_digest,
        "replayed": adoption.replayed and {"member": adoption.replayed.member, "podUID": adoption.replayed.pod_uid},
    }
    return {name: value for name, value in fields.items() if value}
