"""The kinds of objects that the operator reads or writes."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum

from etcd_operator.api import API_VERSION


@dataclass(frozen=True, slots=True)
class Resource:
    """The API path and names of a kind."""

    api_version: str
    kind: str
    plural: str


class Kind(Enum):
    """The kinds. Events are written with events.k8s.io, but read with the core API, which can select them by UID."""

    CLUSTER = Resource(API_VERSION, "EtcdCluster", "etcdclusters")
    BACKUP = Resource(API_VERSION, "EtcdBackup", "etcdbackups")
    RESTORE = Resource(API_VERSION, "EtcdRestore", "etcdrestores")
    REVERT = Resource(API_VERSION, "EtcdRevert", "etcdreverts")
    STORE = Resource(API_VERSION, "EtcdBackupStore", "etcdbackupstores")
    USER = Resource(API_VERSION, "EtcdUser", "etcdusers")
    JOB = Resource("batch/v1", "Job", "jobs")
    POD = Resource("v1", "Pod", "pods")
    CLAIM = Resource("v1", "PersistentVolumeClaim", "persistentvolumeclaims")
    VOLUME = Resource("v1", "PersistentVolume", "persistentvolumes")
    SERVICE = Resource("v1", "Service", "services")
    ENDPOINT_SLICE = Resource("discovery.k8s.io/v1", "EndpointSlice", "endpointslices")
    SECRET = Resource("v1", "Secret", "secrets")
    BUDGET = Resource("policy/v1", "PodDisruptionBudget", "poddisruptionbudgets")
    POLICY = Resource("networking.k8s.io/v1", "NetworkPolicy", "networkpolicies")
    NODE = Resource("v1", "Node", "nodes")
    STORAGE_CLASS = Resource("storage.k8s.io/v1", "StorageClass", "storageclasses")
    LEASE = Resource("coordination.k8s.io/v1", "Lease", "leases")
    EVENT = Resource("events.k8s.io/v1", "Event", "events")
    CORE_EVENT = Resource("v1", "Event", "events")
