"""Turns gRPC status codes and etcd's messages into typed errors, because each needs a different reaction."""

import re
from enum import StrEnum


class Refusal(StrEnum):
    """Why etcd rejected a call. Stable across etcd versions, unlike their gRPC codes."""

    UNHEALTHY_CLUSTER = "UnhealthyCluster"
    NOT_ENOUGH_STARTED_MEMBERS = "NotEnoughStartedMembers"
    TOO_MANY_LEARNERS = "TooManyLearners"
    LEARNER_NOT_READY = "LearnerNotReady"
    NOT_A_LEARNER = "NotALearner"
    NOT_SERVED_BY_LEARNER = "NotServedByLearner"
    MEMBER_NOT_FOUND = "MemberNotFound"
    MEMBER_EXISTS = "MemberExists"
    PEER_URL_EXISTS = "PeerUrlExists"
    BAD_PEER_URL = "BadPeerUrl"
    NOT_LEADER = "NotLeader"
    NO_LEADER = "NoLeader"
    LEADER_CHANGED = "LeaderChanged"
    BAD_TRANSFEREE = "BadTransferee"
    PERMISSION_DENIED = "PermissionDenied"
    NOT_AUTHENTICATED = "NotAuthenticated"
    NO_SPACE = "NoSpace"
    CORRUPT = "Corrupt"
    COMPACTED = "Compacted"
    FUTURE_REVISION = "FutureRevision"
    BUSY = "Busy"
    OTHER = "Other"


# Messages from api/v3rpc/rpctypes/error.go of etcd 3.5, 3.6 and 3.7. Not status codes: those differ between versions,
# and some errors are sent as Unknown (server/etcdserver/api/v3rpc/util.go).
_REFUSALS = {
    "unhealthy cluster": Refusal.UNHEALTHY_CLUSTER,
    "re-configuration failed due to not enough started members": Refusal.NOT_ENOUGH_STARTED_MEMBERS,
    "too many learner members in cluster": Refusal.TOO_MANY_LEARNERS,
    "can only promote a learner member which is in sync with leader": Refusal.LEARNER_NOT_READY,
    "can only promote a learner member": Refusal.NOT_A_LEARNER,
    "rpc not supported for learner": Refusal.NOT_SERVED_BY_LEARNER,
    "member not found": Refusal.MEMBER_NOT_FOUND,
    "member ID already exist": Refusal.MEMBER_EXISTS,
    "Peer URLs already exists": Refusal.PEER_URL_EXISTS,
    "given member URLs are invalid": Refusal.BAD_PEER_URL,
    "not leader": Refusal.NOT_LEADER,
    "no leader": Refusal.NO_LEADER,
    "leader changed": Refusal.LEADER_CHANGED,
    "bad leader transferee": Refusal.BAD_TRANSFEREE,
    "permission denied": Refusal.PERMISSION_DENIED,
    "invalid auth token": Refusal.NOT_AUTHENTICATED,
    "user name is empty": Refusal.NOT_AUTHENTICATED,
    "revision of auth store is old": Refusal.NOT_AUTHENTICATED,
    "authentication failed, invalid user ID or password": Refusal.NOT_AUTHENTICATED,
    "mvcc: database space exceeded": Refusal.NO_SPACE,
    "corrupt cluster": Refusal.CORRUPT,
    "mvcc: required revision has been compacted": Refusal.COMPACTED,
    "mvcc: required revision is a future revision": Refusal.FUTURE_REVISION,
    "too many requests": Refusal.BUSY,
}

# After these errors, etcd may still have applied the change (etcd-behavior.md#space-and-corruption).
_UNDECIDED = frozenset({Refusal.NO_LEADER, Refusal.LEADER_CHANGED, Refusal.NO_SPACE, Refusal.CORRUPT, Refusal.OTHER})

# Messages that mean that the result is unknown. All of etcd's timeouts begin with the first one.
_GAVE_UP = ("request timed out", "request canceled", "request cancelled", "context deadline exceeded", "server stopped")

