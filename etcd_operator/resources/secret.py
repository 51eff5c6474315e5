"""Builds Secrets and defines their keys. Pods, applications and the operator read them by name."""

from __future__ import annotations

import base64
from typing import TYPE_CHECKING

from etcd_operator.resources.ownership import metadata

if TYPE_CHECKING:
    from collections.abc import Mapping

    from etcd_operator.api.cluster import Json
    from etcd_operator.resources.names import Identity

PEER_CERTIFICATE, PEER_KEY, PEER_CA = "peer.crt", "peer.key", "peer-ca.crt"
SERVER_CERTIFICATE, SERVER_KEY, CLIENT_CA = "server.crt", "server.key", "client-ca.crt"

GATEWAY_CERTIFICATE, GATEWAY_KEY = "gateway.crt", "gateway.key"
"""With these, etcd's HTTP gateway connects to its own member, which wouldn't accept a user's server certificate."""

SOURCE_CERTIFICATE, SOURCE_KEY, SOURCE_CA = "source-peer.crt", "source-peer.key", "source-ca.crt"
DIAL_CERTIFICATE, DIAL_KEY = "source-dial.crt", "source-dial.key"

SOURCE_FILES = {
    SOURCE_CERTIFICATE: "tls.crt",
    SOURCE_KEY: "tls.key",
    SOURCE_CA: "ca.crt",
    DIAL_CERTIFICATE: "dial.crt",
    DIAL_KEY: "dial.key",
}
"""The peer certificates of another cluster's CA, with their keys in the user's Secret."""

BOTH_CAS = "both-cas.crt"
"""In a member's Secret: our CA for peers, and that of the other cluster."""

TOKEN_KEY = "token.key"  # noqa: S105 - the name of a key in a Secret
"""The private key with which members sign tokens."""

TLS_STAGE = "tls-stage"
"""In a member's Secret: a copy of `status.tls`, while that differs from the spec. The status may get lost."""

SERVER_NAME = "server-name"
"""In the operator's Secret: the name to verify if all members may serve the same certificate."""

INITIAL_CLUSTER = "initial-cluster"
"""In a member's Secret: the value of `--initial-cluster` for its first start.

While it includes the member, the member may start on an empty data directory. Once etcd lists the member as started,
the operator replaces it with `names.BOOTSTRAP_DISABLED`.
"""

MINIMUM_REVISION, MINIMUM_REVISION_AT = "minimum-revision", "minimum-revision-at"
MINIMUM_REVISION_AFTER = "minimum-revision-after"
"""In a member's Secret: a revision that its database certainly has, and when that was saved."""

CERTIFICATE, KEY, CA_BUNDLE = "tls.crt", "tls.key", "ca.crt"

ENDPOINTS = "endpoints"
"""In the client Secret: the address of the client Service, never of members."""


def secret(identity: Identity, name: str, data: Mapping[str, bytes], *, labels: dict[str, str]) -> Json:
    """Return a Secret of a cluster. The type is always Opaque: it is immutable, but the TLS mode may change."""
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": metadata(identity, name, labels),
        "type": "Opaque",
        "data": {key: base64.b64encode(value).decode() for key, value in sorted(data.items())},
    }
