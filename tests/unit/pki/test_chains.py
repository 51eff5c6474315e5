"""CAs and server certificates of other issuers, renewed CAs, and certificates without a common name."""

import ssl
import warnings
from contextlib import suppress

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID
from hypothesis import given
from hypothesis import strategies as st

from e2e.support.certificates import DAY, NOW, ca, foreign, leaf
from etcd_operator import pki

NAME = "orders.shop.svc"
ROOT = foreign("root", use_rsa=True)
MIDDLE = foreign("middle", by=ROOT)
TEAM = foreign("team", by=MIDDLE, use_rsa=True)
SERVER = foreign("etcd", by=MIDDLE, dns=[NAME])
ONLY_SERVERS = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])
ONLY_CLIENTS = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.CLIENT_AUTH])
ONLY_SIGNATURES = x509.KeyUsage(*[True] + [False] * 8)
CONSTRAINED = x509.NameConstraints([x509.DNSName("example.com")], None)


def chained(first, *others):
    return pki.KeyPair(b"".join(each.certificate for each in (first, *others)), first.key)


def reason(certificate, issuer, common_name):
    return pki.reissue_reason(
        certificate, pki.Profile.CLIENT, common_name=common_name, bundle=issuer.certificate, now=NOW
    )


def test_a_certificate_with_an_empty_common_name_has_none():
    issued = leaf(TEAM, pki.Profile.CLIENT, common_name="", names=())
    assert not x509.load_pem_x509_certificate(issued.certificate).subject.get_attributes_for_oid(NameOID.COMMON_NAME)
    assert reason(issued, TEAM, "") is None
    assert reason(issued, TEAM, "app") is pki.Reissue.SUBJECT
    assert reason(leaf(TEAM, pki.Profile.CLIENT, names=()), TEAM, "") is pki.Reissue.SUBJECT


def test_a_renewed_ca_lasts_longer_and_is_interchangeable_with_the_old_one():
    old = ca(now=NOW - 3000 * DAY)
    new = pki.renewed(old, fresh=pki.fresh(), now=NOW)
    assert pki.expires_at(new.certificate) == NOW + pki.CA_LIFETIME
    assert pki.key_id(new.certificate) == pki.key_id(old.certificate) != pki.key_id(ca().certificate)
    for signer, trusted in ((old, new), (new, old)):
        assert reason(leaf(signer, pki.Profile.CLIENT, names=()), trusted, "m0") is None


def test_a_chain_is_reduced_to_its_path_and_its_root():
    roots = foreign("other").certificate + ROOT.certificate
    assert pki.verified_ca(chained(TEAM, ROOT, MIDDLE), roots, now=NOW) == (chained(TEAM, MIDDLE), ROOT.certificate)
    found = pki.verified_server(chained(SERVER, MIDDLE), roots, name=NAME, now=NOW)
    assert found == (chained(SERVER, MIDDLE), ROOT.certificate)


def test_an_intermediate_is_the_anchor_only_if_no_root_is_trusted():
    assert pki.verified_ca(TEAM, MIDDLE.certificate, now=NOW) == (TEAM, MIDDLE.certificate)
    for roots, found in (
        (chained(SERVER, MIDDLE), (SERVER, MIDDLE.certificate)),
        (chained(MIDDLE, ROOT), (chained(SERVER, MIDDLE), ROOT.certificate)),
    ):
        assert pki.verified_server(SERVER, roots.certificate, name=NAME, now=NOW) == found


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-be"])
def test_files_from_windows_are_passed_on_as_plain_pem(encoding):
    crt, key, roots = (
        each.decode().replace("\n", "\r\n").encode(encoding)
        for each in (chained(SERVER, MIDDLE).certificate, SERVER.key, ROOT.certificate)
    )
    pair, root = pki.verified_server(pki.KeyPair(crt, key), roots, name=NAME, now=NOW)
    assert (pair.certificate, root) == (chained(SERVER, MIDDLE).certificate, ROOT.certificate)
    assert pair.key.startswith(b"-----BEGIN PRIVATE KEY-----\n")


