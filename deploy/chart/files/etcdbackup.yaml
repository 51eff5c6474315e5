# The API of an EtcdBackup. docs/reference/backups.md describes it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdbackups.etcd-operator.dev
  annotations:
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: etcd-operator.dev
  scope: Namespaced
  names:
    kind: EtcdBackup
    listKind: EtcdBackupList
    plural: etcdbackups
    singular: etcdbackup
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
        - {name: Restore Test, type: string, jsonPath: .status.restoreTest.result}
        - {name: Size, type: string, jsonPath: .status.size}
        - {name: Path, type: string, jsonPath: .status.path, description: Identifies the backup for a restore}
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
        - {name: Message, type: string, priority: 1, jsonPath: .status.message}
      schema:
        openAPIV3Schema:
          description: |-
            EtcdBackup is a backup of an EtcdCluster. If the store already has a backup with this name for the cluster,
            or for an earlier one with its name, no new one is taken. Deleting an EtcdBackup doesn't delete data.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: size(self.metadata.name) <= 128
              message: the name may have at most 128 characters, because it is part of other names
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: The requested backup.
              type: object
              required: [clusterName]
              x-kubernetes-validations:
                - rule: self == oldSelf
                  message: "a backup can't change: create another EtcdBackup"
              properties:
                clusterName:
                  description: The EtcdCluster in the same namespace. Its spec.backup has the destination.
                  type: string
                  minLength: 1
                  maxLength: 52
                restoreTest:
                  description: Whether the backup is tested by restoring it.
                  type: boolean
                  default: true
                ttl:
                  description: |-
                    How long the backup is kept. By default it is kept indefinitely. For scheduled backups, the
                    cluster's retention applies.
                  type: string
                  maxLength: 20
                  x-kubernetes-validations:
                    - rule: self.matches('^([0-9]{1,5}h)?([0-9]{1,4}m)?$') && self.matches('[1-9]')
                      message: use hours and minutes, such as 720h for 30 days
            status:
              description: The last state that the operator observed.
              type: object
              properties:
                phase:
                  description: Waiting, Saving, Testing, Complete or Failed.
                  type: string
                message: {type: string, description: "What the backup is waiting for, or what failed and what to do"}
                path: {type: string, description: "The path in the store, which identifies the backup for a restore"}
                storeName: {type: string, description: The EtcdBackupStore with the backup.}
                location: {type: string, description: "The bucket and the folder in it, such as s3://backups/eu"}
                clusterUID: {type: string, description: "The UID of the EtcdCluster, which distinguishes clusters with the same name."}
                clusterID: {type: string, description: "etcd's cluster ID, which a restore in place changes."}
                afterRollback: {type: string, description: "The rollback of the cluster that a user had accepted when the backup began, if any."}
                createdAt: {type: string, format: date-time, description: "When it was complete, by the store's clock"}
                duration: {type: string, description: "How long saving took, such as 12s"}
                size: {type: string, description: Size of the database.}
                storedSize: {type: string, description: "Size in the store, compressed and encrypted."}
                revision: {type: integer, format: int64, description: "etcd's revision in the backup."}
                etcdVersion: {type: string, description: The etcd version of the snapshot.}
                restoreTest:
                  description: The result of the restore test.
                  type: object
                  required: [result]
                  properties:
                    result: {type: string, description: "Passed, Failed, Untested or Off"}
                    message: {type: string, description: "Why the test failed or didn't run"}
                    time: {type: string, format: date-time, description: The time of the test.}
                    duration: {type: string, description: "How long the restore took, including the download"}
                    keys: {type: integer, format: int64, description: The number of keys in the restored data.}
                existingPath: {type: string, description: "The backup that has this name already, if no new one was taken for that reason."}
                comparison:
                  description: The members whose data was compared with that of the source, by ID. Absent with one voter.
                  type: object
                  properties:
                    agreeing: {type: array, items: {type: string}, description: Members with the same data.}
                    differing: {type: array, items: {type: string}, description: Members with other data.}
                storeCheck:
                  description: What the Job found in the store after this backup.
                  type: object
                  properties:
                    error: {type: string, description: Why the store wasn't checked.}
                    restoreProblem: {type: string, description: Why a restore without path wouldn't take this backup.}
                    earlierClusters:
                      description: Up to three other clusters with this name that have backups, each with its newest one.
                      type: array
                      items:
                        type: object
                        required: [uid, path]
                        properties:
                          uid: {type: string}
                          path: {type: string}
                          createdAt: {type: string, format: date-time}
                          revision: {type: integer, format: int64}
                          keys: {type: integer, format: int64, description: The number of keys in its last restore test.}
                    earlierClusterCount: {type: integer, format: int64, description: How many such clusters there are.}
                    lost: {type: array, items: {type: string}, description: "Backups that were deleted, changed or archived."}
                    outdatedTest: {type: string, description: Why the last restore test doesn't count any more.}
                    otherKeys: {type: integer, format: int64, description: How many backups have none of this one's recipients.}
                    pruneWarnings: {type: array, items: {type: string}, description: "What the retention left alone, and why."}
                    expiring: {type: integer, format: int64, description: How many backups the retention has marked for deletion.}
                    retention:
                      description: The retention that was applied.
                      type: object
                      additionalProperties: {type: integer, format: int32}
                conditions:
                  description: Complete and Restorable, for kubectl wait.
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
