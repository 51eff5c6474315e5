"""Reads bundles, and verifies the chains of CAs and server certificates that users provide. Pure."""

import hashlib
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from functools import lru_cache

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from cryptography.x509 import verification
from cryptography.x509.oid import ExtendedKeyUsageOID, ExtensionOID

from etcd_operator.pki.check import ca_problem
from etcd_operator.pki.issue import Fresh, KeyPair, Profile, issue, private_key

_CACHE = 1024
_RSA_BITS, _CURVES = 2048, ("secp256r1", "secp384r1")
_TRIAL_NAME = "trial.invalid"
_TRIAL = Fresh(ec.derive_private_key(1, ec.SECP256R1()), serial=1)
"""For a certificate that only tests a chain, and never leaves this module."""


@lru_cache(maxsize=_CACHE)
def certificates(pem: bytes) -> tuple[bytes, ...]:
    """Return the certificates of a bundle, each in the same notation; none if it can't be read."""
    try:
        return tuple(each.public_bytes(Encoding.PEM) for each in x509.load_pem_x509_certificates(pem))
    except (ValueError, x509.InvalidVersion):
        return ()


@lru_cache(maxsize=_CACHE)
def key_id(certificate: bytes) -> str:
    """Return a digest of the key and the subject, which stays the same when a CA is renewed. Raises ValueError."""
    parsed = x509.load_pem_x509_certificate(certificate)
    key = parsed.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return hashlib.sha256(key + parsed.subject.public_bytes()).hexdigest()


@contextmanager
def _readable() -> Iterator[None]:
    """Raise ValueError for all malformed certificates, so that none ends a reconcile."""
    try:
        yield
    except (
        x509.InvalidVersion,
        x509.DuplicateExtension,
        x509.UnsupportedGeneralNameType,
        UnsupportedAlgorithm,
    ) as error:
        raise ValueError(f"it cannot be read: {error}") from error


@_readable()
def verified_ca(ca: KeyPair, roots: bytes, *, now: datetime) -> tuple[KeyPair, bytes]:
    """Return the CA with its intermediates, and its root. Raises ValueError with a clause for messages.

    A self-signed CA needs no `roots`.
    """
    if (problem := ca_problem(ca, now=now)) is not None:
        raise ValueError(problem)
    own = x509.load_pem_x509_certificate(ca.certificate)
    _require_valid(own, now)
    _require_usual_key(ca)
    trial = issue(ca, Profile.SERVER, common_name=_TRIAL_NAME, names=(_TRIAL_NAME,), fresh=_TRIAL, now=now)
    for each in x509.load_pem_x509_certificates(ca.certificate):
        _require_no_name_constraints(each)
    trusted = ca.certificate if _is_root(own) else roots
    _, *path = _path(trial.certificate + ca.certificate, trusted, _TRIAL_NAME, now)
    for each in path:
        _require_no_name_constraints(each)
        _require_usage(each, ExtendedKeyUsageOID.CLIENT_AUTH, "client auth")
    return KeyPair(_pem(path[:-1] or path), ca.key), _pem(path[-1:])


@_readable()
def verified_server(server: KeyPair, roots: bytes, *, name: str, now: datetime) -> tuple[KeyPair, bytes]:
    """Return a certificate for `name` with its intermediates, and its root. Raises ValueError as `verified_ca`."""
    try:
        own, key = x509.load_pem_x509_certificate(server.certificate), private_key(server.key)
    except ValueError as error:
        raise ValueError(f"it cannot be read: {error}") from error
    if key.public_key() != own.public_key():
        raise ValueError("its key belongs to another certificate")
    _require_valid(own, now)
    _require_usual_key(server)
    names = (each.value for each in own.extensions if isinstance(each.value, x509.SubjectAlternativeName))
    if not any(name in each.get_values_for_type(x509.DNSName) for each in names):
        raise ValueError(f"its DNS names don't include {name}")
    path = _path(server.certificate, roots, name, now)
    return KeyPair(_pem(path[:-1] or path), server.key), _pem(path[-1:])


def _path(chain: bytes, roots: bytes, name: str, now: datetime) -> list[x509.Certificate]:
    """Return the certificates from the first of `chain` to its root. OpenSSL trusts only self-signed ones."""
    trusted = [each for each in map(x509.load_pem_x509_certificate, certificates(roots)) if _is_root(each)]
    if not trusted:
        raise ValueError("its ca.crt must have the self-signed root of its chain")
    leaf, *intermediates = x509.load_pem_x509_certificates(chain)
    anything, agnostic = verification.ExtensionPolicy.permit_all(), verification.Criticality.AGNOSTIC
    policy = (
        verification.PolicyBuilder()
        .store(verification.Store(trusted))
        .time(now)
        .extension_policies(
            ca_policy=anything.require_present(x509.BasicConstraints, agnostic, None),
            ee_policy=anything.require_present(x509.SubjectAlternativeName, agnostic, None),
        )
    )
    try:
        path = policy.build_server_verifier(x509.DNSName(name)).verify(leaf, intermediates)
    except verification.VerificationError as error:
        raise ValueError(f"no valid chain leads from its tls.crt to a root in its ca.crt: {error}") from error
    for each in path:
        _require_usage(each, ExtendedKeyUsageOID.SERVER_AUTH, "server auth")
    for each in path[1:]:
        if any(isinstance(part.value, x509.KeyUsage) and not part.value.key_cert_sign for part in each.extensions):
            raise ValueError(f'"{each.subject.rfc4514_string()}" lacks the usage "cert sign"')
    return path


def _require_valid(certificate: x509.Certificate, now: datetime) -> None:
    if now < certificate.not_valid_before_utc:
        raise ValueError(f"it isn't valid before {certificate.not_valid_before_utc.isoformat()}")
    if now >= certificate.not_valid_after_utc:
        raise ValueError(f"it expired at {certificate.not_valid_after_utc.isoformat()}")


def _require_usual_key(pair: KeyPair) -> None:
    key = private_key(pair.key)
    if not (key.key_size >= _RSA_BITS if isinstance(key, rsa.RSAPrivateKey) else key.curve.name in _CURVES):
        raise ValueError(f"its key must be ECDSA with P-256 or P-384, or RSA with at least {_RSA_BITS} bits")


def _require_usage(certificate: x509.Certificate, usage: x509.ObjectIdentifier, words: str) -> None:
    if any(
        isinstance(each.value, x509.ExtendedKeyUsage) and usage not in each.value for each in certificate.extensions
    ):
        raise ValueError(f'"{certificate.subject.rfc4514_string()}" lacks the usage "{words}"')


def _require_no_name_constraints(certificate: x509.Certificate) -> None:
    """Clients would reject the whole certificate of a member for one name, such as localhost or a later extra name."""
    if any(each.oid == ExtensionOID.NAME_CONSTRAINTS for each in certificate.extensions):
        raise ValueError(f'"{certificate.subject.rfc4514_string()}" has name constraints: use tls.serverSecretName')


def _is_root(certificate: x509.Certificate) -> bool:
    try:
        certificate.verify_directly_issued_by(certificate)
    except (ValueError, TypeError, InvalidSignature):
        return False
    return True


def _pem(path: list[x509.Certificate]) -> bytes:
    return b"".join(each.public_bytes(Encoding.PEM) for each in path)
