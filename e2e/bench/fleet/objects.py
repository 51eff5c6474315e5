"""Stores a fleet's objects directly in the API server's etcd, which keeps their UIDs and statuses."""

import asyncio
import base64
import itertools
import json
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from typing import Any

from e2e.support.apiserver import ApiServer, Json
from etcd_operator.api import API_VERSION, GROUP
from etcd_operator.api.times import timestamp
from etcd_operator.etcd.client import Endpoint
from etcd_operator.etcd.grpc_client import GrpcEtcdClient
from etcd_operator.resources.kinds import Kind
from etcd_operator.resources.secret import MINIMUM_REVISION, MINIMUM_REVISION_AT, SERVER_KEY

IMAGES = 50
"""The most images that a kubelet reports for its node."""

_SIMULATED_NODES = 5
_FOLDERS = {Kind.SERVICE: "services/specs", Kind.NODE: "minions"}

Entry = tuple[str, Json]
"""A key of etcd, and its object."""


def store(server: ApiServer, entries: Iterable[Entry]) -> None:
    """Write the entries, a hundred at a time."""

    async def put_all(rest: Iterator[Entry]) -> None:
        client, at = GrpcEtcdClient(), Endpoint("etcd", f"127.0.0.1:{server.etcd_port}", None)
        try:
            while some := [(key.encode(), json.dumps(body).encode()) for key, body in itertools.islice(rest, 100)]:
                await asyncio.gather(*(client.put(at, key, value, within=120) for key, value in some))
        finally:
            await client.close()

    asyncio.run(put_all(iter(entries)))


def of_cluster(line: str, number: int, *, ip: str, nodes: int) -> Iterator[Entry]:
    """Yield the namespace and the objects in a line of tests/simulation/fleet.py. All members have the address `ip`."""
    for old in range(_SIMULATED_NODES):
        line = line.replace(f'"node-{old}"', f'"worker-{(3 * number + old) % nodes}"')
    cluster, now = json.loads(line), timestamp(datetime.now(UTC))
    about = {"name": cluster["namespace"], "uid": cluster["namespace"]}
    yield f"/registry/namespaces/{about['name']}", {"apiVersion": "v1", "kind": "Namespace", "metadata": about}
    for name, body in cluster["objects"]:
        if Kind[name] is Kind.POD:
            body["status"] |= {"podIP": ip, "podIPs": [{"ip": ip}]}
        if Kind[name] is Kind.SECRET and SERVER_KEY in body["data"]:  # the hourly write isn't due
            raised = {MINIMUM_REVISION: "2", MINIMUM_REVISION_AT: now}
            body["data"] |= {key: base64.b64encode(text.encode()).decode() for key, text in raised.items()}
        yield _entry(Kind[name], body)


def node(number: int) -> Entry:
    """Return a ready node in one of three zones."""
    name, since = f"worker-{number}", "2026-01-01T00:00:00Z"
    labels = {"kubernetes.io/hostname": name, "topology.kubernetes.io/zone": f"zone-{number % 3}"}
    images = (f"registry.example.com/team/application-{each}" for each in range(IMAGES))
    status = {
        "conditions": [{"type": "Ready", "status": "True", "lastTransitionTime": since}],
        "images": [{"names": [f"{image}:1", f"{image}@sha256:{0:064}"], "sizeBytes": 2**27} for image in images],
    }
    return _entry(Kind.NODE, {"metadata": {"name": name, "uid": name, "labels": labels}, "status": status})


def foreign_pod(number: int, namespace: str) -> Entry:
    """Return a Pod that has nothing to do with the operator."""
    about = {"name": f"web-{number}", "namespace": namespace, "uid": f"web-{number}", "labels": {"app": "web"}}
    return _entry(Kind.POD, {"metadata": about, "spec": {"containers": [{"name": "web", "image": "web:1"}]}})


def _entry(kind: Kind, body: Json) -> Entry:
    resource = kind.value
    about = {name: value for name, value in body["metadata"].items() if name != "resourceVersion"}
    manager = {"manager": "benchmark", "operation": "Update", "apiVersion": resource.api_version}
    about["managedFields"] = [manager | {"fieldsType": "FieldsV1", "fieldsV1": _fields(body)}]
    folder = (
        f"{GROUP}/{resource.plural}" if resource.api_version == API_VERSION else _FOLDERS.get(kind, resource.plural)
    )
    key = "/".join(part for part in ("/registry", folder, about.get("namespace"), about["name"]) if part)
    return key, {**body, "apiVersion": resource.api_version, "kind": resource.kind, "metadata": about}


def _fields(value: Any) -> Json:
    """Return the `managedFields` of a value. The API server adds them to each object, which doubles its size."""
    if isinstance(value, dict):
        return {".": {}, **{f"f:{name}": _fields(each) for name, each in value.items()}}
    if isinstance(value, list):
        keyed = ((key, each) for each in value if isinstance(each, dict) for key in ("name", "type") if key in each)
        return {"k:" + json.dumps({key: each[key]}, separators=(",", ":")): _fields(each) for key, each in keyed}
    return {}
