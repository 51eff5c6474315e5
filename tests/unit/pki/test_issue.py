"""What certificates contain, and for what TLS accepts them."""

import ipaddress
import ssl
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from e2e.support.certificates import DAY, NAMES, NOW, ca, leaf
from etcd_operator import pki

TODAY = datetime.now(UTC)


def parsed(pair: pki.KeyPair) -> x509.Certificate:
    return x509.load_pem_x509_certificate(pair.certificate)


def test_a_ca_can_sign_certificates_but_no_other_ca() -> None:
    extensions = parsed(ca()).extensions
    constraints = extensions.get_extension_for_class(x509.BasicConstraints)
    usage = extensions.get_extension_for_class(x509.KeyUsage)
    assert (constraints.critical, constraints.value.ca, constraints.value.path_length) == (True, True, 0)
    assert (usage.critical, usage.value.key_cert_sign, usage.value.digital_signature) == (True, True, False)


@pytest.mark.parametrize(
    ("profile", "expected"),
    [
        (pki.Profile.PEER, {ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH}),
        (pki.Profile.SERVER, {ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH}),
        (pki.Profile.CLIENT, {ExtendedKeyUsageOID.CLIENT_AUTH}),
    ],
)
def test_the_usages_of_a_certificate_depend_on_its_profile(
    profile: pki.Profile, expected: set[x509.ObjectIdentifier]
) -> None:
    extensions = parsed(leaf(ca(), profile)).extensions
    constraints = extensions.get_extension_for_class(x509.BasicConstraints)
    usage = extensions.get_extension_for_class(x509.KeyUsage)
    assert (constraints.critical, constraints.value.ca) == (True, False)
    assert (usage.critical, usage.value.digital_signature, usage.value.key_cert_sign) == (True, True, False)
    assert set(extensions.get_extension_for_class(x509.ExtendedKeyUsage).value) == expected


def test_a_certificate_has_exactly_the_given_names() -> None:
    names = parsed(leaf(ca())).extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    assert names.get_values_for_type(x509.DNSName) == ["m0.orders.svc", "localhost"]
    assert names.get_values_for_type(x509.IPAddress) == [ipaddress.ip_address(name) for name in NAMES[2:]]


def test_a_client_certificate_has_only_its_common_name() -> None:
    client = parsed(leaf(ca(), pki.Profile.CLIENT, common_name="root", names=()))
    assert [name.value for name in client.subject.get_attributes_for_oid(NameOID.COMMON_NAME)] == ["root"]
    with pytest.raises(x509.ExtensionNotFound):
        client.extensions.get_extension_for_class(x509.SubjectAlternativeName)


def test_a_certificate_names_the_key_that_signed_it() -> None:
    issuer = ca()
    named = parsed(leaf(issuer)).extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value
    subject = parsed(issuer).extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
    assert named.key_identifier == subject.digest


def test_keys_are_p256_in_pkcs8() -> None:
    for pair in (issuer := ca(), leaf(issuer)):
        assert pair.key.startswith(b"-----BEGIN PRIVATE KEY-----")
        key = serialization.load_pem_private_key(pair.key, password=None)
        assert isinstance(key, ec.EllipticCurvePrivateKey)
        assert key.curve.name == "secp256r1"


def test_certificates_are_valid_from_5_minutes_ago_and_for_the_requested_lifetime() -> None:
    issuer = ca()
    for pair, lifetime in ((issuer, pki.CA_LIFETIME), (leaf(issuer), pki.LEAF_LIFETIME)):
        certificate = parsed(pair)
        assert certificate.not_valid_before_utc == NOW - timedelta(minutes=5)
        assert certificate.not_valid_after_utc == NOW + lifetime


def test_the_same_randomness_gives_the_same_key_and_serial() -> None:
    randomness = pki.fresh()
    first, second = (pki.new_ca("orders", fresh=randomness, now=NOW) for _ in range(2))
    assert first.key == second.key
    assert parsed(first).serial_number == parsed(second).serial_number == randomness.serial


def test_randomness_is_never_repeated() -> None:
    randomness = [pki.fresh() for _ in range(8)]
    assert (
        len({one.serial for one in randomness})
        == len({one.key.private_numbers().private_value for one in randomness})
        == 8
    )


def test_a_certificate_expires_no_later_than_its_ca() -> None:
    issuer = ca(lifetime=10 * DAY)
    assert parsed(leaf(issuer)).not_valid_after_utc == NOW + 10 * DAY


