"""Decides whether a certificate must be reissued. Pure and cached, because every reconcile asks."""

import ipaddress
from collections.abc import Collection
from datetime import datetime
from enum import StrEnum
from functools import lru_cache

from cryptography import x509
from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
from cryptography.x509.oid import NameOID

from etcd_operator.pki.issue import CA_LIFETIME, CACHED, CLOCK_SKEW, KeyPair, Profile, extension, private_key


class Reissue(StrEnum):
    """Reasons to reissue a certificate, most serious first."""

    UNREADABLE = "it can't be read"
    KEY_MISMATCH = "it doesn't match its key"
    UNKNOWN_AUTHORITY = "another CA signs now"
    SUBJECT = "its subject has to change"
    NAMES = "its subject alternative names have to change"
    USAGE = "its key usage has to change"
    DUE = "it is due for renewal"


def renew_at(certificate: bytes) -> datetime:
    """Return when a certificate (PEM) should be renewed: after two thirds of its lifetime. Raises ValueError.

    A renewed CA keeps its beginning, so only its last lifetime counts.
    """
    not_before, not_after = validity(certificate)
    return not_after - min(not_after - not_before, CA_LIFETIME + CLOCK_SKEW) / 3


def expires_at(certificate: bytes) -> datetime | None:
    """Return when a certificate (PEM) expires; None if it can't be read."""
    try:
        return validity(certificate)[1]
    except ValueError:
        return None


def reissue_reason(
    leaf: KeyPair,
    profile: Profile,
    *,
    common_name: str,
    names: Collection[str] = (),
    bundle: bytes,
    now: datetime,
) -> Reissue | None:
    """Return why `leaf` must be reissued, or None if it is still good.

    A good certificate is signed by a CA in `bundle` (PEM, one or more), matches its key, `profile`, `common_name` and
    `names` (in any order), and is neither due for renewal nor issued in the future.
    """
    defect = _defect(leaf, profile, common_name, frozenset(_normal(name) for name in names), bundle)
    if defect is not None:
        return defect
    not_before, _ = validity(leaf.certificate)
    return None if not_before <= now < renew_at(leaf.certificate) else Reissue.DUE


def ca_problem(ca: KeyPair, *, now: datetime) -> str | None:
    """Return why a CA read from its Secret can't sign certificates, as a clause for messages, or None if it can."""
    defect = ca_defect(ca)
    if defect is not None:
        return defect
    _, not_after = validity(ca.certificate)
    return None if now < not_after else f"it expired at {not_after.isoformat()}"


@lru_cache(maxsize=CACHED)
def validity(certificate: bytes) -> tuple[datetime, datetime]:
    """Return from when and until when a certificate (PEM) is valid. Raises ValueError."""
    parsed = x509.load_pem_x509_certificate(certificate)
    return parsed.not_valid_before_utc, parsed.not_valid_after_utc


@lru_cache(maxsize=CACHED)
def _defect(leaf: KeyPair, profile: Profile, common_name: str, names: frozenset[str], bundle: bytes) -> Reissue | None:
    try:
        certificate = x509.load_pem_x509_certificate(leaf.certificate)
        checks = {
            Reissue.KEY_MISMATCH: private_key(leaf.key).public_key() == certificate.public_key(),
            Reissue.UNKNOWN_AUTHORITY: any(is_issued(certificate, by=ca) for ca in _cas(bundle)),
            Reissue.SUBJECT: _subject(certificate) == ([common_name] if common_name else []),
            Reissue.NAMES: _names(certificate) == names,
            Reissue.USAGE: _usage(certificate) == frozenset(profile.usage),
        }
    except ValueError:
        return Reissue.UNREADABLE
    return next((reason for reason, holds in checks.items() if not holds), None)


@lru_cache(maxsize=CACHED)
def ca_defect(ca: KeyPair) -> str | None:
    """Return the same as `ca_problem`, but not that the CA has expired."""
    try:
        certificate = x509.load_pem_x509_certificate(ca.certificate)
        key = private_key(ca.key)
        may_sign = is_ca(certificate)
    except ValueError as error:
        return f"it cannot be read: {error}"
    if not may_sign:
        return "it is not a certificate authority: its basic constraints are missing or say CA:FALSE"
    if key.public_key() != certificate.public_key():
        return "its key belongs to another certificate"
    return None


@lru_cache(maxsize=CACHED)
def is_signed(certificate: bytes, *, by: bytes) -> bool:
    """Return whether the first certificate of a chain is signed by a CA in the bundle `by`."""
    return any(is_issued(leaf, by=ca) for leaf in _cas(certificate)[:1] for ca in _cas(by))


def _cas(bundle: bytes) -> list[x509.Certificate]:
    try:
        return x509.load_pem_x509_certificates(bundle)
    except ValueError:
        return []


def is_ca(certificate: x509.Certificate) -> bool:
    """Return whether clients accept it as a CA. A root of version 1 can't say so, because it has no extensions."""
    if certificate.version is x509.Version.v1:
        return certificate.subject == certificate.issuer
    constraints = extension(certificate, x509.BasicConstraints)
    return constraints is not None and constraints.ca


def names_issuer(certificate: x509.Certificate, issuer: x509.Certificate) -> bool:
    """Return whether the subject, the key identifier and the serial number of `issuer` are those that it names."""
    if certificate.issuer != issuer.subject:
        return False
    named, own = extension(certificate, x509.AuthorityKeyIdentifier), extension(issuer, x509.SubjectKeyIdentifier)
    return named is None or (
        (own is None or named.key_identifier in {None, own.digest})
        and (named.authority_cert_serial_number is None or named.authority_cert_serial_number == issuer.serial_number)
    )


def is_issued(certificate: x509.Certificate, *, by: x509.Certificate) -> bool:
    """Return whether `by` has signed the certificate, and clients find it as its issuer."""
    try:
        certificate.verify_directly_issued_by(by)
        return names_issuer(certificate, by)
    except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm):
        return False


def _subject(certificate: x509.Certificate) -> list[str | bytes]:
    return [name.value for name in certificate.subject.get_attributes_for_oid(NameOID.COMMON_NAME)]


def _names(certificate: x509.Certificate) -> frozenset[str]:
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return frozenset()
    return frozenset(str(name.value) for name in names)


def _usage(certificate: x509.Certificate) -> frozenset[x509.ObjectIdentifier]:
    try:
        return frozenset(certificate.extensions.get_extension_for_class(x509.ExtendedKeyUsage).value)
    except x509.ExtensionNotFound:
        return frozenset()


@lru_cache(maxsize=CACHED)
def _normal(name: str) -> str:
    try:
        return str(ipaddress.ip_address(name))
    except ValueError:
        return name
