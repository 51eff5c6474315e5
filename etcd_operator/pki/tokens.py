"""Checks whether a key is the one with which an etcd signs its JWTs."""

from __future__ import annotations

import base64
import hashlib
import json
from functools import lru_cache

from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa, utils

from etcd_operator.pki.issue import private_key

_HASHES = {"256": hashes.SHA256(), "384": hashes.SHA384(), "512": hashes.SHA512()}


def is_jwt(token: str) -> bool:
    """Return whether the token has three parts. A simple token has two: random letters and an index."""
    return token.count(".") == 2  # noqa: PLR2004


@lru_cache(maxsize=16)  # checking an RSA key takes up to a second
def key_digest(key: bytes) -> str:
    """Return what identifies a private key in PEM without revealing it: a hash of its public key."""
    public = private_key(key).public_key()
    encoded = public.public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo)
    return hashlib.sha256(encoded).hexdigest()[:32]


def is_signed_with(token: str, key: bytes, method: str) -> bool:
    """Return whether a JWT was signed with this private key in PEM, by a `method` such as "RS256" (RFC 7518)."""
    signed, _, encoded = token.rpartition(".")
    public, digest = private_key(key).public_key(), _HASHES[method[2:]]
    try:
        header, signature = json.loads(_decoded(signed.partition(".")[0])), _decoded(encoded)
        if not isinstance(header, dict) or header.get("alg") != method:
            return False
        if isinstance(public, rsa.RSAPublicKey) and method.startswith(("RS", "PS")):
            pss = padding.PSS(padding.MGF1(digest), padding.PSS.AUTO)
            public.verify(signature, signed.encode(), pss if method.startswith("PS") else padding.PKCS1v15(), digest)
        elif isinstance(public, ec.EllipticCurvePublicKey) and method.startswith("ES"):
            half = len(signature) // 2
            numbers = int.from_bytes(signature[:half]), int.from_bytes(signature[half:])
            public.verify(utils.encode_dss_signature(*numbers), signed.encode(), ec.ECDSA(digest))
        else:
            return False
    except (InvalidSignature, ValueError, RecursionError):
        return False
    return True


def _decoded(part: str) -> bytes:
    return base64.urlsafe_b64decode(part + "=" * (-len(part) % 4))
