"""Builds the volumes of a member's Pod: its data, and the files from its Secret."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.cluster import ClientTLS, PeerTLS
from etcd_operator.resources.secret import (
    CLIENT_CA,
    PEER_CA,
    PEER_CERTIFICATE,
    PEER_KEY,
    SERVER_CERTIFICATE,
    SERVER_KEY,
)
from etcd_operator.resources.start import FirstStart, Restart

if TYPE_CHECKING:
    from etcd_operator.api.cluster import TLS, Json

PEER_FILES = "peer-tls"


def member_volumes(tls: TLS, member: str, start: FirstStart | Restart) -> list[Json]:
    """Return the volumes of the Pod."""
    volumes: list[Json] = [{"name": "data", "persistentVolumeClaim": {"claimName": member}}]
    if files := tls_files(tls):
        volumes.append(_secret_volume("tls", member, files))
    if needs_peer_certificate(tls, start):
        volumes.append(_secret_volume(PEER_FILES, member, _peer_files(tls)))
    return volumes


def _secret_volume(name: str, member: str, files: tuple[str, ...]) -> Json:
    items = [{"key": file, "path": file} for file in files]
    return {"name": name, "secret": {"secretName": member, "defaultMode": 0o440, "items": items}}


def tls_files(tls: TLS) -> tuple[str, ...]:
    """Return the files from the member's Secret: those for etcd, and the client CA for users of etcdctl in the Pod."""
    client = (SERVER_CERTIFICATE, SERVER_KEY, CLIENT_CA) if tls.client is not ClientTLS.OFF else ()
    return (*_peer_files(tls), *client)


def _peer_files(tls: TLS) -> tuple[str, ...]:
    return (PEER_CERTIFICATE, PEER_KEY, PEER_CA) if tls.peer is not PeerTLS.OFF else ()


def needs_peer_certificate(tls: TLS, start: FirstStart | Restart) -> bool:
    """Return whether the start check needs the member's peer certificate."""
    return isinstance(start, FirstStart) and bool(start.peers or start.peer_urls) and tls.peer is not PeerTLS.OFF
