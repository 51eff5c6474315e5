# The API of an EtcdCluster: every field, its default, and every rule that can be judged from the object alone.
# etcd_operator/api/cluster.py is the typed view of it, docs/reference/etcdcluster.md its description for people.
# Needs Kubernetes 1.30 or later (CEL rules with fieldPath, quantities and ratcheting).
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: etcdclusters.etcd-operator.dev
  annotations:
    # Uninstalling the operator must never delete clusters: a deleted definition takes every EtcdCluster with it.
    helm.sh/resource-policy: keep
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  group: etcd-operator.dev
  scope: Namespaced
  names:
    kind: EtcdCluster
    listKind: EtcdClusterList
    plural: etcdclusters
    singular: etcdcluster
    shortNames: [etcd]
    categories: [etcd-operator]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.selector
      additionalPrinterColumns:
        - {name: Ready, type: string, jsonPath: .status.ready, description: "Voters that serve clients, out of spec.replicas"}
        - {name: Version, type: string, jsonPath: .status.version, description: The lowest version of all members}
        - {name: Leader, type: string, jsonPath: .status.leader, description: The current leader}
        - {name: Phase, type: string, jsonPath: .status.phase, description: The state of the cluster}
        - {name: Plan, type: string, jsonPath: .status.plan.action, description: What the operator is doing}
        - name: Tested Backup
          type: date
          jsonPath: .status.backup.lastTested.time
          description: Age of the newest backup that passed a restore test
        - {name: Age, type: date, jsonPath: .metadata.creationTimestamp}
      schema:
        openAPIV3Schema:
          description: |-
            EtcdCluster is an etcd cluster with its members, their volumes, certificates and Services.
            Only spec.replicas and spec.version are required.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: >-
                a cluster's name becomes the name of Services: use lower case letters, digits and dashes only,
                beginning with a letter and ending with a letter or digit, such as orders-1
            - rule: size(self.metadata.name) <= 52
              message: >-
                a cluster's name may have at most 52 characters, because the names of members include it: use a
                shorter one
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.largestVolume) || !isQuantity(string(self.spec.storage.size)) ||
                !isQuantity(string(oldSelf.spec.storage.size)) ||
                quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.spec.storage.size))) >= 0 ||
                quantity(string(self.spec.storage.size)).compareTo(quantity(oldSelf.status.largestVolume)) >= 0
              fieldPath: .spec.storage.size
              message: >-
                volumes can't shrink: use the previous size or a larger one (status.largestVolume has the size of the
                largest one)
            - rule: >-
                !has(oldSelf.status) || has(oldSelf.status.largestVolume) || !has(oldSelf.status.storage) ||
                !isQuantity(string(self.spec.storage.size)) || !isQuantity(string(oldSelf.spec.storage.size)) ||
                quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.spec.storage.size))) >= 0 ||
                quantity(string(self.spec.storage.size)).compareTo(quantity(oldSelf.status.storage)) >= 0
              fieldPath: .spec.storage.size
              message: >-
                volumes can't shrink: use the previous size or a larger one (status.storage has the size of the
                largest one)
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.clusterID) ||
                has(self.status) && (has(self.status.clusterID) ? self.status.clusterID == oldSelf.status.clusterID :
                has(self.status.inPlace) && has(self.status.inPlace.clusterID) &&
                self.status.inPlace.clusterID == oldSelf.status.clusterID)
              fieldPath: .status
              message: "status.clusterID can't change once it is set: use the previous value"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: The desired state.
              type: object
              required: [replicas, version]
              # Rules about several fields are here instead of at their object. There, they would see the object's default {}
              # before the defaults of its fields are set.
              x-kubernetes-validations:
                - rule: >-
                    (self.tls.client == 'Off' ? 'Disabled' : self.tls.client) ==
                    (oldSelf.tls.client == 'Off' ? 'Disabled' : oldSelf.tls.client) &&
                    (self.tls.peer == 'Mutual') == (oldSelf.tls.peer == 'Mutual')
                  fieldPath: .tls
                  message: "spec.tls can't be changed: use the previous values of client and peer"
                - rule: >-
                    self.tls.client in ['Mutual', 'Server'] ||
                    !(has(self.tls.clientCASecretName) || has(self.tls.serverSecretName) || has(self.tls.extraNames))
                  fieldPath: .tls
                  message: >-
                    without client TLS there are no server certificates: remove clientCASecretName, serverSecretName and
                    extraNames
                - rule: "!has(self.tls.serverSecretName) || !has(self.tls.extraNames)"
                  fieldPath: .tls.extraNames
                  message: members serve the certificate of serverSecretName, so add the names there, and remove extraNames
                - rule: "!has(self.auth) || self.tls.client == 'Mutual'"
                  fieldPath: .auth
                  message: >-
                    the operator logs in with a client certificate, so auth needs tls.client: Mutual. Clients with a
                    password work in that mode, too: use an EtcdUser with method: Password
                - rule: >-
                    !has(self.auth) || !self.auth.enabled || self.allowUnsafeVersion ||
                    !self.version.matches('^3\\.(5\\.([12]?[0-9]|3[0-2])|6\\.([0-9]|1[0-3])|7\\.0)$')
                  fieldPath: .auth.enabled
                  message: >-
                    with this version of etcd, clients can get around their permissions: use 3.5.37, 3.6.18, 3.7.5 or a
                    newer release, or set allowUnsafeVersion: true
                - rule: "!has(self.service) || self.service.type == 'ClusterIP' || self.tls.client == 'Mutual'"
                  fieldPath: .service.type
                  message: >-
                    without client certificates, everyone who reaches the address could read and write: use type:
                    ClusterIP, or a cluster with tls.client: Mutual
                - rule: >-
                    !has(self.service) || !has(self.service.loadBalancerSourceRanges) ||
                    size(self.service.loadBalancerSourceRanges) == 0 || self.service.type == 'LoadBalancer'
                  fieldPath: .service.loadBalancerSourceRanges
                  message: "only a load balancer has source ranges: set type: LoadBalancer, or remove them"
                - rule: >-
                    !isQuantity(string(self.storage.size)) || !isQuantity(string(self.etcd.quota)) ||
                    quantity(string(self.storage.size)).isGreaterThan(quantity(string(self.etcd.quota)))
                  fieldPath: .storage.size
                  message: >-
                    the volume must be larger than etcd's quota (spec.etcd.quota), because it also stores logs and
                    snapshots: use at least twice the quota, a smaller quota, or etcd.quota: auto
                - rule: >-
                    !isQuantity(string(self.storage.size)) || string(self.etcd.quota) != 'auto' ||
                    !quantity(string(self.storage.size)).isLessThan(quantity('32Mi'))
                  fieldPath: .storage.size
                  message: >-
                    this is less than etcd needs for its log and the smallest database: use 1Gi or more
                - rule: >-
                    !has(self.resources.limits) || !has(self.resources.limits.memory) ||
                    !isQuantity(string(self.resources.limits.memory)) || !isQuantity(string(self.resources.requests.memory)) ||
                    !quantity(string(self.resources.limits.memory)).isLessThan(quantity(string(self.resources.requests.memory)))
                  fieldPath: .resources.limits.memory
                  message: >-
                    the limit is below resources.requests.memory (512Mi by default): use a higher limit or a lower
                    request
                - rule: >-
                    (has(self.etcd.electionTimeoutMs) ? self.etcd.electionTimeoutMs :
                    has(self.etcd.electionMs) ? self.etcd.electionMs : 1000) >=
                    5 * (has(self.etcd.heartbeatIntervalMs) ? self.etcd.heartbeatIntervalMs :
                    has(self.etcd.heartbeatMs) ? self.etcd.heartbeatMs : 100)
                  fieldPath: .etcd.electionTimeoutMs
                  message: >-
                    etcd doesn't start if the election timeout (default 1000) is less than five heartbeat intervals
                    (default 100): use at least five times etcd.heartbeatIntervalMs, preferably ten times
                - rule: >-
                    !has(self.storage.className) || !has(self.storage.storageClassName) ||
                    self.storage.className == self.storage.storageClassName
                  fieldPath: .storage.className
                  message: "this is the deprecated name of storage.storageClassName, which has another value: remove it"
                - rule: >-
                    !has(self.etcd.heartbeatMs) || !has(self.etcd.heartbeatIntervalMs) ||
                    self.etcd.heartbeatMs == self.etcd.heartbeatIntervalMs
                  fieldPath: .etcd.heartbeatMs
                  message: "this is the deprecated name of etcd.heartbeatIntervalMs, which has another value: remove it"
                - rule: >-
                    !has(self.etcd.electionMs) || !has(self.etcd.electionTimeoutMs) ||
                    self.etcd.electionMs == self.etcd.electionTimeoutMs
                  fieldPath: .etcd.electionMs
                  message: "this is the deprecated name of etcd.electionTimeoutMs, which has another value: remove it"
                - rule: >-
                    self.etcd.autoCompaction.mode != 'Periodic' || !has(self.etcd.autoCompaction.retention) ||
                    self.etcd.autoCompaction.retention.matches('^([0-9]+h)?([0-9]+m)?([0-9]+s)?$') &&
                    self.etcd.autoCompaction.retention.matches('[1-9]')
                  fieldPath: .etcd.autoCompaction.retention
                  message: in mode Periodic, set how long etcd keeps the history, such as 1h or 30m
                - rule: >-
                    self.etcd.autoCompaction.mode != 'Revision' || !has(self.etcd.autoCompaction.retention) ||
                    self.etcd.autoCompaction.retention.matches('^[1-9][0-9]{0,17}$')
                  fieldPath: .etcd.autoCompaction.retention
                  message: in mode Revision, set how many revisions etcd keeps, in quotes, such as "10000"
                - rule: >-
                    !has(self.image.tag) || self.image.tag.find('3\\.[0-9]+\\.[0-9]+') in ['', self.version] ||
                    !self.image.tag.matches('^([a-z-]*)3\\.[0-9]+\\.[0-9]+')
                  fieldPath: .image.tag
                  message: "this tag names another etcd than spec.version: change both together"
                - rule: >-
                    self.version == oldSelf.version ||
                    (has(self.image.digest) ? !has(oldSelf.image.digest) || self.image.digest != oldSelf.image.digest :
                    !has(self.image.tag) || !has(oldSelf.image.tag) || self.image.tag != oldSelf.image.tag)
                  fieldPath: .image
                  message: >-
                    image.tag or image.digest still names the image of the previous version: change it together with
                    spec.version, or remove it
                # Tests compare these lists with etcd_operator/etcd/versions.py. Flags that the operator sets itself, such as
                # experimental-enable-v2v3, are handled by the rules at extraArgs.
                - rule: >-
                    !has(self.etcd.extraArgs) ||
                    (self.version.startsWith('3.5.') ? ['bootstrap-defrag-threshold-megabytes', 'compact-hash-check-time',
                    'compaction-batch-limit', 'compaction-sleep-interval', 'corrupt-check-time',
                    'distributed-tracing-address', 'distributed-tracing-instance-id', 'distributed-tracing-sampling-rate',
                    'distributed-tracing-service-name', 'downgrade-check-time', 'enable-distributed-tracing',
                    'enable-lease-checkpoint', 'enable-lease-checkpoint-persist', 'memory-mlock',
                    'snapshot-catchup-entries', 'stop-grpc-service-on-defrag', 'txn-mode-write-with-shared-buffer',
                    'warning-apply-duration', 'watch-progress-notify-interval'] : self.version.startsWith('3.6.') ?
                    ['enable-lease-checkpoint', 'enable-lease-checkpoint-persist', 'stop-grpc-service-on-defrag',
                    'txn-mode-write-with-shared-buffer'] : [])
                    .all(f, !(f in self.etcd.extraArgs))
                  fieldPath: .etcd.extraArgs
                  messageExpression: >-
                    'etcd ' + self.version +
                    ' has no flag @: use experimental-@'.replace('@',
                    (self.version.startsWith('3.5.') ? ['bootstrap-defrag-threshold-megabytes', 'compact-hash-check-time',
                    'compaction-batch-limit', 'compaction-sleep-interval', 'corrupt-check-time',
                    'distributed-tracing-address', 'distributed-tracing-instance-id', 'distributed-tracing-sampling-rate',
                    'distributed-tracing-service-name', 'downgrade-check-time', 'enable-distributed-tracing',
                    'enable-lease-checkpoint', 'enable-lease-checkpoint-persist', 'memory-mlock',
                    'snapshot-catchup-entries', 'stop-grpc-service-on-defrag', 'txn-mode-write-with-shared-buffer',
                    'warning-apply-duration', 'watch-progress-notify-interval'] : self.version.startsWith('3.6.') ?
                    ['enable-lease-checkpoint', 'enable-lease-checkpoint-persist', 'stop-grpc-service-on-defrag',
                    'txn-mode-write-with-shared-buffer'] : [])
                    .filter(f, f in self.etcd.extraArgs)[0])
                  message: this version of etcd doesn't have the flag; use it with "experimental-"
                - rule: >-
                    !has(self.etcd.extraArgs) ||
                    (self.version.startsWith('3.7.') ? ['bootstrap-defrag-threshold-megabytes', 'compact-hash-check-time',
                    'compaction-batch-limit', 'compaction-sleep-interval', 'corrupt-check-time',
                    'distributed-tracing-address', 'distributed-tracing-instance-id', 'distributed-tracing-sampling-rate',
                    'distributed-tracing-service-name', 'downgrade-check-time', 'enable-distributed-tracing', 'log-format',
                    'memory-mlock', 'snapshot-catchup-entries', 'warning-apply-duration',
                    'warning-unary-request-duration', 'watch-progress-notify-interval'] :
                    self.version.startsWith('3.6.') ? ['log-format'] : [])
                    .all(f, !('experimental-' + f in self.etcd.extraArgs))
                  fieldPath: .etcd.extraArgs
                  messageExpression: >-
                    'etcd ' + self.version +
                    ' has no flag experimental-@: use @'.replace('@',
                    (self.version.startsWith('3.7.') ? ['bootstrap-defrag-threshold-megabytes', 'compact-hash-check-time',
                    'compaction-batch-limit', 'compaction-sleep-interval', 'corrupt-check-time',
                    'distributed-tracing-address', 'distributed-tracing-instance-id', 'distributed-tracing-sampling-rate',
                    'distributed-tracing-service-name', 'downgrade-check-time', 'enable-distributed-tracing', 'log-format',
                    'memory-mlock', 'snapshot-catchup-entries', 'warning-apply-duration',
                    'warning-unary-request-duration', 'watch-progress-notify-interval'] :
                    self.version.startsWith('3.6.') ? ['log-format'] : [])
                    .filter(f, 'experimental-' + f in self.etcd.extraArgs)[0])
                  message: this version of etcd doesn't have the flag; use it without "experimental-"
                - rule: >-
                    !has(self.etcd.extraArgs) || !self.version.startsWith('3.7.') ||
                    ['enable-lease-checkpoint', 'enable-lease-checkpoint-persist', 'experimental-enable-lease-checkpoint',
                    'experimental-enable-lease-checkpoint-persist', 'experimental-stop-grpc-service-on-defrag',
                    'experimental-txn-mode-write-with-shared-buffer', 'stop-grpc-service-on-defrag',
                    'txn-mode-write-with-shared-buffer']
                    .all(f, !(f in self.etcd.extraArgs))
                  fieldPath: .etcd.extraArgs
                  messageExpression: >-
                    'etcd ' + self.version +
                    ' has no flag @: in 3.7 it is a feature gate, and the operator sets those; remove it'.replace('@',
                    ['enable-lease-checkpoint', 'enable-lease-checkpoint-persist', 'experimental-enable-lease-checkpoint',
                    'experimental-enable-lease-checkpoint-persist', 'experimental-stop-grpc-service-on-defrag',
                    'experimental-txn-mode-write-with-shared-buffer', 'stop-grpc-service-on-defrag',
                    'txn-mode-write-with-shared-buffer']
                    .filter(f, f in self.etcd.extraArgs)[0])
                  message: in etcd 3.7 this flag is a feature gate, and the operator sets those; remove it
                - rule: >-
                    !has(self.etcd.extraArgs) || !self.version.startsWith('3.5.') ||
                    ['experimental-log-format', 'experimental-warning-unary-request-duration', 'log-format',
                    'warning-unary-request-duration']
                    .all(f, !(f in self.etcd.extraArgs))
                  fieldPath: .etcd.extraArgs
                  messageExpression: >-
                    'etcd ' + self.version +
                    ' has neither the flag @ nor a similar one: remove it'.replace('@',
                    ['experimental-log-format', 'experimental-warning-unary-request-duration', 'log-format',
                    'warning-unary-request-duration']
                    .filter(f, f in self.etcd.extraArgs)[0])
                  message: this version of etcd doesn't have the flag or a similar one; remove it
                - rule: >-
                    !has(self.etcd.extraArgs) || !self.etcd.extraArgs.exists(k,
                    k.startsWith('experimental-') && !k.startsWith('experimental-peer-') && !(k.substring(13) in [
                    'compact-hash-check-enabled', 'enable-v2v3', 'initial-corrupt-check',
                    'bootstrap-defrag-threshold-megabytes', 'compact-hash-check-time', 'compaction-batch-limit',
                    'compaction-sleep-interval', 'corrupt-check-time', 'distributed-tracing-address',
                    'distributed-tracing-instance-id', 'distributed-tracing-sampling-rate',
                    'distributed-tracing-service-name', 'downgrade-check-time', 'enable-distributed-tracing',
                    'enable-lease-checkpoint', 'enable-lease-checkpoint-persist', 'log-format', 'memory-mlock',
                    'snapshot-catchup-entries', 'stop-grpc-service-on-defrag', 'txn-mode-write-with-shared-buffer',
                    'warning-apply-duration', 'warning-unary-request-duration', 'watch-progress-notify-interval']))
                  fieldPath: .etcd.extraArgs
                  messageExpression: >-
                    'etcd ' + self.version + ' has no flag ' +
                    self.etcd.extraArgs.filter(k,
                    k.startsWith('experimental-') && !k.startsWith('experimental-peer-') && !(k.substring(13) in [
                    'compact-hash-check-enabled', 'enable-v2v3', 'initial-corrupt-check',
                    'bootstrap-defrag-threshold-megabytes', 'compact-hash-check-time', 'compaction-batch-limit',
                    'compaction-sleep-interval', 'corrupt-check-time', 'distributed-tracing-address',
                    'distributed-tracing-instance-id', 'distributed-tracing-sampling-rate',
                    'distributed-tracing-service-name', 'downgrade-check-time', 'enable-distributed-tracing',
                    'enable-lease-checkpoint', 'enable-lease-checkpoint-persist', 'log-format', 'memory-mlock',
                    'snapshot-catchup-entries', 'stop-grpc-service-on-defrag', 'txn-mode-write-with-shared-buffer',
                    'warning-apply-duration', 'warning-unary-request-duration', 'watch-progress-notify-interval']))[0] +
                    ', and neither does any other version from 3.5 to 3.7: remove it'
                  message: no version of etcd from 3.5 to 3.7 has this flag; remove it
              properties:
                replicas:
                  description: |-
                    The number of voting members. With 0 the cluster hibernates: all members stop, and their volumes are
                    kept.
                  type: integer
                  format: int32
                  x-kubernetes-validations:
                    - rule: self in [0, 1, 3, 5, 7]
                      message: >-
                        use 1, 3, 5 or 7, or 0 to stop all members and keep their volumes: an even number adds no
                        fault tolerance, and more than seven members slow down writes; 3 members tolerate the loss of
                        one, 5 the loss of two
                version:
                  description: The full version of etcd. By default, the image tag is "v" and this version.
                  type: string
                  maxLength: 16
                  x-kubernetes-validations:
                    - rule: self.matches('^(0|[1-9][0-9]*)\\.(0|[1-9][0-9]*)\\.(0|[1-9][0-9]*)$')
                      message: use etcd's version in full and without v, such as 3.6.18
                    - rule: >-
                        self.matches('^3\\.[567]\\.[0-9]+$') ||
                        !self.matches('^(0|[1-9][0-9]*)\\.(0|[1-9][0-9]*)\\.(0|[1-9][0-9]*)$')
                      message: >-
                        this operator runs etcd 3.5, 3.6 and 3.7: use a version of one of them, such as 3.5.37, 3.6.18
                        or 3.7.5
                    - rule: "!self.matches('^3\\\\.5\\\\.([0-9]|10)$')"
                      message: >-
                        etcd 3.5.0 to 3.5.10 lacks health checks for Kubernetes and has known bugs that lose data: use a
                        newer version, such as 3.5.37
                image:
                  description: The image of etcd.
                  type: object
                  default: {}
                  properties:
                    repository:
                      description: The image without its tag and digest.
                      type: string
                      default: gcr.io/etcd-development/etcd
                      maxLength: 255
                      x-kubernetes-validations:
                        - rule: "!self.contains('@') && !self.matches(':[^/]*$')"
                          message: >-
                            use the repository without tag and digest, such as gcr.io/etcd-development/etcd: the tag
                            is made from spec.version, unless you set image.tag or image.digest
                        - rule: >-
                            self.contains('@') || self.matches(':[^/]*$') ||
                            self.matches('^([a-zA-Z0-9.-]+(:[0-9]+)?/)?[a-z0-9]+([._-]+[a-z0-9]+)*(/[a-z0-9]+([._-]+[a-z0-9]+)*)*$')
                          message: >-
                            this is not the name of an image repository: use the form registry/path in lower case,
                            without scheme, such as gcr.io/etcd-development/etcd
                    tag:
                      description: The tag of an image with the etcd of spec.version. Defaults to "v" and spec.version.
                      type: string
                      maxLength: 128
                      x-kubernetes-validations:
                        - rule: self.matches('^[A-Za-z0-9_][A-Za-z0-9_.-]*$')
                          message: use only the tag, such as v3.6.18-hardened; a digest belongs in image.digest
                    digest:
                      description: The digest of an image with the etcd of spec.version. Nodes then ignore the tag.
                      type: string
                      maxLength: 135
                      x-kubernetes-validations:
                        - rule: self.matches('^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$')
                          message: use "sha256:" and 64 hexadecimal digits in lower case, without "@"
                    pullPolicy:
                      description: When the node pulls the image.
                      type: string
                      default: IfNotPresent
                      enum: [Always, IfNotPresent, Never]
                    pullSecrets:
                      description: Secrets of this namespace with the registry's credentials.
                      type: array
                      maxItems: 16
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [name]
                      items:
                        type: object
                        required: [name]
                        properties:
                          name: {type: string, minLength: 1, maxLength: 253}
                storage:
                  description: The volume of each member.
                  type: object
                  default: {}
                  properties:
                    size:
                      description: |-
                        The size of the volume, preferably 1Gi or more. It can be increased. Twice the quota plus
                        512Mi leaves space for logs and snapshots.
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      default: 8Gi
                      x-kubernetes-validations:
                        - rule: isQuantity(string(self)) && quantity(string(self)).isGreaterThan(quantity('0'))
                          message: use a size in bytes as a Kubernetes quantity, such as 8Gi
                    storageClassName:
                      description: |-
                        The StorageClass of the volume. Defaults to the default StorageClass. With resize: Replace,
                        members with a volume of another class are replaced one at a time.
                      type: string
                      minLength: 1
                      maxLength: 253
                    resize:
                      description: |-
                        How volumes are changed. With Expand, Kubernetes expands them if their StorageClass allows it.
                        With Replace, members whose volume can't be expanded are also replaced, one at a time, by
                        members with a new volume.
                      type: string
                      default: Expand
                      enum: [Expand, Replace]
                    whenDeleted:
                      description: |-
                        What happens to the volumes if the EtcdCluster is deleted. Retain has no effect while the
                        deprecated onDelete is Delete.
                      type: string
                      default: Retain
                      enum: [Retain, Delete]
                    whenScaled:
                      description: |-
                        What happens to the volume of a member that is removed because of fewer replicas, or replaced.
                        No member uses it again. With Delete, the volume of a healthy member is still kept unless the
                        remaining members were shown to have the same data.
                      type: string
                      default: Delete
                      enum: [Retain, Delete]
                    className:
                      description: "Deprecated: use storageClassName."
                      type: string
                      minLength: 1
                      maxLength: 253
                    onDelete:
                      description: "Deprecated: use whenDeleted. Volumes are deleted if either field is Delete."
                      type: string
                      enum: [Retain, Delete]
                    onScaleIn:
                      description: "Deprecated: use whenScaled. Volumes are kept if either field is Retain."
                      type: string
                      enum: [Retain, Delete]
                resources:
                  description: |-
                    Resources of the etcd container. There are no limits by default: a CPU limit delays heartbeats and
                    causes elections, and a memory limit kills all members of a growing database at the same time.
                  type: object
                  default: {}
                  properties:
                    requests:
                      description: The resources reserved on the node.
                      type: object
                      default: {}
                      properties:
                        cpu:
                          # Without a type, because 0.5 without quotes is neither an integer nor a string. Then lists,
                          # objects and booleans have to be excluded, too.
                          x-kubernetes-preserve-unknown-fields: true
                          pattern: '^\+?([0-9]{1,15}(\.[0-9]{0,15})?|\.[0-9]{1,15})([eE][+-]?[0-9]|[num])?$'
                          minimum: 0
                          not: {enum: [true, false]}
                          minItems: 1
                          maxItems: 0
                          minProperties: 1
                          maxProperties: 0
                          default: 250m
                        memory:
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                          default: 512Mi
                          x-kubernetes-validations:
                            - rule: isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('0'))
                              message: use bytes as a Kubernetes quantity, such as 2Gi
                    limits:
                      description: The maximum that the container may use.
                      type: object
                      properties:
                        cpu:
                          x-kubernetes-preserve-unknown-fields: true
                          pattern: '^\+?([0-9]{1,15}(\.[0-9]{0,15})?|\.[0-9]{1,15})([eE][+-]?[0-9]|[num])?$'
                          minimum: 0
                          not: {enum: [true, false]}
                          minItems: 1
                          maxItems: 0
                          minProperties: 1
                          maxProperties: 0
                        memory:
                          x-kubernetes-int-or-string: true
                          maxLength: 32
                          x-kubernetes-validations:
                            - rule: isQuantity(string(self)) && quantity(string(self)).isGreaterThan(quantity('0'))
                              message: use bytes as a Kubernetes quantity, such as 2Gi
                pod:
                  description: Additional settings for the Pods.
                  type: object
                  default: {}
                  properties:
                    labels:
                      description: Additional labels of the Pods.
                      type: object
                      maxProperties: 64
                      additionalProperties: {type: string, maxLength: 63}
                      x-kubernetes-validations: &labelRules
                        - &ownKeys
                          rule: self.all(k, !k.matches('^([a-z0-9.-]+\\.)?(etcd-operator\\.dev|app\\.kubernetes\\.io)/'))
                          message: >-
                            keys under etcd-operator.dev/ and app.kubernetes.io/ are reserved for the operator: use a
                            key with your own domain, such as example.com/team
                        - rule: self.all(k, k.matches('^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                          message: >-
                            a key is at most 63 letters, digits, "-", "_" and ".", after an optional domain and "/":
                            use a key such as example.com/team
                        - rule: self.all(k, self[k].matches('^([A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?)?$'))
                          message: >-
                            a value is at most 63 letters, digits, "-", "_" and ".", and begins and ends with a letter
                            or digit: use a value such as storage-team
                    annotations:
                      description: Additional annotations of the Pods.
                      type: object
                      maxProperties: 64
                      additionalProperties: {type: string, maxLength: 16384}
                      x-kubernetes-validations:
                        - *ownKeys
                        - rule: self.all(k, k.matches('^([a-z0-9]([a-z0-9.-]*[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$'))
                          message: >-
                            a key is at most 63 letters, digits, "-", "_" and ".", after an optional domain and "/":
                            use a key such as example.com/team
                    nodeSelector:
                      description: Labels that a node must have to run a member.
                      type: object
                      maxProperties: 64
                      additionalProperties: {type: string, maxLength: 63}
                    priorityClassName:
                      description: The PriorityClass of the Pods.
                      type: string
                      minLength: 1
                      maxLength: 253
                    securityContext:
                      description: |-
                        As in a Pod, for members, backups and restores. Each field replaces its default: user, group and
                        fsGroup 65532, runAsNonRoot, and the runtime's seccomp profile. If the namespace rejects 65532
                        and assigns IDs, as on OpenShift, the operator leaves them to it.
                      type: object
                      x-kubernetes-validations:
                        - rule: "!has(self.runAsUser) || self.runAsUser != 0 || has(self.runAsNonRoot) && !self.runAsNonRoot"
                          message: "user 0 is root: use another runAsUser, or set runAsNonRoot: false"
                      properties:
                        runAsUser: &id {type: integer, format: int64, minimum: 0, maximum: 2147483647}
                        runAsGroup: *id
                        runAsNonRoot: {type: boolean}
                        fsGroup: *id
                        fsGroupChangePolicy: {type: string, enum: [OnRootMismatch, Always]}
                        supplementalGroups: {type: array, maxItems: 32, items: *id}
                        seLinuxOptions:
                          type: object
                          properties:
                            user: {type: string, maxLength: 253}
                            role: {type: string, maxLength: 253}
                            type: {type: string, maxLength: 253}
                            level: {type: string, maxLength: 253}
                        seccompProfile: &profile
                          type: object
                          required: [type]
                          properties:
                            type: {type: string, enum: [RuntimeDefault, Localhost, Unconfined]}
                            localhostProfile: {type: string, maxLength: 4095}
                        appArmorProfile: *profile
                        sysctls:
                          type: array
                          maxItems: 32
                          items:
                            type: object
                            required: [name, value]
                            properties:
                              name: {type: string, maxLength: 253}
                              value: {type: string, maxLength: 253}
                    tolerations:
                      description: Taints of nodes that the Pods tolerate, as in a Pod.
                      type: array
                      maxItems: 32
                      items:
                        type: object
                        properties:
                          key: {type: string, maxLength: 317}
                          operator: {type: string, enum: [Exists, Equal]}
                          value: {type: string, maxLength: 63}
                          effect: {type: string, enum: [NoSchedule, PreferNoSchedule, NoExecute]}
                          tolerationSeconds: {type: integer, format: int64}
                    topologySpreadConstraints:
                      description: |-
                        How members are spread, as in a Pod. By default, they are spread over zones if possible. An
                        empty list disables that.
                      type: array
                      maxItems: 8
                      items:
                        type: object
                        required: [maxSkew, topologyKey, whenUnsatisfiable]
                        properties:
                          maxSkew: {type: integer, format: int32, minimum: 1}
                          topologyKey: {type: string, minLength: 1, maxLength: 317}
                          whenUnsatisfiable: {type: string, enum: [DoNotSchedule, ScheduleAnyway]}
                          labelSelector: &labelSelector
                            type: object
                            properties:
                              matchLabels:
                                type: object
                                maxProperties: 16
                                additionalProperties: {type: string, maxLength: 63}
                              matchExpressions:
                                type: array
                                maxItems: 16
                                items:
                                  type: object
                                  required: [key, operator]
                                  properties:
                                    key: {type: string, maxLength: 317}
                                    operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                    values: &labelValues
                                      type: array
                                      maxItems: 32
                                      items: {type: string, maxLength: 63}
                          matchLabelKeys: &labelKeys
                            type: array
                            maxItems: 16
                            items: {type: string, maxLength: 317}
                          minDomains: {type: integer, format: int32, minimum: 1}
                          nodeAffinityPolicy: {type: string, enum: [Honor, Ignore]}
                          nodeTaintsPolicy: {type: string, enum: [Honor, Ignore]}
                    affinity:
                      description: |-
                        Affinity as in a Pod. By default, members prefer nodes without another member of the cluster. An
                        empty object disables that.
                      type: object
                      properties:
                        nodeAffinity:
                          type: object
                          properties:
                            requiredDuringSchedulingIgnoredDuringExecution:
                              type: object
                              required: [nodeSelectorTerms]
                              properties:
                                nodeSelectorTerms:
                                  type: array
                                  maxItems: 8
                                  items: &nodeSelectorTerm
                                    type: object
                                    properties:
                                      matchExpressions: &nodeSelectorRequirements
                                        type: array
                                        maxItems: 16
                                        items:
                                          type: object
                                          required: [key, operator]
                                          properties:
                                            key: {type: string, maxLength: 317}
                                            operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist, Gt, Lt]}
                                            values: *labelValues
                                      matchFields: *nodeSelectorRequirements
                            preferredDuringSchedulingIgnoredDuringExecution:
                              type: array
                              maxItems: 8
                              items:
                                type: object
                                required: [weight, preference]
                                properties:
                                  weight: &weight {type: integer, format: int32, minimum: 1, maximum: 100}
                                  preference: *nodeSelectorTerm
                        podAffinity: &podAffinity
                          type: object
                          properties:
                            requiredDuringSchedulingIgnoredDuringExecution:
                              type: array
                              maxItems: 8
                              items: &podAffinityTerm
                                type: object
                                required: [topologyKey]
                                properties:
                                  topologyKey: {type: string, minLength: 1, maxLength: 317}
                                  labelSelector: *labelSelector
                                  namespaceSelector: *labelSelector
                                  namespaces:
                                    type: array
                                    maxItems: 16
                                    items: {type: string, maxLength: 63}
                                  matchLabelKeys: *labelKeys
                                  mismatchLabelKeys: *labelKeys
                            preferredDuringSchedulingIgnoredDuringExecution:
                              type: array
                              maxItems: 8
                              items:
                                type: object
                                required: [weight, podAffinityTerm]
                                properties:
                                  weight: *weight
                                  podAffinityTerm: *podAffinityTerm
                        podAntiAffinity: *podAffinity
                etcd:
                  description: Settings of etcd.
                  type: object
                  default: {}
                  properties:
                    quota:
                      description: |-
                        The database size at which etcd stops accepting writes. With auto, it is half of the volume
                        after a reserve for the log, but no more than 8Gi or half of the memory limit.
                        status.defaultedSettings has the result.
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      default: auto
                      x-kubernetes-validations:
                        - rule: >-
                            string(self) == 'auto' || isQuantity(string(self)) && quantity(string(self)).isInteger() &&
                            !quantity(string(self)).isLessThan(quantity('16Mi'))
                          message: use auto, or at least 16Mi, in bytes as a Kubernetes quantity, such as 2Gi
                    autoCompaction:
                      description: How much history of keys etcd keeps.
                      type: object
                      default: {}
                      properties:
                        mode:
                          description: Whether the history is limited by time or by revisions.
                          type: string
                          default: Periodic
                          enum: [Periodic, Revision]
                        retention:
                          description: |-
                            A duration in mode Periodic (default 1h), a number of revisions in mode Revision (default
                            "10000").
                          type: string
                          maxLength: 20
                    snapshotCount:
                      description: |-
                        The number of transactions after which etcd writes a snapshot to disk. The default depends on
                        the volume and is in status.defaultedSettings.
                      type: integer
                      format: int64
                      minimum: 100
                      maximum: 10000000
                    heartbeatIntervalMs:
                      description: |-
                        The heartbeat interval of the leader in milliseconds, about the longest round trip time between
                        members. Defaults to 100.
                      type: integer
                      format: int32
                      minimum: 10
                      maximum: 10000
                    electionTimeoutMs:
                      description: |-
                        The time without a heartbeat after which a member starts an election, in milliseconds. Defaults
                        to 1000.
                      type: integer
                      format: int32
                      minimum: 50
                      maximum: 50000
                    heartbeatMs:
                      description: "Deprecated: use heartbeatIntervalMs."
                      type: integer
                      format: int32
                      minimum: 10
                      maximum: 10000
                    electionMs:
                      description: "Deprecated: use electionTimeoutMs."
                      type: integer
                      format: int32
                      minimum: 50
                      maximum: 50000
                    extraArgs:
                      description: |-
                        Additional flags of etcd without dashes, such as max-request-bytes: "3145728". Flags that the
                        operator sets are rejected.
                      type: object
                      maxProperties: 64
                      additionalProperties: {type: string, maxLength: 1024}
                      x-kubernetes-validations:
                        - rule: self.all(k, k.matches('^[a-z0-9][a-z0-9-]{0,99}$'))
                          message: >-
                            use the name of each flag in lower case, without leading dashes and without "=", such as
                            max-request-bytes
                        - rule: "!('quota-backend-bytes' in self)"
                          message: "quota-backend-bytes: use spec.etcd.quota instead"
                        - rule: "!('auto-compaction-mode' in self || 'auto-compaction-retention' in self)"
                          message: "auto-compaction-mode and -retention: use spec.etcd.autoCompaction instead"
                        - rule: "!('snapshot-count' in self)"
                          message: "snapshot-count: use spec.etcd.snapshotCount instead"
                        - rule: "!('heartbeat-interval' in self)"
                          message: "heartbeat-interval: use spec.etcd.heartbeatIntervalMs instead"
                        - rule: "!('election-timeout' in self)"
                          message: "election-timeout: use spec.etcd.electionTimeoutMs instead"
                        - rule: >-
                            self.all(k, !k.matches('^(peer|client|experimental-peer)-|^(cert|key|ca|trusted-ca)-file$|^(auto-tls|self-signed-cert-validity)$'))
                          messageExpression: >-
                            self.filter(k, k.matches('^(peer|client|experimental-peer)-|^(cert|key|ca|trusted-ca)-file$|^(auto-tls|self-signed-cert-validity)$'))[0]
                            + ': the operator creates the certificates; remove it, and set spec.tls to choose what is encrypted'
                          message: the operator creates the certificates; set spec.tls to choose what is encrypted
                        - rule: >-
                            self.all(k, !k.matches('^(initial|listen|advertise|discovery|proxy|socket-reuse)-|^(name|data-dir|wal-dir|config-file|discovery|proxy|h|help|version)$'))
                          messageExpression: >-
                            self.filter(k, k.matches('^(initial|listen|advertise|discovery|proxy|socket-reuse)-|^(name|data-dir|wal-dir|config-file|discovery|proxy|h|help|version)$'))[0]
                            + ': the operator sets the name, addresses and data directory of each member; remove it'
                          message: the operator sets the name, addresses and data directory of each member
                        - rule: >-
                            self.all(k, !k.matches('^(force-new-cluster|unsafe-no-fsync|strict-reconfig-check|pre-vote|max-learners|feature-gates|auth-token|enable-v2|v2-deprecation)$|^experimental-(initial-corrupt-check|compact-hash-check-enabled|enable-v2v3)$'))
                          messageExpression: >-
                            self.filter(k, k.matches('^(force-new-cluster|unsafe-no-fsync|strict-reconfig-check|pre-vote|max-learners|feature-gates|auth-token|enable-v2|v2-deprecation)$|^experimental-(initial-corrupt-check|compact-hash-check-enabled|enable-v2v3)$'))[0]
                            + ': the operator sets this flag to protect data and quorum; remove it'
                          message: the operator sets this flag to protect data and quorum
                        - rule: self.all(k, !k.matches('^(logger|log-outputs|enable-log-rotation|log-rotation-config-json)$'))
                          messageExpression: >-
                            self.filter(k, k.matches('^(logger|log-outputs|enable-log-rotation|log-rotation-config-json)$'))[0]
                            + ': etcd logs to standard error, where kubectl logs and the operator read it; remove it'
                          message: etcd logs to standard error, where kubectl logs and the operator read it
                tls:
                  description: Which connections are encrypted. The operator issues the certificates.
                  type: object
                  default: {}
                  properties:
                    client:
                      description: |-
                        Encryption between applications and etcd. With Mutual, clients need a certificate. With Server,
                        only etcd has one. Disabled is plain text, and so is "Off" in quotes.
                      type: string
                      default: Mutual
                      enum: [Mutual, Server, Disabled, "Off"]
                    peer:
                      description: |-
                        Encryption between members. Disabled is plain text without authentication, and so is "Off" in
                        quotes.
                      type: string
                      default: Mutual
                      enum: [Mutual, Disabled, "Off"]
                    clientCASecretName:
                      description: |-
                        A Secret of type kubernetes.io/tls with a CA for this cluster alone, which signs server and client
                        certificates. The default is a generated CA. Another key starts a rotation.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'
                    serverSecretName:
                      description: |-
                        A Secret of type kubernetes.io/tls with the certificate that all members serve to clients. It must
                        name NAME.NAMESPACE.svc, and ca.crt must have its root. Another root starts a rotation.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'
                    extraNames:
                      description: Additional DNS names and IP addresses in the server certificates. No member restarts.
                      type: array
                      maxItems: 32
                      x-kubernetes-list-type: set
                      items:
                        type: string
                        maxLength: 253
                        x-kubernetes-validations:
                          - rule: >-
                              isIP(self) || (!self.matches('^[0-9.]+$') &&
                              self.matches('^([*][.])?[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$'))
                            message: >-
                              write an IP address or a DNS name in lower case, such as etcd.example.com, without a scheme
                              or a port
                auth:
                  description: |-
                    etcd's authentication, and with it the EtcdUsers of this cluster. Removing this field doesn't disable
                    authentication.
                  type: object
                  required: [enabled]
                  properties:
                    enabled:
                      description: |-
                        Whether etcd enforces permissions. With false, EtcdUsers get their Secrets, but every client may
                        do everything.
                      type: boolean
                    defaultClient:
                      description: What the certificate in the Secret NAME-client may do. Root is everything, None nothing.
                      type: string
                      default: Root
                      enum: [Root, None]
                service:
                  description: How the client Service is exposed. Without this field, your own edits of the Service stay.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.loadBalancerClass) || self.type == 'LoadBalancer'"
                      fieldPath: .loadBalancerClass
                      message: "only a load balancer has a class: set type: LoadBalancer, or remove it"
                    - rule: "!has(self.nodePort) || self.type != 'ClusterIP'"
                      fieldPath: .nodePort
                      message: "a ClusterIP Service has no node port: set type: NodePort or LoadBalancer, or remove it"
                  properties:
                    type:
                      description: The type of the Service. A load balancer must pass TCP through, without ending TLS.
                      type: string
                      default: ClusterIP
                      enum: [ClusterIP, NodePort, LoadBalancer]
                    annotations:
                      description: Annotations of the Service, such as those that configure a load balancer.
                      type: object
                      maxProperties: 64
                      additionalProperties: {type: string}
                      x-kubernetes-validations:
                        - rule: self.all(k, !k.startsWith('etcd-operator.dev/'))
                          message: "keys that begin with etcd-operator.dev/ are the operator's: use another key"
                    labels:
                      description: Labels of the Service, in addition to the operator's own.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        x-kubernetes-validations:
                          - rule: self.matches('^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$')
                            message: >-
                              use letters, digits, "-", "_" and "." in a label's value, with a letter or digit at each
                              end. Other text fits into annotations
                      x-kubernetes-validations:
                        - rule: >-
                            self.all(k, k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                          message: use keys such as team or example.com/team, with at most 63 characters after the slash
                        - rule: >-
                            self.all(k, !k.startsWith('etcd-operator.dev/') &&
                            !(k in ['app.kubernetes.io/name', 'app.kubernetes.io/managed-by']))
                          message: >-
                            app.kubernetes.io/name, app.kubernetes.io/managed-by and keys that begin with
                            etcd-operator.dev/ are the operator's: use another key
                        - rule: >-
                            self.all(k, !(k in ['app.kubernetes.io/instance', 'applyset.kubernetes.io/part-of',
                            'kapp.k14s.io/app', 'objectset.rio.cattle.io/hash']))
                          message: >-
                            deployment tools take objects with app.kubernetes.io/instance or their other tracking labels
                            for their own, and may delete them: use another key
                    loadBalancerClass:
                      description: |-
                        The controller that provides the load balancer, such as service.k8s.aws/nlb. Kubernetes can't change
                        it while the Service is a load balancer.
                      type: string
                      maxLength: 317
                      x-kubernetes-validations:
                        - rule: >-
                            self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')
                          message: use a class such as service.k8s.aws/nlb, or remove the field
                    nodePort:
                      description: The port on each node, usually from 30000 to 32767. By default, Kubernetes chooses one.
                      type: integer
                      format: int32
                      x-kubernetes-validations:
                        - rule: self >= 1 && self <= 65535
                          message: use a port in the range for node ports, usually 30000 to 32767, or remove the field
                    loadBalancerSourceRanges:
                      description: The networks that the load balancer admits. The default is all.
                      type: array
                      maxItems: 64
                      items: &cidr
                        type: string
                        maxLength: 49
                        x-kubernetes-validations:
                          - rule: self.matches('^([0-9]{1,3}(\\.[0-9]{1,3}){3}|[0-9a-fA-F.]*:[0-9a-fA-F:.]+)/[0-9]{1,3}$')
                            message: use a network with its length, such as 192.0.2.0/24, or 192.0.2.7/32 for one address
                networkPolicy:
                  description: |-
                    Creates NetworkPolicies that admit only what the cluster needs, and the peers below. They also work in
                    a namespace that denies everything by default.
                  type: object
                  properties:
                    clients:
                      description: 'Who may connect to the client port. "podSelector: {}" is every Pod of this namespace.'
                      type: array
                      maxItems: 32
                      items: &peer
                        type: object
                        x-kubernetes-validations:
                          - rule: has(self.ipBlock) != (has(self.podSelector) || has(self.namespaceSelector))
                            message: >-
                              use podSelector, namespaceSelector or both, or only ipBlock. For all Pods of this
                              namespace, write "podSelector: {}"
                        properties:
                          podSelector: &selector
                            type: object
                            properties:
                              matchLabels: {type: object, additionalProperties: {type: string}}
                              matchExpressions:
                                type: array
                                items:
                                  type: object
                                  required: [key, operator]
                                  properties:
                                    key: {type: string}
                                    operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                    values: {type: array, items: {type: string}}
                          namespaceSelector: *selector
                          ipBlock:
                            type: object
                            required: [cidr]
                            properties:
                              cidr: *cidr
                              except: {type: array, maxItems: 32, items: *cidr}
                    metrics:
                      description: Who may connect to the metrics port, such as Prometheus.
                      type: array
                      maxItems: 32
                      items: *peer
                recovery:
                  description: How lost members are replaced.
                  type: object
                  default: {}
                  properties:
                    replaceAfter:
                      description: |-
                        How long a node may be unavailable before its member is replaced on another one. The default is
                        longer than a reboot. A member whose data is lost is replaced immediately.
                      type: string
                      default: 5m
                      maxLength: 20
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]{1,4}h)?([0-9]{1,4}m)?([0-9]{1,5}s)?$') && self.matches('[1-9]')
                          message: use hours, minutes and seconds, such as 5m or 1h30m
                maintenance:
                  description: |-
                    Lets the operator defragment members, repair a full database, and replace a member with damaged data.
                    {} enables all of that. Without it, the operator only warns.
                  type: object
                  properties:
                    window:
                      description: When routine defragmentation and the daily comparison may begin. The default is any time.
                      type: object
                      required: [schedule, duration]
                      properties:
                        schedule:
                          description: "When the window opens: five cron fields, @hourly, @daily, @weekly or @monthly."
                          type: string
                          maxLength: 200
                          x-kubernetes-validations:
                            - rule: self.matches('^([^ ]+( +[^ ]+){4}|@(hourly|daily|weekly|monthly))$')
                              message: >-
                                use the five cron fields minute, hour, day of month, month and day of week, such as "0 2
                                * * *" for 2:00 every day, or one of @hourly, @daily, @weekly and @monthly
                        duration:
                          description: How long it stays open.
                          type: string
                          maxLength: 20
                          x-kubernetes-validations:
                            - rule: self.matches('^([0-9]{1,4}h)?([0-9]{1,4}m)?$') && self.matches('[1-9]')
                              message: use hours and minutes, such as 3h or 1h30m
                        timeZone:
                          description: The time zone of the schedule, as an IANA name.
                          type: string
                          default: Etc/UTC
                          minLength: 1
                          maxLength: 64
                    defragAbovePercent:
                      description: A member is defragmented if more than this share of its file, and 100Mi, has been free for a day.
                      type: integer
                      default: 50
                      minimum: 1
                      maximum: 100
                    compactOnNoSpace:
                      description: |-
                        Whether the operator drops all old revisions when the database is full. Set it to false if an
                        application reads them.
                      type: boolean
                      default: true
                    replaceCorrupt:
                      description: Whether the operator replaces a member whose data differs from that of a quorum.
                      type: boolean
                      default: true
                backup:
                  description: |-
                    Where and when the cluster is backed up. Without it there are no backups, which the condition
                    BackupHealthy reports.
                  type: object
                  required: [storeName]
                  x-kubernetes-validations:
                    - rule: '!has(self.retention) || self.retention.size() > 0 && self.retention.exists(k, self.retention[k] > 0)'
                      fieldPath: .retention
                      message: >-
                        this keeps no backup: set how many to keep, such as {last 3, hourly 24, daily 7}, or leave
                        retention out to keep all
                  properties:
                    storeName:
                      description: The EtcdBackupStore, in the cluster's own namespace.
                      type: string
                      minLength: 1
                      maxLength: 253
                    schedule:
                      description: |-
                        When backups are taken: five cron fields, @hourly, @daily, @weekly or @monthly. Without it, only
                        backups that users request are taken. Starts are spread over up to ten minutes, or a tenth of
                        the interval if that is shorter.
                      type: string
                      maxLength: 200
                      x-kubernetes-validations:
                        - rule: self.matches('^([^ ]+( +[^ ]+){4}|@(hourly|daily|weekly|monthly))$')
                          message: >-
                            use the five cron fields minute, hour, day of month, month and day of week, such as "0 * *
                            * *" for every hour, or one of @hourly, @daily, @weekly and @monthly
                    timeZone:
                      description: The time zone of the schedule, as an IANA name.
                      type: string
                      default: Etc/UTC
                      minLength: 1
                      maxLength: 64
                    suspend:
                      description: If true, no scheduled backup starts.
                      type: boolean
                      default: false
                    retention:
                      description: |-
                        How many scheduled backups are kept: the `last` ones, and the newest of each of the given number
                        of hours, days, weeks and months. All are kept by default. The newest backup and the newest
                        tested one are never deleted.
                      type: object
                      maxProperties: 5
                      additionalProperties: {type: integer, format: int32, minimum: 0, maximum: 10000}
                      x-kubernetes-validations:
                        - rule: self.all(k, k in ['last', 'hourly', 'daily', 'weekly', 'monthly'])
                          message: use last, hourly, daily, weekly or monthly
                    dismissedClusters:
                      description: |-
                        The UIDs of earlier clusters with this name whose backups a restore without path passes over.
                        The backups stay in the store. The operator takes a backup, which records this permanently.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items: {type: string, minLength: 1, maxLength: 253}
                    restoreTest:
                      description: |-
                        Which scheduled backups are tested by restoring them: all, the first of each day (in UTC), or
                        none.
                      type: string
                      default: Daily
                      enum: [Always, Daily, Never]
                    beforeUpgrade:
                      description: Whether a new backup is taken and tested before an upgrade to a new minor version.
                      type: boolean
                      default: true
                    timeout:
                      description: How long a backup may take, including its restore test.
                      type: string
                      default: 1h
                      maxLength: 20
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]{1,4}h)?([0-9]{1,4}m)?([0-9]{1,5}s)?$') && self.matches('[1-9]')
                          message: use hours, minutes and seconds, such as 30m or 1h30m
                    storageClassName:
                      description: |-
                        The StorageClass of the volume for the restore test, which needs up to three times etcd's quota.
                        By default, the test uses the node's disk.
                      type: string
                      minLength: 1
                      maxLength: 253
                    resources:
                      description: Resources of each container in the Pod of a backup.
                      type: object
                      default: {}
                      properties:
                        requests: &backupResources
                          type: object
                          maxProperties: 8
                          additionalProperties: {x-kubernetes-int-or-string: true, maxLength: 32}
                        limits: *backupResources
                bootstrap:
                  description: |-
                    How the cluster starts: empty by default, or from a backup. It is only used until etcd has started, and may
                    be removed afterwards.
                  type: object
                  properties:
                    restore:
                      description: The backup with which the cluster starts.
                      type: object
                      required: [storeName]
                      properties:
                        storeName:
                          description: The EtcdBackupStore, in the cluster's own namespace.
                          type: string
                          minLength: 1
                          maxLength: 253
                        path:
                          description: |-
                            The backup as a path in the store. NAMESPACE/NAME means the newest good backup of that cluster, and
                            NAMESPACE/NAME/UID/BACKUP exactly that one. It can also be a snapshot file of etcdctl or k3s.
                            Defaults to the backups of a cluster with this name and namespace.
                          type: string
                          maxLength: 1024
                          x-kubernetes-validations:
                            - rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._:+=@,-]*(/[A-Za-z0-9_][A-Za-z0-9._:+=@,-]*)*$')
                              message: >-
                                use a path without the bucket's name, the prefix and a leading "/", such as shop/orders, or
                                the status.path of an EtcdBackup
                        identitySecretName:
                          description: |-
                            The Secret with the private key of an encrypted backup in identity.txt, as age-keygen writes it.
                            Delete the Secret after the restore.
                          type: string
                          minLength: 1
                          maxLength: 253
                        skipHashCheck:
                          description: |-
                            Whether to restore a file that doesn't end with etcd's hash, such as a copy of member/snap/db. It may
                            lack the newest writes, and changed values can't be detected. A hash that is there is always checked.
                          type: boolean
                        ifMissing:
                          description: |-
                            What happens if the store has no backup at this path. With Fail, the cluster waits for one. With
                            StartEmpty, it starts without data, so the same manifest works for a new cluster and after a
                            disaster. A store that can't be reached never counts as empty, and with path, the cluster always waits.
                          type: string
                          default: Fail
                          enum: [Fail, StartEmpty]
                        acceptCorrupt:
                          description: |-
                            Whether to restore a backup that was taken while etcd reported corrupt data. Some keys may have
                            wrong values.
                          type: boolean
                          default: false
                        storageClassName:
                          description: |-
                            The StorageClass of a temporary volume for the download, which has the size of the backup. By
                            default, the node's disk is used.
                          type: string
                          minLength: 1
                          maxLength: 253
                    replaces:
                      description: |-
                        The UIDs of earlier clusters with this name whose data isn't needed. Their volumes are kept. The cluster
                        doesn't start while there are volumes of others, because you may need their data.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items: {type: string, minLength: 1, maxLength: 63}
                allowUnsafeVersion:
                  description: Whether to allow old releases that are rejected because of known issues.
                  type: boolean
                  default: false
                paused:
                  description: If true, the operator only reports and changes nothing.
                  type: boolean
                  default: false
            status:
              description: The last state that the operator observed.
              type: object
              properties:
                observedGeneration:
                  description: The generation of the spec that this status describes.
                  type: integer
                  format: int64
                phase: {type: string, description: The state of the cluster.}
                ready: {type: string, description: "Voters that serve clients, out of spec.replicas, such as 3/3."}
                replicas: {type: integer, format: int32, description: Members that exist.}
                readyReplicas: {type: integer, format: int32, description: Voters that serve clients.}
                selector: {type: string, description: The label selector of the members' Pods.}
                version: {type: string, description: The lowest version of all members.}
                clusterID: {type: string, description: "etcd's cluster ID in hexadecimal. Set after bootstrap. Only an EtcdRestore changes it."}
                leader: {type: string, description: The current leader.}
                endpoints: {type: string, description: The address of etcd for applications.}
                clientService: {type: string, description: The Service for applications.}
                clientSecret: {type: string, description: The Secret with what an application needs to connect.}
                whenDeleted: {type: string, description: What happens to the volumes if the EtcdCluster is deleted.}
                largestVolume: {type: string, description: The size of the largest volume of a member.}
                pinnedImages:
                  description: The image.tag and image.digest of each version of etcd that is in use.
                  type: array
                  items:
                    type: object
                    required: [version]
                    properties:
                      version: {type: string}
                      tag: {type: string}
                      digest: {type: string}
                sizing:
                  description: What the automatic quota and the Pods of backups depend on. Don't edit it.
                  type: object
                  properties:
                    logReserveBytes:
                      description: The part of each volume that the quota leaves to the log. 0 for clusters of 0.1.0.
                      type: integer
                      format: int64
                      minimum: 0
                    memoryLimitBytes:
                      description: The memory limit that Kubernetes gave the first Pods although the spec had none.
                      type: integer
                      format: int64
                      minimum: 0
                    databaseBytes:
                      description: The size of the largest database, rounded up so far that it rarely changes.
                      type: integer
                      format: int64
                      minimum: 0
                defaultedSettings:
                  description: Settings that aren't set in the spec, with the default that the operator chose and the reason.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [setting]
                  items:
                    type: object
                    required: [setting, value, message]
                    properties:
                      setting: {type: string}
                      value: {type: string}
                      message: {type: string}
                warnings:
                  description: Settings that are allowed but likely to cause problems.
                  type: array
                  items:
                    type: object
                    required: [reason, message]
                    properties:
                      reason: {type: string, description: Each reason has a page in docs/runbooks/.}
                      message: {type: string, description: "The problem and how to solve it"}
                backup:
                  description: The newest backup, the newest one that passed a restore test, and what comes next.
                  type: object
                  properties:
                    last: &lastBackup
                      type: object
                      required: [name, time]
                      properties:
                        name: {type: string, description: The EtcdBackup.}
                        time: {type: string, format: date-time, description: When it was complete in the store.}
                    lastTested: *lastBackup
                    next: {type: string, format: date-time, description: When the next scheduled backup starts.}
                    missed:
                      description: How many times of the schedule have passed without a backup since the last one, up to 100.
                      type: integer
                    expiring:
                      description: The backups that the retention doesn't cover, and that are still in the store.
                      type: object
                      required: [count]
                      properties:
                        count: {type: integer, format: int64}
                        deletedBy: {type: string, format: date-time, description: The scheduled backup that deletes the last of them.}
                certificates:
                  description: The CAs of the cluster, and their rotation.
                  type: object
                  properties:
                    clientCA:
                      description: The CA of server and client certificates.
                      type: object
                      properties:
                        expiresAt: {type: string, format: date-time, description: When it or its chain expires.}
                        generation: {type: integer, description: How often its Secret has changed. A lower one is an old copy.}
                        request: {type: string, description: The last value of the annotation rotate-ca that has rotated it.}
                        stage: {type: string, description: The stage of its rotation.}
                        source: {type: string, description: The Secret from which it was copied.}
                    peerCA:
                      description: The CA of peer certificates.
                      type: object
                      properties:
                        expiresAt: {type: string, format: date-time, description: When it or its chain expires.}
                        generation: {type: integer, description: How often its Secret has changed. A lower one is an old copy.}
                        request: {type: string, description: The last value of the annotation rotate-ca that has rotated it.}
                        stage: {type: string, description: The stage of its rotation.}
                    server:
                      description: The certificate of tls.serverSecretName, while members serve it.
                      type: object
                      properties:
                        expiresAt: {type: string, format: date-time, description: When it or its chain expires.}
                        source: {type: string, description: The Secret from which it was copied.}
                    serverName:
                      description: The name to verify at every member, once the cluster has had tls.serverSecretName.
                      type: string
                    rotation:
                      description: The rotation that is under way. The annotation etcd-operator.dev/rotate-ca starts one.
                      type: object
                      properties:
                        id: {type: string, description: The value of the annotation etcd-operator.dev/retire-ca that confirms it. Only in the third stage.}
                        stage:
                          description: TrustingBoth, ReissuingClients, WaitingForApplications, SwitchingServers or RetiringOld.
                          type: string
                        since: {type: string, format: date-time, description: When the stage began.}
                        needsConfirmation:
                          description: Whether it waits until a user confirms that applications have reloaded their Secret.
                          type: boolean
                        confirmBy: {type: string, format: date-time, description: When it goes on without confirmation.}
                        message: {type: string, description: What happens in this stage.}
                lastKnownRevision:
                  description: The highest revision that the operator has seen. Only present while there is no quorum.
                  type: object
                  required: [revision, member, at]
                  properties:
                    revision: {type: integer, format: int64}
                    member: {type: string}
                    at: {type: string, format: date-time}
                auth:
                  description: etcd's users, as the operator has last read them.
                  type: object
                  properties:
                    enabled: {type: boolean, description: Whether etcd enforces permissions.}
                    synced: {type: boolean, description: "Whether the users have been as specified since the last restore or rollback."}
                    users:
                      description: How far each EtcdUser is. Its own status explains that.
                      type: array
                      items:
                        type: object
                        required: [name, uid, generation, reason]
                        properties:
                          name: {type: string}
                          uid: {type: string}
                          generation: {type: integer, format: int64}
                          reason: {type: string}
                          username: {type: string}
                          message: {type: string, description: The cause of NameConflict or PasswordUnusable.}
                          rotated: {type: string}
                    removing:
                      description: Users that the operator is about to delete, because no Secret names them.
                      type: array
                      items: {type: string}
                    revoked:
                      description: The last 100 users that it has deleted. It never creates them again.
                      type: array
                      items: {type: string}
                    otherUsers:
                      description: The first 20 users that the operator didn't create and never changes.
                      type: array
                      items: {type: string}
                networkPolicies:
                  description: The NetworkPolicies of spec.networkPolicy.
                  type: array
                  items: {type: string}
                onDelete: {type: string, description: "Deprecated: use whenDeleted."}
                storage: {type: string, description: "Deprecated: use largestVolume."}
                warning: {type: string, description: "Deprecated: use warnings."}
                tuning:
                  description: "Deprecated: use defaultedSettings."
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [setting]
                  items:
                    type: object
                    required: [setting, value, reason]
                    properties:
                      setting: {type: string}
                      value: {type: string}
                      reason: {type: string}
                lastSeen:
                  description: "Deprecated: use lastKnownRevision."
                  type: object
                  required: [revision, member, at]
                  properties:
                    revision: {type: integer, format: int64}
                    member: {type: string}
                    at: {type: string, format: date-time}
                restore: &restore
                  description: The backup or the volume from which the cluster was restored.
                  type: object
                  required: [storeName, requestedPath, path, createdAt, sizeBytes, revision, newRevision, phase]
                  properties:
                    storeName: {type: string, description: The EtcdBackupStore.}
                    requestedPath: {type: string, description: The path in spec.bootstrap.restore or in the EtcdRestore.}
                    path: {type: string, description: The path of the backup.}
                    createdAt: {type: string, format: date-time, description: When the backup was taken.}
                    sizeBytes: {type: integer, format: int64, description: The size of etcd's database in the backup.}
                    revision: {type: integer, format: int64, description: The newest revision in the backup.}
                    newRevision:
                      description: |-
                        The revision with which the restored cluster began. It is higher than any before, so that clients that
                        watched the old cluster get an error and read everything again.
                      type: integer
                      format: int64
                    phase:
                      description: |-
                        Restoring until the first member has the data, Joining until another one has it as well, and Complete
                        once clients can connect.
                      type: string
                      enum: [Restoring, Joining, Complete]
                    clusterID: {type: string, description: "etcd's cluster ID before clients can connect."}
                    missingUser:
                      description: |-
                        The etcd user of the client certificate, if authentication is enabled and the backup doesn't have it.
                      type: string
                    sourceClusterID: {type: string, description: The ID of the cluster that had the data.}
                    authentication: {type: boolean, description: Whether authentication is enabled in the data.}
                    volume:
                      description: The source, if it is a volume. Then there is no store.
                      type: object
                      required: [claimName, term, index, sizeBytes, majority]
                      properties:
                        claimName: {type: string}
                        term: {type: integer, format: int64, description: The term of the last entry in its log.}
                        index: {type: integer, format: int64, description: The index of that entry.}
                        sizeBytes: {type: integer, format: int64, description: The size of its data.}
                        majority: {type: boolean, description: Whether the logs of a majority of the voters were compared.}
                    copies:
                      description: |-
                        Claims of earlier attempts whose volumes have all data of the backup. Kept until clients can connect.
                      type: array
                      items: {type: string}
                maintenance: &maintenance
                  description: Defragmentations, repairs and comparisons. Saved before each step that depends on it.
                  type: object
                  properties:
                    defragmentation:
                      description: The running or the last one.
                      type: object
                      required: [cause, startedAt, freedBytes]
                      properties:
                        cause: {type: string, enum: [Fragmented, Requested, NoSpace]}
                        startedAt: {type: string, format: date-time}
                        finishedAt: {type: string, format: date-time}
                        freedBytes: {type: integer, format: int64, description: On all members together.}
                        failure: {type: string, description: Why it ended early.}
                        pending: {type: array, items: {type: string}}
                        current:
                          type: object
                          required: [member, podUID, sizeBytes, since, started]
                          properties:
                            member: {type: string}
                            podUID: {type: string}
                            sizeBytes: {type: integer, format: int64}
                            since: {type: string, format: date-time}
                            started: {type: boolean}
                    lastRequest: {type: string, description: The last value of the annotation that has started one.}
                    noSpaceRepairs: {type: array, items: {type: string, format: date-time}}
                    hashCheck:
                      description: What comparisons of the members' hashes have shown.
                      type: object
                      properties:
                        triedAt: {type: string, format: date-time}
                        duringAlarm: {type: boolean}
                        failure: {type: string, description: Why the last one had no result.}
                        compared: {type: array, items: {type: string}}
                        groups: {type: array, items: {type: array, items: {type: string}}, description: "Members by hash, if they differ."}
                        agreedAt: {type: string, format: date-time, description: When all voters last had the same hash.}
                        trusted: {type: array, items: {type: string}, description: Members that count for a majority.}
                        damaged: {type: array, items: {type: string}, description: Members that are being removed.}
                        repairedAt: {type: string, format: date-time}
                        unchecked: {type: array, items: {type: string}, description: Members that start without etcd's own check.}
                membership: &membership
                  description: The members as the operator intends them. Saved before each step that depends on it.
                  type: object
                  anyOf: [{required: [voters]}, {required: [members]}]
                  properties:
                    voters:
                      description: Voting members.
                      type: array
                      x-kubernetes-list-type: set
                      items: {type: string}
                    joining:
                      description: Members that aren't voters yet.
                      type: array
                      x-kubernetes-list-type: set
                      items: {type: string}
                    removing:
                      description: The member that is being removed from etcd.
                      type: object
                      required: [member, cause]
                      anyOf: [{required: [message]}, {required: [reason]}]
                      properties:
                        member: {type: string}
                        cause:
                          description: ScaleIn and Volume are deprecated names of ScaleDown and VolumeChange.
                          type: string
                          enum: [ScaleDown, DataLost, NodeLost, VolumeChange, ScaleIn, Volume]
                        message: {type: string}
                        retainVolume: {type: boolean, description: Whether its claim is kept whatever the spec says.}
                        reason: {type: string, description: "Deprecated: use message."}
                    targetVersion:
                      description: The etcd version for new Pods. It changes to spec.version when that is safe.
                      type: string
                      pattern: '^\d+\.\d+\.\d+$'
                    previousVersion:
                      description: The previous value of targetVersion. A rollback to it is allowed even without a quorum.
                      type: string
                      pattern: '^\d+\.\d+\.\d+$'
                    oldestLogVersion:
                      description: The lowest etcd version that may have written entries in the members' logs.
                      type: string
                      pattern: '^\d+\.\d+\.\d+$'
                    forceSnapshots:
                      description: Whether members must write a snapshot before the next minor version.
                      type: boolean
                    volumeChecks:
                      description: Members whose Pod didn't start on its volume, until they are healthy again.
                      type: array
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [member]
                      items:
                        type: object
                        required: [member, podUID]
                        properties:
                          member: {type: string}
                          podUID: {type: string}
                    noBackupAt:
                      description: Where the store had no backup, if the cluster started empty because of ifMissing.
                      type: string
                    replaces:
                      description: The UIDs of earlier clusters with this name, from spec.bootstrap.replaces.
                      type: array
                      x-kubernetes-list-type: set
                      items: {type: string}
                    replaced:
                      description: The clusters that EtcdRestores have replaced, oldest first.
                      type: array
                      items:
                        type: object
                        required: [clusterID, restoreUID, version, lastRevision]
                        properties:
                          clusterID: {type: string}
                          restoreUID: {type: string}
                          version: {type: string}
                          lastRevision: {type: integer, format: int64}
                    abandoned:
                      description: Members of replaced clusters that may still run, because their nodes aren't ready.
                      type: array
                      items:
                        type: object
                        required: [member, node]
                        properties:
                          member: {type: string}
                          node: {type: string}
                    rollback:
                      description: The last time that a quorum returned a lower revision than before.
                      type: object
                      required: [expectedRevision, reportedBy, foundRevision, since, behind, held]
                      properties:
                        expectedRevision: {type: integer, format: int64, description: The highest revision seen before.}
                        reportedBy: {type: string, description: The member that had reported it.}
                        foundRevision: {type: integer, format: int64, description: What the quorum returned.}
                        since: {type: string, format: date-time}
                        behind: {type: array, items: {type: string}, description: Members that lack writes.}
                        held: {type: array, items: {type: string}, description: "Members that may have them, and don't start."}
                        acceptedAt: {type: string, format: date-time, description: When a user accepted the loss.}
                    pendingCleanup:
                      description: Former members with objects that have yet to be deleted.
                      type: array
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [member]
                      items:
                        type: object
                        required: [member, retainVolume]
                        properties:
                          member: {type: string}
                          retainVolume: {type: boolean}
                    members:
                      description: "Deprecated: use voters."
                      type: array
                      x-kubernetes-list-type: set
                      items: {type: string}
                    version:
                      description: "Deprecated: use targetVersion."
                      type: string
                      pattern: '^\d+\.\d+\.\d+$'
                    formerVersion:
                      description: "Deprecated: use previousVersion."
                      type: string
                      pattern: '^\d+\.\d+\.\d+$'
                    oldestLog:
                      description: "Deprecated: use oldestLogVersion."
                      type: string
                      pattern: '^\d+\.\d+\.\d+$'
                    snapshots: {type: boolean, description: "Deprecated: use forceSnapshots."}
                    suspects:
                      description: "Deprecated: use volumeChecks."
                      type: array
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [member]
                      items:
                        type: object
                        required: [member, podUID]
                        properties:
                          member: {type: string}
                          podUID: {type: string}
                    left:
                      description: "Deprecated: use pendingCleanup."
                      type: array
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [member]
                      items:
                        type: object
                        required: [member, keepClaim]
                        properties:
                          member: {type: string}
                          keepClaim: {type: boolean}
                members:
                  description: The state of each member.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    properties:
                      name: {type: string}
                      id: {type: string, description: "etcd's ID of the member, in hexadecimal."}
                      role: {type: string, enum: [Voter, Learner]}
                      phase: {type: string}
                      version: {type: string}
                      node: {type: string}
                      leader: {type: boolean}
                      message: {type: string, description: Why the member isn't healthy.}
                      lastKnownRevision:
                        description: The member's last known revision. Only present while there is no quorum.
                        type: object
                        required: [revision, at]
                        properties:
                          revision: {type: integer, format: int64}
                          at: {type: string, format: date-time}
                      reason: {type: string, description: "Deprecated: use message."}
                      lastSeen:
                        description: "Deprecated: use lastKnownRevision."
                        type: object
                        required: [revision, at]
                        properties:
                          revision: {type: integer, format: int64}
                          at: {type: string, format: date-time}
                inPlace:
                  description: |-
                    The EtcdRestore that is replacing the cluster. Its clusterID, membership and restore are those of the
                    new cluster, except in the phase Starting, when they are those of the old one.
                  type: object
                  required: [name, uid, phase, lastRevision, progress, message, membership]
                  properties:
                    name: {type: string}
                    uid: {type: string}
                    phase: {type: string, enum: [Preparing, Stopping, Restoring, Starting, Cancelling]}
                    lastRevision: {type: integer, format: int64, description: The old cluster's last known revision.}
                    progress: {type: string}
                    message: {type: string}
                    clusterID: {type: string}
                    maintenance: *maintenance
                    membership: *membership
                    restore: *restore
                recovery:
                  description: The ways out, while there is no quorum, the data is rolled back, or a deleted EtcdCluster has left volumes.
                  type: object
                  required: [plan]
                  properties:
                    plan: {type: string, description: "What survives of each member, the ways out, and what each loses."}
                    fromVolumes: {type: string, description: The manifest of an EtcdRestore from the volumes.}
                    fromBackup: {type: string, description: The manifest of an EtcdRestore from the newest backup.}
                plan:
                  description: What the operator is doing, or why it does nothing.
                  type: object
                  properties:
                    action: {type: string}
                    message: {type: string}
                    reason: {type: string, description: "Deprecated: use message."}
                    since: {type: string, format: date-time}
                    unchangedSince: {type: string, format: date-time, description: Since when action and message are the same.}
                    blocked:
                      description: Actions that are necessary but can't be done, with the reason.
                      type: array
                      items:
                        type: object
                        required: [action, reason, message]
                        properties:
                          action: {type: string}
                          reason: {type: string, description: Each reason has a page in docs/runbooks/.}
                          message: {type: string}
                          missingObject:
                            description: An object that Kubernetes doesn't let the operator create.
                            type: object
                            required: [kind, name]
                            properties:
                              kind: {type: string}
                              name: {type: string}
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, lastTransitionTime, reason, message]
                    properties:
                      type:
                        type: string
                        maxLength: 316
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      status: {type: string, enum: ["True", "False", Unknown]}
                      observedGeneration: {type: integer, format: int64, minimum: 0}
                      lastTransitionTime: {type: string, format: date-time}
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      message: {type: string, maxLength: 32768}
