"""Builds `status.certificates` and the warnings about CAs."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.api.certificates import RETIRE_CA, RotationStage
from etcd_operator.api.conditions import WarningReason
from etcd_operator.api.times import timestamp
from etcd_operator.resources.ca import (
    STATUS_FIELDS,
    awaits_confirmation,
    ca_names,
    confirmation_ends_at,
    known_generation,
    read_authorities,
)
from etcd_operator.resources.names import Identity
from etcd_operator.resources.secret import SERVER_NAME
from etcd_operator.resources.trust import CLIENT
from etcd_operator.status.expiry import expiries

if TYPE_CHECKING:
    from collections.abc import Iterator

    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Observation
    from etcd_operator.observation.certificates import Authority, Credential
    from etcd_operator.resources.ca import Authorities


def certificates(observed: Observation) -> Json:
    """Return `status.certificates`. Of a CA that is gone, damaged or an old copy, it keeps only the generation."""
    cas, cluster = read_authorities(observed), observed.cluster
    status: Json = {}
    for role, name in ca_names(observed).items():
        ca = cas.intact.get(name)
        status[STATUS_FIELDS[role]] = {"generation": known_generation(observed, role)} if ca is None else _of_ca(ca)
        if ca is not None and (server := ca.in_use(pki.Profile.SERVER).server) is not None:
            status["server"] = _of_credential(server)
    operator = observed.secrets.get(Identity(cluster.meta.name, cluster.namespace, cluster.meta.uid).operator_secret)
    if operator is not None and SERVER_NAME in operator.data:
        status["serverName"] = f"{cluster.meta.name}.{cluster.namespace}.svc"
    if rotation := _rotation(observed, cas):
        status["rotation"] = rotation
    return status


def _of_credential(found: Credential) -> Json:
    return {"expiresAt": timestamp(found.expires_at), **({"source": found.source} if found.source else {})}


def _of_ca(ca: Authority) -> Json:
    optional = {"stage": str(ca.stage or ""), "request": ca.request}
    entry = {**_of_credential(ca.in_use(pki.Profile.SERVER).ca), "generation": ca.generation}
    return entry | {key: value for key, value in optional.items() if value}


def _rotation(observed: Observation, cas: Authorities) -> Json | None:
    """Return the client CA's rotation, which users have to confirm, or else the peer CA's rotation."""
    client = cas.intact.get(ca_names(observed).get(CLIENT, ""))
    ca = next((each for each in (client, *cas.intact.values()) if each is not None and each.rotation), None)
    if ca is None or ca.rotation is None:
        return None
    end = confirmation_ends_at(ca)
    return {
        **({"id": ca.rotation_id} if ca.stage is RotationStage.WAITING else {}),
        "stage": str(ca.rotation.stage),
        "since": timestamp(ca.rotation.since),
        "needsConfirmation": awaits_confirmation(observed, cas),
        **({"confirmBy": timestamp(end)} if end is not None and ca is client else {}),
        "message": _confirmation(observed, cas) or ca.rotation.stage.meaning,
    }


def _confirmation(observed: Observation, cas: Authorities) -> str | None:
    if not awaits_confirmation(observed, cas):
        return None
    cluster, ca = observed.cluster, cas.intact[ca_names(observed)[CLIENT]]
    return (
        "the applications' Secrets have changed. Once all applications have reloaded their Secret, confirm with: "
        f"kubectl -n {cluster.namespace} annotate --overwrite etcdcluster {cluster.meta.name} "
        f"{RETIRE_CA}={ca.rotation_id}"
    )


def certificate_warnings(observed: Observation) -> dict[WarningReason, str | None]:
    """Return the warnings about CAs; None for those that don't apply."""
    cas = read_authorities(observed)
    return {
        WarningReason.CA_EXPIRING: "; ".join(_expiring(observed)) or None,
        WarningReason.CA_ROTATION_WAITING: _confirmation(observed, cas),
    }


def _expiring(observed: Observation) -> Iterator[str]:
    for each in expiries(observed):
        if observed.at >= each.warns_at:
            yield f"{each.what} is valid until {timestamp(each.expires_at)}: {each.advice}"
