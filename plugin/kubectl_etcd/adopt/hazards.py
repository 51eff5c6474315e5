"""What can go wrong during the adoption of one source, each with its remedy."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple
from urllib.parse import urlsplit

from etcd_operator.resources.names import Identity
from etcd_operator.resources.ownership import cluster_labels
from kubectl_etcd.adopt.manifest import COPIED, NEVER, qualified
from kubectl_etcd.adopt.source import client_port, requires_certificates
from kubectl_etcd.clusters import label, name_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from kubectl_etcd.adopt.manifest import Adoption
    from kubectl_etcd.kube import Json

NEIGHBORS = ("services", "poddisruptionbudgets", "networkpolicies")
"""The objects that are read in the source's namespace."""


class Hazard(NamedTuple):
    """With one that `blocks`, the adoption can't work or isn't safe until the user has followed the remedy."""

    name: str
    problem: str
    remedy: str
    blocks: bool = False


def hazards(adoption: Adoption, neighbors: Mapping[str, list[Json]]) -> list[Hazard]:
    """Return the hazards, those that block first."""
    checks = (_health(adoption), _settings(adoption), _controllers(adoption), _clients(adoption))
    found = [each for check in (*checks, _neighbors(adoption, neighbors)) for each in check]
    return sorted(found, key=lambda each: not each.blocks)


def _health(adoption: Adoption) -> Iterator[Hazard]:
    source, workload = adoption.source, adoption.workload
    odd = [
        each.get("name") or each["peerURLs"][0]
        for each in source.members
        if each.get("isLearner") or not each.get("name")
    ]
    if odd or len(workload.pods) != len(source.members):
        problem = f"etcd lists {len(source.members)} members, and {len(workload.pods)} Pods are running."
        problem += f" These members don't vote or have never started: {', '.join(odd)}." if odd else ""
        yield Hazard("Unhealthy", problem, "Start every member, or remove it with etcdctl member remove.", blocks=True)
    if source.errors:
        problem = f"etcd reports: {'; '.join(source.errors)}."
        yield Hazard("Alarm", problem, "Fix the cause, and run etcdctl alarm disarm.", blocks=True)
    if source.is_kubernetes:
        remedy = (
            "If it is the etcd of this Kubernetes cluster, the operator refuses it. A hosted control plane is fine."
        )
        yield Hazard("KubernetesData", "The source stores the objects of a Kubernetes API server.", remedy)
    hosts = {urlsplit(url).hostname or "" for each in source.members for url in each["peerURLs"]}
    if adoption.namespace != workload.namespace and (
        short := [each for each in hosts if qualified(each, workload.namespace) != each]
    ):
        problem = f"The peer address {min(short)} doesn't resolve in namespace {adoption.namespace}."
        remedy = "Adopt into the source's namespace, or give the members full names with etcdctl member update."
        yield Hazard("ShortPeerNames", problem, remedy, blocks=True)


def _settings(adoption: Adoption) -> Iterator[Hazard]:
    workload, settings = adoption.workload, adoption.settings
    unknown = [name for name in COPIED if name in {*workload.settings, *workload.secrets} - settings.keys()]
    if unknown or "config-file" in workload.settings:
        what = f"the value of {', '.join(unknown)}" if unknown else f"the file {workload.settings['config-file']}"
        remedy = "Compare the manifest's etcd, tls and auth with the first lines of a member's log, and correct them."
        yield Hazard("UnknownSettings", f"This command can't read {what}.", remedy, blocks=True)
    if not settings.get("auto-compaction-retention", "0").strip("0hms"):
        remedy = f"The manifest keeps history for {NEVER}. After the adoption, set etcd.autoCompaction.retention to 1h."
        yield Hazard("NoCompaction", "The source never compacts its history, and the operator always does.", remedy)
    if workload.is_on("enable-v2"):
        remedy = "Delete the v2 keys before you upgrade: etcd 3.6 doesn't start with them."
        yield Hazard("V2API", "The source serves the v2 API, which the new members don't.", remedy)
    if allowed := [name for name in settings if name.startswith("peer-cert-allowed-")]:
        problem = f"With --{allowed[0]}, the old members reject the new members' certificates."
        yield Hazard("PeerAllowList", problem, "Remove the flag from the source first.", blocks=True)
    if "listen-client-http-urls" in workload.settings:
        problem = "With --listen-client-http-urls, the client port has no metrics, which the operator has to read."
        yield Hazard("SeparateHTTP", problem, "Remove the flag from the source first.", blocks=True)
    if "peer-crl-file" in workload.settings:
        problem = "The new members have no revocation list, so they accept peer certificates that you have revoked."
        yield Hazard("PeerRevocations", problem, "Replace the peer CA first, or migrate with a snapshot.", blocks=True)
    if (jwt := adoption.jwt) is not None and jwt.get("sign-method", "")[:2] not in {"RS", "PS", "ES"}:
        problem = f"The operator doesn't support JWTs with the method {jwt.get('sign-method')}."
        yield Hazard("TokenMethod", problem, "Change the source to RS256, or migrate with a snapshot.", blocks=True)
    if adoption.source.has_auth and client_port(workload)[0] == "https" and not requires_certificates(workload):
        problem = "The source has users and TLS, but no client certificates, which the operator needs."
        yield Hazard("ServerOnlyTLS", problem, "Migrate with a snapshot.", blocks=True)


