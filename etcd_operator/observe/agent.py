"""Asks a running container of the backup agent for its report."""

from __future__ import annotations

from http import HTTPStatus
from typing import TYPE_CHECKING

import aiohttp

from etcd_operator.agent_api.untrusted import load_json
from etcd_operator.cancellation import deadline
from etcd_operator.resources.restore_pod import PROGRESS_PORT

if TYPE_CHECKING:
    from etcd_operator.agent_api.untrusted import Limits
    from etcd_operator.api.cluster import Json


async def ask_agent(ip: str, limits: Limits, *, within: float) -> Json:
    """Return the JSON object that the Pod at this address serves; empty if it doesn't answer `within` seconds.

    Any program may answer at that address, so this follows no redirect, decompresses nothing, and applies `limits`.
    """
    host = f"[{ip}]" if ":" in ip else ip
    try:
        async with (
            deadline(within),
            aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(), trust_env=False, auto_decompress=False) as session,
            session.get(f"http://{host}:{PROGRESS_PORT}/", allow_redirects=False) as answer,
        ):
            length = answer.content_length
            if answer.status != HTTPStatus.OK or length is None or length > limits.size:
                return {}
            found = load_json((await answer.content.readexactly(length)).decode(), limits)
    except (aiohttp.ClientError, TimeoutError, ValueError, EOFError):
        return {}
    return found if isinstance(found, dict) else {}
