"""Builds the PersistentVolumeClaim of a member."""

from __future__ import annotations

from typing import TYPE_CHECKING

from etcd_operator.api import GROUP
from etcd_operator.api.cluster import WhenDeleted
from etcd_operator.resources.ownership import member_labels, metadata

if TYPE_CHECKING:
    from etcd_operator.api.cluster import Json, Storage
    from etcd_operator.resources.names import Identity

REQUESTED_STORAGE = f"{GROUP}/requested-storage"
"""The annotation with the size and StorageClass from the spec. A webhook may change the claim's own fields."""


def requested_storage(storage: Storage) -> str:
    """Return the value of the annotation."""
    return f"{storage.size} {storage.storage_class_name or ''}".rstrip()


def member_claim(identity: Identity, member: str, storage: Storage) -> Json:
    """Return the claim of a member.

    With `whenDeleted: Retain` it has no owner, so that it outlives the EtcdCluster even if that is deleted while the
    operator is down. Its labels have the name and UID of the cluster.
    """
    about = metadata(identity, member, member_labels(identity, member))
    about["annotations"] = {**about.get("annotations", {}), REQUESTED_STORAGE: requested_storage(storage)}
    if storage.when_deleted is WhenDeleted.RETAIN:
        del about["ownerReferences"]
    spec: Json = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": storage.size}}}
    if storage.storage_class_name is not None:
        spec["storageClassName"] = storage.storage_class_name
    return {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": about, "spec": spec}
