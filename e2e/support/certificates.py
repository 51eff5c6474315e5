"""Builders for CAs and certificates at a fixed time."""

from collections.abc import Collection
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from etcd_operator import pki

NOW = datetime(2026, 11, 22, 12, 0, 0, tzinfo=UTC)
DAY = timedelta(days=1)
NAMES = ("m0.orders.svc", "localhost", "127.0.0.1", "fd00::7")


def ca(common_name: str = "orders peer", *, now: datetime = NOW, lifetime: timedelta = pki.CA_LIFETIME) -> pki.KeyPair:
    return pki.new_ca(common_name, fresh=pki.fresh(), now=now, lifetime=lifetime)


def leaf(
    issuer: pki.KeyPair,
    profile: pki.Profile = pki.Profile.PEER,
    *,
    common_name: str = "m0",
    names: Collection[str] = NAMES,
    now: datetime = NOW,
    lifetime: timedelta = pki.LEAF_LIFETIME,
) -> pki.KeyPair:
    """Return a new certificate of `issuer`."""
    return pki.issue(
        issuer,
        profile,
        common_name=common_name,
        names=names,
        fresh=pki.fresh(),
        now=now,
        lifetime=lifetime,
    )


def foreign(  # noqa: PLR0913
    name,
    *,
    by=None,
    dns=(),
    use_rsa=False,
    key_of=None,
    now=NOW,
    days=3650,
    path_length=None,
    extensions=(),
    key_id=None,
):
    """Return a certificate as another issuer makes it: a CA unless it has `dns` names, and a root without `by`.

    The key is in the format of cert-manager, PKCS 1 or SEC 1. With `key_of`, it is the key of that certificate.
    `key_id` replaces the key identifier.
    """
    if key_of is not None:
        key = serialization.load_pem_private_key(key_of.key, None)
    else:
        key = rsa.generate_private_key(65537, 2048) if use_rsa else ec.generate_private_key(ec.SECP256R1())
    signer = key if by is None else serialization.load_pem_private_key(by.key, None)
    subject = x509.Name.from_rfc4514_string(f"CN={name}")
    issuer = subject if by is None else x509.load_pem_x509_certificate(by.certificate).subject
    builder = x509.CertificateBuilder(issuer, subject, key.public_key(), x509.random_serial_number())
    builder = builder.not_valid_before(now - timedelta(minutes=1)).not_valid_after(now + days * DAY)
    builder = builder.add_extension(x509.BasicConstraints(ca=not dns, path_length=path_length), critical=True)
    own = x509.SubjectKeyIdentifier(key_id) if key_id else x509.SubjectKeyIdentifier.from_public_key(key.public_key())
    usual = (
        own,
        x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(own if by is None else _key_identifier(by)),
        *([x509.SubjectAlternativeName(list(map(x509.DNSName, dns)))] if dns else []),
    )
    for extension in {each.oid: each for each in (*usual, *extensions)}.values():
        builder = builder.add_extension(extension, critical=False)
    pem = serialization.Encoding.PEM
    return pki.KeyPair(
        builder.sign(signer, hashes.SHA256()).public_bytes(pem),
        key.private_bytes(pem, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()),
    )


def _key_identifier(pair):
    return (
        x509.load_pem_x509_certificate(pair.certificate)
        .extensions.get_extension_for_class(x509.SubjectKeyIdentifier)
        .value
    )
