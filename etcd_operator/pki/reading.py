"""Reads certificates and keys in the forms in which tools and editors save them. Pure.

etcd reads only plain PEM, so nothing that a user provides is passed on as it is.
"""

import base64
import binascii
import codecs
import re
from collections.abc import Iterator
from contextlib import suppress
from functools import lru_cache

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.serialization import Encoding, PrivateFormat, pkcs7

from etcd_operator.pki.issue import CACHED, PrivateKey

_BLOCK = re.compile(r"-----BEGIN\s([A-Z0-9#\s]{1,40})-----((?:[^-]|-(?!-))*)-----END")
_LINE_BREAKS = re.compile(r"\\[rn]|\s")
"""White space, and line breaks as they are copied from JSON."""

_SEQUENCE = b"\x30"
_PKCS12 = re.compile(rb"\x30(\x80|\x82..)\x02\x01\x03\x30", re.DOTALL)
_ENCRYPTED = "it is encrypted: remove the password with openssl pkey"


@lru_cache(maxsize=CACHED)
def read_certificates(content: bytes) -> tuple[x509.Certificate, ...]:
    """Return the certificates in PEM, DER or PKCS 7, without duplicates. Keys and other text are skipped.

    Raises ValueError with a clause for messages if there is none. The clause never quotes the content.
    """
    blocks = list(_blocks(content))
    found = [each for label, der in blocks if "KEY" not in label for each in _certificates(label, der)]
    if not found:
        raise ValueError(_why_none(content, blocks, "certificate"))
    return tuple(dict.fromkeys(found))


@lru_cache(maxsize=CACHED)  # checking an RSA key takes up to a second
def read_key(content: bytes) -> bytes:
    """Return the first private key in PEM or DER as PEM that etcd reads. Raises ValueError as `read_certificates`."""
    blocks = list(_blocks(content))
    for label, der in blocks:
        if label and not label.endswith("PRIVATE KEY"):
            continue
        try:
            key = serialization.load_der_private_key(der, password=None)
        except TypeError:
            raise ValueError(_ENCRYPTED) from None
        except UnsupportedAlgorithm:
            raise ValueError("its algorithm is not supported: use ECDSA or RSA") from None
        except ValueError:
            continue
        if not isinstance(key, PrivateKey):
            raise ValueError("its algorithm is not supported: use ECDSA or RSA")  # noqa: TRY004 - the bytes are wrong
        with suppress(ValueError):  # Ed25519 has no such form
            if (
                key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption())
                == content
            ):
                return content
        return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, serialization.NoEncryption())
    raise ValueError(_ENCRYPTED if "ENCRYPTED" in _text(content) else _why_none(content, blocks, "private key"))


def _text(content: bytes) -> str:
    """Return the ASCII characters. That drops byte order marks and the zeros of UTF-16, which PowerShell writes."""
    return codecs.decode(content.replace(b"\0", b""), "ascii", "ignore")


def _blocks(content: bytes, *, is_decoded: bool = False) -> Iterator[tuple[str, bytes]]:
    """Yield the label and the DER of each PEM block. Content without any is DER, or base64 of DER or of PEM."""
    text = _text(content)
    if blocks := _BLOCK.findall(text):
        yield from ((" ".join(label.split()), _decoded(body)) for label, body in blocks)
    elif content.startswith(_SEQUENCE):
        yield "", content
    elif not is_decoded:
        yield from _blocks(_decoded(text), is_decoded=True)


def _decoded(text: str) -> bytes:
    try:
        return base64.b64decode(_LINE_BREAKS.sub("", text), validate=True)
    except binascii.Error:
        return b""


def _certificates(label: str, der: bytes) -> list[x509.Certificate]:
    """Return the certificates of a block. Windows also labels PKCS 7 as CERTIFICATE."""
    if label == "TRUSTED CERTIFICATE" and der.startswith(_SEQUENCE + b"\x82"):  # OpenSSL's settings follow it
        der = der[: 4 + int.from_bytes(der[2:4])]
    with suppress(ValueError, x509.InvalidVersion):
        return [x509.load_der_x509_certificate(der)]
    with suppress(ValueError, x509.InvalidVersion, UnsupportedAlgorithm):
        return pkcs7.load_der_pkcs7_certificates(der)
    return []


def _why_none(content: bytes, blocks: list[tuple[str, bytes]], wanted: str) -> str:
    labels = {label for label, _ in blocks}
    if not content.strip():
        return "it is missing or empty"
    if any(_PKCS12.match(der) for _, der in blocks):
        return "it is a PKCS 12 file (.pfx): convert it with openssl pkcs12 -nodes"
    if "OPENSSH PRIVATE KEY" in labels:
        return "it is a key of OpenSSH: convert it with ssh-keygen -p -m PKCS8"
    if any(label.endswith("REQUEST") for label in labels):
        return f"it is a certificate request, not a {wanted}"
    if any(wanted.upper() in label for label in labels) or _text(content).count("-----BEGIN") > len(blocks):
        return f"its {wanted} is cut off, damaged, or in a form that the operator can't read"
    return f"it has no {wanted} in PEM or DER"
