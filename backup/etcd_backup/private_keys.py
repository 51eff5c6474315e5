"""Recognizes private keys, so that one in the wrong place is neither printed nor sent to a store."""

from __future__ import annotations

import re

from etcd_backup.errors import InputError
from etcd_operator.agent_api.errors import ErrorCode

# Keys of age and its plugins, of PEM and PuTTY, and in base64, as in a kubeconfig or a Secret. After a comment,
# base64 spells the same text in one of three ways.
_KEY = re.compile(
    r"(?i:AGE-(SECRET-KEY(-PQ)?|PLUGIN-[A-Z0-9-]{1,32})-1[A-Z0-9]{16,})"
    r"|(-----BEGIN [A-Z0-9 ]*PRIVATE KEY|PuTTY-User-Key-File-).*"
    r"|(LS0tLS1CRUdJTi|0tLS0tQkVHSU4g|tLS0tLUJFR0lOI|b3BlbnNzaC1rZXktdjE)[A-Za-z0-9+/=]*"
    r"|(QUdFLVNFQ1JFVC1LRVkt|FHRS1TRUNSRVQtS0VZL|BR0UtU0VDUkVULUtFWS)[A-Za-z0-9+/=]*",
    re.DOTALL,
)


def has_private_key(text: str) -> bool:
    """Return whether `text` contains a private key."""
    return _KEY.search(text) is not None


def private_recipient() -> InputError:
    """Return the error for a private key where a public one belongs."""
    return InputError(
        "a recipient is a private key, which you should treat as compromised",
        "pass the public one (age1…) to --recipient",
        ErrorCode.WRONG_RECIPIENT,
    )


def without_private_keys(text: str) -> str:
    """Return `text` with a placeholder for each private key."""
    return _KEY.sub("(a private key)", text)
