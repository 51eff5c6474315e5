"""Selects the Secrets with which a restored cluster accepts the certificates and passwords of the original."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api.adoption import ADOPT_FOR
from etcd_operator.observe import parse
from etcd_operator.record.users import read_auth
from etcd_operator.resources.ca_secret import read_ca
from etcd_operator.resources.names import Identity
from etcd_operator.resources.ownership import CLUSTER, PASSWORD_FOR, REVOKED_USERS, TAKE_OVER, TRUE, USER
from etcd_operator.resources.secret import TOKEN_KEY
from etcd_operator.resources.users import PASSWORD, secret_of
from kubectl_etcd.cluster.clusters import label, name_of
from kubectl_etcd.errors import PluginError
from kubectl_etcd.terminal import warn

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from kubectl_etcd.commands.move.side import Side
    from kubectl_etcd.kube.client import Json

_TLS_TYPE = "kubernetes.io/tls"


def secrets(side: Side, cluster: Json, users: list[Json]) -> list[Json]:
    """Return copies without a namespace or an owner. Each comes after the Secrets that it is derived from."""
    identity, own = Identity(side.name, side.namespace, ""), {name_of(each): each for each in side.labelled("secrets")}
    offer, spec = {CLUSTER: side.name, TAKE_OVER: TRUE}, cluster["spec"]
    found = [*_certificates(side, spec), *_passwords(side, users)]
    if name := spec.get("auth", {}).get("tokenKeySecretName"):
        # The user's Secret may have changed since the operator copied the key.
        if not (key := own.get(identity.operator_secret, {}).get("data", {}).get(TOKEN_KEY)):
            raise PluginError(f"Secret {identity.operator_secret} lacks the key with which the members sign tokens")
        found.append(_secret(name, {TOKEN_KEY: key}, {ADOPT_FOR: side.name}))
    for user in users:
        secret = own.get(name := secret_of(name_of(user))) or side.find("secrets", name)
        if secret and parse.meta(secret).owner == user["metadata"]["uid"]:  # the operator creates no user for any other
            found.append(_secret(name, secret.get("data", {}), offer | {USER: name_of(user)}))
        else:
            warn(f"EtcdUser {name_of(user)} has no Secret of its own, so it would get new credentials")
    if spec["tls"]["client"] in {"Mutual", "Server"}:
        ca = _secret(identity.client_ca_secret, _ca(side, own.get(identity.client_ca_secret)), offer)
        if revoked := read_auth(cluster.get("status", {})).revoked:
            ca["metadata"]["annotations"] = {REVOKED_USERS: " ".join(revoked)}
        found.append(ca)
    return found


def offered(found: Iterable[Json]) -> list[str]:
    """Return the value of `bootstrap.takeOver` for these Secrets."""
    return [name_of(each) for each in found if label(each, TAKE_OVER)]


def _ca(side: Side, secret: Json | None) -> Json:
    advice = f"For details, run: {side.typed('etcd', 'certificates', side.name)}"
    if secret is None:
        raise PluginError(f"the Secret of the client CA is missing. {advice}")
    try:
        read_ca(parse.secret(secret).data)
    except ValueError as error:
        raise PluginError(f"Secret {name_of(secret)} is unusable: {error}. {advice}") from None
    return dict(secret["data"])


def _certificates(side: Side, spec: Json) -> Iterator[Json]:
    for name in filter(None, map(spec["tls"].get, ("clientCASecretName", "serverSecretName"))):
        if (secret := side.find("secrets", name)) and secret.get("type") == _TLS_TYPE:
            yield _secret(name, secret["data"], {}) | {"type": _TLS_TYPE}
        else:
            warn(f"spec.tls names Secret {name}, which is missing or doesn't have the type {_TLS_TYPE}")


def _passwords(side: Side, users: list[Json]) -> Iterator[Json]:
    """Like the operator, take only the password, and only from a Secret that offers it."""
    for user in users:
        if name := user["spec"].get("passwordSecretName"):
            secret = side.find("secrets", name)
            if secret and label(secret, PASSWORD_FOR) == name_of(user) and PASSWORD in secret.get("data", {}):
                yield _secret(name, {PASSWORD: secret["data"][PASSWORD]}, {PASSWORD_FOR: name_of(user)})
            else:
                warn(f"Secret {name} doesn't offer a password to EtcdUser {name_of(user)}, so it is left out")


def _secret(name: str, data: Json, labels: Json) -> Json:
    about = {"name": name, **({"labels": labels} if labels else {})}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": about, "type": "Opaque", "data": data}
