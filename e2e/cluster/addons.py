"""Installs what a new Kubernetes lacks: DNS and volumes."""

from pathlib import Path
from string import Template
from typing import Literal

from e2e.cluster import cache, images, kubectl, loading, nodes
from e2e.cluster.settings import Settings
from e2e.cluster.waiting import until

MANIFESTS = Path(__file__).parent / "manifests"
DNS_CONFIG = "/spec/template/spec/volumes/0/configMap/name"
Dns = Literal["plain", "caching"]
Volumes = Literal["folders", "local-path"]


def install(settings: Settings) -> None:
    """Install DNS and the default StorageClass, unless the same versions are installed already."""
    installed = settings.state / "installed"
    wanted = _digest()
    if installed.exists() and installed.read_text() == wanted:
        return
    loading.import_missing(settings, images.for_addons())
    _label_control_plane(settings)
    _apply(
        settings, "coredns.yaml", coredns=images.coredns().ref, dns=_dns_in_use(settings), dns_address=str(settings.dns)
    )
    _apply(settings, "folders.yaml")
    _apply(settings, "nodes.yaml")
    installed.write_text(wanted)


def wait_ready(settings: Settings, *, seconds: float) -> None:
    """Wait up to `seconds` until DNS answers on every node."""
    _wait_for_rollout(settings, "kube-system", "coredns", seconds)
    # Before kube-proxy knows the Service, a query gets no answer.
    lookup = ["timeout", "1", "busybox", "nslookup", "kubernetes.default.svc.cluster.local", str(settings.dns)]

    def dns_answers() -> bool:
        return all(nodes.succeeds_on(node, lookup) for node in settings.nodes)

    until(dns_answers, "DNS answers on all nodes", seconds=seconds, every=0.5)


def set_dns(settings: Settings, setting: Dns) -> None:
    """Switch DNS to `setting`, and return when only the new server answers."""
    patch = f'[{{"op": "replace", "path": "{DNS_CONFIG}", "value": "coredns-{setting}"}}]'
    _kubectl(settings, "-nkube-system", "patch", "deployment", "coredns", "--type=json", f"--patch={patch}")
    _wait_for_rollout(settings, "kube-system", "coredns", 60)

    def one_is_left() -> bool:
        return len(_kubectl(settings, "-nkube-system", "get", "pods", "-lk8s-app=kube-dns", "-oname").split()) == 1

    until(one_is_left, "the old DNS server is gone", seconds=60, every=1)


def set_volumes(settings: Settings, storage_class: Volumes) -> None:
    """Make `storage_class` the default. local-path is built and installed on its first use."""
    if storage_class == "local-path":
        loading.import_missing(settings, [images.local_path()])
        _apply(settings, "local-path.yaml", local_path=images.local_path().ref, busybox=images.busybox().ref)
        _wait_for_rollout(settings, "local-path-storage", "local-path-provisioner", 120)
    is_default = "storageclass.kubernetes.io/is-default-class"
    _kubectl(settings, "annotate", "storageclass", "--all", f"{is_default}-")
    _kubectl(settings, "annotate", "storageclass", storage_class, f"{is_default}=true")


def _digest() -> str:
    return cache.digest(*(image.archive.parent.name for image in images.for_addons()), files=MANIFESTS.iterdir())


def _label_control_plane(settings: Settings) -> None:
    name = settings.control_plane.name
    until(lambda: name in _kubectl(settings, "get", "nodes", "-oname"), f"{name} is registered", seconds=60, every=0.5)
    _kubectl(settings, "label", "--overwrite", "node", name, "node-role.kubernetes.io/control-plane=")


def _apply(settings: Settings, manifest: str, **values: str) -> None:
    # `safe_substitute` leaves the shell variables in the manifests' scripts unchanged.
    filled = Template((MANIFESTS / manifest).read_text()).safe_substitute(values)
    kubectl.run(settings.kubeconfig, "apply", "--filename=-", timeout=60, stdin=filled)


def _dns_in_use(settings: Settings) -> str:
    path = "{.spec.template.spec.volumes[0].configMap.name}"
    used = _kubectl(settings, "-nkube-system", "get", "deploy", "coredns", "--ignore-not-found", f"-ojsonpath={path}")
    return used.removeprefix("coredns-") or "plain"


def _wait_for_rollout(settings: Settings, namespace: str, deployment: str, seconds: float) -> None:
    status = (f"-n{namespace}", "rollout", "status", f"deployment/{deployment}", f"--timeout={seconds:.0f}s")
    kubectl.run(settings.kubeconfig, *status, timeout=seconds + 10)


def _kubectl(settings: Settings, *arguments: str) -> str:
    return kubectl.run(settings.kubeconfig, *arguments, timeout=60)
