"""What the operator reads of the Pods that find and restore a backup, and of the store."""

from __future__ import annotations

import asyncio
import gzip
import json
from datetime import timedelta
from typing import TYPE_CHECKING, Any

import pytest

from etcd_backup.commands.progress import reported_on
from etcd_backup.errors import InputError
from etcd_operator.agent_api.errors import ErrorCode
from etcd_operator.api.backup import StoreSpec
from etcd_operator.kube.errors import Refused
from etcd_operator.observation import Cause, RestorePod, Unknown
from etcd_operator.observe import parse
from etcd_operator.observe import restore as restores
from etcd_operator.observe.restore import download_progress, parse_restore_pod, read_store
from etcd_operator.resources.kinds import Kind
from tests.builders import IDENTITY, MEMBERS, NOW, a_meta, cluster_json, object_json
from tests.spec import restore_settings
from tests.unit.fakes import FakeKube

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json

ENDED = NOW - timedelta(seconds=5)


def over(code: int = 0, message: str = "") -> Json:
    """Return the state of a container that has ended."""
    return {"terminated": {"exitCode": code, "message": message, "finishedAt": ENDED.isoformat(), "reason": "Error"}}


def observed(phase: str = "Running", **states: Json) -> RestorePod:
    """Return the Pod with containers in these states."""
    statuses = [{"name": name, "image": "example.com/x:1", "state": state} for name, state in states.items()]
    status = {"phase": phase, "podIP": "10.244.1.7", "containerStatuses": statuses}
    return parse_restore_pod(object_json(Kind.POD, a_meta(MEMBERS[0]), spec={}, status=status))


def test_a_pod_has_succeeded_when_its_last_container_has() -> None:
    pod = observed(fetch=over(message='{"revision": 7}'), restore=over(), publish=over(), proxy={"running": {}})
    assert (pod.succeeded, pod.ended, pod.reports.snapshot.revision) == (True, ENDED, 7)


def test_a_pod_that_downloads_says_where_to_ask_for_its_progress() -> None:
    pod = observed(fetch={"running": {}})
    assert (pod.ip, pod.ended) == ("10.244.1.7", None)


def test_the_error_of_the_agent_names_fields_instead_of_options() -> None:
    error = {"error": InputError("it is encrypted", "name the key with --identity", ErrorCode.WRONG_IDENTITY).to_json()}
    pod = observed(fetch=over(2, json.dumps(error)))
    assert (pod.succeeded, pod.ended, pod.error_reason) == (False, ENDED, "InvalidInput")
    assert pod.error == "it is encrypted: name a Secret with its private key in identitySecretName"


def test_the_container_that_failed_is_known() -> None:
    assert observed(phase="Failed", fetch=over(), restore=over(1)).failed_container == "restore"
    assert observed(phase="Failed", fetch=over(), restore=over()).failed_container is None


def test_a_pod_that_was_evicted_has_failed() -> None:
    pod = observed(phase="Failed", fetch={"waiting": {"reason": "PodInitializing"}})
    assert (pod.succeeded, pod.ended is not None, pod.error) == (False, True, "Failed")


@pytest.mark.parametrize(
    ("reason", "cause"),
    [
        ("ImagePullBackOff", Cause.IMAGE),
        ("CreateContainerConfigError", Cause.CONTAINER_CONFIG),
        ("PodInitializing", None),
    ],
)
def test_the_reason_why_a_pod_does_not_start_is_known(reason: str, cause: Cause | None) -> None:
    problem = observed(phase="Pending", find={"waiting": {"reason": reason, "message": "words"}}).problem
    assert (problem and problem.cause) == cause


async def store_of(kube: FakeKube, **changes: Any) -> StoreSpec | Unknown | None:
    """Return the store that a cluster with these settings needs."""
    return await read_store(kube, parse.cluster(cluster_json(**changes)))


async def test_the_store_is_read_only_for_a_cluster_that_may_be_restored() -> None:
    kube = FakeKube()
    body = {"metadata": {"name": "prod", "namespace": IDENTITY.namespace}, "spec": {"s3": {"bucket": "backups"}}}
    kube.put(Kind.STORE, body)
    wanted = {"bootstrap": {"restore": restore_settings()}}
    assert await store_of(kube) is None
    found = await store_of(kube, **wanted)
    assert isinstance(found, StoreSpec)
    assert found.bucket == "backups"
    assert await store_of(kube, **wanted, status={"membership": {"voters": [MEMBERS[0]]}}) is None


@pytest.mark.parametrize(
    ("faults", "words"),
    [
        ({}, "there is no EtcdBackupStore prod in this namespace. Create it, or correct storeName"),
        ({("get", "EtcdBackupStore", None): Refused("forbidden", code=403)}, "EtcdBackupStore prod: forbidden"),
    ],
)
async def test_a_store_that_is_missing_or_may_not_be_read_is_unknown(faults: Any, words: str) -> None:
    assert await store_of(FakeKube(faults=faults), bootstrap={"restore": restore_settings()}) == Unknown(words)


async def test_the_progress_of_a_download_is_read_in_steps_of_ten_percent(
    monkeypatch: pytest.MonkeyPatch, unused_tcp_port: int
) -> None:
    monkeypatch.setattr("etcd_operator.observe.agent.PROGRESS_PORT", unused_tcp_port)
    monkeypatch.setattr(restores, "_PROGRESS_WITHIN", 30)
    assert await download_progress("127.0.0.1") is None
    shown: list[tuple[int, int]] = []
    with reported_on(unused_tcp_port, lambda done, total: shown.append((done, total))) as progress:
        assert await download_progress("127.0.0.1") is None
        progress(47, 100)
        assert await download_progress("127.0.0.1") == 40
    assert shown == [(47, 100)]


PROGRESS = b'{"done": 5, "total": 10}'


def http(body, *headers, status="200 OK"):
    """Return an answer of a server."""
    return "\r\n".join([f"HTTP/1.1 {status}", f"Content-Length: {len(body)}", *headers, "", ""]).encode() + body


@pytest.mark.parametrize(
    ("answer", "percent"),
    [
        (http(PROGRESS), 50),
        (http(PROGRESS + b" " * 2000), None),
        (http(gzip.compress(PROGRESS), "Content-Encoding: gzip"), None),
        (http(b"", "Location: /other", status="302 Found"), None),
        (http(PROGRESS, status="500 Error"), None),
        (http(PROGRESS)[:-3], None),
        (http(b"[" * 1000), None),
        (http(b"\xff"), None),
        (http(b'{"done": 11, "total": 10}'), None),
        (http(b'{"done": -1, "total": 10}'), None),
        (http(b'{"done": 1e999, "total": 1}'), None),
        (http(b'{"done": "x", "total": true}'), None),
    ],
    ids=range(12),
)
async def test_only_a_short_plain_answer_counts_as_progress(answer, percent, monkeypatch):
    async def serve(reader, writer):
        request = await reader.readuntil(b"\r\n\r\n")
        writer.write(http(PROGRESS) if b"/other" in request else answer)
        writer.close()

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        monkeypatch.setattr("etcd_operator.observe.agent.PROGRESS_PORT", server.sockets[0].getsockname()[1])
        monkeypatch.setattr(restores, "_PROGRESS_WITHIN", 30)
        assert await download_progress("127.0.0.1") == percent
