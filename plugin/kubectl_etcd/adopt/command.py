"""The four things that `adopt` can do. Only the first one runs without a flag, and it changes nothing."""

from __future__ import annotations

import base64
import shlex
from functools import partial
from http import HTTPStatus
from typing import TYPE_CHECKING, NamedTuple

from etcd_operator.api.adoption import ADOPT_FOR, CONSENT_KEY
from etcd_operator.resources.names import SUFFIX_ALPHABET, SUFFIX_LENGTH
from etcd_operator.resources.ownership import CLUSTER
from kubectl_etcd import restore
from kubectl_etcd.adopt import secrets as copies
from kubectl_etcd.adopt import source as sources
from kubectl_etcd.adopt import workload as workloads
from kubectl_etcd.adopt.hazards import NEIGHBORS, hazards
from kubectl_etcd.adopt.manifest import Adoption, manifest
from kubectl_etcd.clusters import name_of, namespace_of
from kubectl_etcd.errors import ApiError, ForbiddenError, NotFoundError, PluginError
from kubectl_etcd.kube import attempt
from kubectl_etcd.terminal import BAD, BOLD, WARN, Styled, document, say

if TYPE_CHECKING:
    from kubectl_etcd.kube import Json, Kube


class Inspected(NamedTuple):
    """A source that has answered. `words` repeat the user's command, without a flag for an action."""

    kube: Kube
    adoption: Adoption
    client: sources.Client
    credentials: dict[str, bytes]
    words: tuple[str, ...]


def inspect(
    kube: Kube, reference: str, *, name: str | None, namespace: str | None, credentials: str | None
) -> Inspected:
    """Read the source. Raises PluginError."""
    workload = workloads.read(kube, reference)
    found = sources.credentials(kube, workload, credentials)
    client, old = sources.Client(kube, workload, found), name_of(workload.body)
    is_moved = namespace not in {None, workload.namespace}
    name = name or (old if is_moved else old.removesuffix("-etcd") if old.endswith("-etcd") else f"{old}-managed")
    adoption = Adoption(workload, sources.ask(client), name, namespace or workload.namespace, frozenset(found))
    flags = {"--to-namespace": namespace, "--credentials": credentials}
    words = ("kubectl", "etcd", "adopt", str(workload), "-n", workload.namespace, *kube.kubectl.flags, f"--name={name}")
    return Inspected(
        kube, adoption, client, found, (*words, *(f"{flag}={value}" for flag, value in flags.items() if value))
    )


def print_manifest(inspected: Inspected) -> bool:
    """Print the manifest, and to standard error the hazards and next steps. Return whether nothing blocks."""
    kube, adoption = inspected.kube, inspected.adoption
    found = hazards(adoption, {each: kube.list(each, adoption.workload.namespace) for each in NEIGHBORS})
    document(manifest(adoption), "yaml")
    source = adoption.source
    say(
        f"{adoption.workload} runs etcd {source.version} as cluster {source.cluster_id}. Nothing was changed.", err=True
    )
    for each in found:
        say(err=True)
        say(
            Styled(each.name + " (fix this first)" * each.blocks, BAD if each.blocks else WARN),
            f": {each.problem}",
            err=True,
        )
        say(f"  {each.remedy}", err=True)
    needs_secrets = adoption.credentials or adoption.jwt is not None or adoption.peer_tls == "Mutual"
    ca = ("--peer-ca=SECRET",) if adoption.peer_tls == "Mutual" and adoption.workload.kind != "etcdcluster" else ()
    steps = (
        *([shlex.join((*inspected.words, "--create-secrets", *ca))] if needs_secrets else []),
        "kubectl apply -f FILE",
        shlex.join((*inspected.words, "--consent")),
    )
    say(err=True)
    say("Save the manifest to a file and review it. Then run:", err=True)
    for step in steps:
        say("  $ ", Styled(step, BOLD), err=True)
    return not any(each.blocks for each in found)


