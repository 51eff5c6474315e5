"""When one of the operator's containers exits, the status has the cause and what to change."""

import pytest

from etcd_operator.observe.container_problem import container_problem
from etcd_operator.observe.containers import container_error


def exited(name, message="", *, reason="Error", code=1):
    return {"name": name, "state": {"terminated": {"exitCode": code, "reason": reason, "message": message}}}


@pytest.mark.parametrize(
    ("container", "cause", "way"),
    [
        (exited("etcd", "some line", reason="OOMKilled", code=137), "OOMKilled", "resources.limits.memory"),
        (exited("etcd", "panic: write wal: no space left on device"), "no space left", "storage.size"),
        (exited("etcd", "flag provided but not defined: -x\nUsage:\n  etcd"), "not defined: -x", "etcd.extraArgs"),
        (exited("start-check", '{"verdict": "", "message": "Permission denied"}'), "denied", "pod.securityContext"),
        (exited("start-check", "python3: No module named etcd_operator"), "No module", "the operator's image"),
        (exited("etcd-version", "exec etcd: exec format error"), "exec format error", "spec.image"),
        (exited("etcd", "listen tcp :2381: bind: address already in use"), "in use", "injected containers"),
        (exited("etcd", code=137), "it was killed", "kubectl describe pod"),
        (exited("etcd", "something new"), "something new", "kubectl logs --previous -c etcd"),
    ],
)
def test_a_container_of_a_member(container, cause, way):
    said, _, remedy = container_problem(container).message.partition("; ")
    assert cause in said
    assert way in remedy


def test_the_fields_of_the_cluster_are_no_remedy_for_an_injected_container():
    assert (
        container_problem(exited("proxy", reason="OOMKilled", code=137)).message == "proxy exited with 137: OOMKilled"
    )


@pytest.mark.parametrize(
    ("container", "cause", "way"),
    [
        (exited("check", "some line", reason="OOMKilled", code=137), "check: OOMKilled", "backup.resources"),
        (exited("restore", "Error: write db: no space left on device"), "no space left", "storageClassName"),
        (exited("restore", "Error: unknown flag: --x\nUsage:\n  etcdutl"), "unknown flag: --x", "spec.image"),
        (exited("save", code=3), "save exited with 3", "kubectl logs -c save"),
    ],
)
def test_a_container_of_a_backup_or_a_restore(container, cause, way):
    said, _, remedy = container_error(container).partition("; ")
    assert cause in said
    assert way in remedy
