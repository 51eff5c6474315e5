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
        - {name: Ready, type: string, jsonPath: .status.ready, description: "Voting members that are serving clients, out of spec.replicas"}
        - {name: Version, type: string, jsonPath: .status.version, description: The lowest etcd version that any member runs}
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
            EtcdCluster describes an etcd cluster. The operator manages its members, volumes, certificates and Services.
            Only spec.replicas and spec.version are required.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$')
              message: >-
                the cluster's name is used for Services: use lower case letters, digits and dashes only, beginning with
                a letter and ending with a letter or digit, such as orders-1
            - rule: size(self.metadata.name) <= 52
              message: >-
                a cluster's name may have at most 52 characters, because member names include it: use a shorter one
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.largestVolume) || !isQuantity(string(self.spec.storage.size)) ||
                !isQuantity(string(oldSelf.spec.storage.size)) ||
                quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.spec.storage.size))) >= 0 ||
                quantity(string(self.spec.storage.size)).compareTo(quantity(oldSelf.status.largestVolume)) >= 0
              fieldPath: .spec.storage.size
              message: >-
                volumes can't shrink: use the previous size or a larger one (see status.largestVolume for the size of
                the largest volume)
            - rule: >-
                !has(oldSelf.status) || has(oldSelf.status.largestVolume) || !has(oldSelf.status.storage) ||
                !isQuantity(string(self.spec.storage.size)) || !isQuantity(string(oldSelf.spec.storage.size)) ||
                quantity(string(self.spec.storage.size)).compareTo(quantity(string(oldSelf.spec.storage.size))) >= 0 ||
                quantity(string(self.spec.storage.size)).compareTo(quantity(oldSelf.status.storage)) >= 0
              fieldPath: .spec.storage.size
              message: >-
                volumes can't shrink: use the previous size or a larger one (see status.storage for the size of the
                largest volume)
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.clusterID) ||
                has(self.status) && (has(self.status.clusterID) ? self.status.clusterID == oldSelf.status.clusterID :
                has(self.status.inPlace) && has(self.status.inPlace.clusterID) &&
                self.status.inPlace.clusterID == oldSelf.status.clusterID)
              fieldPath: .status
              message: "status.clusterID can't change once it is set: use the previous value"
            - rule: >-
                has(oldSelf.status) && has(oldSelf.status.clusterID) && has(oldSelf.status.tls) ||
                has(oldSelf.status) && has(oldSelf.status.adoption) && oldSelf.status.adoption.phase == 'Checking' ||
                (self.spec.tls.client == 'Off' ? 'Disabled' : self.spec.tls.client) ==
                (oldSelf.spec.tls.client == 'Off' ? 'Disabled' : oldSelf.spec.tls.client) &&
                (self.spec.tls.peer in ['Disabled', 'Off']) == (oldSelf.spec.tls.peer in ['Disabled', 'Off']) &&
                (has(self.spec.tls.allowPlaintext) && self.spec.tls.allowPlaintext) ==
                (has(oldSelf.spec.tls.allowPlaintext) && oldSelf.spec.tls.allowPlaintext)
              fieldPath: .spec.tls
              message: >-
                the TLS modes can change only once the cluster has started, and the operator has written status.tls:
                use the previous values of client, peer and allowPlaintext
            - rule: >-
                has(oldSelf.status) && has(oldSelf.status.adoption) && oldSelf.status.adoption.phase == 'Checking' ||
                (has(oldSelf.spec.auth) && has(oldSelf.spec.auth.tokenKeySecretName) ?
                has(self.spec.auth) && has(self.spec.auth.tokenKeySecretName) && has(self.spec.auth.tokenSignMethod) &&
                has(self.spec.auth.tokenTTL) && self.spec.auth.tokenKeySecretName == oldSelf.spec.auth.tokenKeySecretName &&
                self.spec.auth.tokenSignMethod == oldSelf.spec.auth.tokenSignMethod &&
                self.spec.auth.tokenTTL == oldSelf.spec.auth.tokenTTL :
                !has(self.spec.auth) || !has(self.spec.auth.tokenKeySecretName))
              fieldPath: .spec.auth
              message: >-
                all members must issue the same kind of token, so tokenKeySecretName, tokenSignMethod and tokenTTL
                can't be added, changed or removed: use the previous values
            - rule: oldSelf.spec.tls.peer == 'Adopted' || self.spec.tls.peer != 'Adopted'
              fieldPath: .spec.bootstrap.adopt
              message: "only a new cluster can adopt a running etcd: create another EtcdCluster"
            - rule: >-
                oldSelf.spec.tls.peer != 'Adopted' || self.spec.tls.peer == 'Adopted' ||
                has(oldSelf.status) && has(oldSelf.status.tls) &&
                (!has(oldSelf.status.adoption) || oldSelf.status.adoption.phase == 'Complete')
              fieldPath: .spec.bootstrap.adopt
              message: >-
                keep bootstrap.adopt and tls.peer: Adopted until status.adoption.phase is Complete. Before you finish, you
                can give up by setting bootstrap.adopt.stage to Cancel
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.clusterID) || !has(oldSelf.spec.bootstrap) ||
                !has(oldSelf.spec.bootstrap.adopt) || !has(self.spec.bootstrap) || !has(self.spec.bootstrap.adopt) ||
                self.spec.bootstrap.adopt.clusterID == oldSelf.spec.bootstrap.adopt.clusterID &&
                self.spec.bootstrap.adopt.peerTLS == oldSelf.spec.bootstrap.adopt.peerTLS
              fieldPath: .spec.bootstrap.adopt
              message: "clusterID and peerTLS can't change once the source has passed the checks: use the previous values"
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.adoption) || self.spec.replicas == oldSelf.spec.replicas ||
                oldSelf.status.adoption.phase in ['Checking', 'Securing', 'Complete']
              fieldPath: .spec.replicas
              message: "replicas can't change until the last old member has left: use the previous value"
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.adoption) || !has(self.spec.bootstrap) ||
                !has(self.spec.bootstrap.adopt) || self.spec.bootstrap.adopt.stage != 'Cancel' ||
                !(oldSelf.status.adoption.phase in ['Draining', 'Securing', 'Complete'])
              fieldPath: .spec.bootstrap.adopt.stage
              message: "the adoption is being finished, and can't be cancelled any more: use Finish"
            - rule: >-
                !has(oldSelf.status) || !has(oldSelf.status.adoption) || !has(self.spec.bootstrap) ||
                !has(self.spec.bootstrap.adopt) || self.spec.bootstrap.adopt.stage == 'Cancel' ||
                oldSelf.spec.bootstrap.adopt.stage != 'Cancel' || !(oldSelf.status.adoption.phase in ['Cancelling', 'Cancelled'])
              fieldPath: .spec.bootstrap.adopt.stage
              message: "the adoption is cancelled: to start again, wait for the phase Cancelled, and create a new EtcdCluster"
          properties:
            apiVersion: {type: string}
            kind: {type: string}
            metadata: {type: object}
            spec:
              description: The desired state of the cluster.
              type: object
              required: [replicas, version]
              # Rules about several fields are here instead of at their object. There, they would see the object's default {}
              # before the defaults of its fields are set.
              x-kubernetes-validations:
                - rule: >-
                    !has(self.backup) || !has(self.backup.secondary) ||
                    !has(self.bootstrap) || !has(self.bootstrap.restore) || !has(self.bootstrap.restore.storeName) ||
                    self.bootstrap.restore.ifMissing != 'StartEmpty' ||
                    self.bootstrap.restore.storeName in [self.backup.storeName, self.backup.secondary.storeName]
                  message: >-
                    with a second store, StartEmpty has to ask both: set bootstrap.restore.storeName to backup.storeName
                - rule: >-
                    oldSelf.tls.client in ['Mutual', 'Server'] || !(self.tls.client in ['Mutual', 'Server']) ||
                    has(self.tls.allowPlaintext) && self.tls.allowPlaintext
                  fieldPath: .tls.client
                  message: >-
                    applications without TLS would lose their connections: also set tls.allowPlaintext: true, and remove
                    it once they use TLS
                - rule: >-
                    self.tls.client in ['Mutual', 'Server'] || !(oldSelf.tls.client in ['Mutual', 'Server']) ||
                    has(oldSelf.tls.allowPlaintext) && oldSelf.tls.allowPlaintext
                  fieldPath: .tls.client
                  message: >-
                    applications with TLS would lose their connections: first set tls.allowPlaintext: true, and move
                    them to http
                - rule: >-
                    !has(self.tls.allowPlaintext) || !self.tls.allowPlaintext || !has(self.service) ||
                    self.service.type == 'ClusterIP'
                  fieldPath: .tls.allowPlaintext
                  message: >-
                    anyone who can reach the address could connect without a certificate: use service.type: ClusterIP,
                    or remove allowPlaintext
                - rule: >-
                    !has(self.auth) || has(self.auth.tokenKeySecretName) == has(self.auth.tokenSignMethod) &&
                    has(self.auth.tokenKeySecretName) == has(self.auth.tokenTTL)
                  fieldPath: .auth
                  message: set all of tokenKeySecretName, tokenSignMethod and tokenTTL, or none of them
                - rule: (self.tls.peer == 'Adopted') == (has(self.bootstrap) && has(self.bootstrap.adopt))
                  fieldPath: .tls.peer
                  message: >-
                    bootstrap.adopt and tls.peer: Adopted belong together: set both, or after the adoption remove the first
                    and set tls.peer to Mutual
                - rule: self.tls.peer != 'Adopted' || self.replicas >= 3
                  fieldPath: .replicas
                  message: "with fewer members, stopping the last old one would lose the quorum: use 3 or more with bootstrap.adopt"
                - rule: self.tls.peer != 'Adopted' || has(self.etcd.autoCompaction.retention)
                  fieldPath: .etcd.autoCompaction.retention
                  reason: FieldValueRequired
                  message: >-
                    a new member may become the leader, and then compacts the source's history: set the source's retention,
                    or 87600h if it doesn't compact
                - rule: >-
                    !has(self.networkPolicy) || !has(self.bootstrap) || !has(self.bootstrap.adopt) ||
                    has(self.bootstrap.adopt.peers)
                  fieldPath: .bootstrap.adopt.peers
                  reason: FieldValueRequired
                  message: "networkPolicy would keep the old members out: select them here"
                - rule: >-
                    self.tls.client in ['Mutual', 'Server'] ||
                    !(has(self.tls.clientCASecretName) || has(self.tls.serverSecretName) || has(self.tls.extraNames))
                  fieldPath: .tls
                  message: >-
                    without client TLS there are no server certificates: remove clientCASecretName, serverSecretName and
                    extraNames
                - rule: "!has(self.tls.serverSecretName) || !has(self.tls.extraNames)"
                  fieldPath: .tls.extraNames
                  message: >-
                    members serve the certificate from serverSecretName, so add the names to that certificate, and
                    remove extraNames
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
                    in this etcd version, clients can bypass their permissions: use 3.5.37, 3.6.18, 3.7.5 or a newer
                    release, or set allowUnsafeVersion: true
                - rule: "!has(self.service) || self.service.type == 'ClusterIP' || self.tls.client == 'Mutual'"
                  fieldPath: .service.type
                  message: >-
                    without client certificates, anyone who can reach the address could read and write: use type:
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
                  message: "this is less than etcd needs for its WAL and the smallest database: use 1Gi or more"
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
                  message: >-
                    this is the deprecated name of storage.storageClassName, which is set to a different value: remove
                    it
                - rule: >-
                    !has(self.etcd.heartbeatMs) || !has(self.etcd.heartbeatIntervalMs) ||
                    self.etcd.heartbeatMs == self.etcd.heartbeatIntervalMs
                  fieldPath: .etcd.heartbeatMs
                  message: >-
                    this is the deprecated name of etcd.heartbeatIntervalMs, which is set to a different value: remove
                    it
                - rule: >-
                    !has(self.etcd.electionMs) || !has(self.etcd.electionTimeoutMs) ||
                    self.etcd.electionMs == self.etcd.electionTimeoutMs
                  fieldPath: .etcd.electionMs
                  message: >-
                    this is the deprecated name of etcd.electionTimeoutMs, which is set to a different value: remove it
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
                  message: "the etcd version in this tag differs from spec.version: change both together"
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
                    The number of voting members: 1, 3, 5 or 7. Set it to 0 to hibernate the cluster, which stops all
                    members and keeps their volumes.
                  type: integer
                  format: int32
                  x-kubernetes-validations:
                    - rule: self in [0, 1, 3, 5, 7]
                      message: >-
                        use 1, 3, 5 or 7, or 0 to stop all members and keep their volumes: an even number adds no
                        fault tolerance, and more than seven members slow down writes; 3 members tolerate the loss of
                        one, 5 the loss of two
                version:
                  description: |-
                    The etcd version to run, without a leading "v", such as 3.6.18. Changing it restarts the members one
                    at a time.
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
                  description: The etcd container image.
                  type: object
                  default: {}
                  properties:
                    repository:
                      description: The image repository, without a tag or digest.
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
                      description: |-
                        The image tag. The image must contain the etcd version in spec.version. Defaults to spec.version
                        with a leading "v".
                      type: string
                      maxLength: 128
                      x-kubernetes-validations:
                        - rule: self.matches('^[A-Za-z0-9_][A-Za-z0-9_.-]*$')
                          message: use only the tag, such as v3.6.18-hardened; a digest belongs in image.digest
                    digest:
                      description: |-
                        The image digest, which takes precedence over the tag. The image must contain the etcd version
                        in spec.version.
                      type: string
                      maxLength: 135
                      x-kubernetes-validations:
                        - rule: self.matches('^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$')
                          message: use "sha256:" and 64 hexadecimal digits in lower case, without "@"
                    pullPolicy:
                      description: The image pull policy.
                      type: string
                      default: IfNotPresent
                      enum: [Always, IfNotPresent, Never]
                    pullSecrets:
                      description: Secrets in the same namespace that contain registry credentials.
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
                  description: The persistent volume that each member gets.
                  type: object
                  default: {}
                  properties:
                    size:
                      description: |-
                        The size of each member's volume, preferably 1Gi or more. You can increase it later. Twice the
                        quota plus 512Mi leaves enough space for the WAL and snapshots.
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      default: 8Gi
                      x-kubernetes-validations:
                        - rule: isQuantity(string(self)) && quantity(string(self)).isGreaterThan(quantity('0'))
                          message: use a size in bytes as a Kubernetes quantity, such as 8Gi
                    storageClassName:
                      description: |-
                        The StorageClass for new volumes. If unset, the default StorageClass is used. With resize:
                        Replace, changing it replaces the members one at a time.
                      type: string
                      minLength: 1
                      maxLength: 253
                    resize:
                      description: |-
                        How changes are applied to existing volumes. With Expand, Kubernetes expands a volume if its
                        StorageClass allows it. With Replace, the operator also replaces members whose volumes can't be
                        expanded or have a different StorageClass, one member at a time.
                      type: string
                      default: Expand
                      enum: [Expand, Replace]
                    whenDeleted:
                      description: |-
                        What happens to the volumes when the EtcdCluster is deleted. Retain has no effect while the
                        deprecated onDelete field is set to Delete.
                      type: string
                      default: Retain
                      enum: [Retain, Delete]
                    whenScaled:
                      description: |-
                        What happens to a member's volume when the member is replaced or removed by a scale-down. The
                        volume is never reused. Even with Delete, the operator keeps a healthy member's volume unless it
                        has verified that the remaining members have the same data.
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
                    CPU and memory for the etcd container. There are no limits by default: CPU throttling delays
                    heartbeats and triggers elections, and a growing database would hit a memory limit on all members at
                    the same time.
                  type: object
                  default: {}
                  properties:
                    requests:
                      description: The CPU and memory reserved for each member.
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
                      description: The maximum CPU and memory that each member may use.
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
                  description: Scheduling, metadata and security settings for the Pods.
                  type: object
                  default: {}
                  properties:
                    labels:
                      description: Extra labels for the member Pods.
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
                      description: Extra annotations for the member Pods.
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
                    safeToEvict:
                      description: |-
                        Whether the cluster autoscaler and Karpenter may evict members, within the disruption budget.
                        Pods with node-local volumes are protected in either case. If it is unset, the autoscalers
                        follow their own defaults. Changing it doesn't restart members.
                      type: boolean
                    priorityClassName:
                      description: The PriorityClass of the Pods.
                      type: string
                      minLength: 1
                      maxLength: 253
                    securityContext:
                      description: |-
                        The security context for member, backup and restore Pods. Each field that you set overrides the
                        corresponding default. The defaults are runAsNonRoot, the RuntimeDefault seccomp profile, and
                        65532 as user, group and fsGroup. If the namespace rejects 65532 and assigns its own IDs, as on
                        OpenShift, the operator leaves the IDs unset.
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
                      description: Tolerations, in the same format as in a Pod spec.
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
                        Topology spread constraints, in the same format as in a Pod spec. By default, members are spread
                        across zones where possible. An empty list disables the default.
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
                        Affinity rules, in the same format as in a Pod spec. By default, members prefer to run on
                        separate nodes. An empty object disables the default.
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
                  description: Settings for etcd itself. Changing them restarts the members one at a time.
                  type: object
                  default: {}
                  properties:
                    quota:
                      description: |-
                        The database size at which etcd stops accepting writes. With auto, the operator reserves space
                        for the WAL and uses half of the remaining volume, up to 8Gi or half of the memory limit,
                        whichever is lower. status.defaultedSettings shows the result.
                      x-kubernetes-int-or-string: true
                      maxLength: 32
                      default: auto
                      x-kubernetes-validations:
                        - rule: >-
                            string(self) == 'auto' || isQuantity(string(self)) && quantity(string(self)).isInteger() &&
                            !quantity(string(self)).isLessThan(quantity('16Mi'))
                          message: use auto, or at least 16Mi, in bytes as a Kubernetes quantity, such as 2Gi
                    autoCompaction:
                      description: How much key history etcd keeps.
                      type: object
                      default: {}
                      properties:
                        mode:
                          description: |-
                            Whether history is limited by age (Periodic) or by the number of revisions (Revision).
                          type: string
                          default: Periodic
                          enum: [Periodic, Revision]
                        retention:
                          description: |-
                            How much history to keep: a duration in Periodic mode (default 1h), or a number of revisions
                            in Revision mode (default "10000").
                          type: string
                          maxLength: 20
                    snapshotCount:
                      description: |-
                        The number of transactions after which etcd writes a snapshot to disk. The default depends on
                        the volume size, and status.defaultedSettings shows it.
                      type: integer
                      format: int64
                      minimum: 100
                      maximum: 10000000
                    heartbeatIntervalMs:
                      description: |-
                        The leader's heartbeat interval in milliseconds. Set it to roughly the longest round-trip time
                        between members. Defaults to 100.
                      type: integer
                      format: int32
                      minimum: 10
                      maximum: 10000
                    electionTimeoutMs:
                      description: |-
                        How long a member waits for a heartbeat before it starts an election, in milliseconds. Defaults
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
                        Extra etcd flags without their leading dashes, such as max-request-bytes: "3145728". Flags that
                        the operator manages are rejected.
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
                  description: |-
                    TLS settings for client and peer connections. By default, the operator issues all certificates.
                  type: object
                  default: {}
                  properties:
                    client:
                      description: |-
                        The TLS mode between applications and etcd. Mutual requires client certificates. Server encrypts
                        connections but requires no client certificate. Disabled (or "Off", in quotes) means plaintext.
                        To change from or to Disabled, use allowPlaintext in between.
                      type: string
                      default: Mutual
                      enum: [Mutual, Server, Disabled, "Off"]
                    peer:
                      description: |-
                        The TLS mode between members. Disabled (or "Off", in quotes) means plaintext without
                        authentication. A change restarts each member twice. Adopted is required with bootstrap.adopt, and
                        means the source's mode at first and Mutual in the end.
                      type: string
                      default: Mutual
                      enum: [Mutual, Disabled, "Off", Adopted]
                    allowPlaintext:
                      description: |-
                        Whether members also accept clients without TLS on the same port, while applications move from
                        one protocol to the other. It has no effect if client is Disabled.
                      type: boolean
                    clientCASecretName:
                      description: |-
                        The name of a kubernetes.io/tls Secret that contains your own CA for signing server and client
                        certificates. Don't share this CA with another cluster. By default, the operator generates a CA.
                        Changing the CA's key triggers a rotation.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'
                    serverSecretName:
                      description: |-
                        The name of a kubernetes.io/tls Secret that contains the certificate that all members present to
                        clients. The certificate must be valid for NAME.NAMESPACE.svc, and ca.crt must contain its root
                        CA. Changing the root CA triggers a rotation.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'
                    extraNames:
                      description: |-
                        Extra DNS names and IP addresses for the server certificates. Changing them doesn't restart
                        members.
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
                    Settings for etcd's authentication. EtcdUsers require this field. Removing it doesn't disable
                    authentication.
                  type: object
                  required: [enabled]
                  properties:
                    enabled:
                      description: |-
                        Whether etcd enforces permissions. If false, EtcdUsers still get their Secrets, but every client
                        has full access.
                      type: boolean
                    defaultClient:
                      description: |-
                        The permissions of the certificate in the NAME-client Secret. Root grants full access, and None
                        grants no access.
                      type: string
                      default: Root
                      enum: [Root, None]
                    tokenKeySecretName:
                      description: |-
                        The name of a Secret with a private key in token.key. With it, members issue JWTs instead of
                        simple tokens. The Secret must have the label etcd-operator.dev/adopt-for with the cluster's
                        name. The operator copies the key once. The token settings can't be changed later.
                      type: string
                      maxLength: 253
                      pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'
                    tokenSignMethod:
                      description: The algorithm that signs the JWTs.
                      type: string
                      enum: [RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512]
                    tokenTTL:
                      description: How long a JWT is valid, such as 10m.
                      type: string
                      maxLength: 20
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]{1,5}(s|m|h))+$') && duration(self) > duration('0s')
                          message: write a positive duration with the units s, m or h, such as 10m
                service:
                  description: |-
                    How the client Service is exposed. If this field is unset, the operator preserves your manual
                    changes to the Service.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.loadBalancerClass) || self.type == 'LoadBalancer'"
                      fieldPath: .loadBalancerClass
                      message: "only a load balancer has a class: set type: LoadBalancer, or remove it"
                    - rule: "!has(self.nodePort) || self.type != 'ClusterIP'"
                      fieldPath: .nodePort
                      message: "a ClusterIP Service has no node port: set type: NodePort or LoadBalancer, or remove it"
                    - rule: >-
                        !has(self.ipFamilies) || size(self.ipFamilies) < 2 ||
                        has(self.ipFamilyPolicy) && self.ipFamilyPolicy != 'SingleStack'
                      fieldPath: .ipFamilies
                      message: "two families need ipFamilyPolicy: PreferDualStack or RequireDualStack. Set it, or list only one family"
                  properties:
                    type:
                      description: The Service type. A load balancer must pass TCP through without terminating TLS.
                      type: string
                      default: ClusterIP
                      enum: [ClusterIP, NodePort, LoadBalancer]
                    annotations:
                      description: Annotations for the Service, for example to configure a load balancer.
                      type: object
                      maxProperties: 64
                      additionalProperties: {type: string}
                      x-kubernetes-validations:
                        - rule: self.all(k, !k.startsWith('etcd-operator.dev/'))
                          message: >-
                            keys that begin with etcd-operator.dev/ are reserved for the operator: use another key
                    labels:
                      description: Extra labels for the Service.
                      type: object
                      maxProperties: 64
                      additionalProperties:
                        type: string
                        maxLength: 63
                        x-kubernetes-validations:
                          - rule: self.matches('^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$')
                            message: >-
                              use letters, digits, "-", "_" and "." in a label's value, with a letter or digit at each
                              end. Put any other text in an annotation
                      x-kubernetes-validations:
                        - rule: >-
                            self.all(k, k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                          message: use keys such as team or example.com/team, with at most 63 characters after the slash
                        - rule: >-
                            self.all(k, !k.startsWith('etcd-operator.dev/') &&
                            !(k in ['app.kubernetes.io/name', 'app.kubernetes.io/managed-by']))
                          message: >-
                            app.kubernetes.io/name, app.kubernetes.io/managed-by and keys that begin with
                            etcd-operator.dev/ are reserved for the operator: use another key
                        - rule: >-
                            self.all(k, !(k in ['app.kubernetes.io/instance', 'applyset.kubernetes.io/part-of',
                            'kapp.k14s.io/app', 'objectset.rio.cattle.io/hash']))
                          message: >-
                            deployment tools assume that they own objects with app.kubernetes.io/instance or another
                            tracking label, and may delete them: use another key
                    loadBalancerClass:
                      description: |-
                        The load balancer implementation, such as service.k8s.aws/nlb. Kubernetes doesn't allow changing
                        it while the Service is of type LoadBalancer.
                      type: string
                      maxLength: 317
                      x-kubernetes-validations:
                        - rule: >-
                            self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')
                          message: use a class such as service.k8s.aws/nlb, or remove the field
                    ipFamilyPolicy:
                      description: |-
                        Whether the Service has an address in one IP family or in both. If this field is unset, a new
                        Service is SingleStack, and an existing Service keeps its policy.
                      type: string
                      enum: [SingleStack, PreferDualStack, RequireDualStack]
                    ipFamilies:
                      description: |-
                        The Service's IP families, the primary one first. By default, Kubernetes chooses them. It
                        doesn't allow changing the primary family of an existing Service.
                      type: array
                      maxItems: 2
                      items: {type: string, enum: [IPv4, IPv6], maxLength: 4}
                      x-kubernetes-validations:
                        - rule: size(self) < 2 || self[0] != self[1]
                          message: "list each family only once, such as [IPv4, IPv6]"
                    nodePort:
                      description: The port on each node, usually from 30000 to 32767. By default, Kubernetes chooses one.
                      type: integer
                      format: int32
                      x-kubernetes-validations:
                        - rule: self >= 1 && self <= 65535
                          message: use a port in the range for node ports, usually 30000 to 32767, or remove the field
                    loadBalancerSourceRanges:
                      description: |-
                        The CIDR ranges that may connect through the load balancer. By default, all addresses may
                        connect.
                      type: array
                      maxItems: 64
                      items: &cidr
                        type: string
                        maxLength: 49
                        x-kubernetes-validations:
                          - rule: self.matches('^([0-9]{1,3}(\\.[0-9]{1,3}){3}|[0-9a-fA-F.]*:[0-9a-fA-F:.]+)/[0-9]{1,3}$')
                            message: use CIDR notation, such as 192.0.2.0/24, or 192.0.2.7/32 for one address
                networkPolicy:
                  description: |-
                    If set, the operator creates NetworkPolicies that allow only the traffic that the cluster needs and
                    the sources listed in clients and metrics. The policies also work in a default-deny namespace.
                  type: object
                  properties:
                    clients:
                      description: |-
                        The sources that may connect to the client port. "podSelector: {}" selects all Pods in this
                        namespace.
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
                      description: The sources that may connect to the metrics port, such as Prometheus.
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
                        How long a node may be unavailable before the operator replaces its member on another node.
                        Choose a value that is longer than a reboot. A member that has lost its data is replaced
                        immediately.
                      type: string
                      default: 5m
                      maxLength: 20
                      x-kubernetes-validations:
                        - rule: self.matches('^([0-9]{1,4}h)?([0-9]{1,4}m)?([0-9]{1,5}s)?$') && self.matches('[1-9]')
                          message: use hours, minutes and seconds, such as 5m or 1h30m
                maintenance:
                  description: |-
                    Allows the operator to defragment members, repair a full database and replace members with corrupt
                    data. Set it to {} to enable all three. If it is unset, the operator only reports these problems.
                  type: object
                  properties:
                    window:
                      description: |-
                        When routine defragmentation, rebalancing and the daily hash comparison may start. By default,
                        they may start at any time.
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
                          description: How long the window stays open, such as 3h.
                          type: string
                          maxLength: 20
                          x-kubernetes-validations:
                            - rule: self.matches('^([0-9]{1,4}h)?([0-9]{1,4}m)?$') && self.matches('[1-9]')
                              message: use hours and minutes, such as 3h or 1h30m
                        timeZone:
                          description: The IANA time zone of the schedule, such as Europe/Berlin.
                          type: string
                          default: Etc/UTC
                          minLength: 1
                          maxLength: 64
                    defragAbovePercent:
                      description: |-
                        The operator defragments a member once more than this percentage of its database file, and more
                        than 100Mi, has been unused for a day.
                      type: integer
                      default: 50
                      minimum: 1
                      maximum: 100
                    compactOnNoSpace:
                      description: |-
                        Whether the operator compacts all history when the database is full. Set it to false if an
                        application reads old revisions.
                      type: boolean
                      default: true
                    replaceCorrupt:
                      description: Whether the operator replaces a member whose data differs from the majority's data.
                      type: boolean
                      default: true
                    rebalance:
                      description: |-
                        Whether the operator replaces members, in the window and one at a time, while the loss of one
                        node or zone would cost the quorum and other nodes are free. Each move copies the database.
                      type: boolean
                      default: false
                backup:
                  description: |-
                    Where and when the cluster is backed up. If this field is unset, no backups are taken, and the
                    BackupHealthy condition is False.
                  type: object
                  required: [storeName]
                  x-kubernetes-validations:
                    - &keepsBackups
                      rule: '!has(self.retention) || self.retention.size() > 0 && self.retention.exists(k, self.retention[k] > 0)'
                      fieldPath: .retention
                      message: >-
                        this retention would keep no backups: set how many to keep, such as {last: 3, hourly: 24, daily:
                        7}, or leave retention out to keep all
                    - rule: '!has(self.secondary) || self.secondary.storeName != self.storeName'
                      fieldPath: .secondary.storeName
                      message: "this is the first store: name another EtcdBackupStore, or remove secondary"
                  properties:
                    storeName:
                      description: The name of an EtcdBackupStore in the same namespace.
                      type: string
                      minLength: 1
                      maxLength: 253
                    schedule: &backupSchedule
                      description: |-
                        When backups are taken: five cron fields, @hourly, @daily, @weekly or @monthly. Without a
                        schedule, backups are only taken on request. To spread the load, a backup may start up to ten
                        minutes late, or a tenth of the interval if that is shorter.
                      type: string
                      maxLength: 200
                      x-kubernetes-validations:
                        - rule: self.matches('^([^ ]+( +[^ ]+){4}|@(hourly|daily|weekly|monthly))$')
                          message: >-
                            use the five cron fields minute, hour, day of month, month and day of week, such as "0 * *
                            * *" for every hour, or one of @hourly, @daily, @weekly and @monthly
                    timeZone:
                      description: The IANA time zone of the schedule, such as Europe/Berlin.
                      type: string
                      default: Etc/UTC
                      minLength: 1
                      maxLength: 64
                    suspend:
                      description: If true, the operator doesn't start scheduled backups.
                      type: boolean
                      default: false
                    retention: &backupRetention
                      description: |-
                        How many scheduled backups to keep. For example, {last: 3, daily: 7} keeps the three newest
                        backups, and one backup per day for seven days. The keys are last, hourly, daily, weekly and
                        monthly. By default, all backups are kept. The newest backup and the newest tested backup are
                        never deleted.
                      type: object
                      maxProperties: 5
                      additionalProperties: {type: integer, format: int32, minimum: 0, maximum: 10000}
                      x-kubernetes-validations:
                        - rule: self.all(k, k in ['last', 'hourly', 'daily', 'weekly', 'monthly'])
                          message: use last, hourly, daily, weekly or monthly
                    continuous:
                      description: |-
                        Uploads every change within seconds, so that you can restore to any point in time instead of only the times
                        of the backups. Write {} for the defaults.
                      type: object
                      properties:
                        interval:
                          description: How often changes are uploaded. If the whole cluster is lost, about one interval of writes is lost with it.
                          type: string
                          default: 5s
                          maxLength: 20
                          x-kubernetes-validations:
                            - rule: self.matches('^([1-9]|[1-5][0-9]|60)s$|^1m$')
                              message: use a time from 1s to 60s
                        window:
                          description: |-
                            The length of the recovery window. The backups that this needs are kept, whatever the
                            retention says.
                          type: string
                          default: 72h
                          maxLength: 20
                          x-kubernetes-validations:
                            - rule: self.matches('^[1-9][0-9]{0,3}h$')
                              message: use whole hours, such as 72h for three days
                    dismissedClusters:
                      description: |-
                        The UIDs of earlier clusters that had the same name. A restore that doesn't specify a path
                        ignores their backups, which stay in the store. The operator takes a new backup to record this
                        decision permanently.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items: {type: string, minLength: 1, maxLength: 253}
                    restoreTest: &backupRestoreTest
                      description: |-
                        Which scheduled backups are tested by restoring them: all of them (Always), the first of each
                        UTC day (Daily), or none (Never).
                      type: string
                      default: Daily
                      enum: [Always, Daily, Never]
                    secondary:
                      description: |-
                        A second store, which gets its own snapshots. It has no change stream, and upgrades don't need
                        it. timeZone, suspend, timeout, storageClassName, resources and dismissedClusters apply to both
                        stores.
                      type: object
                      required: [storeName]
                      x-kubernetes-validations: [*keepsBackups]
                      properties:
                        storeName:
                          description: The name of another EtcdBackupStore in the same namespace.
                          type: string
                          minLength: 1
                          maxLength: 253
                          x-kubernetes-validations:
                            - rule: self.matches('^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$')
                              message: use the name of an EtcdBackupStore in this namespace, such as offsite
                        schedule: *backupSchedule
                        retention: *backupRetention
                        restoreTest: *backupRestoreTest
                    beforeUpgrade:
                      description: |-
                        Whether the operator takes and tests a backup before it upgrades etcd to a new minor version.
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
                        The StorageClass of a temporary volume for the restore test, which needs up to three times
                        etcd's quota. By default, the test uses the node's disk.
                      type: string
                      minLength: 1
                      maxLength: 253
                    resources:
                      description: CPU and memory for each container in a backup Pod.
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
                    How the cluster gets its initial data. By default, it starts empty. This field has no effect after
                    etcd has started, and you can then remove it. An adoption needs it until the adoption is complete.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.adopt) || !has(self.restore)"
                      message: set either adopt or restore
                  properties:
                    adopt:
                      description: |-
                        Takes over a running etcd, the adoption source, without downtime. New members join it, and you then stop the
                        old ones. kubectl etcd adopt writes these settings.
                      type: object
                      required: [endpoints, clusterID]
                      x-kubernetes-validations:
                        - rule: (self.peerTLS == 'Mutual') == has(self.peerSecretName)
                          fieldPath: .peerSecretName
                          message: "set it with peerTLS: Mutual, and only then"
                      properties:
                        endpoints:
                          description: One client URL for each old member. The operator must be able to resolve them.
                          type: array
                          minItems: 1
                          maxItems: 9
                          x-kubernetes-list-type: set
                          items:
                            type: string
                            maxLength: 270
                            x-kubernetes-validations:
                              - rule: >-
                                  self.matches('^https?://([a-zA-Z0-9][-a-zA-Z0-9.]*|[[][0-9a-fA-F:]+[]]):[1-9][0-9]{0,4}$') &&
                                  isURL(self) && int(url(self).getPort()) < 65536
                                message: write a URL with a port and without a path, such as http://etcd-0.etcd.shop.svc:2379
                        clusterID:
                          description: The source's cluster ID in hexadecimal.
                          type: string
                          maxLength: 16
                          x-kubernetes-validations:
                            - rule: self.matches('^[0-9a-f]*[1-9a-f][0-9a-f]*$')
                              message: write the ID in lower-case hexadecimal, such as "7204fac616419f6d"
                        credentialsSecretName:
                          description: |-
                            The name of a Secret with what the operator needs to connect as root: username and password,
                            ca.crt, tls.crt and tls.key. A password is sent only to the URLs in its key endpoints, which
                            are separated by commas. It must have the label etcd-operator.dev/adopt-for with this
                            cluster's name.
                          type: string
                          maxLength: 253
                          pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'
                        peerTLS:
                          description: |-
                            How the old members connect to each other: without TLS, with --peer-auto-tls, or with
                            certificates of a CA.
                          type: string
                          default: Disabled
                          enum: [Disabled, Auto, Mutual]
                        peerSecretName:
                          description: |-
                            The name of a Secret with the source's peer CA in ca.crt, and two certificates of that CA: tls.crt
                            and tls.key for *.NAMESPACE.svc, and dial.crt and dial.key without names. It needs the same
                            label as credentialsSecretName.
                          type: string
                          maxLength: 253
                          pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$'
                        peers:
                          description: The NetworkPolicyPeers that select the old members. Required with spec.networkPolicy.
                          type: array
                          minItems: 1
                          maxItems: 32
                          items: *peer
                        stage:
                          description: |-
                            With Hold, both sides serve. Finish lets you stop the old members, and can't be undone.
                            Cancel removes the new members.
                          type: string
                          default: Hold
                          enum: [Hold, Finish, Cancel]
                    restore:
                      description: |-
                        Starts the cluster from a backup. If the source has a change stream and path doesn't name a single
                        backup, the cluster starts with the stream's latest write.
                      type: object
                      x-kubernetes-validations:
                        - rule: has(self.storeName) || has(self.target)
                          fieldPath: .storeName
                          reason: FieldValueRequired
                          message: set it here, or in target
                        - rule: '!has(self.target) || !has(self.storeName) && !has(self.path)'
                          message: with a target, move storeName and path into the target
                      properties:
                        target:
                          description: |-
                            Restores to a point in the change stream (spec.backup.continuous) instead of a single backup. It has
                            its own storeName and path, so that an outdated CRD rejects the manifest instead of dropping the
                            target and restoring another moment.
                          type: object
                          required: [storeName]
                          x-kubernetes-validations:
                            - rule: '[has(self.time), has(self.revision), has(self.latest)].filter(x, x).size() == 1'
                              message: "set exactly one of time, revision and latest: true"
                          properties:
                            storeName:
                              description: The name of an EtcdBackupStore in the same namespace.
                              type: string
                              minLength: 1
                              maxLength: 253
                            path:
                              description: |-
                                The cluster's folder in the store: NAMESPACE/NAME or NAMESPACE/NAME/UID. Defaults to this
                                cluster's own NAMESPACE/NAME.
                              type: string
                              maxLength: 1024
                              x-kubernetes-validations:
                                - rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._-]*(/[A-Za-z0-9][A-Za-z0-9._-]*){1,3}$')
                                  message: use NAMESPACE/NAME, NAMESPACE/NAME/UID or the status.path of an EtcdBackup
                            time:
                              description: |-
                                Restores all writes that the stream had received by this time, and no later ones. The time
                                needs a zone, such as 2026-12-17T14:02:00+01:00.
                              type: string
                              maxLength: 40
                              x-kubernetes-validations:
                                - rule: >-
                                    self.matches('^2[0-9]{3}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-5][0-9]([.][0-9]{1,9})?(Z|[+-][01][0-9]:[0-5][0-9])$')
                                    && timestamp(self) > timestamp('2000-01-01T00:00:00Z')
                                  message: use a time with seconds and a zone, such as "2026-12-17T13:02:00Z" or "2026-12-17T14:02:00+01:00"
                            revision:
                              description: Restores all writes up to and including this revision.
                              type: integer
                              format: int64
                              minimum: 1
                            latest:
                              description: Restores every write that the stream has.
                              type: boolean
                              enum: [true]
                        storeName:
                          description: The name of an EtcdBackupStore in the same namespace.
                          type: string
                          minLength: 1
                          maxLength: 253
                        path:
                          description: |-
                            The backup's path in the store. NAMESPACE/NAME selects that cluster's newest usable backup,
                            and NAMESPACE/NAME/UID/BACKUP selects a specific backup. The path can also point to a
                            snapshot file from etcdctl or k3s. Defaults to this cluster's own NAMESPACE/NAME.
                          type: string
                          maxLength: 1024
                          x-kubernetes-validations:
                            - rule: self.matches('^[A-Za-z0-9][A-Za-z0-9._:+=@,-]*(/[A-Za-z0-9_][A-Za-z0-9._:+=@,-]*)*$')
                              message: >-
                                use a path without the bucket's name, the prefix and a leading "/", such as shop/orders, or
                                the status.path of an EtcdBackup
                        identitySecretName:
                          description: |-
                            The name of a Secret that contains the private key for an encrypted backup. Store the output
                            of age-keygen under the key identity.txt. Delete the Secret after the restore.
                          type: string
                          minLength: 1
                          maxLength: 253
                        skipHashCheck:
                          description: |-
                            Allows restoring a file that has no etcd integrity hash, such as a copy of member/snap/db.
                            Such a file may lack the most recent writes, and corrupt values can't be detected. If the
                            file does have a hash, the hash is always verified.
                          type: boolean
                        ifMissing:
                          description: |-
                            What happens if the store contains no backup of this cluster. With Fail, the cluster waits
                            for a backup. With StartEmpty, it starts without data, so one manifest handles both the
                            first deployment and disaster recovery. The cluster always waits if path is set or the store
                            is unreachable.
                          type: string
                          default: Fail
                          enum: [Fail, StartEmpty]
                        acceptCorrupt:
                          description: |-
                            Allows restoring a backup that was taken while etcd was reporting corrupt data. Some keys
                            may have wrong values.
                          type: boolean
                          default: false
                        storageClassName:
                          description: |-
                            The StorageClass of a temporary volume for the download, which needs as much space as the
                            backup. By default, the node's disk is used.
                          type: string
                          minLength: 1
                          maxLength: 253
                    takeOver:
                      description: |-
                        Secrets from kubectl etcd export-secrets: the client CA, and those of EtcdUsers. The cluster waits
                        for them and for their EtcdUsers, so that it never generates other credentials in their place.
                      type: array
                      maxItems: 1024
                      x-kubernetes-list-type: set
                      items: {type: string, minLength: 1, maxLength: 253}
                    replaces:
                      description: |-
                        The UIDs of earlier clusters that had the same name and whose data you don't need. A new cluster
                        doesn't start while an earlier cluster's volumes exist, unless that cluster is listed here. The
                        volumes are kept.
                      type: array
                      maxItems: 64
                      x-kubernetes-list-type: set
                      items: {type: string, minLength: 1, maxLength: 63}
                seal:
                  description: |-
                    Stops the cluster at a revision that its change stream has, so that another cluster can continue
                    without losing a write. It needs backup.continuous. Removing this field doesn't undo the seal.
                  type: object
                  required: [clusterID]
                  properties:
                    clusterID:
                      description: The value of status.clusterID. With any other ID, nothing is sealed.
                      type: string
                      maxLength: 64
                      x-kubernetes-validations:
                        - rule: self.matches('^[0-9a-f]{1,16}$')
                          message: use the value of status.clusterID in quotes, such as "3a57933972cb5131"
                    attempt:
                      description: To seal the cluster again after an abort or an undo, set this above status.seal.attempt.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 65535
                      default: 1
                allowUnsafeVersion:
                  description: Allows old etcd releases that are otherwise rejected because of known issues.
                  type: boolean
                  default: false
                paused:
                  description: |-
                    If true, the operator keeps updating the status but makes no changes. It doesn't even recreate
                    missing Pods.
                  type: boolean
                  default: false
            status:
              description: The most recently observed state of the cluster.
              type: object
              properties:
                observedGeneration:
                  description: The generation of the spec that this status describes.
                  type: integer
                  format: int64
                phase: {type: string, description: A one-word summary of the cluster's state. Scripts should use the conditions instead.}
                ready: {type: string, description: "The number of voting members that are serving clients, out of spec.replicas, such as 3/3."}
                replicas: {type: integer, format: int32, description: The number of members that exist.}
                readyReplicas: {type: integer, format: int32, description: The number of voting members that are serving clients.}
                selector: {type: string, description: The label selector for the member Pods.}
                version: {type: string, description: The lowest etcd version that any member runs.}
                clusterID: {type: string, description: "etcd's cluster ID in hexadecimal. Set after bootstrap. Only an EtcdRestore changes it."}
                leader: {type: string, description: The current leader.}
                endpoints: {type: string, description: The address that applications connect to.}
                clientService: {type: string, description: The name of the Service that applications connect to.}
                clientSecret: {type: string, description: The name of the Secret that contains the endpoint and certificates for applications.}
                whenDeleted: {type: string, description: What happens to the volumes if the EtcdCluster is deleted.}
                largestVolume: {type: string, description: The size of the largest member volume.}
                pinnedImages:
                  description: The image.tag and image.digest for each etcd version in use.
                  type: array
                  items:
                    type: object
                    required: [version]
                    properties:
                      version: {type: string}
                      tag: {type: string}
                      digest: {type: string}
                sizing:
                  description: |-
                    The inputs from which the operator calculates the automatic quota and sizes backup Pods. Don't edit
                    them.
                  type: object
                  properties:
                    logReserveBytes:
                      description: |-
                        The space on each volume that is reserved for the WAL. It is 0 for clusters created by release
                        0.1.0.
                      type: integer
                      format: int64
                      minimum: 0
                    memoryLimitBytes:
                      description: |-
                        The memory limit that Kubernetes applied to the first Pods, if the spec didn't set a limit.
                      type: integer
                      format: int64
                      minimum: 0
                    databaseBytes:
                      description: |-
                        The size of the largest database, rounded up in large steps so that the value rarely changes.
                      type: integer
                      format: int64
                      minimum: 0
                defaultedSettings:
                  description: |-
                    The settings that the spec leaves unset, each with the value that the operator chose and the reason.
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
                  description: Issues that are likely to cause problems later.
                  type: array
                  items:
                    type: object
                    required: [reason, message]
                    properties:
                      reason: {type: string, description: The type of warning. Each reason has a page in docs/runbooks/.}
                      message: {type: string, description: The problem and how to solve it.}
                backup:
                  description: |-
                    The newest backup, the newest backup that passed a restore test, and the state of the schedule.
                  type: object
                  properties:
                    last: &lastBackup
                      type: object
                      required: [name, time]
                      properties:
                        name: {type: string, description: The name of the EtcdBackup.}
                        time: {type: string, format: date-time, description: When the upload finished.}
                        lockedUntil: {type: string, format: date-time, description: "The time until which Object Lock protects the backup, if the store reports that."}
                    lastTested: *lastBackup
                    continuous:
                      description: What the change stream can restore.
                      type: object
                      properties:
                        windows:
                          description: |-
                            The recovery windows within which any point can be restored, oldest first. A window without an end is still
                            growing, as long as the ContinuousBackupHealthy condition is True.
                          type: array
                          items:
                            type: object
                            required: [timeline, fromTime, fromRevision]
                            properties:
                              timeline: {type: string, description: The ID of the history. Each restore or rollback starts a new one.}
                              fromTime: {type: string, format: date-time}
                              fromRevision: {type: integer, format: int64}
                              untilTime: {type: string, format: date-time}
                              untilRevision: {type: integer, format: int64}
                        lastGap:
                          description: The last period whose writes are missing from the stream.
                          type: object
                          properties:
                            fromTime: {type: string, format: date-time}
                            fromRevision: {type: integer, format: int64}
                            untilTime: {type: string, format: date-time}
                            untilRevision: {type: integer, format: int64}
                        last:
                          description: The history that the newest window belongs to.
                          type: object
                          required: [epoch]
                          properties:
                            epoch: {type: string, description: "The cluster's ID, and the time of an accepted rollback."}
                            revision: {type: integer, format: int64, description: The newest revision known to be restorable. Unset while the window is growing.}
                    next: &nextBackup {type: string, format: date-time, description: When the next scheduled backup starts.}
                    missed: &missedBackups
                      description: The number of scheduled backups that were missed since the last backup, up to 100.
                      type: integer
                    expiring: &expiringBackups
                      description: Backups that fall outside the retention policy but haven't been deleted yet.
                      type: object
                      required: [count]
                      properties:
                        count: {type: integer, format: int64}
                        deletedBy: {type: string, format: date-time, description: The time of the scheduled backup that will delete the last of these backups.}
                    secondary:
                      description: The same for the second store.
                      type: object
                      properties:
                        last: *lastBackup
                        lastTested: *lastBackup
                        next: *nextBackup
                        missed: *missedBackups
                        expiring: *expiringBackups
                tls:
                  description: The effective TLS settings. They follow spec.tls in mutually compatible stages.
                  type: object
                  required: [peer, client, announced]
                  properties:
                    peer: {type: string, description: "The stage of the peer ports: Disabled, Prepared, Mutual, Auto, Foreign or BothCAs."}
                    https: {type: array, items: {type: string}, description: The members whose peer port uses https in the stage Prepared.}
                    client: {type: string, description: The mode of the members' client ports.}
                    plaintext: {type: boolean, description: Whether the client ports also accept plaintext.}
                    announced: {type: string, description: The mode that the client Secret and status.endpoints have.}
                    guest: {type: boolean, description: Whether members run without a quota and periodic hash checks because of an adoption.}
                    since: {type: string, format: date-time, description: When the mode of the client ports or the announced mode last changed.}
                certificates:
                  description: The cluster's CAs, and any rotation in progress.
                  type: object
                  properties:
                    clientCA:
                      description: The CA that signs server and client certificates.
                      type: object
                      properties:
                        expiresAt: {type: string, format: date-time, description: When the CA or a certificate in its chain expires.}
                        generation: {type: integer, description: How many times the CA's Secret has changed. A Secret with a lower generation is a stale copy.}
                        request: {type: string, description: The last value of the etcd-operator.dev/rotate-ca annotation that rotated this CA.}
                        stage: {type: string, description: The current stage of this CA's rotation.}
                        source: {type: string, description: The Secret that the CA was copied from.}
                    peerCA:
                      description: The CA that signs peer certificates.
                      type: object
                      properties:
                        expiresAt: {type: string, format: date-time, description: When the CA or a certificate in its chain expires.}
                        generation: {type: integer, description: How many times the CA's Secret has changed. A Secret with a lower generation is a stale copy.}
                        request: {type: string, description: The last value of the etcd-operator.dev/rotate-ca annotation that rotated this CA.}
                        stage: {type: string, description: The current stage of this CA's rotation.}
                    server:
                      description: The certificate from tls.serverSecretName, if members are using it.
                      type: object
                      properties:
                        expiresAt: {type: string, format: date-time, description: When the certificate or a certificate in its chain expires.}
                        source: {type: string, description: The Secret that the certificate was copied from.}
                    serverName:
                      description: |-
                        The server name to verify when connecting to any member. Only set if the cluster uses or has
                        used tls.serverSecretName.
                      type: string
                    rotation:
                      description: |-
                        The CA rotation in progress. To trigger a rotation, set the etcd-operator.dev/rotate-ca
                        annotation.
                      type: object
                      properties:
                        id: {type: string, description: "To confirm the rotation, set the etcd-operator.dev/retire-ca annotation to this value. Only set in the WaitingForApplications stage."}
                        stage:
                          description: TrustingBoth, ReissuingClients, WaitingForApplications, SwitchingServers or RetiringOld.
                          type: string
                        since: {type: string, format: date-time, description: When the current stage started.}
                        needsConfirmation:
                          description: |-
                            Whether the rotation is waiting for you to confirm that applications have reloaded their
                            Secrets.
                          type: boolean
                        confirmBy: {type: string, format: date-time, description: When the rotation will continue even without confirmation.}
                        message: {type: string, description: What happens in this stage.}
                operatorImage:
                  description: The operator's image, in which the kubectl plugin reads the history of keys.
                  type: string
                lastKnownRevision:
                  description: |-
                    The highest revision that the operator has seen. Only set while the cluster has no quorum.
                  type: object
                  required: [revision, member, at]
                  properties:
                    revision: {type: integer, format: int64}
                    member: {type: string}
                    at: {type: string, format: date-time}
                auth:
                  description: The state of etcd's authentication and users, as last read by the operator.
                  type: object
                  properties:
                    enabled: {type: boolean, description: Whether etcd enforces permissions.}
                    synced: {type: boolean, description: Whether the users have been synced with their specs since the last restore or rollback.}
                    users:
                      description: The progress of each EtcdUser. See the EtcdUser's own status for details.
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
                      description: |-
                        The etcd users that the operator is about to delete, because no Secret refers to them.
                      type: array
                      items: {type: string}
                    revoked:
                      description: The last 100 etcd users that the operator deleted, and those from before a move. The operator never recreates them.
                      type: array
                      items: {type: string}
                    otherUsers:
                      description: Up to 20 etcd users that the operator didn't create. The operator never changes them.
                      type: array
                      items: {type: string}
                networkPolicies:
                  description: The names of the NetworkPolicies created for spec.networkPolicy.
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
                  description: The backup or volume that the cluster was restored from.
                  type: object
                  required: [storeName, requestedPath, path, createdAt, sizeBytes, revision, newRevision, phase]
                  properties:
                    storeName: {type: string, description: The name of the EtcdBackupStore.}
                    requestedPath: {type: string, description: The path that spec.bootstrap.restore or the EtcdRestore asked for.}
                    path: {type: string, description: The path of the backup.}
                    createdAt: {type: string, format: date-time, description: When the backup was taken.}
                    sizeBytes: {type: integer, format: int64, description: The size of etcd's database in the backup.}
                    revision: {type: integer, format: int64, description: The newest revision in the backup.}
                    newRevision:
                      description: |-
                        The restored cluster's initial revision. It is higher than any earlier revision, so clients that
                        were watching the old cluster get an error and re-read their keys.
                      type: integer
                      format: int64
                    phase:
                      description: |-
                        Restoring until the first member has the data, Joining until a second member has it too, and
                        Complete once clients can connect.
                      type: string
                      enum: [Restoring, Joining, Complete]
                    clusterID: {type: string, description: "The restored cluster's ID, recorded here until clients can connect."}
                    streamMissedAt:
                      description: When the restore found that the store lacks the change stream of the backup.
                      type: string
                      format: date-time
                    missingUser:
                      description: |-
                        The client certificate's etcd user, if authentication is enabled and the backup doesn't contain
                        that user.
                      type: string
                    target:
                      description: Where the restore ends in the change stream. The backup is then its base snapshot.
                      type: object
                      required: [requested, time, sizeBytes, stillArriving]
                      properties:
                        requested: {type: string, description: The target in the spec. Empty if the latest write was the default.}
                        time: {type: string, description: The time of the restored revision. Empty if it isn't known.}
                        sizeBytes: {type: integer, format: int64, description: The largest size that the restored database can have.}
                        stillArriving: {type: boolean, description: Whether the original cluster was still uploading changes.}
                        stopped: {type: boolean, description: "Whether the stream was stopped there, so that it may lack the last writes."}
                    sourceClusterID: {type: string, description: The ID of the cluster that the data came from.}
                    authentication: {type: boolean, description: Whether authentication is enabled in the restored data.}
                    volume:
                      description: The source volume, if the cluster was restored from a volume instead of a backup.
                      type: object
                      required: [claimName, term, index, sizeBytes, majority]
                      properties:
                        claimName: {type: string}
                        term: {type: integer, format: int64, description: The Raft term of the last entry in the volume's WAL.}
                        index: {type: integer, format: int64, description: The Raft index of the last entry in the volume's WAL.}
                        sizeBytes: {type: integer, format: int64, description: The size of the data on the volume.}
                        majority: {type: boolean, description: Whether the operator compared the WALs of a majority of the voting members.}
                    doubt: {type: string, enum: [Copied, RolledBack, Suspect, Diverged], description: Why revisions don't show which writes the source has.}
                    storedRevision: {type: integer, format: int64, description: The newest revision that volumes.orNewer has found in the store.}
                    unread:
                      description: PersistentVolumeClaims that the restore hasn't read, and which may have newer data.
                      type: array
                      items: {type: string}
                    copies:
                      description: |-
                        PersistentVolumeClaims from earlier attempts that contain a complete copy of the backup. They
                        are kept until clients can connect.
                      type: array
                      items: {type: string}
                maintenance: &maintenance
                  description: |-
                    The state of defragmentation, repairs and hash comparisons. The operator saves it before each step
                    that depends on it.
                  type: object
                  properties:
                    defragmentation:
                      description: The current or most recent defragmentation.
                      type: object
                      required: [cause, startedAt, freedBytes]
                      properties:
                        cause: {type: string, enum: [Fragmented, Requested, NoSpace]}
                        startedAt: {type: string, format: date-time}
                        finishedAt: {type: string, format: date-time}
                        freedBytes: {type: integer, format: int64, description: The total space freed on all members.}
                        failure: {type: string, description: Why the defragmentation stopped early.}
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
                    lastRequest: {type: string, description: The last annotation value that triggered a defragmentation.}
                    noSpaceRepairs: {type: array, items: {type: string, format: date-time}}
                    rebalance:
                      description: The current or most recent attempt to move a member to a better node.
                      type: object
                      required: [member, replacement, startedAt]
                      properties:
                        member: {type: string}
                        replacement: {type: string}
                        startedAt: {type: string, format: date-time}
                        finishedAt: {type: string, format: date-time}
                        failure: {type: string, description: Why the member was not moved.}
                        layout: {type: string, description: A digest of the nodes. The operator makes no second attempt with the same nodes.}
                    hashCheck:
                      description: The results of comparing the members' data hashes.
                      type: object
                      properties:
                        triedAt: {type: string, format: date-time}
                        duringAlarm: {type: boolean}
                        failure: {type: string, description: Why the last comparison was inconclusive.}
                        compared: {type: array, items: {type: string}}
                        groups: {type: array, items: {type: array, items: {type: string}}, description: "The members grouped by hash, if their hashes differ."}
                        agreedAt: {type: string, format: date-time, description: When all voting members last had the same hash.}
                        trusted: {type: array, items: {type: string}, description: The members that count toward the majority in a comparison.}
                        damaged: {type: array, items: {type: string}, description: Members with corrupt data that are being removed.}
                        repairedAt: {type: string, format: date-time}
                        unchecked: {type: array, items: {type: string}, description: Members that start with etcd's initial corruption check disabled.}
                membership: &membership
                  description: |-
                    The membership that the operator is working toward. The operator saves it before each step that
                    depends on it. Don't edit it.
                  type: object
                  anyOf: [{required: [voters]}, {required: [members]}]
                  properties:
                    voters:
                      description: The voting members.
                      type: array
                      x-kubernetes-list-type: set
                      items: {type: string}
                    joining:
                      description: Members that are joining and don't vote yet.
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
                          description: |-
                            Why the member is being removed. ScaleIn and Volume are deprecated names for ScaleDown and
                            VolumeChange.
                          type: string
                          enum: [ScaleDown, DataLost, NodeLost, VolumeChange, ScaleIn, Volume]
                        message: {type: string}
                        retainVolume: {type: boolean, description: Whether the member's PersistentVolumeClaim is kept regardless of the spec.}
                        reason: {type: string, description: "Deprecated: use message."}
                    targetVersion:
                      description: |-
                        The etcd version for new Pods. The operator sets it to spec.version as soon as that is safe.
                      type: string
                      pattern: '^\d+\.\d+\.\d+$'
                    previousVersion:
                      description: |-
                        The previous value of targetVersion. You can roll back to this version even without a quorum.
                      type: string
                      pattern: '^\d+\.\d+\.\d+$'
                    oldestLogVersion:
                      description: The lowest etcd version that may have written entries to the members' WALs.
                      type: string
                      pattern: '^\d+\.\d+\.\d+$'
                    forceSnapshots:
                      description: Whether members must write a snapshot before the next minor upgrade.
                      type: boolean
                    volumeChecks:
                      description: |-
                        Members that need a volume check because their Pod failed to start on its volume. A member is
                        listed until it is healthy again.
                      type: array
                      x-kubernetes-list-type: map
                      x-kubernetes-list-map-keys: [member]
                      items:
                        type: object
                        required: [member, podUID]
                        properties:
                          member: {type: string}
                          podUID: {type: string}
                    recovered:
                      description: Whether kubectl etcd recover has given this cluster the members of the one in replaces.
                      type: boolean
                    copied:
                      description: Whether the volumes may be old copies, so that no member starts until they are restored or accepted.
                      type: boolean
                    unconfirmed:
                      description: Whether the voters were recovered from objects, and no quorum has confirmed them since.
                      type: boolean
                    noBackupAt:
                      description: |-
                        The location that contained no backup, if the cluster started empty because of ifMissing:
                        StartEmpty.
                      type: string
                    replaces:
                      description: |-
                        The UIDs of earlier clusters that had the same name, copied from spec.bootstrap.replaces.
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
                      description: |-
                        Members of replaced clusters that may still be running, because their nodes aren't ready.
                      type: array
                      items:
                        type: object
                        required: [member, node]
                        properties:
                          member: {type: string}
                          node: {type: string}
                    rollback:
                      description: |-
                        The most recent data rollback, in which a quorum reported a lower revision than the operator had
                        already seen.
                      type: object
                      required: [expectedRevision, reportedBy, foundRevision, since, behind, held]
                      properties:
                        expectedRevision: {type: integer, format: int64, description: The highest revision seen before the rollback.}
                        reportedBy: {type: string, description: The member that reported expectedRevision.}
                        foundRevision: {type: integer, format: int64, description: The revision that the quorum reported after the rollback.}
                        since: {type: string, format: date-time}
                        behind: {type: array, items: {type: string}, description: Members that are missing writes.}
                        held: {type: array, items: {type: string}, description: Members that may still have the missing writes. The operator keeps them stopped.}
                        acceptedAt: {type: string, format: date-time, description: When a user accepted the data loss.}
                    pendingCleanup:
                      description: Removed members whose Kubernetes objects haven't been deleted yet.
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
                      id: {type: string, description: The etcd member ID in hexadecimal.}
                      role: {type: string, enum: [Voter, Learner]}
                      phase: {type: string}
                      version: {type: string}
                      node: {type: string}
                      zone: {type: string}
                      leader: {type: boolean}
                      message: {type: string, description: Why the member isn't healthy.}
                      lastKnownRevision:
                        description: The member's last known revision. Only set while the cluster has no quorum.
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
                adoption: &adoption
                  description: The progress of the adoption that bootstrap.adopt requests.
                  type: object
                  required: [phase]
                  properties:
                    phase: {type: string, description: "Checking, Joining, Holding, Draining, Securing, Complete, Cancelling or Cancelled."}
                    source:
                      description: The old members at the start of the adoption.
                      type: array
                      items:
                        type: object
                        required: [id, name]
                        properties:
                          id: {type: string}
                          name: {type: string}
                    tokens: {type: string, description: "What a login at the source returns: Simple or JWT, or Unused without authentication."}
                    keyDigest: {type: string, description: A hash of the public key of the JWTs.}
                    interference: {type: string, description: A new member that someone else has removed.}
                    replayed:
                      description: The last learner that had to restart to forget simple tokens, and its Pod before that.
                      type: object
                      required: [member, podUID]
                      properties:
                        member: {type: string}
                        podUID: {type: string}
                    members:
                      description: The current state of the old members.
                      type: array
                      items:
                        type: object
                        required: [id, name, state]
                        properties:
                          id: {type: string}
                          name: {type: string}
                          state: {type: string, description: "Healthy, Unhealthy, Stopped or Removed."}
                          leader: {type: boolean}
                    next:
                      description: What you have to do next.
                      type: object
                      required: [action, message]
                      properties:
                        action: {type: string, description: "Consent, Finish, StopMember, RemoveField or Delete."}
                        member: {type: string}
                        message: {type: string}
                seal: &seal
                  description: The last seal of this etcd cluster.
                  type: object
                  required: [id, clusterID, attempt, phase, since]
                  properties:
                    id: {type: string, description: "The value for the annotation etcd-operator.dev/undo-seal, and for replacesSeal of an EtcdRestore."}
                    clusterID: {type: string}
                    attempt: {type: integer, format: int32}
                    phase: {type: string, enum: [Preparing, Sealing, Flushing, Stopping, Sealed, Aborted, Undone]}
                    since: {type: string, format: date-time, description: "When writes were blocked, or else when the seal began."}
                    alarmRequested: {type: boolean, description: Whether the seal has reached the phase Sealing.}
                    storeName: {type: string, description: The EtcdBackupStore that has the data.}
                    path: {type: string, description: "The seal's backup, for target.path of the restore."}
                    revision: {type: integer, format: int64, description: "The last revision, for target.revision of the restore. Only set in the phase Sealed."}
                    flushedRevision: {type: integer, format: int64, description: "How far the stream had come when the members were stopped. Don't restore it: there may be later writes."}
                    message: {type: string, description: Why the seal was aborted.}
                inPlace:
                  description: |-
                    The EtcdRestore that is replacing the cluster's data. The clusterID, membership and restore fields
                    in this object describe the new cluster, except in the Starting phase, when they describe the old
                    cluster.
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
                    adoption: *adoption
                    seal: *seal
                    membership: *membership
                    restore: *restore
                recovery:
                  description: |-
                    Your recovery options. Only set if the cluster has lost its quorum, its data was rolled back, its
                    status was lost, or a deleted EtcdCluster with the same name left objects behind.
                  type: object
                  required: [plan]
                  properties:
                    plan: {type: string, description: "What remains of each member, the recovery options, and the data that each option would lose."}
                    recommended: {type: string, description: "The best option: Members, Newest, Volumes, Stream, Backup or Secondary. Unset if you have to choose."}
                    dataLoss:
                      description: What the recommended option would lose, or else the best copy.
                      type: object
                      required: [certainty, message]
                      properties:
                        certainty: {type: string, description: "None if it is proved that no acknowledged write is lost, Known if some are, or Unknown."}
                        message: {type: string}
                        afterRevision: {type: integer, format: int64, description: All writes up to this revision are kept.}
                        minRevisions: {type: integer, format: int64, description: At least this many revisions are lost.}
                    unexamined:
                      description: The copies that haven't been read to their end, and may have the newest data.
                      type: array
                      items: &copy
                        type: object
                        required: [kind, name]
                        properties:
                          kind: {type: string, description: "Members, Volume, Backup or Stream."}
                          storeName: {type: string, description: "The second store, if the copy is there."}
                          name: {type: string}
                          clusterID: {type: string}
                          message: {type: string, description: Why the copy can't be read at the moment.}
                    diverged:
                      description: The copies of other histories, which can't be ranked against this one.
                      type: array
                      items: *copy
                    lastSeen:
                      description: The highest revision that the operator saw before the status or the EtcdCluster was lost.
                      type: object
                      required: [clusterID, revision, member, at]
                      properties:
                        clusterID: {type: string}
                        revision: {type: integer, format: int64}
                        member: {type: string}
                        at: {type: string, format: date-time}
                        afterRollback: {type: string, description: The rollback that had been accepted by then.}
                    fromNewest: {type: string, description: "An EtcdRestore manifest that restores the volumes or the store, whichever has more data."}
                    fromVolumes: {type: string, description: An EtcdRestore manifest that restores from the volumes.}
                    fromStream: {type: string, description: An EtcdRestore manifest that restores from the change stream.}
                    fromBackup: {type: string, description: An EtcdRestore manifest that restores from the newest backup.}
                    fromSecondary: {type: string, description: An EtcdRestore manifest that restores from the newest backup in the second store.}
                plan:
                  description: What the operator is doing, or why it can't proceed.
                  type: object
                  properties:
                    action: {type: string}
                    message: {type: string}
                    reason: {type: string, description: "Deprecated: use message."}
                    since: {type: string, format: date-time}
                    unchangedSince: {type: string, format: date-time, description: When action or message last changed.}
                    blocked:
                      description: Actions that are needed but blocked, each with the reason.
                      type: array
                      items:
                        type: object
                        required: [action, reason, message]
                        properties:
                          action: {type: string}
                          reason: {type: string, description: Why the action is blocked. Each reason has a page in docs/runbooks/.}
                          message: {type: string}
                          missingObject:
                            description: An object that the operator can't create because Kubernetes rejects it.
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
