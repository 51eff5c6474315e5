"""Labels and owner references of a cluster's objects. They have the UID, because names are reused."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api import API_VERSION, GROUP

if TYPE_CHECKING:
    from datetime import datetime

    from etcd_operator.api.cluster import Json
    from etcd_operator.observation import Meta, Secret
    from etcd_operator.resources.names import Identity

KIND = "EtcdCluster"

CLUSTER = f"{GROUP}/cluster"
CLUSTER_UID = f"{GROUP}/cluster-uid"
MEMBER = f"{GROUP}/member"

CLUSTER_ID = f"{GROUP}/cluster-id"
"""The label of a claim that has data of a cluster to which clients could write: etcd's cluster ID in hexadecimal."""

SIZING = f"{GROUP}/sizing"
"""The annotation of such a claim with what the automatic quota depends on. It outlasts a lost status."""

KEPT_CA = f"{GROUP}/kept-ca"
"""The label of the Secret with a copy of the client CA. The claims own it, not the EtcdCluster."""

USER = f"{GROUP}/user"
"""The label of an EtcdUser's Secret, with its name. The EtcdUser owns the Secret, which may outlive the cluster."""

PASSWORD_FOR = f"{GROUP}/password-for"
"""The label with which a user's Secret offers its password to the EtcdUser with this name."""

TAKE_OVER = f"{GROUP}/take-over"
"""The label with which a copy of a client CA or of an EtcdUser's Secret offers itself to the cluster in CLUSTER."""

ROTATE = f"{GROUP}/rotate"
"""The annotation with which a user asks for new credentials for an EtcdUser. Each new value starts a rotation."""

SERVICE_ANNOTATIONS = f"{GROUP}/service-annotations"
"""The annotation of a client Service to which `spec.service` was applied, with the keys of its annotations."""

SERVICE_LABELS = f"{GROUP}/service-labels"
"""The annotation of the client Service with the keys of the labels from `spec.service`, if there are any."""

SERVICE_CLASS = f"{GROUP}/service-class"
"""The annotation of the client Service whose loadBalancerClass is from `spec.service`, and not from a webhook."""

CREATED_FOR = f"{GROUP}/created-for"
"""The annotation of a claim with the name of the EtcdRestore during which it was created."""

MARKED = f"{GROUP}/marked"
"""The annotation of a replaced cluster's claim on whose volume etcd can't start."""

COPIED = f"{GROUP}/copied"
"""The annotation of a claim that `kubectl etcd recover` has found to be possibly an old copy."""

UNREAD = f"{GROUP}/unread"
"""The annotation of a claim that a recovery has passed over without reading it, so that it may have newer data."""

DEFRAGMENT = f"{GROUP}/defragment"
"""The annotation with which a user asks for a defragmentation. Each new value starts one."""

REPLACE = f"{GROUP}/replace"
"""The annotation with which a user names a member to replace."""

ACCEPT_ROLLBACK = f"{GROUP}/accept-rollback"
"""The annotation with which a user accepts a rollback. Its value is when that was detected, so it accepts no other."""

SEAL = f"{GROUP}/seal"
"""The annotation of a claim with the last seal of its cluster."""

UNDO_SEAL = f"{GROUP}/undo-seal"
"""The annotation with which a user ends a seal. Its value is the seal's ID, so it ends no other."""

ADOPTED_FROM = f"{GROUP}/adopted-from"
"""The annotation of an EtcdCluster with the workload that it adopts, as NAMESPACE/KIND/NAME, for the plugin."""

MOVED_TO = f"{GROUP}/moved-to"
"""The annotation of an EtcdCluster with the destination of its seal, for the plugin."""

MOVED_FROM = f"{GROUP}/moved-from"
"""The annotation of an EtcdCluster with the seals through which its data has come, for the plugin."""

REVOKED_USERS = f"{GROUP}/revoked-users"
"""The annotation of an exported client CA with `status.auth.revoked` of its cluster, separated by spaces."""

TRIAL_OF = f"{GROUP}/trial-of"
"""The label of the EtcdCluster with which the plugin tries a move: the name of the cluster that moves."""

GIVEN_BACK = f"{GROUP}/given-back"
"""The annotation of a claim whose member has left an adoption's source, which has continued without it."""

RECOVERING = f"{GROUP}/recovering"
"""The annotation of an EtcdCluster while `kubectl etcd recover` runs: its earlier UID, and whether it was paused."""

HELD = f"{GROUP}/held"
"""The scheduling gate and annotation of a Pod whose member must not start, because it may have the newest data.

Its claim gets the annotation when a user accepts the rollback.
"""

