"""The typed view of an EtcdUser and of `spec.auth`. The CRDs validate them and set all defaults."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Self


class DefaultClient(StrEnum):
    """What the certificate in the cluster's client Secret may do while authentication is enabled."""

    ROOT = "Root"
    NONE = "None"


@dataclass(frozen=True, slots=True)
class Jwt:
    """How members sign the tokens of logins with a password, instead of issuing simple tokens."""

    sign_method: str
    ttl: str


@dataclass(frozen=True, slots=True)
class AuthSettings:
    """`spec.auth` of an EtcdCluster. With `jwt`, it names the Secret with the key."""

    enabled: bool
    default_client: DefaultClient = DefaultClient.ROOT
    token_key_secret_name: str | None = None
    jwt: Jwt | None = None

    @classmethod
    def parse(cls, spec: dict[str, Any]) -> Self:
        """Parse `spec.auth` as the API server returns it."""
        key = spec.get("tokenKeySecretName")
        jwt = None if key is None else Jwt(spec["tokenSignMethod"], spec["tokenTTL"])
        return cls(spec["enabled"], DefaultClient(spec["defaultClient"]), key, jwt)


class Method(StrEnum):
    """How an application logs in."""

    CERTIFICATE = "Certificate"
    PASSWORD = "Password"  # noqa: S105 - a word of the API


@dataclass(frozen=True, slots=True)
class Access:
    """Access to all keys that begin with `prefix`."""

    prefix: str
    write: bool


@dataclass(frozen=True, slots=True)
class UserSpec:
    """The spec of an EtcdUser. With `root`, it has neither `permissions` nor `read_all_keys`."""

    cluster_name: str
    method: Method = Method.CERTIFICATE
    permissions: tuple[Access, ...] = ()
    root: bool = False
    read_all_keys: bool = False
    password_secret_name: str | None = None

    @classmethod
    def parse(cls, spec: dict[str, Any]) -> Self:
        """Parse `spec` as the API server returns it."""
        access = (Access(each["prefix"], each["access"] == "ReadWrite") for each in spec.get("permissions", ()))
        return cls(
            cluster_name=spec["clusterName"],
            method=Method(spec["method"]),
            permissions=tuple(access),
            root=spec.get("root", False),
            read_all_keys=spec.get("readAllKeys", False),
            password_secret_name=spec.get("passwordSecretName"),
        )


class UserReason(StrEnum):
    """The reasons of an EtcdUser's condition `Ready`. docs/reference/etcduser.md explains them."""

    READY = "Ready"
    PENDING = "Pending"
    CLUSTER_NOT_FOUND = "ClusterNotFound"
    NOT_CONFIGURED = "AuthNotConfigured"
    DISABLED = "AuthDisabled"
    NAME_CONFLICT = "NameConflict"
    PASSWORD_UNUSABLE = "PasswordUnusable"  # noqa: S105 - a word of the API
