"""Decides whether members of the simulated etcd can connect to each other, by their Services and certificates."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.resources.kinds import Kind
from tests.simulation.certificates import accepted

if TYPE_CHECKING:
    from tests.simulation.etcd import Etcd
    from tests.simulation.kubernetes import ApiServer
    from tests.simulation.process import Process


def connected(etcd: Etcd, one: Process, other: Process) -> bool:
    """Return whether the two exchange Raft messages.

    It is enough that one of them can dial the other, unless a member has no log yet: it may need a snapshot, which only
    the leader's own connection carries (tests/integration/etcd/test_tls_modes.py).
    """
    if not (has_address(etcd, one) and has_address(etcd, other)):
        return False
    ways = (_opens(etcd, a, b) for a, b in ((one, other), (other, one)))
    return any(ways) if one.data.log.entries and other.data.log.entries else all(ways)


def can_dial(etcd: Etcd, one: Process, other: Process) -> bool:
    """Return whether `one` can open a connection to the URL that it knows for `other`."""
    return has_address(etcd, other) and _opens(etcd, one, other)


def _opens(etcd: Etcd, one: Process, other: Process) -> bool:
    listed = one.data.log.member(other.data.member_id)
    if listed is not None and other.peer_url not in listed.peer_urls:
        return False
    shown = etcd.files[one.pod].get(one.dials_with)
    return shakes_hands(etcd, other, shown, trust=one.peer_trust, trusts_all=one.auto_tls)


def shakes_hands(etcd: Etcd, other: Process, shown: bytes | None, *, trust: bytes | None, trusts_all: bool) -> bool:
    """Return whether the peer port of `other` and a client with this certificate and CA (PEM) accept each other."""
    if other.peer_url.startswith("http:"):
        return True
    now, served = etcd.server.now, etcd.files[other.pod].get(other.serves_peers_with)
    is_trusted = trusts_all or (trust is not None and accepted(served, trust=trust, now=now))
    return is_trusted and (other.peer_trust is None or accepted(shown, trust=other.peer_trust, now=now))


def has_address(etcd: Etcd, process: Process) -> bool:
    """Return whether the host of the process's peer URL leads to it."""
    service = etcd.server.find(Kind.SERVICE, process.namespace, process.peer_url.split("/")[2].split(".")[0])
    return process.is_old or (service is not None and _is_backend(etcd.server, service["spec"]["selector"], process))


def has_no_pod(server: ApiServer, process: Process) -> bool:
    """Return whether a process still runs although its Pod is gone.

    Its connections stay, but no new one can be opened to it.
    """
    pod = server.find(Kind.POD, process.namespace, process.member)
    return not process.is_old and (pod is None or pod["metadata"]["uid"] != process.pod)


def _is_backend(server: ApiServer, selector: dict[str, str], process: Process) -> bool:
    """Return whether a Service with this selector leads to the Pod of this process."""
    pod = server.find(Kind.POD, process.namespace, process.member)
    if pod is None or has_no_pod(server, process):
        return False
    labels = pod["metadata"].get("labels", {})
    return all(labels.get(key) == value for key, value in selector.items())
