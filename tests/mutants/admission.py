"""Guards without which a slow or failing API server would stop repairs, or go unreported."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "kube/client.py",
        ("a write may take as long as the API server allows", "WRITE_TIMEOUT = 65.0", "WRITE_TIMEOUT = 45.0"),
        ("writes have their own timeout", "(writes or api, write_timeout)", "(writes or api, read_timeout)"),
        ("writes have their own connections", "writes or api", "api"),
        ("reads keep their short timeout", "(api, read_timeout)", "(api, write_timeout)"),
        ("a write doesn't wait for a dead API server", "socket.SO_KEEPALIVE, 1", "socket.SO_KEEPALIVE, 0"),
    ),
    *mutations(
        "kube/fence.py",
        (
            "no create starts without the Lease",
            "self._check()\n        return await self._inner.create",
            "return await self._inner.create",
        ),
        (
            "no patch starts without the Lease",
            "self._check()\n        return await self._inner.patch",
            "return await self._inner.patch",
        ),
        (
            "no delete starts without the Lease",
            "self._check()\n        await self._inner.delete",
            "await self._inner.delete",
        ),
        ("a Lease with no time left has expired", "<= 0", "< 0"),
    ),
    *mutations(
        "kube/errors.py",
        ("HTTP 429 is a failure, not a rejection", "case 429, _:", "case 429, _ if False:"),
        ("HTTP 500 is a failure, not a rejection", "code >= 500", "code > 500"),
    ),
    *mutations(
        "runtime/reconcile.py",
        ("a step that fails on the server is reported", "except (ServerFailed, Unreachable)", "except Unreachable"),
        ("a step that times out is reported", "except (ServerFailed, Unreachable)", "except ServerFailed"),
        (
            "a failure is reported with the server's message",
            "BlockReason.API_SERVER, error.message",
            'BlockReason.API_SERVER, ""',
        ),
        ("a step that is still unanswered is reported", "*self._unanswered(), ", ""),
        (
            "a slow write doesn't delay the next reconcile",
            "wait(slow, within=ANSWER_WITHIN)",
            "wait(slow, within=None)",
        ),
        ("a running step is not started again", " and _key(step) not in self._steps", ""),
        ("only repairs run while the deletion of a Pod is pending", " or self._steps.stops_pod", ""),
    ),
    *mutations(
        "runtime/backoff.py",
        ("a short failure is not reported", "since + FAILURE_QUIET", "since"),
        ("a failure counts from the start of the call", "since + FAILURE_QUIET", "now + FAILURE_QUIET"),
        ("a retry doesn't postpone the report", "min(reported_from, before.reported_from)", "reported_from"),
        ("the server's Retry-After is respected", "retry_after or 0.0", "0.0"),
        ("the server's Retry-After is limited", "min(at_least, LAST_RETRY)", "at_least"),
    ),
)
