"""Issues certificates. Pure: the time and the randomness are arguments."""

import ipaddress
from collections.abc import Collection
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from enum import Enum
from functools import lru_cache
from typing import TypeVar

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

CACHED = 16_384
"""Entries of each cache of parsed certificates and keys. A cluster needs up to 12, and too small a cache never hits."""

CA_LIFETIME = timedelta(days=3650)
"""CAs outlive most clusters, because a new one restarts every member (etcd-behavior.md#tls-and-dns)."""

LEAF_LIFETIME = timedelta(days=365)
"""Certificates are renewed after eight months, so the operator may be down for four.

So may applications that only read their certificate at startup. A shorter lifetime wouldn't help against a stolen key:
that takes a new CA.
"""

CLOCK_SKEW = timedelta(minutes=5)
"""Certificates are backdated by this, so that nodes with slow clocks accept them immediately."""

_NO_COMMON_NAME = x509.Name([x509.NameAttribute(NameOID.ORGANIZATION_NAME, "etcd-operator")])
"""A certificate without alternative names must have some subject (RFC 5280)."""

PrivateKey = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey | ed25519.Ed25519PrivateKey

_Extension = TypeVar("_Extension", bound=x509.ExtensionType)


class Profile(Enum):
    """The use of a certificate: a member's peer port, its client port, or a client."""

    PEER = "peer"
    SERVER = "server"
    CLIENT = "client"

    @property
    def usage(self) -> tuple[x509.ObjectIdentifier, ...]:
        """The extended key usage.

        Members need both: peers connect to each other, and etcd's gateway connects to its own server.
        """
        if self is Profile.CLIENT:
            return (ExtendedKeyUsageOID.CLIENT_AUTH,)
        return (ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH)


@dataclass(frozen=True, slots=True)
class KeyPair:
    """A certificate and its private key (unencrypted), both PEM."""

    certificate: bytes
    key: bytes = field(repr=False)


@dataclass(frozen=True, slots=True)
class Fresh:
    """The random parts of a certificate: its private key and serial number. Use each only once."""

    key: ec.EllipticCurvePrivateKey = field(repr=False)
    serial: int


def fresh() -> Fresh:
    """Generate a P-256 key and a random serial number of 159 bits."""
    return Fresh(key=ec.generate_private_key(ec.SECP256R1()), serial=x509.random_serial_number())


def new_ca(common_name: str, *, fresh: Fresh, now: datetime, lifetime: timedelta = CA_LIFETIME) -> KeyPair:
    """Return a self-signed CA that can only sign leaf certificates.

    `common_name` has 1 to 64 characters (RFC 5280), otherwise ValueError is raised. `now` must have a time zone.
    """
    name = _name(common_name)
    key = fresh.key.public_key()
    usage = _key_usage(signs_certificates=True)
    builder = (
        _builder(name, name, fresh=fresh, not_before=now - CLOCK_SKEW, not_after=now + lifetime)
        .add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        .add_extension(usage, critical=True)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(key), critical=False)
    )
    return _signed(builder, fresh, by=fresh.key)


def renewed(ca: KeyPair, *, fresh: Fresh, now: datetime) -> KeyPair:
    """Return a self-signed CA with a new lifetime. Key and subject stay, so both accept the same certificates.

    So does its beginning: with a clock that is ahead, it would otherwise be invalid for years.
    """
    old = x509.load_pem_x509_certificate(ca.certificate)
    builder = x509.CertificateBuilder(
        old.subject, old.subject, old.public_key(), fresh.serial, extensions=list(old.extensions)
    )
    builder = builder.not_valid_before(old.not_valid_before_utc).not_valid_after(now + CA_LIFETIME)
    return KeyPair(_sign(builder, private_key(ca.key)), ca.key)


