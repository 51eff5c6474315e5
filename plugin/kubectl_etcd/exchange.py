"""One HTTP exchange with kubectl's proxy.

It uses HTTP/1.0, where a response is simply everything until the connection closes. `http.client` would import TLS and
the email package, which costs a tenth of the time of `status`.
"""

from __future__ import annotations

import re
import socket
from datetime import UTC, datetime
from typing import NamedTuple

_MONTHS = b"JanFebMarAprMayJunJulAugSepOctNovDec"


class Response(NamedTuple):
    """`date` is the server's time, if it has sent one."""

    status: int
    date: datetime | None
    body: bytes


def exchange(address: str, method: str, path: str, body: bytes, *, content: str, timeout: float | None) -> Response:
    """Send a request to a Unix socket. `path` must be quoted. Raises OSError, also after `timeout` silent seconds."""
    head = f"{method} {path} HTTP/1.0\r\nHost: localhost\r\nContent-Type: {content}\r\nContent-Length: {len(body)}\r\n"
    # Without this, the proxy asks members to compress their metrics.
    head += "Accept-Encoding: identity\r\n\r\n"
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(address)
        connection.settimeout(timeout)
        connection.sendall(head.encode() + body)
        return parse(b"".join(iter(lambda: connection.recv(2**18), b"")))


def parse(received: bytes) -> Response:
    """Return the response. Raises ConnectionError if it is visibly incomplete."""
    head, end, body = received.partition(b"\r\n\r\n")
    status, length = re.match(rb"HTTP/1\.\d (\d{3})", head), re.search(rb"\r\nContent-Length: (\d+)", head)
    if not end or status is None or (length is not None and int(length[1]) != len(body)):
        raise ConnectionError("the response is incomplete")
    date = re.search(rb"\r\nDate: \w+, (\d\d) (\w{3}) (\d{4}) (\d\d):(\d\d):(\d\d) GMT", head)
    if date is None or date[2] not in _MONTHS:
        return Response(int(status[1]), None, body)
    day, year, hour, minute, second = map(int, date.group(1, 3, 4, 5, 6))
    month = _MONTHS.index(date[2]) // 3 + 1
    return Response(int(status[1]), datetime(year, month, day, hour, minute, second, tzinfo=UTC), body)
