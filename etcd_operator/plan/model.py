"""A plan is data: printable, comparable, testable.

A step has the conditions under which it may run, and never prints a secret.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import Enum, auto
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.api.adoption import NextAction
    from etcd_operator.api.cluster import Json, TLSStage
    from etcd_operator.api.conditions import Action, BlockReason
    from etcd_operator.etcd.auth import AuthChange
    from etcd_operator.observation import Meta
    from etcd_operator.pki import Profile
    from etcd_operator.record import ClusterRecord
    from etcd_operator.record.users import AuthRecord
    from etcd_operator.resources.ca_change import Change, Start
    from etcd_operator.resources.kinds import Kind

REQUEUE_STABLE = 5.0
"""Seconds until a cluster without changes is reconciled again, unless it is stable enough to be probed."""


@dataclass(frozen=True, slots=True)
class Create:
    """Create an object. If the name is taken, the step fails: the operator never adopts an object.

    Nothing waits for an `optional` object, so its rejection is no blocker.
    """

    kind: Kind
    name: str
    body: Json
    why: str
    optional: bool = False


@dataclass(frozen=True, slots=True)
class Patch:
    """Change an object, if it is still exactly as observed. `successor` is as in `Delete`.

    With `status`, it changes the status subresource.
    """

    kind: Kind
    target: Meta
    patch: Json
    why: str
    successor: Json | None = field(default=None, compare=False, repr=False)
    status: bool = False

    @property
    def name(self) -> str:
        """The object's name."""
        return self.target.name


@dataclass(frozen=True, slots=True)
class Delete:
    """Delete an object, if it is still the one that was observed.

    `grace` is the number of seconds that a Pod's processes have to end; None is the Pod's own setting. With 0,
    Kubernetes doesn't wait for the node. That is only safe if its work is done, or if etcd no longer lists the member.

    With a `successor`, the step runs only if Kubernetes admits that Pod in a dry run.
    """

    kind: Kind
    target: Meta
    why: str
    grace: int | None = None
    successor: Json | None = field(default=None, compare=False, repr=False)

    @property
    def name(self) -> str:
        """The object's name."""
        return self.target.name


@dataclass(frozen=True, slots=True)
class CreateCA:
    """Create the Secret of a CA, with the keys of `start`. With `copy_of`, it is the CA that this Secret has kept."""

    name: str
    start: Start
    labels: dict[str, str]
    why: str
    copy_of: str | None = None


@dataclass(frozen=True, slots=True)
class ChangeCA:
    """Write the next generation of a CA's Secret, if it is still the one that was observed."""

    target: Meta
    change: Change
    why: str

    @property
    def name(self) -> str:
        """The Secret's name."""
        return self.target.name


@dataclass(frozen=True, slots=True)
class KeepCA:
    """Copy the CA in the Secret `source` to one that the claims `owners` own. `target` is that Secret, if it exists."""

    name: str
    source: str
    labels: dict[str, str]
    owners: tuple[Meta, ...]
    target: Meta | None
    why: str


@dataclass(frozen=True, slots=True)
class Certificate:
    """A certificate in a Secret, as `<prefix>.crt` and `<prefix>.key`, issued by the CA in `ca_secret`."""

    prefix: str
    profile: Profile
    common_name: str
    names: tuple[str, ...]
    ca_secret: str


@dataclass(frozen=True, slots=True)
class SecretContent:
    """What a Secret must contain: certificates, CA bundles (key to CA Secret) and plain texts.

    A text of None is a key that it must not have. `user` is the EtcdUser that owns it instead of the cluster.
    """

    name: str
    labels: dict[str, str]
    certificates: tuple[Certificate, ...]
    bundles: Mapping[str, str]
    texts: Mapping[str, str | None] = field(repr=False)
    user: Meta | None = None


@dataclass(frozen=True, slots=True)
class WriteSecret:
    """Create or update a Secret. Valid certificates are kept; those named in `issue` are issued again."""

    wanted: SecretContent
    target: Meta | None
    issue: tuple[str, ...]
    why: str

    @property
    def name(self) -> str:
        """The Secret's name."""
        return self.wanted.name


@dataclass(frozen=True, slots=True)
class AddLearner:
    """Add a joining member to etcd as a learner."""

    member: str
    peer_url: str
    why: str


@dataclass(frozen=True, slots=True)
class Promote:
    """Make a learner a voter."""

    member: str
    member_id: int
    why: str


