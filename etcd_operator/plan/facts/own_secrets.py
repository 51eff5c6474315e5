"""Which of the Secrets that `spec.tls` names the operator may copy."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.api.certificates import ROTATE_CA
from etcd_operator.api.conditions import BlockReason
from etcd_operator.plan.model import Blocker
from etcd_operator.resources.ca_change import Start

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.observation.certificates import Certificates, Credential
    from etcd_operator.plan.state import ClusterState


def own_secrets(state: ClusterState) -> Certificates:
    """Return the observed Secrets. A Secret that was reverted to an earlier certificate counts as rejected."""
    found, ca = state.observed.certificates, state.cas.intact.get(state.identity.client_ca_secret)
    if ca is not None and (problem := _old_copy(found.own_ca, ca.keys.ca) or _is_above(found.own_ca, ca.keys.ca)):
        found = replace(found, own_ca=None, rejected={**found.rejected, "clientCASecretName": problem})
    if ca is not None and (problem := _old_copy(found.own_server, ca.keys.server)):
        found = replace(found, own_server=None, rejected={**found.rejected, "serverSecretName": problem})
    return found


def _old_copy(offered: Credential | None, used: Credential | None) -> str | None:
    if offered is None or used is None or offered.source != used.source:
        return None
    if pki.validity(offered.certificate)[0] >= pki.validity(used.certificate)[0]:
        return None
    return (
        f"Secret {offered.source}: its certificate is older than the previous one. If you mean to go back to it, put "
        "it into a Secret with a different name"
    )


def _is_above(offered: Credential | None, used: Credential) -> str | None:
    issuers = {pki.key_id(each) for each in pki.certificates(used.chain + used.root)} - {pki.key_id(used.certificate)}
    if offered is None or pki.key_id(offered.certificate) not in issuers:
        return None
    return (
        f"Secret {offered.source}: this CA issued the current CA, so the current certificates would stay valid. Use a "
        "CA that is dedicated to this cluster"
    )


def own_secret_blockers(state: ClusterState) -> Iterator[Blocker]:
    """Yield why a Secret that `spec.tls` names isn't used."""
    for field, problem in own_secrets(state).rejected.items():
        yield Blocker(f"use tls.{field}", BlockReason.TLS_SECRET_UNUSABLE, problem)


def first_keys(state: ClusterState, name: str) -> Start | None:
    """Return what the missing CA Secret `name` starts with; None while a user's Secret can't be used.

    A new CA needs no rotation, so the annotation counts as handled. A restore that has a kept CA needs no such Secret.
    """
    request, own = state.observed.cluster.meta.annotations.get(ROTATE_CA, ""), own_secrets(state)
    if name != state.identity.client_ca_secret:
        return Start(None, None, request)
    return None if own.rejected and state.takeover.client_ca is None else Start(own.own_ca, own.own_server, request)
