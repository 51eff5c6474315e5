"""Finds a certificate's path to a trusted CA that both etcd's Go client and gRPC's C core accept. Pure.

The verifier of `cryptography` applies the rules of the public web instead, which company CAs often break.
tests/integration/etcd/test_certificate_forms.py compares these rules with the real clients.
"""

from collections.abc import Iterator, Sequence
from datetime import datetime
from itertools import islice
from urllib.parse import urlsplit

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, ExtensionOID

from etcd_operator.pki.check import is_ca, is_issued, names_issuer
from etcd_operator.pki.issue import extension

Path = tuple[x509.Certificate, ...]

_MOST_PATHS, _LONGEST_PATH = 100, 10
_RSA_BITS = 1024
_HASHES = (hashes.SHA256, hashes.SHA384, hashes.SHA512)
_CURVES = (ec.SECP224R1, ec.SECP256R1, ec.SECP384R1, ec.SECP521R1)
_USAGES = {ExtendedKeyUsageOID.SERVER_AUTH: "server auth", ExtendedKeyUsageOID.CLIENT_AUTH: "client auth"}
_MAY_BE_CRITICAL = frozenset(
    {
        ExtensionOID.BASIC_CONSTRAINTS,
        ExtensionOID.CERTIFICATE_POLICIES,
        ExtensionOID.EXTENDED_KEY_USAGE,
        ExtensionOID.INHIBIT_ANY_POLICY,
        ExtensionOID.KEY_USAGE,
        ExtensionOID.NAME_CONSTRAINTS,
        ExtensionOID.POLICY_CONSTRAINTS,
        ExtensionOID.POLICY_MAPPINGS,
        ExtensionOID.SUBJECT_ALTERNATIVE_NAME,
    }
)


def server_path(leaf: x509.Certificate, others: Sequence[x509.Certificate], trusted: Path, now: datetime) -> Path:
    """Return the certificates from `leaf` to one of `trusted`. Raises ValueError with a clause for messages.

    Intermediates come from both `others` and `trusted`. The path ends at a self-signed root if it can, because OpenSSL
    needs one by default. Otherwise it ends at the highest trusted certificate, which is replaced least often.
    """
    known = tuple(dict.fromkeys((*trusted, *others)))
    paths = list(islice(_paths((leaf,), known), _MOST_PATHS))
    problems = []
    for path in sorted(paths, key=lambda each: (0, len(each)) if is_root(each[-1]) else (1, -len(each))):
        if path[-1] in trusted:
            if (problem := next(_problems(path, now), None)) is None:
                return path
            problems.append(problem)
    problems.append(_why_incomplete(max(paths, key=len)[-1], known))
    raise ValueError(f"no valid chain leads from its tls.crt to its ca.crt: {problems[0]}")


def is_root(certificate: x509.Certificate) -> bool:
    """Return whether the certificate names itself as its issuer. No client checks that signature."""
    return names_issuer(certificate, certificate)


def title(certificate: x509.Certificate) -> str:
    """Return the subject in quotes."""
    return f'"{certificate.subject.rfc4514_string()}"'


def validity_problem(certificate: x509.Certificate, now: datetime) -> str | None:
    """Return why the certificate isn't valid at this time, as a predicate; None if it is."""
    if now < certificate.not_valid_before_utc:
        return f"isn't valid before {certificate.not_valid_before_utc.isoformat()}"
    return (
        f"expired at {certificate.not_valid_after_utc.isoformat()}" if now >= certificate.not_valid_after_utc else None
    )


def usage_problem(certificate: x509.Certificate, usage: x509.ObjectIdentifier) -> str | None:
    """Return that the certificate's extended key usage excludes `usage`, as a predicate; None if it doesn't."""
    usages = extension(certificate, x509.ExtendedKeyUsage)
    return None if usages is None or usage in usages else f'lacks the usage "{_USAGES[usage]}"'


def _paths(path: Path, known: Path) -> Iterator[Path]:
    """Yield `path` and all that begin with it."""
    yield path
    if len(path) < _LONGEST_PATH and not is_root(path[-1]):
        for each in known:
            if each not in path and is_issued(path[-1], by=each):
                yield from _paths((*path, each), known)


def _why_incomplete(last: x509.Certificate, known: Path) -> str:
    if is_root(last):
        return f"ca.crt lacks the root {title(last)}"
    issuer = f'"{last.issuer.rfc4514_string()}"'
    namesakes = [each for each in known if each.subject == last.issuer and each != last]
    if problem := _signature_problem(last):
        return f"{title(last)} {problem}"
    if namesakes:
        return f"{title(last)} was issued by another {issuer}: its key, key identifier or encoding differs"
    return f"the issuer {issuer} is missing. Put intermediates into tls.crt, and the root into ca.crt"


