# The API of an EtcdRestore. docs/reference/etcdrestore.md describes it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdrestores.etcd-operator.dev
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: etcd-operator.dev
  scope: Namespaced
  names:
    kind: EtcdRestore
    listKind: EtcdRestoreList
    plural: etcdrestores
    singular: etcdrestore
    categories: [etcd-operator]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      selectableFields:
        - jsonPath: .spec.clusterName
      additionalPrinterColumns:
        - {name: Cluster, type: string, jsonPath: .spec.clusterName}
        - {name: Phase, type: string, jsonPath: .status.phase}
        - {name: Progress, type: string, jsonPath: .status.progress}
        - {name: Lost, type: string, jsonPath: .status.lost, description: The writes that the restored cluster lacks}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: .status.message}
      schema:
        openAPIV3Schema:
          description: |-
            EtcdRestore replaces the data of an EtcdCluster, from a backup or from volumes. Its name, Service and client
            Secret stay, and the old volumes are kept. Deleting the EtcdRestore cancels it, until the data is replaced.
          type: object
          required: [spec]
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: The cluster to replace, and the source. Only paused, stopFirst and stoppedNodes can change.
              type: object
              required: [clusterName, clusterID]
              x-kubernetes-validations:
                - rule: has(self.backup) != has(self.volumes)
                  message: "set exactly one source: backup or volumes"
                - rule: >-
                    self.clusterName == oldSelf.clusterName && self.clusterID == oldSelf.clusterID &&
                    self.acceptCorrupt == oldSelf.acceptCorrupt && has(self.backup) == has(oldSelf.backup) &&
                    (has(self.backup) ? self.backup == oldSelf.backup : has(self.volumes) && self.volumes == oldSelf.volumes) &&
                    has(self.storageClassName) == has(oldSelf.storageClassName) &&
                    (!has(self.storageClassName) || self.storageClassName == oldSelf.storageClassName)
                  message: "only paused, stopFirst and stoppedNodes can change: delete this EtcdRestore, and apply another"
              properties:
                clusterName:
                  description: The EtcdCluster in the same namespace.
                  type: string
                  minLength: 1
                  maxLength: 52
                  x-kubernetes-validations:
                    - rule: self.matches('^[a-z0-9.-]+$')
                      message: use the name of an EtcdCluster in this namespace, in lower case and without the namespace
                clusterID:
                  description: |-
                    The cluster to replace: status.clusterID of the EtcdCluster. The restored cluster has another ID, so
                    applying this again does nothing.
                  type: string
                  maxLength: 64
                  x-kubernetes-validations: &clusterID
                    - rule: self.matches('^[0-9a-f]{1,16}$')
                      message: >-
                        use etcd's cluster ID in lower case hexadecimal digits, as in status.clusterID of the
                        EtcdCluster, such as "3a57933972cb5131"
                backup:
                  description: A backup as the source. It is downloaded and checked while the cluster keeps serving.
                  type: object
                  required: [storeName, path]
                  properties:
                    storeName:
                      description: The EtcdBackupStore, in the same namespace.
                      type: string
                      minLength: 1
                      maxLength: 253
                    path:
                      description: |-
                        Exactly one backup: status.path of an EtcdBackup, or a snapshot file of etcdctl or k3s. There is no
                        default, because the newest backup often contains the mistake.
                      type: string
                      maxLength: 1024
                      x-kubernetes-validations:
                        - rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._:+=@,-]*(/[A-Za-z0-9_][A-Za-z0-9._:+=@,-]*)*$')
                          message: >-
                            use the status.path of an EtcdBackup: a path without the bucket's name, the prefix and a
                            "/" at either end
                    skipHashCheck:
                      description: |-
                        Whether to restore a file that doesn't end with etcd's hash, such as a copy of member/snap/db. It may
                        lack the newest writes, and changed values can't be detected. A hash that is there is always checked.
                      type: boolean
                    identitySecretName:
                      description: The Secret with the private key of an encrypted backup in identity.txt.
                      type: string
                      minLength: 1
                      maxLength: 253
                volumes:
                  description: |-
                    Members' volumes as the source: the cluster's own after it has lost its quorum, those of a deleted
                    EtcdCluster of this name, or those of a replaced cluster to undo a restore. They aren't changed.
                  type: object
                  required: [clusterID]
                  properties:
                    clusterID:
                      description: The cluster whose volumes are used, as in the claims' label etcd-operator.dev/cluster-id.
                      type: string
                      maxLength: 64
                      x-kubernetes-validations: *clusterID
                    claimName:
                      description: |-
                        The claim to use, even if another one or a backup has newer data. By default, the operator compares
                        the logs.
                      type: string
                      minLength: 1
                      maxLength: 253
                acceptCorrupt:
                  description: Whether to restore data for which etcd has raised the alarm CORRUPT.
                  type: boolean
                  default: false
                storageClassName:
                  description: |-
                    The StorageClass of a temporary volume for the download or the copy. By default, the node's disk is used.
                  type: string
                  minLength: 1
                  maxLength: 253
                paused:
                  description: |-
                    If true, the data is prepared and the status says what would be lost, but no member stops. It has no
                    effect once the members are stopping.
                  type: boolean
                  default: false
                stopFirst:
                  description: Whether the members stop before the data is prepared, if there is no room beside them.
                  type: boolean
                  default: false
                stoppedNodes:
                  description: |-
                    Nodes that you have switched off. The operator can't stop members on nodes that it can't reach. If a
                    listed node still runs, clients may write to two clusters.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: set
                  items: {type: string, minLength: 1, maxLength: 253}
            status:
              description: The last state that the operator observed.
              type: object
              properties:
                phase:
                  description: Pending, Preparing, Stopping, Restoring, Starting, Cancelling, Complete or Rejected.
                  type: string
                progress: {type: string, description: "What happens now, in a few words."}
                message: {type: string, description: "What happens now, or what is wrong and what to do."}
                lost: {type: string, description: The writes that the restored cluster lacks.}
                source:
                  description: The backup or the claim that is used.
                  type: object
                  properties:
                    path: {type: string}
                    claimName: {type: string}
                    time: {type: string, format: date-time, description: "When the backup was taken, or the log was last written."}
                revision: {type: integer, format: int64, description: The newest revision in the source.}
                lastKnownRevision: {type: integer, format: int64, description: The highest revision seen of the old cluster.}
                newRevision: {type: integer, format: int64, description: The revision with which the restored cluster begins.}
                authentication: {type: string, description: "Enabled or Disabled, in the restored data."}
                clusterID: {type: string, description: "The ID of the restored cluster. Once it is set, nothing cancels the restore."}
                completedAt: {type: string, format: date-time}
                conditions:
                  description: Complete and Blocked, for kubectl wait.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ["True", "False", "Unknown"]}
                      reason: {type: string}
                      message: {type: string}
                      observedGeneration: {type: integer, format: int64}
                      lastTransitionTime: {type: string, format: date-time}
