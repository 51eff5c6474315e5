"""Checks certificates as the two sides of a TLS handshake do."""

from __future__ import annotations

import re
from dataclasses import dataclass
from functools import lru_cache
from typing import TYPE_CHECKING

from cryptography import x509
from cryptography.exceptions import InvalidSignature

from etcd_operator.etcd.handshake import Handshake, HandshakeError
from etcd_operator.pki import certificates
from etcd_operator.pki.issue import extension
from etcd_operator.resources.names import PEER_PORT
from etcd_operator.resources.secret import PEER_CERTIFICATE, SERVER_CERTIFICATE

if TYPE_CHECKING:
    from datetime import datetime

    from tests.simulation.etcd import Etcd

_PEM = re.compile(rb"^-----BEGIN .*^-----END ", re.MULTILINE | re.DOTALL)


@dataclass(frozen=True, slots=True)
class Handshakes:
    """`shake_hands` with the simulated etcd. Members in `unreached` don't answer."""

    etcd: Etcd
    unreached: frozenset[str]

    async def __call__(self, ip, port, certificate, key, *, within):  # noqa: ARG002 - keys and time aren't simulated
        """See `shake_hands`."""
        process = next((one for one in self.etcd.processes.values() if one.ip == ip), None)
        if process is None or process.member in self.unreached:
            raise HandshakeError("Connection refused")
        is_peer = port == PEER_PORT
        if not (process.peer_url.startswith("https:") if is_peer else "https" in process.client_schemes):
            raise HandshakeError("wrong version number")
        trust = process.peer_trust if is_peer else process.client_trust
        served = self.etcd.files[process.pod][PEER_CERTIFICATE if is_peer else SERVER_CERTIFICATE]
        return Handshake(certificates(served)[0], trust is None or bool(_paths(certificate, trust)))


def accepted(certificate: bytes | None, *, trust: bytes, now: datetime) -> bool:
    """Return whether a peer that trusts the CAs in `trust` (PEM) accepts the chain `certificate` (PEM) at `now`."""
    return certificate is not None and any(first <= now < last for first, last in _paths(certificate, trust))


@lru_cache(maxsize=4096)
def _paths(chain: bytes, trust: bytes) -> tuple[tuple[datetime, datetime], ...]:
    """Return from when and until when each path from the first certificate to a trusted CA is valid."""
    path: list[x509.Certificate] = []
    found: list[list[x509.Certificate]] = []
    for each in x509.load_pem_x509_certificates(chain):
        if path and not _issued(path[-1], each):
            break
        path.append(each)
        found += [[*path, ca] for ca in x509.load_pem_x509_certificates(trust) if _issued(each, ca)]
    return tuple(
        (max(each.not_valid_before_utc for each in path), min(each.not_valid_after_utc for each in path))
        for path in found
    )


def _issued(certificate: x509.Certificate, ca: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(ca)
    except (ValueError, TypeError, InvalidSignature):
        return False
    named, own = extension(certificate, x509.AuthorityKeyIdentifier), extension(ca, x509.SubjectKeyIdentifier)
    return named.key_identifier == own.digest  # as gRPC's C core


def is_readable(key: bytes) -> bool:
    """Return whether Go finds a PEM block in a key's file."""
    return _PEM.search(key) is not None
