"""Issues a cluster's certificates. Each cluster has two CAs: one for peers and one for clients."""

from etcd_operator.pki.chains import anchor_id, certificates, key_id, verified_ca, verified_server
from etcd_operator.pki.check import (
    Reissue,
    ca_defect,
    ca_problem,
    expires_at,
    is_signed,
    reissue_reason,
    renew_at,
    validity,
)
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
    renewed,
)

__all__ = [
    "CA_LIFETIME",
    "LEAF_LIFETIME",
    "Fresh",
    "KeyPair",
    "Profile",
    "Reissue",
    "anchor_id",
    "bundle",
    "ca_defect",
    "ca_problem",
    "certificates",
    "expires_at",
    "fresh",
    "is_signed",
    "issue",
    "key_id",
    "new_ca",
    "reissue_reason",
    "renew_at",
    "renewed",
    "validity",
    "verified_ca",
    "verified_server",
]
