"""When a certificate is reissued, and when it is kept."""

from collections.abc import Callable
from datetime import timedelta

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa
from hypothesis import given
from hypothesis import strategies as st

from e2e.support.certificates import DAY, NAMES, NOW, ca, leaf
from etcd_operator import pki
from etcd_operator.pki import Profile, Reissue

CA = ca()
OTHER_CA = ca()
CERTIFICATE = leaf(CA)
SECOND = timedelta(seconds=1)


def reason(
    pair: pki.KeyPair,
    profile: Profile = Profile.PEER,
    *,
    common_name: str = "m0",
    names: tuple[str, ...] = NAMES,
    bundle: bytes = CA.certificate,
    after: timedelta = timedelta(),
) -> Reissue | None:
    return pki.reissue_reason(pair, profile, common_name=common_name, names=names, bundle=bundle, now=NOW + after)


@pytest.mark.parametrize("profile", list(Profile))
def test_a_new_certificate_is_kept(profile: Profile) -> None:
    assert reason(leaf(CA, profile), profile) is None


@given(names=st.permutations((*NAMES, "FD00:0:0:0:0:0:0:7")))
def test_neither_the_order_nor_the_spelling_of_addresses_matters(names: list[str]) -> None:
    assert reason(CERTIFICATE, names=tuple(names)) is None


def test_a_certificate_of_either_ca_in_the_bundle_is_kept() -> None:
    both = pki.bundle(OTHER_CA.certificate, CA.certificate)
    assert reason(leaf(CA), bundle=both) is None
    assert reason(leaf(OTHER_CA), bundle=both) is None


def encrypted(key: bytes) -> bytes:
    return serialization.load_pem_private_key(key, password=None).private_bytes(
        serialization.Encoding.PEM,
        serialization.PrivateFormat.PKCS8,
        serialization.BestAvailableEncryption(b"password"),
    )


def rsa_key() -> bytes:
    return rsa.generate_private_key(65537, 2048).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


@pytest.mark.parametrize(
    ("found", "expected"),
    [
        (lambda: reason(pki.KeyPair(b"", CERTIFICATE.key)), Reissue.UNREADABLE),
        (lambda: reason(pki.KeyPair(CERTIFICATE.certificate[:-60], CERTIFICATE.key)), Reissue.UNREADABLE),
        (lambda: reason(pki.KeyPair(CERTIFICATE.certificate, b"nonsense")), Reissue.UNREADABLE),
        (lambda: reason(pki.KeyPair(CERTIFICATE.certificate, encrypted(CERTIFICATE.key))), Reissue.UNREADABLE),
        (lambda: reason(pki.KeyPair(CERTIFICATE.certificate, rsa_key())), Reissue.KEY_MISMATCH),
        (lambda: reason(pki.KeyPair(CERTIFICATE.certificate, leaf(CA).key)), Reissue.KEY_MISMATCH),
        (lambda: reason(leaf(OTHER_CA)), Reissue.UNKNOWN_AUTHORITY),
        (lambda: reason(CERTIFICATE, bundle=b""), Reissue.UNKNOWN_AUTHORITY),
        (lambda: reason(CERTIFICATE, bundle=b"nonsense"), Reissue.UNKNOWN_AUTHORITY),
        (lambda: reason(CERTIFICATE, common_name="m1"), Reissue.SUBJECT),
        (lambda: reason(CERTIFICATE, names=NAMES[1:]), Reissue.NAMES),
        (lambda: reason(CERTIFICATE, names=(*NAMES, "one.more")), Reissue.NAMES),
        (lambda: reason(CERTIFICATE, names=()), Reissue.NAMES),
        (lambda: reason(CERTIFICATE, Profile.CLIENT), Reissue.USAGE),
        (lambda: reason(leaf(CA, Profile.CLIENT)), Reissue.USAGE),
        (lambda: reason(CA, common_name="orders peer", names=()), Reissue.USAGE),
    ],
)
def test_a_certificate_that_does_not_match_the_request_is_reissued(
    found: Callable[[], Reissue | None], expected: Reissue
) -> None:
    assert found() is expected


def test_a_certificate_of_another_ca_with_the_same_name_is_reissued() -> None:
    same_name = ca("orders peer")
    assert reason(CERTIFICATE, bundle=same_name.certificate) is Reissue.UNKNOWN_AUTHORITY


def test_a_certificate_is_renewed_after_two_thirds_of_its_lifetime() -> None:
    renewed = pki.renew_at(CERTIFICATE.certificate)
    begin, end = NOW - timedelta(minutes=5), NOW + pki.LEAF_LIFETIME
    assert renewed == begin + (end - begin) * 2 / 3
    assert reason(CERTIFICATE, after=renewed - NOW - SECOND) is None
    assert reason(CERTIFICATE, after=renewed - NOW) is Reissue.DUE


def test_an_expired_certificate_is_renewed() -> None:
    assert reason(CERTIFICATE, after=2 * pki.LEAF_LIFETIME) is Reissue.DUE


def test_a_certificate_that_is_not_valid_yet_is_renewed() -> None:
    assert reason(CERTIFICATE, after=-DAY) is Reissue.DUE


def test_no_certificate_expires_while_the_operator_is_down_for_four_months() -> None:
    assert NOW + pki.LEAF_LIFETIME - pki.renew_at(CERTIFICATE.certificate) > 120 * DAY


def test_the_renewal_time_of_an_invalid_certificate_is_an_error() -> None:
    with pytest.raises(ValueError, match="PEM"):
        pki.renew_at(b"nonsense")


@pytest.mark.parametrize(
    ("pair", "problem"),
    [
        (pki.KeyPair(b"nonsense", CA.key), "cannot be read"),
        (pki.KeyPair(CA.certificate, b"nonsense"), "cannot be read"),
        (pki.KeyPair(CA.certificate, OTHER_CA.key), "its key belongs to another certificate"),
        (CERTIFICATE, "not a certificate authority"),
        (ca(now=NOW - 20 * DAY, lifetime=10 * DAY), "expired at 2026-11-12T12:00:00"),
    ],
)
def test_the_problem_of_a_ca_that_cannot_sign_is_reported(pair: pki.KeyPair, problem: str) -> None:
    said = pki.ca_problem(pair, now=NOW)
    assert said is not None
    assert problem in said


def test_a_ca_has_no_problem_until_it_expires() -> None:
    assert pki.ca_problem(CA, now=NOW) is None
    assert pki.ca_problem(CA, now=NOW + pki.CA_LIFETIME - SECOND) is None
    assert pki.ca_problem(CA, now=NOW + pki.CA_LIFETIME) is not None