DATA_STATE = f"{GROUP}/data-state"
"""The annotation of a claim whose data is known or suspected to be wrong (data_state.py)."""

DATA_REVISION = f"{GROUP}/data-revision"
"""The annotation of such a claim with the revision at which outdated data was found."""

SERVING = f"{GROUP}/serving"
"""Marks the Pods of voters that serve clients. The operator adds it to running Pods; no builder sets it.

A Pod gets it once the cluster has bootstrapped and the member can't bootstrap any more. The client Service and the
disruption budget select it. So clients never reach a member that might still start again on an empty volume.
"""

TRUE = "true"

INSTANCE = "app.kubernetes.io/instance"
"""Argo CD's default tracking label. No object of a cluster may have it (docs/adr/0012-tracking-labels.md).

Argo CD deletes objects that have an Application's name in this label, no owner reference, and no manifest in Git.
"""

TRACKING_KEYS = frozenset(
    {
        INSTANCE,
        "applyset.kubernetes.io/part-of",
        "argocd.argoproj.io/tracking-id",
        "kapp.k14s.io/app",
        "kubectl.kubernetes.io/last-applied-configuration",
        "objectset.rio.cattle.io/hash",
    }
)
"""Labels and annotations by which deployment tools find objects to delete. All but Argo CD ignore owner references."""

TRAFFIC_STOPPED_AT = f"{GROUP}/traffic-stopped-at"
"""The annotation on the Pod of a voter that is about to stop: when the Service stopped selecting it, in epoch seconds.
"""


def cluster_labels(identity: Identity) -> dict[str, str]:
    """Return the labels of all objects of a cluster."""
    return {
        "app.kubernetes.io/name": "etcd",
        "app.kubernetes.io/managed-by": "etcd-operator",
        CLUSTER: identity.name,
        CLUSTER_UID: identity.uid,
    }


def member_labels(identity: Identity, member: str) -> dict[str, str]:
    """Return the labels of all objects of a member."""
    return {**cluster_labels(identity), MEMBER: member}


def user_labels(identity: Identity, user: str) -> dict[str, str]:
    """Return the labels of an EtcdUser's Secret. They lack the UID, because it also serves a recreated cluster."""
    return {key: value for key, value in cluster_labels(identity).items() if key != CLUSTER_UID} | {USER: user}


def is_replaced(cluster_uid: str) -> bool:
    """Return whether this label value is `UID.clusterID`, which marks a claim of a cluster that a restore replaced."""
    return "." in cluster_uid


def serving_label() -> dict[str, str]:
    """Return the label for Pods that serve clients."""
    return {SERVING: TRUE}


def traffic_stop(at: datetime) -> Json:
    """Return the patch that removes the Pod of a voter from the client Service before the voter stops."""
    return {"labels": {SERVING: None}, "annotations": {TRAFFIC_STOPPED_AT: f"{at.timestamp():.3f}"}}


def starts_traffic(patch: Json) -> bool:
    """Return whether this patch of a Pod adds it to the client Service."""
    return patch.get("metadata", {}).get("labels", {}).get(SERVING) is not None


def stops_traffic(patch: Json) -> bool:
    """Return whether this patch of a Pod removes it from the client Service."""
    return patch.get("metadata", {}).get("labels", {}).get(SERVING, TRUE) is None


def serving_selector(identity: Identity) -> dict[str, str]:
    """Return the selector of Pods that serve clients."""
    return {CLUSTER_UID: identity.uid, **serving_label()}


def owner_reference(identity: Identity) -> Json:
    """Return the owner reference, with which Kubernetes deletes an object together with its EtcdCluster."""
    return {
        "apiVersion": API_VERSION,
        "kind": KIND,
        "name": identity.name,
        "uid": identity.uid,
        "controller": True,
        "blockOwnerDeletion": True,
    }


def user_reference(user: Meta) -> Json:
    """Return the owner reference of an EtcdUser's Secret."""
    return {"apiVersion": API_VERSION, "kind": "EtcdUser", "name": user.name, "uid": user.uid, "controller": True}


def is_offered(secret: Secret) -> bool:
    """Return whether the operator may take the Secret over."""
    return secret.meta.labels.get(TAKE_OVER) == TRUE and not secret.owners and not secret.meta.deleting


def metadata(identity: Identity, name: str, labels: dict[str, str]) -> Json:
    """Return the metadata of an object that is deleted with its EtcdCluster."""
    return {
        "name": name,
        "namespace": identity.namespace,
        "labels": labels,
        "ownerReferences": [owner_reference(identity)],
    }
