"""What members have from a user's Secrets: the key for tokens, and certificates of another cluster's CA for peers.

Both are copied to the operator's Secret, and from there to members. The user's Secret may be edited or deleted, and a
restore in place doesn't see the old members' Secrets.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.adoption import ADOPT_FOR
from etcd_operator.api.cluster import PeerTLS
from etcd_operator.api.conditions import BlockReason
from etcd_operator.plan.model import Blocker
from etcd_operator.resources import secret as keys
from etcd_operator.resources.ca_secret import bundle_for

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from etcd_operator.plan.state import ClusterState

WITH_SOURCE_CA = frozenset({PeerTLS.FOREIGN, PeerTLS.BOTH_CAS})
"""The stages that need the other cluster's files."""


def operator_copies(state: ClusterState) -> dict[str, str | None]:
    """Return the copies in the operator's Secret. Certificates follow the user's Secret, but not the token key."""
    offered, holders = state.observed.source_secrets, (state.identity.operator_secret, *state.record.all_members)
    texts: dict[str, str | None] = {}
    if state.spec.tls.peer not in WITH_SOURCE_CA:
        texts |= dict.fromkeys(_kept(state, holders[:1], keys.SOURCE_FILES))
    else:
        renewed = {key: offered.peer[name].decode() for key, name in keys.SOURCE_FILES.items() if offered.peer}
        texts |= renewed or _kept(state, holders, keys.SOURCE_FILES)
    if state.spec.tls.jwt is not None:
        first = {} if offered.token_key is None else {keys.TOKEN_KEY: offered.token_key.decode()}
        texts |= _kept(state, holders, (keys.TOKEN_KEY,)) or first
    return texts


def member_copies(state: ClusterState, member: str) -> dict[str, str]:
    """Return the copies in the member's Secret, as far as they are known."""
    holders, texts = (state.identity.operator_secret, member), dict[str, str]()
    if state.spec.tls.peer in WITH_SOURCE_CA:
        texts |= _kept(state, holders, keys.SOURCE_FILES)
        if texts and (ca := state.cas.usable.get(state.identity.peer_ca_secret)) is not None:
            texts[keys.BOTH_CAS] = f"{bundle_for(ca, keys.PEER_CA).decode().strip()}\n{texts[keys.SOURCE_CA]}"
    return texts if state.spec.tls.jwt is None else texts | _kept(state, holders, (keys.TOKEN_KEY,))


def _kept(state: ClusterState, holders: Iterable[str], wanted: Iterable[str]) -> dict[str, str]:
    """Return the `wanted` keys from the first of these Secrets that has them all."""
    found = (secret.data for name in holders if (secret := state.observed.secrets.get(name)) is not None)
    data = next((each for each in found if all(each.get(key) for key in wanted)), None)
    return {} if data is None else {key: data[key].decode(errors="replace") for key in wanted}


def copy_blockers(state: ClusterState) -> Iterator[Blocker]:
    """Report that members keep their last copy of the source's certificates, or can't get the token key."""
    auth, offered = state.spec.auth, state.observed.source_secrets
    if state.spec.tls.peer in WITH_SOURCE_CA and not offered.peer and offered.problems:
        yield Blocker("use adopt.peerSecretName", BlockReason.TLS_SECRET_UNUSABLE, offered.problems[-1])
    if auth is None or auth.jwt is None or not state.record.all_members or keys.TOKEN_KEY in operator_copies(state):
        return
    message = (
        f"Secret {auth.token_key_secret_name} must have the label {ADOPT_FOR}={state.identity.name}, and a private key "
        f"for {auth.jwt.sign_method} in {keys.TOKEN_KEY}"
    )
    yield Blocker("use auth.tokenKeySecretName", BlockReason.TLS_SECRET_UNUSABLE, message)


def lost_token_settings(state: ClusterState) -> Blocker | None:
    """Return that members sign their tokens, but the spec doesn't say so. Simple tokens beside them can be guessed."""
    secret = state.observed.secrets.get(state.identity.operator_secret)
    holders = (secret, *map(state.observed.secrets.get, state.record.all_members))
    if state.spec.tls.jwt is not None or not any(each and keys.TOKEN_KEY in each.data for each in holders):
        return None
    message = (
        "the members sign their tokens, but the spec has no auth.tokenKeySecretName. Update the CRDs to match the "
        "operator's release, and restore auth.tokenKeySecretName, tokenSignMethod and tokenTTL"
    )
    return Blocker("reconcile", BlockReason.STATUS_LOST, message)
