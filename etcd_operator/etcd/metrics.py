"""Reads single metrics of a member, for what etcd's API doesn't say."""

from __future__ import annotations

import re
import ssl
from http import HTTPStatus
from typing import TYPE_CHECKING

import aiohttp

from etcd_operator.cancellation import deadline
from etcd_operator.etcd.errors import UnreachableError
from etcd_operator.etcd.handshake import load_certificate

if TYPE_CHECKING:
    from collections.abc import Collection

    from etcd_operator.etcd.client import Endpoint, Samples, Tls

MAX_PAGE = 8 * 2**20
"""Bytes. etcd's page has about 200 KiB, or 1 MiB with `--metrics=extensive`."""

_SAMPLE = re.compile(r'^(etcd_\w+)(?:\{(?:To|From)="([0-9a-f]{1,16})"\})? ([-+.e0-9]+)$', re.MULTILINE)


async def read_metrics(at: Endpoint, names: Collection[str], *, within: float) -> Samples:
    """See `EtcdClient.metrics`."""
    tls = None if at.metrics_url else at.tls
    url = f"{at.metrics_url or ('https://' if tls else 'http://') + at.address}/metrics"
    where, page = f"{at.member} at {url}", bytearray()
    try:
        context, name = (_context(tls), tls.server_name) if tls else (True, None)
        async with (
            deadline(within),
            aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(), trust_env=False) as session,
            session.get(url, allow_redirects=False, ssl=context, server_hostname=name) as answer,
        ):
            if answer.status != HTTPStatus.OK:
                raise UnreachableError(where, f"HTTP status {answer.status}")
            async for chunk in answer.content.iter_any():
                page += chunk
                if len(page) > MAX_PAGE:
                    raise UnreachableError(where, "the page is too large")
        return samples_in(page.decode(errors="replace"), names)
    except (aiohttp.ClientError, OSError, ValueError) as error:  # their texts may quote the response
        raise UnreachableError(where, f"no usable answer ({type(error).__name__})") from None


def samples_in(page: str, names: Collection[str]) -> Samples:
    """Return the samples of these metrics on a page in Prometheus' text format. Raises ValueError."""
    found = (each.groups() for each in _SAMPLE.finditer(page) if each[1] in names)
    return {(name, int(peer or "0", 16)): float(value) for name, peer, value in found}


def _context(tls: Tls) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=tls.ca.decode())
    if tls.certificate and tls.key:
        load_certificate(context, tls.certificate, tls.key)
    return context
