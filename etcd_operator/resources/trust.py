"""Determines which CAs a member's etcd read when it started. It never reads them again.

When the CAs change, the member's Secret gets an empty key that names their generation, and the next Pod mounts it. A
kubelet with an older version of the Secret can't start that Pod, so its etcd never starts with the old CAs.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import TYPE_CHECKING

from etcd_operator.api import GROUP
from etcd_operator.api.cluster import ClientTLS, PeerTLS
from etcd_operator.resources.flags import gateway_arguments
from etcd_operator.resources.secret import GATEWAY_CERTIFICATE, GATEWAY_KEY
from etcd_operator.resources.settings import APPLIED_SETTINGS, tls_of

if TYPE_CHECKING:
    from collections.abc import Iterable

    from etcd_operator.api.cluster import TLS, Json
    from etcd_operator.observation import Pod, Secret

TRUSTED_CAS = f"{GROUP}/trusted-cas"
"""The annotation of a Pod with the keys that it mounts for that, separated by commas."""

SECRET_GENERATIONS = f"{GROUP}/secret-generations"
"""The annotation that the operator changes on a Pod to make its kubelet refresh the mounted Secret immediately."""

PEER, CLIENT = "peer-ca", "client-ca"

_MARKER = re.compile(rf"({PEER}|{CLIENT})-trust-([0-9]{{1,10}})")


def generation_key(ca: str) -> str:
    """Return the key of a member's Secret with the generation of the CA (`PEER` or `CLIENT`) that wrote it."""
    return f"{ca}-generation"


def marker(ca: str, generation: int) -> str:
    """Return the key that a member's Secret has once its bundle has reached this generation."""
    return f"{ca}-trust-{generation}"


@dataclass(frozen=True, slots=True)
class Trust:
    """The generations of the two bundles, 0 for the first. With `gateway`, etcd has a certificate for its gateway."""

    peer: int = 0
    client: int = 0
    gateway: bool = False

    @property
    def markers(self) -> tuple[str, ...]:
        """The keys of the member's Secret that its Pod mounts for these generations."""
        return tuple(marker(ca, number) for ca, number in ((PEER, self.peer), (CLIENT, self.client)) if number)

    def within(self, tls: TLS) -> Trust:
        """Return the part that an etcd with `tls` reads. While the modes change, its Secret has more."""
        verifies = tls.client is ClientTLS.MUTUAL
        return Trust(
            0 if tls.peer is PeerTLS.OFF else self.peer, self.client if verifies else 0, self.gateway and verifies
        )


FIRST_TRUST = Trust()


def trust_of_secret(secret: Secret | None) -> Trust:
    """Return what a Pod trusts that is created now, with this Secret of its member."""
    keys = () if secret is None else secret.data.keys()
    return _newest(keys, gateway=GATEWAY_CERTIFICATE in keys)


def trust_of_pod(pod: Pod) -> Trust:
    """Return the generations that the Pod's etcd has at least."""
    return _newest(pod.meta.annotations.get(TRUSTED_CAS, "").split(","), gateway=False)


def has_outdated_trust(pod: Pod, secret: Secret | None) -> bool:
    """Return whether the member's Secret has newer CAs than its Pod. An old copy of the Secret restarts nothing."""
    has, offered = trust_of_pod(pod), trust_of_secret(secret)
    if (tls := tls_of(pod.meta.annotations.get(APPLIED_SETTINGS, ""))) is not None:
        offered = offered.within(tls)
    return offered.peer > has.peer or offered.client > has.client


def add_trust(pod: Json, trust: Trust) -> None:
    """Add the annotation, the files and the flags for `trust` to a member's Pod. With `FIRST_TRUST` there are none."""
    if trust.markers:
        pod["metadata"]["annotations"][TRUSTED_CAS] = ",".join(trust.markers)
    if trust.gateway:
        pod["spec"]["containers"][0]["args"] += gateway_arguments()
    files = (*trust.markers, *((GATEWAY_CERTIFICATE, GATEWAY_KEY) if trust.gateway else ()))
    for volume in pod["spec"]["volumes"]:
        if volume["name"] == "tls":
            volume["secret"]["items"] += [{"key": file, "path": file} for file in files]


def _newest(keys: Iterable[str], *, gateway: bool) -> Trust:
    found = [(match[1], int(match[2])) for key in keys if (match := _MARKER.fullmatch(key))]
    peer, client = (max((number for name, number in found if name == ca), default=0) for ca in (PEER, CLIENT))
    return Trust(peer, client, gateway)
