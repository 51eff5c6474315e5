"""Imitates how the stores of docs/guides/backups.md answer, each with the permissions that the guide gives.

The profiles follow the stores' documentation, and for Ceph its pull request 68577. No real one is asked.
"""

from __future__ import annotations

import json
import re
import time
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Callable

    Refusal = tuple[int, str, str]

FOLDER = "eu/shop/"
"""The part of the bucket that the guide's permissions are for."""

_GUIDE = Path(__file__).parents[2] / "docs/guides/backups.md"
_DENIED = (403, "AccessDenied", "Access Denied")
_READS = ("GetObject", "HeadObject")
_WRITES = ("PutObject", "PutManifest", "CompleteMultipartUpload")
_ACTIONS = {
    **dict.fromkeys(_READS, "s3:GetObject"),
    **dict.fromkeys((*_WRITES, "CreateMultipartUpload", "UploadPart"), "s3:PutObject"),
    "ListObjects": "s3:ListBucket",
    "ListObjectVersions": "s3:ListBucketVersions",
    "ListMultipartUploads": "s3:ListBucketMultipartUploads",
    "DeleteObject": "s3:DeleteObject",
    "AbortMultipartUpload": "s3:AbortMultipartUpload",
}


class Request(NamedTuple):
    """A request. A listing has a `prefix` instead of a `key`."""

    operation: str
    key: str
    prefix: str
    conditional: bool


@dataclass
class Profile:
    """The store behind the proxy as it is, except that it refuses to read the keys of `unreadable`."""

    exists: Callable[[str], bool] = lambda _: True
    unreadable: dict[str, Refusal] = field(default_factory=dict)

    def refusal(self, request: Request) -> Refusal | None:
        """Return the status, code and message with which the store refuses a request; None if it doesn't."""
        return self.unreadable.get(request.key) if request.operation == "GetObject" else None


class Denying(Profile):
    """A key that has lost all its permissions."""

    def refusal(self, request: Request) -> Refusal | None:  # noqa: ARG002
        """See `Profile`."""
        return _DENIED


class WriteOnce(Profile):
    """Refuses to replace or delete an object, as a bucket of Google does with a retention policy."""

    def refusal(self, request: Request) -> Refusal | None:
        """See `Profile`."""
        is_change = request.operation in (*_WRITES, "DeleteObject") and self.exists(request.key)
        return (403, "RetentionPolicyNotMet", "The object is retained.") if is_change else None


class Aws(Profile):
    """Enforces the guide's policy. A missing object is denied unless the user may list its key."""

    def refusal(self, request):
        """See `Profile`."""
        if not _allows(_ACTIONS[request.operation], request.key, request.prefix):
            return _DENIED
        hidden = request.operation in _READS and not _allows("s3:ListBucket", "", self.listed_for(request.key))
        return _DENIED if hidden and not self.exists(request.key) else super().refusal(request)

    def listed_for(self, key):
        """Return the `s3:prefix` with which the store decides whether it admits that `key` is missing."""
        return key


class Ceph(Aws):
    """Like AWS, but with a policy for one prefix, it denies every missing object."""

    def listed_for(self, _key):
        """See `Aws`."""
        return ""


class Google(Profile):
    """Has a role on a managed folder, and no permission on the bucket. Deleting a missing object is an error."""

    def refusal(self, request):
        """See `Profile`."""
        if request.operation == "ListMultipartUploads" or not (request.key or request.prefix).startswith(FOLDER):
            return _DENIED
        if request.operation == "DeleteObject" and not self.exists(request.key):
            return 404, "NoSuchKey", "There is no such object."
        if request.conditional:  # If-None-Match is documented for reads only
            return 400, "NotImplemented", "A header isn't implemented."
        return super().refusal(request)


@dataclass
class R2(Profile):
    """Has a token for the whole bucket. It takes one write per second for each key."""

    written: dict[str, float] = field(default_factory=dict)

    def refusal(self, request):
        """See `Profile`."""
        if request.operation in _WRITES:
            if time.monotonic() < self.written.get(request.key, 0) + 1:
                return 429, "TooManyRequests", "Write this key less often."
            self.written[request.key] = time.monotonic()
        return super().refusal(request)


PROFILES = {"AWS S3": Aws, "Google Cloud Storage": Google, "Cloudflare R2": R2, "Ceph": Ceph}


def stores_of_the_guide():
    """Return the names in the guide's table of stores."""
    table = _GUIDE.read_text().partition("| Store |")[2].partition("\n\n")[0]
    return re.findall(r"^\| (.+?) \|", table, re.MULTILINE)


def _allows(action, key, prefix):
    policy = json.loads(_GUIDE.read_text().partition("```json")[2].partition("```")[0])
    resource = f"arn:aws:s3:::backups/{key}".removesuffix("/")
    return any(
        action in statement["Action"]
        and any(fnmatchcase(resource, each) for each in statement["Resource"])
        and any(
            fnmatchcase(prefix, each)
            for each in statement.get("Condition", {}).get("StringLike", {}).get("s3:prefix", ["*"])
        )
        for statement in policy["Statement"]
    )
