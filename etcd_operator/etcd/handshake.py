"""Finds out by a TLS handshake which certificate a port serves, and whether it accepts a client's."""

from __future__ import annotations

import asyncio
import os
import ssl
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Protocol

from etcd_operator.cancellation import deadline

_REJECTIONS = frozenset({"TLSV1_ALERT_UNKNOWN_CA", "SSLV3_ALERT_BAD_CERTIFICATE"})

_REQUEST = b"GET /version HTTP/1.1\r\nHost: etcd\r\nConnection: close\r\n\r\n"
"""With TLS 1.3, only the next answer shows whether the server has accepted the client. Both ports answer this."""


class HandshakeError(Exception):
    """A handshake has shown neither that the client is accepted nor that it is rejected."""


@dataclass(frozen=True, slots=True)
class Handshake:
    """The server's certificate (PEM), which is not verified, and whether the server has accepted the client."""

    served: bytes
    accepted: bool


class ShakeHands(Protocol):
    """The signature of `shake_hands`."""

    async def __call__(self, ip: str, port: int, certificate: bytes, key: bytes, *, within: float) -> Handshake:
        """See `shake_hands`."""


async def shake_hands(ip: str, port: int, certificate: bytes, key: bytes, *, within: float) -> Handshake:
    """Connect with a client certificate (PEM), within so many seconds. Raises HandshakeError."""
    served = b""
    try:
        async with deadline(within):
            reader, writer = await asyncio.open_connection(ip, port, ssl=_context(certificate, key))
            try:
                shown = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
                served = ssl.DER_cert_to_PEM_cert(shown).encode()
                writer.write(_REQUEST)
                answer = await reader.read(len(b"HTTP/"))
            finally:
                writer.transport.abort()
    except OSError as error:
        if isinstance(error, ssl.SSLError) and error.reason in _REJECTIONS:
            return Handshake(served, accepted=False)
        raise HandshakeError(str(error) or "no answer before the deadline") from error
    if not answer:
        raise HandshakeError("the connection was closed without an answer")
    return Handshake(served, accepted=True)


def _context(certificate: bytes, key: bytes) -> ssl.SSLContext:
    """Return a context that accepts any server: the caller compares its certificate, and sends no secret."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    load_certificate(context, certificate, key)
    return context


def load_certificate(context: ssl.SSLContext, certificate: bytes, key: bytes) -> None:
    """Let `context` present this certificate. Raises OSError if it is unusable, or too large for a pipe."""
    with ExitStack() as pipes:
        context.load_cert_chain(_piped(pipes, certificate), _piped(pipes, key))


def _piped(pipes: ExitStack, content: bytes) -> str:
    """Return a path from which `content` can be read once. ssl reads only files, and no key may be on a disk."""
    source, sink = os.pipe()
    pipes.callback(os.close, source)
    os.set_blocking(sink, False)  # nothing reads it yet
    with os.fdopen(sink, "wb") as file:
        file.write(content)
    return f"/dev/fd/{source}"
