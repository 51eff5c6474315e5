"""The format of a CA's Secret. The stage of a rotation is stored with its keys, so that they change together.

`tls.crt` and `tls.key` always have the CA of the server certificates. The other one of a rotation has the prefix
`next-` or `previous-`. A generated CA that has never changed has only these two and `ca.crt`.
"""

from __future__ import annotations

import hashlib
import json
from datetime import datetime
from typing import TYPE_CHECKING

from etcd_operator import pki
from etcd_operator.api.certificates import RotationStage
from etcd_operator.api.times import timestamp
from etcd_operator.observation.certificates import Authority, Credential, KeySet, Rotation
from etcd_operator.resources.secret import CA_BUNDLE, CERTIFICATE, KEY

if TYPE_CHECKING:
    from collections.abc import Mapping

STATE = "state"
"""JSON with the stage, and a checksum of the other keys: applying an old copy replaces only some of them."""

GENERATION = "generation"
"""The number of changes. It isn't in the checksum, so that a user can raise it to accept an old copy."""

_NEXT, _PREVIOUS = "next-", "previous-"
_PARTS = (".crt", ".key", "-root.crt", "-source")
_CHECKED = (
    CA_BUNDLE,
    *(f"{prefix}{name}{part}" for prefix in ("", _NEXT, _PREVIOUS) for name in ("tls", "server") for part in _PARTS),
)

ALL_KEYS = (*_CHECKED, STATE, GENERATION)


def ca_data(ca: Authority) -> dict[str, bytes]:
    """Return the data of the CA's Secret."""
    state: dict[str, object] = {"trust": ca.trust, "request": ca.request, "gateway": ca.gateway}
    sets = {"": ca.keys}
    if ca.rotation is not None:
        state |= {"stage": str(ca.rotation.stage), "since": timestamp(ca.rotation.since)}
        sets = dict(zip(_prefixes(ca.rotation.stage), (ca.keys, ca.rotation.old), strict=True))
    data = {CA_BUNDLE: ca.bundle}
    for prefix, keys in sets.items():
        data |= _credential_data(f"{prefix}tls", keys.ca) | _credential_data(f"{prefix}server", keys.server)
    if ca.generation:
        data[GENERATION] = str(ca.generation).encode()
    if data.keys() != {CERTIFICATE, KEY, CA_BUNDLE} or ca.request:
        data[STATE] = json.dumps(state | {"checksum": _checksum(data, state)}).encode()
    return data


def read_ca(data: Mapping[str, bytes]) -> Authority:
    """Return the content of a CA's Secret, which may have expired. Raises ValueError with a clause for messages."""
    generation, bundle = data.get(GENERATION, b"0").strip(), data.get(CA_BUNDLE, b"")
    if not generation.isdigit() or int(generation) >= 2**31:
        raise ValueError(f"its {GENERATION} isn't a number")
    if STATE not in data:
        if stray := sorted(data.keys() & set(_CHECKED) - {CERTIFICATE, KEY, CA_BUNDLE}):
            raise ValueError(f"it has {', '.join(stray)}, but no {STATE}")
        return _with_bundle(Authority(_keys(data, ""), bundle, generation=int(generation)))
    try:
        state = dict(json.loads(data[STATE]))
    except (ValueError, TypeError) as error:
        raise ValueError(f"its {STATE} can't be read") from error
    if state.pop("checksum", None) != _checksum(data, state):
        raise ValueError("its keys weren't written together: it was edited, or an old copy was merged into it")
    new, rotation = "", None
    if "stage" in state:
        stage = RotationStage(state["stage"])  # type: ignore[call-arg]  # mypy takes the lookup for a definition
        new, old = _prefixes(stage)
        rotation = Rotation(_keys(data, old), stage, datetime.fromisoformat(state["since"]))
    keys = _keys(data, new)
    return Authority(keys, bundle, rotation, int(generation), state["trust"], state["request"], state["gateway"])


def bundle_for(ca: Authority, key: str) -> bytes:
    """Return the bundle under this key of a Secret: `ca.crt` is for clients, and the others are for members."""
    return ca.clients_bundle if key == CA_BUNDLE else ca.bundle


def _prefixes(stage: RotationStage) -> tuple[str, str]:
    """Return the prefixes of the new and the old keys."""
    return (_NEXT, "") if stage.number < RotationStage.SWITCHING.number else ("", _PREVIOUS)


def _checksum(data: Mapping[str, bytes], state: Mapping[str, object]) -> str:
    parts = (json.dumps(state, sort_keys=True).encode(), *(data.get(key, b"") for key in _CHECKED))
    return hashlib.sha256(b"\0".join(parts)).hexdigest()


def _credential_data(name: str, found: Credential | None) -> dict[str, bytes]:
    if found is None:
        return {}
    values = (found.pair.certificate, found.pair.key, found.root, found.source.encode())
    return {name + part: value for part, value in zip(_PARTS, values, strict=True) if value}


def _credential(data: Mapping[str, bytes], name: str) -> Credential:
    certificate, key, root, source = (data.get(name + part, b"") for part in _PARTS)
    return Credential(pki.KeyPair(certificate, key), root, source.decode())


def _keys(data: Mapping[str, bytes], prefix: str) -> KeySet:
    ca, server = _credential(data, f"{prefix}tls"), _credential(data, f"{prefix}server")
    if (defect := pki.ca_defect(ca.pair)) is not None:
        raise ValueError(defect)
    if not pki.certificates(ca.pair.certificate):
        raise ValueError(f"its {prefix}{CERTIFICATE} cannot be read")
    return KeySet(ca, server if server.pair.certificate else None)


def _with_bundle(ca: Authority) -> Authority:
    if ca.keys.ca.certificate not in pki.certificates(ca.bundle):
        raise ValueError(f"its {CA_BUNDLE} lacks its {CERTIFICATE}" if ca.bundle else f"it has no {CA_BUNDLE}")
    return ca