def issue(
    ca: KeyPair,
    profile: Profile,
    *,
    common_name: str,
    names: Collection[str] = (),
    fresh: Fresh,
    now: datetime,
    lifetime: timedelta = LEAF_LIFETIME,
) -> KeyPair:
    """Return a certificate signed by `ca`, which must have passed `check.ca_problem`.

    `names` are its DNS names and IP addresses. `common_name` has up to 64 characters; for `Profile.CLIENT` it is the
    etcd user. If it is empty, the certificate has none. The certificate never outlives its CA. Raises ValueError if the
    CA has expired.
    """
    issuer = x509.load_pem_x509_certificate(ca.certificate)
    signer = private_key(ca.key)
    not_after = min(now + lifetime, issuer.not_valid_after_utc)
    if not_after <= now:
        ended = issuer.not_valid_after_utc.isoformat()
        raise ValueError(
            f'the CA "{issuer.subject.rfc4514_string()}" expired at {ended} and can no longer sign certificates'
        )
    identifier = extension(issuer, x509.SubjectKeyIdentifier) or x509.SubjectKeyIdentifier.from_public_key(
        signer.public_key()
    )
    subject = _name(common_name) if common_name else _NO_COMMON_NAME
    builder = (
        _builder(subject, issuer.subject, fresh=fresh, not_before=now - CLOCK_SKEW, not_after=not_after)
        .add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
        .add_extension(_key_usage(signs_certificates=False), critical=True)
        .add_extension(x509.ExtendedKeyUsage(profile.usage), critical=False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(identifier), critical=False)
    )
    if names:
        builder = builder.add_extension(_alternative_names(names), critical=False)
    return _signed(builder, fresh, by=signer)


def bundle(*certificates: bytes) -> bytes:
    """Return one PEM bundle of the certificates, in order and without duplicates."""
    return b"".join(dict.fromkeys(certificate.strip() + b"\n" for certificate in certificates))


@lru_cache(maxsize=CACHED)  # checking an RSA key takes up to a second
def private_key(pem: bytes) -> PrivateKey:
    """Parse `pem`. Raises ValueError if it isn't an unencrypted ECDSA, RSA or Ed25519 key."""
    try:
        key = serialization.load_pem_private_key(pem, password=None)
    except (TypeError, UnsupportedAlgorithm) as error:  # the first is raised for encrypted keys
        raise ValueError(str(error)) from error
    if not isinstance(key, PrivateKey):
        raise ValueError(f"an ECDSA or RSA key is needed, this is {type(key).__name__}")  # noqa: TRY004 - the bytes are wrong, not the type
    return key


def extension(certificate: x509.Certificate, kind: type[_Extension]) -> _Extension | None:
    """Return the value of an extension; None if the certificate doesn't have it."""
    return next((each.value for each in certificate.extensions if isinstance(each.value, kind)), None)


def _builder(
    subject: x509.Name, issuer: x509.Name, *, fresh: Fresh, not_before: datetime, not_after: datetime
) -> x509.CertificateBuilder:
    key = fresh.key.public_key()
    return (
        x509.CertificateBuilder()
        .subject_name(subject)
        .issuer_name(issuer)
        .public_key(key)
        .serial_number(fresh.serial)
        .not_valid_before(not_before)
        .not_valid_after(not_after)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key), critical=False)
    )


def _signed(builder: x509.CertificateBuilder, fresh: Fresh, *, by: PrivateKey) -> KeyPair:
    return KeyPair(
        certificate=_sign(builder, by),
        key=fresh.key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        ),
    )


def _sign(builder: x509.CertificateBuilder, key: PrivateKey) -> bytes:
    digest = None if isinstance(key, ed25519.Ed25519PrivateKey) else hashes.SHA256()
    return builder.sign(key, digest).public_bytes(serialization.Encoding.PEM)


def _name(common_name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, common_name)])


def _key_usage(*, signs_certificates: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not signs_certificates,
        key_cert_sign=signs_certificates,
        crl_sign=signs_certificates,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        encipher_only=False,
        decipher_only=False,
    )


def _alternative_names(names: Collection[str]) -> x509.SubjectAlternativeName:
    return x509.SubjectAlternativeName([_alternative_name(name) for name in names])


def _alternative_name(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ipaddress.ip_address(name))
    except ValueError:
        return x509.DNSName(name)