@dataclass(frozen=True, slots=True)
class Remove:
    """Remove a member from etcd. It can't come back."""

    member: str
    member_id: int
    why: str


@dataclass(frozen=True, slots=True)
class UpdatePeerURL:
    """Change the URL at which the others dial a voter."""

    member: str
    member_id: int
    url: str
    why: str


@dataclass(frozen=True, slots=True)
class MoveLeader:
    """Transfer leadership to `member`."""

    member: str
    member_id: int
    why: str


@dataclass(frozen=True, slots=True)
class Downgrade:
    """Let etcd convert its data for a lower `version` such as "3.6", or cancel that with None. `member` leads."""

    member: str
    version: str | None
    why: str


@dataclass(frozen=True, slots=True)
class DisarmAlarms:
    """Clear all alarms of etcd, or `only` one kind. `member` leads."""

    member: str
    why: str
    only: str | None = None


@dataclass(frozen=True, slots=True)
class SetSeal:
    """Raise or clear the alarm of one attempt of a seal. `member` leads."""

    member: str
    attempt: int
    raised: bool
    why: str


@dataclass(frozen=True, slots=True)
class ChangeAuth:
    """Change users and roles in this order, if they are still as observed."""

    changes: tuple[AuthChange, ...]
    why: str


@dataclass(frozen=True, slots=True)
class Compact:
    """Compact up to `revision`, and wait for all `members`. A later observation has the result."""

    members: tuple[str, ...]
    revision: int
    why: str


@dataclass(frozen=True, slots=True)
class CompareHashes:
    """Compare the hashes of `members`. A later observation has the result."""

    members: tuple[str, ...]
    why: str


MembershipChange = AddLearner | Promote | Remove

EtcdStep = MembershipChange | UpdatePeerURL | MoveLeader | Downgrade | DisarmAlarms | SetSeal

LongStep = Compact | CompareHashes
"""These may take minutes, so they continue alongside later reconciles."""

KubernetesStep = Create | Patch | Delete | CreateCA | ChangeCA | KeepCA | WriteSecret

Step = KubernetesStep | EtcdStep | ChangeAuth | LongStep
"""Steps on etcd run only if its member list is still the one that was observed."""


@dataclass(frozen=True, slots=True)
class ObjectReference:
    """A Kubernetes object in the cluster's namespace."""

    kind: str
    name: str


@dataclass(frozen=True, slots=True)
class Blocker:
    """What the operator would do, and why it doesn't.

    `missing_object` is set if Kubernetes doesn't let the operator create it.
    """

    action: str
    reason: BlockReason
    message: str
    missing_object: ObjectReference | None = None


class Awaited(Enum):
    """What a plan waits for, if that may take far longer than a usual wait."""

    USER = auto()
    BACKUP = auto()
    OTHER_CLUSTERS = auto()


@dataclass(frozen=True, slots=True)
class NextStep:
    """What the user has to do next for an adoption. `member` is the old member that it concerns, if any."""

    action: NextAction
    message: str
    member: str = ""


@dataclass(frozen=True, slots=True)
class Plan:
    """What the operator does in this reconcile.

    `record` is saved to the status before any step runs, so the next reconcile can continue after a crash. Steps are
    independent: if one fails, the others still run. After `requeue_after` seconds the cluster is reconciled again, or
    earlier if something changes. `under_way` is whether a disruption that needs no more steps hasn't ended yet.
    `auth` and `tls` are saved together with `record`; None keeps what is saved.
    A plan is `queued` if a defragmentation or a rotation waits for those of other clusters. It `awaits` other
    clusters only if it waits for nothing else. If the members and CAs of `record` are still `unobserved`, no blockers
    are derived from it.
    """

    action: Action
    message: str
    record: ClusterRecord
    steps: tuple[Step, ...] = ()
    blocked: tuple[Blocker, ...] = ()
    requeue_after: float = REQUEUE_STABLE
    under_way: bool = False
    awaits: Awaited | None = None
    auth: AuthRecord | None = None
    queued: bool = False
    tls: TLSStage | None = None
    next_step: NextStep | None = None
    unobserved: bool = False


def save(action: Action, message: str, record: ClusterRecord) -> Plan:
    """Return the plan that only saves `record`; the next reconcile follows immediately and acts on it."""
    return Plan(action, message, record, requeue_after=0)


def is_optional(step: Step) -> bool:
    """Return whether the step only saves time."""
    return isinstance(step, Create) and step.optional
