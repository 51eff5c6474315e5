apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata: {name: orders}
spec:
  replicas: 3
  version: 3.6.16
  storage: {size: 1Gi, storageClassName: folders, whenDeleted: Delete, whenScaled: Retain}
  etcd: {heartbeatIntervalMs: 200, electionTimeoutMs: 2000, snapshotCount: 9000, extraArgs: {max-request-bytes: "3145728"}}
  resources: {requests: {cpu: 0.02, memory: 32Mi}, limits: {memory: 1Gi}}
  pod: {labels: {team: shop}, annotations: {example.com/owner: orders}}
  tls: {client: Mutual, peer: Mutual, extraNames: [orders.example.com]}
  maintenance: {defragAbovePercent: 60}
