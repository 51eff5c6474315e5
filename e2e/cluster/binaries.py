"""Builds programs on demand, for tests that run etcd, an API server or another one as a process."""

from pathlib import Path

from e2e.cluster import builds, images

_KUBERNETES = builds.KUBERNETES.links
_ETCD = ("etcd", "etcdctl", "etcdutl")
_OTHERS = {
    "helm": builds.HELM,
    "coredns": builds.COREDNS,
    "local-path-provisioner": builds.LOCAL_PATH,
    "versitygw": builds.VERSITYGW,
}


def ensure(program: str, *, version: str | None = None) -> Path:
    """Return the path of an executable `program`. Build it first if the cache doesn't have it.

    `program` is kube-apiserver, kube-controller-manager, kube-scheduler, kube-proxy, kubelet, kubectl, etcd, etcdctl,
    etcdutl, helm, coredns, local-path-provisioner or versitygw. `version` is only for the three of etcd: a minor
    version (`3.6`, the default) or a release (`3.6.16`). Run the file by the returned path, because Kubernetes'
    programs depend on their file name.

    Raises ValueError for an unknown program or version, and LocalClusterError if a build fails.
    """
    if program in _ETCD:
        return images.etcd_programs(version or "3.6") / program
    if version is not None:
        raise ValueError(f"{program} has one version only; leave `version` out")
    if program in _KUBERNETES:
        return builds.KUBERNETES.build() / program
    if program in _OTHERS:
        return _OTHERS[program].build() / program
    raise ValueError(f"no program {program!r} here: use one of {', '.join([*_KUBERNETES, *_ETCD, *_OTHERS])}")
