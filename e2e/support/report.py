"""Collects what explains a failed scenario: the objects at that moment, and the operator's log."""

from collections.abc import Callable, Iterator, Sequence

from e2e.support.kube import Kube, KubeError
from e2e.support.operator import Operator

SECTIONS: tuple[tuple[str, tuple[str, ...]], ...] = (
    ("EtcdClusters", ("get", "etcdclusters.etcd-operator.dev", "-o", "yaml")),
    ("EtcdRestores", ("get", "etcdrestores.etcd-operator.dev", "-o", "yaml")),
    ("Pods and claims", ("get", "pods,persistentvolumeclaims,services,secrets", "-o", "wide")),
    ("Events", ("get", "events", "--sort-by=.lastTimestamp")),
)


def sections(kube: Kube, operator: Operator | None, namespaces: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield titles and texts about the operator and these namespaces. If a read fails, the text is its error.

    The Pods of all namespaces are listed too, because they affect scheduling and evictions.
    """
    yield "All namespaces and Pods", _text(lambda: kube.kubectl("get", "namespaces,pods", "-A", "-o", "wide"))
    for namespace in namespaces:
        for title, command in SECTIONS:
            yield f"{title} of {namespace}", _text(lambda: kube.kubectl(f"--namespace={namespace}", *command))  # noqa: B023 - called at once
    if operator is not None:
        yield "the operator's log", _text(operator.log)


def _text(read: Callable[[], str]) -> str:
    try:
        return read()
    except KubeError as error:
        return f"can't be read: {error}"