def _controllers(adoption: Adoption) -> Iterator[Hazard]:
    workload = adoption.workload
    if workload.kind == "etcdcluster":
        if not workload.body["spec"].get("paused"):
            remedy = f"Run kubectl etcd pause {name_of(workload.body)} -n {workload.namespace}."
            yield Hazard("NotPaused", "The operator would restart the members that you stop.", remedy, blocks=True)
        remedy = "Copy the EtcdUsers and their Secrets before you finish, or let applications switch to new ones."
        if "auth" in workload.body["spec"]:
            yield Hazard("EtcdUsers", "The new cluster deletes the etcd users of the old one's EtcdUsers.", remedy)
        return
    if "on-k8s" in workload.settings or "bitnami" in workload.container["image"]:
        problem = "On each helm upgrade, a Job of the Bitnami chart removes all members that the chart doesn't know."
        remedy = "Run helm upgrade with preUpgradeJob.enabled=false before you apply the manifest, and none afterwards."
        yield Hazard("PreUpgradeJob", problem, remedy)
    if workload.is_on("disaster-recovery") or workload.is_on("start-from-snapshot"):
        problem = "An old member that restarts may restore a snapshot, and form a second cluster."
        yield Hazard("DisasterRecovery", problem, "Disable disasterRecovery and startFromSnapshot.", blocks=True)
    if "preStop" in workload.container.get("lifecycle", {}):
        problem = "If the preStop hook removes the member, a restart leaves the old members without a majority."
        yield Hazard(
            "PreStopHook", problem, "Set removeMemberOnContainerTermination=false, or don't restart or drain the Pods."
        )
    about = workload.body["metadata"]
    if about.get("ownerReferences") or label(workload.body, "app.kubernetes.io/managed-by") or "argocd" in str(about):
        problem = f"Helm, GitOps or another controller manages {workload}, and may scale it up again."
        yield Hazard("Managed", problem, "Suspend it during the adoption. Afterwards, remove the source from it.")
    problem = "An old member that restarts on an empty volume can form an empty cluster with the same ID."
    yield Hazard("OldMembers", problem, "Keep the old claims, and don't scale the source up after you have finished.")


def _clients(adoption: Adoption) -> Iterator[Hazard]:
    address = f"{adoption.name}.{adoption.namespace}.svc:2379"
    problem = "Applications that use the old Service or the names of the old Pods lose etcd when you finish."
    yield Hazard("Clients", problem, f"While the cluster holds, point them to {address}.")
    if client_port(adoption.workload)[0] == "https":
        remedy = f"Give applications the Secret {adoption.name}-client, or set tls.clientCASecretName to the old CA."
        if _rejects_some_certificates(adoption):
            remedy = (
                f"Give applications the Secret {adoption.name}-client. Don't reuse the old CA: the new members would "
                "accept all its certificates, and take their names as users, which the source doesn't."
            )
        yield Hazard("ClientCA", "The new members have another CA.", remedy)
    elif adoption.source.has_auth:
        problem = "With tls.allowPlaintext, etcd's HTTP gateway lets anonymous clients grant leases and list members."
        yield Hazard("Gateway", problem, 'Without HTTP clients, set enable-grpc-gateway: "false" in etcd.extraArgs.')


def _rejects_some_certificates(adoption: Adoption) -> bool:
    workload = adoption.workload
    asks_for_passwords = adoption.source.has_auth and not workload.is_on("client-cert-auth")
    return asks_for_passwords or any(
        each.startswith(("client-crl", "client-cert-allowed")) for each in workload.settings
    )


def _neighbors(adoption: Adoption, neighbors: Mapping[str, list[Json]]) -> Iterator[Hazard]:
    theirs = adoption.workload.pods[0]["metadata"].get("labels", {})
    selecting = (each for each in neighbors["networkpolicies"] if _selects(each["spec"]["podSelector"], theirs))
    if policies := ", ".join(map(name_of, selecting)):
        problem = f"NetworkPolicy {policies} selects the old members, but not the new ones."
        remedy = (
            f"Let it admit Pods with etcd-operator.dev/cluster={adoption.name} to the peer port, and the operator "
            "to the client port. To protect the new members, set spec.networkPolicy and bootstrap.adopt.peers."
        )
        yield Hazard("NetworkPolicy", problem, remedy)
    if adoption.namespace != adoption.workload.namespace:
        return
    ours = cluster_labels(Identity(adoption.name, adoption.namespace, ""))
    for each in (*neighbors["services"], *neighbors["poddisruptionbudgets"]):
        selector = each["spec"].get("selector") or {}
        if name_of(each) == adoption.name:
            problem = f"The new cluster needs the name {adoption.name} for its Service and its disruption budget."
            yield Hazard("NameTaken", problem, "Choose another name with --name.", blocks=True)
        elif (labels := selector.get("matchLabels", selector)) and labels.items() <= ours.items():
            problem = f"The selector of {name_of(each)} also matches the new members, even before they can serve."
            yield Hazard("WideSelector", problem, "Add a label that only the old Pods have.", blocks=True)


def _selects(selector: Json, labels: Json) -> bool:
    """Expressions count as a match: a needless warning does no harm."""
    return bool(selector.get("matchLabels", {}).items() <= labels.items())