def create_secrets(inspected: Inspected, peer_ca: str | None) -> None:
    """Create the Secrets that the manifest names. One that exists stays as it is."""
    kube = inspected.kube
    found = copies.secrets(kube, inspected.adoption, inspected.credentials, peer_ca)
    for body in found:
        result = attempt(partial(kube.create, "secrets", body))
        if isinstance(result, ApiError) and result.code != HTTPStatus.CONFLICT:
            raise result
        say(f"secret/{name_of(body)} {'exists, and is unchanged' if isinstance(result, ApiError) else 'created'}")
    if not found:
        say("This source needs no Secrets.")


def consent(inspected: Inspected) -> None:
    """Write the key with which the source agrees to be adopted by this EtcdCluster."""
    adoption = inspected.adoption
    if (cluster := _cluster(inspected)) is None:
        raise PluginError(
            f'there is no EtcdCluster "{adoption.name}" in namespace {adoption.namespace}. Apply the manifest first'
        )
    wanted = cluster["spec"].get("bootstrap", {}).get("adopt", {}).get("clusterID")
    if wanted != adoption.source.cluster_id:
        raise PluginError(
            f"the source is cluster {adoption.source.cluster_id}, but {adoption.name} adopts {wanted or 'none'}"
        )
    _require_no_other_adoption(inspected, cluster["metadata"]["uid"])
    inspected.client.run("put", CONSENT_KEY, cluster["metadata"]["uid"])
    say(f"The members of {adoption.name} may now join {adoption.workload}. To follow them, run:")
    say("  $ ", Styled(f"kubectl etcd status {adoption.name} -n {adoption.namespace} --watch", BOLD))


def clean_up(inspected: Inspected, *, yes: bool) -> None:
    """Remove the members of a deleted EtcdCluster from the source, and the consent."""
    kube, adoption = inspected.kube, inspected.adoption
    if _cluster(inspected) is not None:
        raise PluginError(
            f"EtcdCluster {adoption.name} exists. Set bootstrap.adopt.stage to Cancel, and delete it afterwards"
        )
    if pods := kube.list("pods", adoption.namespace, labels=f"{CLUSTER}={adoption.name}"):
        raise PluginError(f"Pod {name_of(pods[0])} still exists. Wait until Kubernetes has deleted it")
    _require_no_other_adoption(inspected, "")
    left = [each for each in adoption.source.members if _is_ours(adoption, each["peerURLs"][0])]
    for each in left:
        say(f"Remove member {each['ID']:x} at {each['peerURLs'][0]} from {adoption.workload}", err=True)
    if left and not yes:
        restore.confirm(adoption.name)
    for each in left:
        inspected.client.run("member", "remove", f"{each['ID']:x}")
    inspected.client.run("del", CONSENT_KEY)
    say(f"{adoption.workload} has no members of {adoption.name}, and no consent key.")
    copied = f"kubectl delete secrets -n {adoption.namespace} -l {ADOPT_FOR}={adoption.name}"
    say("To delete the copies of its credentials, run ", Styled(copied, BOLD))


def _require_no_other_adoption(inspected: Inspected, own: str) -> None:
    """Raise PluginError if the source has given its consent to another EtcdCluster that still exists."""
    kube, adoption = inspected.kube, inspected.adoption
    stored = inspected.client.run("get", CONSENT_KEY).get("kvs", ())
    if not (others := {base64.b64decode(each.get("value", "")).decode(errors="replace") for each in stored} - {own}):
        return
    try:
        found = kube.list("etcdclusters", None)
    except ForbiddenError:
        found = kube.list("etcdclusters", adoption.namespace)
    for each in found:
        if each["metadata"]["uid"] in others:
            raise PluginError(
                f"EtcdCluster {name_of(each)} in namespace {namespace_of(each)} has the source's consent, so nothing "
                "was changed. Cancel that adoption, and delete that EtcdCluster first"
            )


def _cluster(inspected: Inspected) -> Json | None:
    found = attempt(lambda: inspected.kube.get("etcdclusters", inspected.adoption.namespace, inspected.adoption.name))
    if isinstance(found, ApiError) and not isinstance(found, NotFoundError):
        raise found
    return None if isinstance(found, ApiError) else found


def _is_ours(adoption: Adoption, url: str) -> bool:
    suffix = url.partition(f"://{adoption.name}-")[2].removesuffix(f".{adoption.namespace}.svc:2380")
    return len(suffix) == SUFFIX_LENGTH and set(suffix) <= set(SUFFIX_ALPHABET)
