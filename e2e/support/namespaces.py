"""Creates a new namespace for each scenario, so that scenarios don't affect each other."""

import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field

from e2e.support.kube import Kind, Kube
from e2e.support.waiting import eventually

RESTRICTED = {"pod-security.kubernetes.io/enforce": "restricted"}


GONE_WITHIN = 120.0
"""Timeout in seconds until the last namespaces are deleted."""


@dataclass(frozen=True, slots=True)
class Namespaces:
    """Creates namespaces with restricted Pod security. `live` are in use, those in `left` are being deleted."""

    kube: Kube
    live: list[str] = field(default_factory=list)
    left: list[str] = field(default_factory=list)

    @contextmanager
    def new(self, word: str) -> Iterator[str]:
        """Yield the name of a new namespace, which contains `word`. Its deletion is started afterwards, not awaited."""
        prefix = re.sub(r"[^a-z0-9]+", "-", f"e2e-{word}".lower())[:40].strip("-")
        body = {"metadata": {"generateName": f"{prefix}-", "labels": RESTRICTED}}
        name = str(self.kube.create(Kind.NAMESPACE, None, body)["metadata"]["name"])
        self.live.append(name)
        try:
            yield name
        finally:
            self.live.remove(name)
            self.left.append(name)
            self.kube.delete(Kind.NAMESPACE, None, name)

    def remaining(self) -> list[str]:
        """Wait until all unused namespaces are deleted, and return those that still exist after GONE_WITHIN."""

        def check() -> None:
            existing = {found["metadata"]["name"] for found in self.kube.list(Kind.NAMESPACE)}
            self.left[:] = [name for name in self.left if name in existing]
            assert not self.left

        with suppress(AssertionError):
            eventually(check, within=GONE_WITHIN, every=1)
        return self.left


def limit_pods(kube: Kube, namespace: str, pods: int) -> None:
    """Create the ResourceQuota "small", and wait for its status: the API server doesn't enforce it before."""
    kube.create(Kind.QUOTA, namespace, {"metadata": {"name": "small"}, "spec": {"hard": {"pods": str(pods)}}})
    eventually(lambda: kube.get(Kind.QUOTA, namespace, "small")["status"]["used"]["pods"])
