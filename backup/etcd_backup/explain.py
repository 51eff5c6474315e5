"""Says why a store refused a request or didn't answer it, and what to do about that."""

from __future__ import annotations

import os
import re
from http import HTTPStatus
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from botocore.exceptions import ClientError, ConnectTimeoutError, EndpointConnectionError, SSLError

from etcd_backup.errors import StoreError

if TYPE_CHECKING:
    from etcd_backup.location import Location

_TRANSIENT = frozenset({408, 409, 425, 429, 500, 502, 503, 504})
# The store got another content than was sent, or waited too long for it: both come with HTTP 400.
_TRANSIENT_CODES = frozenset({"BadDigest", "IncompleteBody", "RequestTimeout", "XAmzContentSHA256Mismatch"})

_WRONG_KEY = (
    "it doesn't know the access key: check AWS_ACCESS_KEY_ID, AWS_SESSION_TOKEN if you use one, "
    "and whether --s3-endpoint is the store to which they belong"
)
# Remedies for S3's error codes. Other codes are reported as they are.
_REMEDIES = {
    "NoSuchBucket": "there is no such bucket: create it, or correct --store",
    "InvalidBucketName": "a bucket can't have this name: correct --store",
    "NoSuchKey": "it takes a part of --s3-endpoint for the bucket: use the address only, without the bucket",
    "InvalidAccessKeyId": _WRONG_KEY,
    "XAdminUserNotFound": _WRONG_KEY,  # versitygw
    "SignatureDoesNotMatch": "the secret key doesn't belong to the access key: check AWS_SECRET_ACCESS_KEY",
    "ExpiredToken": "the session token has expired: get new credentials",
    "InvalidToken": "the session token is not valid: check AWS_SESSION_TOKEN",
    "RequestTimeTooSkewed": "this machine's clock differs too much from the store's: set it right",
    "AuthorizationHeaderMalformed": "the bucket is in another region: correct --s3-region",
    "PermanentRedirect": "the bucket is in another region: correct --s3-region or --s3-endpoint",
    "AccessDenied": "the credentials don't allow this: see the permissions in docs/reference/etcd-backup.md",
}
# What OpenSSL says, in this order.
_TLS = {
    "has expired": "its certificate has expired, or this machine's clock is wrong",
    "not yet valid": "its certificate isn't valid yet: this machine's clock is probably wrong",
    "mismatch|doesn't match": "its certificate is for another name: correct --s3-endpoint",
    "CERTIFICATE_VERIFY_FAILED": "its certificate isn't trusted: name its CA with --s3-ca",
    "WRONG_VERSION_NUMBER|RECORD_LAYER_FAILURE": "it doesn't speak TLS: correct --s3-endpoint, perhaps to http://",
}


def code_of(error: ClientError) -> str:
    """S3's name of the error."""
    code: str = error.response.get("Error", {}).get("Code", "")
    return code


def status_of(error: ClientError) -> int:
    """The HTTP status."""
    status: int = error.response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0)
    return status


def may_pass(error: Exception) -> bool:
    """Whether the same request can succeed a moment later."""
    if isinstance(error, ClientError):
        return status_of(error) in _TRANSIENT or code_of(error) in _TRANSIENT_CODES
    return _tls_problem(error) is None and _missing_file(error) is None and not _has_invalid_header(error)


def refusal(location: Location, operation: str, error: ClientError) -> StoreError:
    """The error for a request that the store has refused."""
    code, status = code_of(error), status_of(error)
    text = f"{code} {error.response.get('Error', {}).get('Message', '')}".strip()
    if error.operation_name.startswith("AssumeRole"):
        return StoreError(
            f"{location}: the role {os.environ.get('AWS_ROLE_ARN')} was refused ({text}). Check AWS_ROLE_ARN, and that "
            "the role's trust policy allows the owner of the token in AWS_WEB_IDENTITY_TOKEN_FILE"
        )
    cause = _REMEDIES.get(code, text)
    if code.isdecimal():  # an answer without S3's XML
        cause = (
            _REMEDIES["AccessDenied"] if status == HTTPStatus.FORBIDDEN else f"{text}. Is --s3-endpoint an S3 store?"
        )
    return StoreError(f"{location} refused {_action(operation)} (HTTP {status}): {cause}")


def silence(location: Location, operation: str, error: Exception) -> StoreError:
    """The error for a request to which no complete answer came."""
    if (file := _missing_file(error)) is not None:
        return StoreError(f"{location}: the credentials' file {file} can't be read: check AWS_WEB_IDENTITY_TOKEN_FILE")
    if _has_invalid_header(error):  # its message quotes the credentials
        return StoreError(f"{location}: the credentials contain a line break: write them without one")
    if (problem := _tls_problem(error)) is not None:
        return StoreError(f"{_address(error)}: {problem}")
    address = _address(error)
    if isinstance(error, (EndpointConnectionError, ConnectTimeoutError)):
        return StoreError(f"{location}: {address} can't be reached: {_remedy_for(address, location)}, and the network")
    return StoreError(
        f"{location} gave no complete answer to {_action(operation)}: {str(error).rstrip('.')}. Try again; "
        "if it never answers, check --s3-endpoint"
    )


def _remedy_for(address: str, location: Location) -> str:
    """What to check if an address doesn't respond."""
    if address == os.environ.get("AWS_ENDPOINT_URL_STS", "").rstrip("/") != (location.endpoint_url or "").rstrip("/"):
        return "check AWS_ENDPOINT_URL_STS"
    if location.endpoint_url is None:
        return "name a store that isn't AWS with --s3-endpoint, or check --s3-region"
    if location.path_style is False:
        return "try --s3-path-style, or check --s3-endpoint"
    return "check --s3-endpoint"


def _action(operation: str) -> str:
    return operation.removesuffix("_v2").replace("_", " ")


def _address(error: Exception) -> str:
    url = urlsplit(getattr(error, "kwargs", {}).get("endpoint_url", ""))
    return f"{url.scheme}://{url.netloc}"


def _tls_problem(error: Exception) -> str | None:
    if not isinstance(error, SSLError):
        return None
    return next((remedy for pattern, remedy in _TLS.items() if re.search(pattern, str(error))), None)


def _has_invalid_header(error: Exception) -> bool:
    """Whether Python refused to send a header: only those with the credentials come from a user."""
    cause = getattr(error, "kwargs", {}).get("error")
    return type(cause) is ValueError and "header" in str(cause)


def _missing_file(error: Exception) -> str | None:
    """The file that botocore couldn't read; errors of the network name none."""
    return error.filename if isinstance(error, OSError) else None