NOT_RESOLVED = "errors resolving "
_NOT_CONNECTED = ("failed to connect to all addresses", NOT_RESOLVED)
# TLS errors of gRPC and their meaning. Other messages are shown unchanged.
_TLS_FAILURES = {
    "TSI_DATA_CORRUPTED": "TLS: it rejected our client certificate, or requires one and got none",
    "Hostname Verification Check failed": "TLS: its certificate is for names other than the one expected",
    "CERTIFICATE_VERIFY_FAILED": "TLS: its certificate is not signed by the expected CA, or is not valid now",
    "Failed to create security handshaker": "TLS: our own certificate, key or trust bundle cannot be used",
}
_NOISE = re.compile(r"^(?:UNKNOWN|UNAVAILABLE|INTERNAL): (?:ipv[46]:\S+: )?")


class EtcdError(Exception):
    """A call to a member failed.

    `where` names the member, its address and the call. `detail` is the cause from etcd or gRPC. If `outcome_unknown` is
    true, the cluster may have been changed: check before retrying.
    """

    def __init__(self, where: str, detail: str, *, outcome_unknown: bool = False) -> None:
        super().__init__(f"{where}: {detail}")
        self.where = where
        self.detail = detail
        self.outcome_unknown = outcome_unknown


class UnreachableError(EtcdError):
    """There was no connection: refused, unknown address, TLS failure, or timeout. Nothing was sent."""


class UnansweredError(EtcdError):
    """There was a connection, but no response: timeout, broken connection, or a timeout within etcd."""


class RefusedError(EtcdError):
    """etcd rejected the call. `reason` says why."""

    def __init__(self, where: str, detail: str, *, reason: Refusal, outcome_unknown: bool = False) -> None:
        super().__init__(where, detail, outcome_unknown=outcome_unknown)
        self.reason = reason


class WrongClusterError(EtcdError):
    """The response came from another cluster and must be ignored."""

    def __init__(self, where: str, *, expected: int, answered: int, outcome_unknown: bool = False) -> None:
        detail = f"answered by cluster {hex_id(answered)}, expected cluster {hex_id(expected)}"
        super().__init__(where, detail, outcome_unknown=outcome_unknown)
        self.expected = expected
        self.answered = answered


def hex_id(identifier: int) -> str:
    """Format a cluster or member ID like etcdctl: lower-case hexadecimal without leading zeros."""
    return f"{identifier:x}"


def error_of(where: str, *, code: str, text: str, connected: bool, changes: bool) -> EtcdError:
    """Return the typed error for a failed gRPC call.

    `code` is the name of the gRPC status code ("UNAVAILABLE") and `text` its message. `connected` is whether there was
    a connection when the call ended, and `changes` whether the call would have changed the cluster. The code alone
    isn't enough: UNAVAILABLE can mean no connection, a lost response, or the rejection "unhealthy cluster".
    """
    if text.startswith(_NOT_CONNECTED):
        return UnreachableError(where, _cause(text.rpartition("last error: ")[2]))
    if text.startswith("etcdserver: "):
        return _answer_of(where, text.removeprefix("etcdserver: "), changes=changes)
    if code == "DEADLINE_EXCEEDED" and not connected and not changes:
        return UnreachableError(where, "not connected before the deadline")
    if code == "DEADLINE_EXCEEDED":
        return UnansweredError(where, "no answer before the deadline", outcome_unknown=changes)
    if code in ("UNAVAILABLE", "CANCELLED"):
        return UnansweredError(where, text, outcome_unknown=changes)
    return RefusedError(where, f"{code}: {text}", reason=Refusal.OTHER, outcome_unknown=changes)


def _cause(text: str) -> str:
    """Return why there was no connection, in plain words."""
    for sign, meaning in _TLS_FAILURES.items():
        if sign in text:
            return meaning
    return _NOISE.sub("", text)


def _answer_of(where: str, text: str, *, changes: bool) -> EtcdError:
    if text.startswith(_GAVE_UP):
        return UnansweredError(where, text, outcome_unknown=changes)
    reason = _REFUSALS.get(text, Refusal.OTHER)
    return RefusedError(where, text, reason=reason, outcome_unknown=changes and reason in _UNDECIDED)
