"""Which CAs the cluster has, and whether they can issue certificates."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.resources.ca import ca_names

if TYPE_CHECKING:
    from etcd_operator.plan.state import ClusterState


def ca_secrets(state: ClusterState) -> tuple[str, ...]:
    """Return the names of the CA Secrets that the cluster needs: one for peers and one for clients.

    With a shared CA, every application could send Raft messages to the peer port (etcd-behavior.md#tls-and-dns).
    """
    return tuple(ca_names(state.observed).values())


def may_create_ca(state: ClusterState) -> bool:
    """Return whether a missing CA can be created: not if a process may already trust another one."""
    return not state.record.bootstrapped and not state.observed.pods and not state.takeover.keeps_cas


def unusable_cas(state: ClusterState) -> dict[str, str]:
    """Return why a CA can't issue certificates, by the name of its Secret.

    The operator never replaces such a CA: members with certificates of different CAs can't connect to each other.
    """
    gone = (name for name in ca_secrets(state) if name not in state.observed.secrets and not may_create_ca(state))
    return state.cas.problems | dict.fromkeys(gone, "it is gone")
