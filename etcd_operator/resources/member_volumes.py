"""Builds the volumes of a member's Pod: its data, and the files from its Secret."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.cluster import ClientTLS, PeerTLS
from etcd_operator.resources import secret as keys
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
        volumes.append(_secret_volume(PEER_FILES, member, dial_files(tls)))
    return volumes


def _secret_volume(name: str, member: str, files: tuple[str, ...]) -> Json:
    items = [{"key": file, "path": file} for file in files]
    return {"name": name, "secret": {"secretName": member, "defaultMode": 0o440, "items": items}}


def tls_files(tls: TLS) -> tuple[str, ...]:
    """Return the files from the member's Secret: those for etcd, and the client CA for users of etcdctl in the Pod."""
    client = (keys.SERVER_CERTIFICATE, keys.SERVER_KEY, keys.CLIENT_CA) if tls.client is not ClientTLS.OFF else ()
    served = (keys.SOURCE_CERTIFICATE, keys.SOURCE_KEY) if tls.peer is PeerTLS.FOREIGN else ()
    return (*dial_files(tls), *served, *client, *(() if tls.jwt is None else (keys.TOKEN_KEY,)))


def dial_files(tls: TLS) -> tuple[str, ...]:
    """Return the certificate, the key and the CAs with which a member dials its peers; nothing without TLS."""
    match tls.peer:
        case PeerTLS.OFF:
            return ()
        case PeerTLS.FOREIGN:
            return keys.DIAL_CERTIFICATE, keys.DIAL_KEY, keys.BOTH_CAS
        case PeerTLS.BOTH_CAS:
            return keys.PEER_CERTIFICATE, keys.PEER_KEY, keys.BOTH_CAS
        case PeerTLS.PREPARED | PeerTLS.MUTUAL | PeerTLS.AUTO:
            return keys.PEER_CERTIFICATE, keys.PEER_KEY, keys.PEER_CA


def needs_peer_certificate(tls: TLS, start: FirstStart | Restart) -> bool:
    """Return whether the start check needs the member's peer certificate."""
    return isinstance(start, FirstStart) and bool(start.peers or start.peer_urls) and tls.peer is not PeerTLS.OFF
