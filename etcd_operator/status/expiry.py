"""Finds when each certificate of a cluster expires, and from when to warn. The status and the metrics share this."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta
from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.api.certificates import ROTATE_CA
from etcd_operator.resources.ca import ca_names, read_authorities
from etcd_operator.resources.names import Identity
from etcd_operator.resources.secret import CERTIFICATE, PEER_CERTIFICATE, SERVER_CERTIFICATE, SOURCE_FILES
from etcd_operator.resources.trust import CLIENT, PEER

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import datetime

    from etcd_operator.observation import Observation
    from etcd_operator.observation.certificates import Authority, Credential

WARN_BEFORE = timedelta(days=180)
"""With a shorter lifetime, the warning begins at its last quarter: cert-manager renews before that."""

WARN_BEFORE_ISSUED = timedelta(days=30)
"""The same for the certificates that the operator issues, and renews after two thirds of their lifetime."""


@dataclass(frozen=True, slots=True)
class Expiry:
    """When the first certificate of a chain expires. `kind` is the label of the metrics, and `what` is for messages."""

    kind: str
    what: str
    expires_at: datetime
    warns_at: datetime
    advice: str


def expiries(observed: Observation) -> Iterator[Expiry]:
    """Yield the expiry of each trusted CA, of a user's server certificate, and of the issued certificates."""
    intact = read_authorities(observed).intact
    cas = {role: intact[name] for role, name in ca_names(observed).items() if name in intact}
    for role, ca in cas.items():
        name = ca_names(observed)[role]
        for found in dict.fromkeys(each.ca for each in ca.trusted):
            yield _of_credential(role, f"a CA in Secret {name}", found, ca)
        for found in dict.fromkeys(each.server for each in ca.trusted if each.server is not None):
            yield _of_credential("server", f"a server certificate in Secret {name}", found, ca)
    yield from _of_issued(observed, cas)
    yield from _of_source(observed)


def _of_source(observed: Observation) -> Iterator[Expiry]:
    """Yield the first to expire of the certificates that members have from the CA of an adoption's source."""
    cluster = observed.cluster
    secret = observed.secrets.get(Identity(cluster.meta.name, cluster.namespace, cluster.meta.uid).operator_secret)
    files = (secret.data.get(key, b"") for key in SOURCE_FILES if secret is not None and key.endswith(".crt"))
    if ends := {pem: end for pem in files if (end := pki.expires_at(pem))}:
        first, advice = min(ends, key=ends.__getitem__), "renew that Secret, or finish the adoption"
        what = "a certificate from the Secret in adopt.peerSecretName"
        yield Expiry("source", what, ends[first], _warns_at(first, WARN_BEFORE_ISSUED), advice)


def _of_credential(kind: str, what: str, found: Credential, ca: Authority) -> Expiry:
    chain = pki.certificates(found.pair.certificate + found.root)
    advice = f"renew Secret {found.source}" if found.source else f"find out why it isn't renewed, or set {ROTATE_CA}"
    warns_at = min(_warns_at(each, WARN_BEFORE) for each in chain)
    return Expiry(kind, what, found.expires_at, warns_at, "complete the rotation" if ca.rotation else advice)


def _of_issued(observed: Observation, cas: dict[str, Authority]) -> Iterator[Expiry]:
    """Yield the first certificate of each kind to expire. Its CA's chain has a warning of its own."""
    cluster = observed.cluster
    identity, members = Identity(cluster.meta.name, cluster.namespace, cluster.meta.uid), cluster.record.all_members
    for kind, names, key, role, profile in (
        ("client", (identity.client_secret,), CERTIFICATE, CLIENT, pki.Profile.CLIENT),
        ("operator", (identity.operator_secret,), CERTIFICATE, CLIENT, pki.Profile.CLIENT),
        ("peer", members, PEER_CERTIFICATE, PEER, pki.Profile.PEER),
        ("server", members, SERVER_CERTIFICATE, CLIENT, pki.Profile.SERVER),
    ):
        keys = cas[role].in_use(profile) if role in cas else None
        if profile is pki.Profile.SERVER and keys is not None and keys.server is not None:
            continue
        files = {name: observed.secrets[name].data.get(key, b"") for name in names if name in observed.secrets}
        ends = {name: end for name, pem in files.items() if (end := pki.expires_at(pem))}
        if ends:
            first = min(ends, key=ends.__getitem__)
            end = min(ends[first], keys.ca.expires_at) if keys is not None else ends[first]
            advice = "the operator renews it unless the cluster is paused or blocked"
            warns_at = _warns_at(files[first], WARN_BEFORE_ISSUED)
            yield Expiry(kind, f"the {kind} certificate in Secret {first}", end, warns_at, advice)


def _warns_at(certificate: bytes, before: timedelta) -> datetime:
    first, last = pki.validity(certificate)
    return last - min(before, (last - first) / 4)