def _problems(path: Path, now: datetime) -> Iterator[str]:
    for depth, each in enumerate(path):
        found = (
            validity_problem(each, now),
            _format_problem(each),
            usage_problem(each, ExtendedKeyUsageOID.SERVER_AUTH),
            _signature_problem(each) if each is not path[-1] else None,
            _issuer_problem(each, path[:depth]) if depth else None,
        )
        yield from (f"{title(each)} {problem}" for problem in found if problem is not None)


def _format_problem(certificate: x509.Certificate) -> str | None:
    if certificate.serial_number < 0:
        return "has a negative serial number, which etcd can't read"
    for each in certificate.extensions:
        if each.critical and each.oid not in _MAY_BE_CRITICAL:
            return f"has the critical extension {each.oid.dotted_string}, which clients reject"
    key = certificate.public_key()
    if not (
        isinstance(key, ed25519.Ed25519PublicKey)
        or (isinstance(key, rsa.RSAPublicKey) and key.key_size >= _RSA_BITS)
        or (isinstance(key, ec.EllipticCurvePublicKey) and isinstance(key.curve, _CURVES))
    ):
        return (
            f"has a key that etcd doesn't support: use ECDSA with P-256 or P-384, or RSA with at least {_RSA_BITS} bits"
        )
    if key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo) not in certificate.tbs_certificate_bytes:
        return "has a key that etcd can't read: one for RSA-PSS only, with explicit curve parameters, or compressed"
    return None


def _signature_problem(certificate: x509.Certificate) -> str | None:
    try:
        digest, scheme = certificate.signature_hash_algorithm, certificate.signature_algorithm_parameters
    except UnsupportedAlgorithm:
        return "is signed with an algorithm that etcd doesn't support: use SHA-256"
    if digest is not None and not isinstance(digest, _HASHES):
        return f"is signed with {digest.name.upper()}, which etcd's clients reject: use SHA-256"
    if digest is not None and isinstance(scheme, padding.PSS) and scheme._salt_length != digest.digest_size:  # noqa: SLF001 - it has no public name
        return "is signed with RSA-PSS, with a salt that isn't as long as the hash, which clients reject"
    return None


def _issuer_problem(issuer: x509.Certificate, below: Path) -> str | None:
    """Return why `issuer` can't vouch for the certificates `below` it, of which the first is the leaf."""
    basic, usage = extension(issuer, x509.BasicConstraints), extension(issuer, x509.KeyUsage)
    if not is_ca(issuer):
        return "is not a certificate authority"
    if usage is not None and not usage.key_cert_sign:
        return 'lacks the usage "cert sign"'
    if basic is not None and basic.path_length is not None and len(below) - 1 > basic.path_length:
        return f"allows only {basic.path_length} CAs below it"
    policies = extension(issuer, x509.PolicyConstraints)
    after = None if policies is None or is_root(issuer) else policies.require_explicit_policy
    if (
        after is not None
        and after <= len(below)
        and not all(extension(each, x509.CertificatePolicies) for each in below)
    ):
        return "requires a certificate policy in all certificates below it"
    constraints = extension(issuer, x509.NameConstraints)
    return None if constraints is None else _constraint_problem(constraints, below, issuer)


def _constraint_problem(constraints: x509.NameConstraints, below: Path, issuer: x509.Certificate) -> str | None:
    permitted, excluded = constraints.permitted_subtrees or [], constraints.excluded_subtrees or []
    known_to_go = x509.DNSName | x509.IPAddress | x509.RFC822Name | x509.UniformResourceIdentifier
    is_critical = issuer.extensions.get_extension_for_class(x509.NameConstraints).critical
    if is_critical and not all(isinstance(each, known_to_go) for each in (*permitted, *excluded)):
        return "has critical name constraints of a kind that etcd's clients reject, such as directory names"
    for certificate in below:
        subject = [x509.DirectoryName(certificate.subject)] if certificate.subject.rdns else []
        for name in (*(extension(certificate, x509.SubjectAlternativeName) or ()), *subject):
            allowed, denied = ([each for each in trees if type(each) is type(name)] for trees in (permitted, excluded))
            if isinstance(name, x509.IPAddress) and (allowed or denied):
                return f"constrains IP addresses, for which gRPC rejects every address: remove {name.value}"
            if (allowed and not any(_is_within(name, each) for each in allowed)) or any(
                _is_within(name, each) for each in denied
            ):
                return f"has name constraints that don't allow {name.value}"
    return None


def _is_within(name: x509.GeneralName, tree: x509.GeneralName) -> bool:
    if isinstance(name, x509.DirectoryName):
        return bool(name.value.rdns[: len(tree.value.rdns)] == tree.value.rdns)
    text, suffix = str(name.value).lower(), str(tree.value).lower()
    if isinstance(name, x509.DNSName):
        return not suffix or text == suffix or text.endswith(suffix if suffix.startswith(".") else f".{suffix}")
    host = text.rpartition("@")[2] if isinstance(name, x509.RFC822Name) else urlsplit(text).hostname or ""
    return suffix in {text, host} or (suffix.startswith(".") and host.endswith(suffix))