@given(st.data())
def test_damage_anywhere_is_repaired_or_rejected_with_a_message(data):
    files = [
        bytearray(ssl.PEM_cert_to_DER_cert(SERVER.certificate.decode())),
        bytearray(SERVER.key),
        bytearray(ssl.PEM_cert_to_DER_cert(MIDDLE.certificate.decode())),
    ]
    damaged = data.draw(st.sampled_from(files))
    damaged[data.draw(st.integers(0, len(damaged) - 1))] = data.draw(st.integers(0, 255))
    crt, key, roots = map(bytes, files)
    with warnings.catch_warnings(action="ignore"), suppress(ValueError):
        pair, _ = pki.verified_server(pki.KeyPair(crt, key), roots, name=NAME, now=NOW)
        assert pair.certificate == SERVER.certificate


def test_a_self_signed_certificate_is_its_own_root():
    assert pki.verified_ca(ROOT, b"", now=NOW) == (ROOT, ROOT.certificate)
    alone = foreign("etcd", dns=[NAME])
    assert pki.verified_server(alone, alone.certificate, name=NAME, now=NOW) == (alone, alone.certificate)


@pytest.mark.parametrize(
    ("pair", "roots", "words"),
    [
        (TEAM, ROOT, "no valid chain"),
        (TEAM, pki.KeyPair(b"", b""), "ca.crt must have the root"),
        (chained(TEAM, MIDDLE, ROOT), foreign("other"), 'ca.crt lacks the root "CN=root"'),
        (chained(SERVER, MIDDLE), ROOT, "not a certificate authority"),
        (pki.KeyPair(TEAM.certificate, MIDDLE.key), ROOT, "another certificate"),
        (pki.KeyPair(b"", b""), ROOT, "cannot be read"),
        (foreign("team", by=ROOT, now=NOW - 9 * DAY, days=1), ROOT, "expired"),
        (foreign("team", by=ROOT, now=NOW + DAY), ROOT, "isn't valid before"),
        (foreign("team", by=ROOT, extensions=[ONLY_SERVERS]), ROOT, "client auth"),
        (foreign("team", by=ROOT, extensions=[ONLY_SIGNATURES]), ROOT, "cert sign"),
        (foreign("team", by=ROOT, extensions=[CONSTRAINED]), ROOT, "name constraints"),
        (foreign("team", by=(short := foreign("short", path_length=0))), short, "no valid chain"),
        (foreign("team", by=(old := foreign("old", now=NOW - 9 * DAY, days=1))), old, "no valid chain"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_ca_whose_certificates_clients_would_reject_is_refused(pair, roots, words):
    with pytest.raises(ValueError, match=words):
        pki.verified_ca(pair, roots.certificate, now=NOW)


@pytest.mark.parametrize(
    ("pair", "words"),
    [
        (SERVER, "no valid chain"),
        (foreign("etcd", by=ROOT, dns=["etcd.example.com"]), f"don't include {NAME}"),
        (foreign("etcd", by=ROOT, dns=[NAME], extensions=[ONLY_CLIENTS]), "server auth"),
        (foreign("etcd", by=ROOT, dns=[NAME], now=NOW - 9 * DAY, days=1), "expired"),
        (pki.KeyPair(SERVER.certificate, MIDDLE.key), "another certificate"),
        (pki.KeyPair(SERVER.certificate, b"nonsense"), "cannot be read"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_server_certificate_that_clients_would_reject_is_refused(pair, words):
    with pytest.raises(ValueError, match=words):
        pki.verified_server(pair, ROOT.certificate, name=NAME, now=NOW)


def test_a_key_that_not_all_clients_support_is_refused():
    key = ec.generate_private_key(ec.SECP256K1()).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    server = foreign("etcd", by=ROOT, dns=[NAME], key_of=pki.KeyPair(b"", key))
    with pytest.raises(ValueError, match="P-256 or P-384"):
        pki.verified_server(server, ROOT.certificate, name=NAME, now=NOW)


def test_a_certificate_with_an_invalid_version_is_refused():
    der = x509.load_pem_x509_certificate(ROOT.certificate).public_bytes(serialization.Encoding.DER)
    pem = ssl.DER_cert_to_PEM_cert(der.replace(bytes.fromhex("a003020102"), bytes.fromhex("a003020107"), 1))
    with pytest.raises(ValueError, match="cannot be read"):
        pki.verified_ca(pki.KeyPair(pem.encode(), ROOT.key), b"", now=NOW)
