"""Connects a client to members of the simulated etcd, with the errors of the real client."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.etcd.errors import EtcdError, UnansweredError, UnreachableError, WrongClusterError, error_of
from etcd_operator.resources.secret import SERVER_CERTIFICATE
from tests.simulation.certificates import accepted

if TYPE_CHECKING:
    from etcd_operator.etcd.client import Endpoint
    from tests.simulation.etcd import Etcd
    from tests.simulation.process import Process


def where(at: Endpoint, call: str) -> str:
    """Return how an error names the member and the call."""
    return f"{at.member} at {at.address}, {call}"


def rejection_error(at: Endpoint, call: str, text: str, *, changes: bool = False) -> EtcdError:
    """Return the error for a call that etcd rejects; `text` is etcd's own message."""
    return error_of(where(at, call), code="UNKNOWN", text=f"etcdserver: {text}", connected=True, changes=changes)


def timeout_error(at: Endpoint, call: str, *, changes: bool = False) -> EtcdError:
    """Return the error for a call on which no quorum agreed in time."""
    return UnansweredError(where(at, call), "request timed out", outcome_unknown=changes)


def dial(etcd: Etcd, at: Endpoint, call: str) -> Process:
    """Return the process at this address, after the checks of TLS and the cluster ID. Raises EtcdError."""
    found = (process for process in etcd.processes.values() if f"{process.ip}:2379" == at.address)
    process = next(found, None)
    if process is None:
        raise UnreachableError(where(at, call), "Failed to connect to remote host: connect: Connection refused (111)")
    _shake_hands(etcd, at, process, where(at, call))
    if not process.serving:
        raise UnansweredError(where(at, call), "no answer before the deadline")
    if at.cluster_id is not None and at.cluster_id != process.data.cluster_id:
        raise WrongClusterError(where(at, call), expected=at.cluster_id, answered=process.data.cluster_id)
    return process


def dial_voter(etcd: Etcd, at: Endpoint, call: str) -> Process:
    """Return the process like `dial`, for calls that a learner rejects."""
    process = dial(etcd, at, call)
    if process.learns:
        raise rejection_error(at, call, "rpc not supported for learner")
    return process


def _shake_hands(etcd: Etcd, at: Endpoint, process: Process, place: str) -> None:
    now = etcd.server.now
    if ("http" if at.tls is None else "https") not in process.client_schemes:
        raise UnreachableError(place, "Socket closed")
    if at.tls is None:
        return
    shown = etcd.files[process.pod].get(SERVER_CERTIFICATE)
    if not accepted(shown, trust=at.tls.ca, now=now):
        raise UnreachableError(place, "TLS: its certificate is not signed by the expected CA")
    if process.client_trust and not accepted(at.tls.certificate, trust=process.client_trust, now=now):
        raise UnreachableError(place, "TLS: it rejected our client certificate, or requires one and got none")
