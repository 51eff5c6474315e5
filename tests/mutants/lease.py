"""Guards without which two operators could change a cluster at once."""

from tests.mutants.mutation import mutations

ALL = (
    *mutations(
        "cancellation.py",
        ("a cancellation wins over an error", "raise asyncio.CancelledError from error", "raise"),
    ),
    *mutations(
        "runtime/leading.py",
        ("workers end with the Lease", "await _stop(serving)\n                    serving = []", "serving = []"),
    ),
    *mutations(
        "act/membership.py",
        (
            "a change starts only if the Lease lasts long enough",
            '        check_lease(self.remaining, within=CHANGE_WITHIN, what=f"{type(step).__name__} {step.member}")\n',
            "",
        ),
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
        "runtime/lease_thread.py",
        ("a lost Lease is acquired again only after the workers have ended", "if not leads:", "if False:"),
        ("a replica doesn't lead before its first attempt", "return 0.0 if", "return 1.0 if"),
    ),
)
