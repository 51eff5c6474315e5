"""Issues a cluster's certificates. Each cluster has two CAs: one for peers and one for clients."""

from etcd_operator.pki.check import Reissue, ca_problem, expires_at, reissue_reason, renew_at
from etcd_operator.pki.issue import (
    CA_LIFETIME,
    LEAF_LIFETIME,
    Fresh,
    KeyPair,
    Profile,
    bundle,
    fresh,
    issue,
    new_ca,
)

__all__ = [
    "CA_LIFETIME",
    "LEAF_LIFETIME",
    "Fresh",
    "KeyPair",
    "Profile",
    "Reissue",
    "bundle",
    "ca_problem",
    "expires_at",
    "fresh",
    "issue",
    "new_ca",
    "reissue_reason",
    "renew_at",
]
