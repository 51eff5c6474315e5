"""The running etcd that a cluster adopts."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping


@dataclass(frozen=True, slots=True)
class SourceSecrets:
    """What our members need from the user's Secrets to work beside the old members. It is missing if it is unusable.

    `token_key` signs JWTs. `peer` has the files of `adopt.peerSecretName`: all of `PEER_FILES`, or none.
    """

    token_key: bytes | None = field(default=None, repr=False)
    peer: Mapping[str, bytes] = field(default_factory=dict, repr=False)


TOKEN_KEY = "token.key"  # noqa: S105 - the name of a key in a Secret
PEER_FILES = ("ca.crt", "tls.crt", "tls.key", "dial.crt", "dial.key")