def test_an_expired_ca_signs_nothing() -> None:
    issuer = ca("orders client", lifetime=10 * DAY)
    with pytest.raises(ValueError, match=r"CA \"CN=orders client\" expired at 2026-12-02T12:00:00"):
        leaf(issuer, now=NOW + 10 * DAY)


def test_a_bundle_has_each_ca_once_and_in_order() -> None:
    first, second = ca().certificate, ca().certificate
    assert pki.bundle(first, second.rstrip(), first) == first + second


def test_a_private_key_is_never_printed() -> None:
    pair = ca()
    assert pair.key.decode() not in repr(pair)
    assert "PRIVATE" not in repr(pair)


@pytest.mark.parametrize("host", ["m0.orders.svc", "127.0.0.1"])
def test_members_accept_each_others_certificates(tmp_path: Path, host: str) -> None:
    issuer = ca(now=TODAY)
    member = leaf(issuer, now=TODAY)
    handshake(tmp_path, server=member, client=member, trusted=issuer.certificate, host=host)


def test_a_client_with_a_certificate_of_either_ca_in_a_bundle_is_accepted(tmp_path: Path) -> None:
    old, new = ca("old", now=TODAY), ca("new", now=TODAY)
    trusted = pki.bundle(new.certificate, old.certificate)
    server = leaf(old, pki.Profile.SERVER, now=TODAY)
    for issuer in (old, new):
        client = leaf(issuer, pki.Profile.CLIENT, names=(), now=TODAY)
        handshake(tmp_path, server=server, client=client, trusted=trusted, host="localhost")


def test_a_client_with_a_certificate_of_another_ca_is_rejected(tmp_path: Path) -> None:
    peer, other = ca(now=TODAY), ca(now=TODAY)
    unknown = leaf(other, pki.Profile.CLIENT, names=(), now=TODAY)
    with pytest.raises(ssl.SSLError):
        handshake(tmp_path, server=leaf(peer, now=TODAY), client=unknown, trusted=peer.certificate, host="localhost")


def test_a_client_certificate_cannot_be_used_by_a_server(tmp_path: Path) -> None:
    issuer = ca(now=TODAY)
    client = leaf(issuer, pki.Profile.CLIENT, now=TODAY)
    with pytest.raises(ssl.SSLCertVerificationError, match="unsuitable certificate purpose"):
        handshake(tmp_path, server=client, client=client, trusted=issuer.certificate, host="localhost")


def test_the_certificate_of_a_member_cannot_sign(tmp_path: Path) -> None:
    issuer = ca(now=TODAY)
    member = leaf(issuer, now=TODAY)
    forged = leaf(pki.KeyPair(member.certificate, member.key), common_name="forged", now=TODAY)
    trusted = pki.bundle(issuer.certificate, member.certificate)
    with pytest.raises(ssl.SSLCertVerificationError):
        handshake(tmp_path, server=forged, client=member, trusted=trusted, host="localhost")


def handshake(directory: Path, *, server: pki.KeyPair, client: pki.KeyPair, trusted: bytes, host: str) -> None:
    """Do a mutual TLS handshake in memory, as strict as RFC 5280. Raises ssl.SSLError if either side rejects it."""
    to_server, to_client = ssl.MemoryBIO(), ssl.MemoryBIO()
    sides = [
        context(directory, ssl.PROTOCOL_TLS_CLIENT, client, trusted).wrap_bio(
            to_client, to_server, server_hostname=host
        ),
        context(directory, ssl.PROTOCOL_TLS_SERVER, server, trusted).wrap_bio(to_server, to_client, server_side=True),
    ]
    while sides:
        for side in list(sides):
            try:
                side.do_handshake()
            except ssl.SSLWantReadError:
                continue
            sides.remove(side)


def context(directory: Path, protocol: int, shown: pki.KeyPair, trusted: bytes) -> ssl.SSLContext:
    """Return the TLS context of one side."""
    (directory / "shown.pem").write_bytes(shown.certificate + shown.key)
    made = ssl.SSLContext(protocol)
    made.load_cert_chain(directory / "shown.pem")
    made.load_verify_locations(cadata=trusted.decode())
    made.verify_mode = ssl.CERT_REQUIRED
    made.verify_flags |= ssl.VERIFY_X509_STRICT
    return made
