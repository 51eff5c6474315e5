"""Guards without which many clusters would cost the operator its Lease, or delay each other."""

from __future__ import annotations

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "runtime/lease_thread.py",
        (
            "the Lease is renewed in its own thread",
            "asyncio.to_thread(asyncio.run, self._work(report))",
            "self._work(report)",
        ),
        ("renewals don't wait for the main loop", "if not leads:", "if True:"),
        ("a lost Lease is acquired again only after the workers have ended", "if not leads:", "if False:"),
        ("a replica doesn't lead before its first attempt", "return 0.0 if", "return 1.0 if"),
        (
            "an exception in the thread reaches the main loop",
            "handled.set_result(None)\n        await self._thread",
            "handled.set_result(None)",
        ),
    ),
    *mutations(
        "runtime/turns.py",
        ("the number of parallel reconciles is limited", "self._free -= 1", "pass"),
        ("changed objects go first", "in (self._urgent, self._routine)", "in (self._routine, self._urgent)"),
        (
            "an object that changes while it waits moves ahead",
            "self._urgent[key] = waiting",
            "self._routine[key] = waiting",
        ),
        ("a slow reconcile frees its slot", "LONGEST, place.close", "LONGEST, lambda: None"),
        ("a cancelled task frees its slot", "if place.done() and not place.cancelled():", "if False:"),
    ),
    *mutations(
        "runtime/workers.py",
        (
            "each reconcile waits for a slot",
            "self._turns.take((self._kind, namespace, name), urgent=worker.urgent)",
            "contextlib.nullcontext()",
        ),
        (
            "the reconciles at the start don't delay a changed object",
            "self.wake(*key, changed=False)",
            "self.wake(*key)",
        ),
        ("a change makes the next reconcile urgent", "worker.urgent = True", "pass"),
        ("a change moves a waiting object ahead", "self._turns.hurry((self._kind, namespace, name))", "pass"),
        ("an object with work in progress goes first", " or delay < ROUTINE", ""),
        ("routine reconciles are less frequent with many objects", "delay = self._spread(delay, name)", "pass"),
        ("only routine reconciles are postponed", "if delay < ROUTINE:", "if False:"),
    ),
)
