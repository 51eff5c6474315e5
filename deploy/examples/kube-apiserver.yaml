# etcd for a Kubernetes API server, such as that of a hosted control plane. Add backups as in production.yaml.
# Mount the Secret apiserver-etcd-user at /var/run/secrets/etcd, and start kube-apiserver with:
#   --etcd-servers=https://control-plane.NAMESPACE.svc:2379
#   --etcd-cafile=/var/run/secrets/etcd/ca.crt
#   --etcd-certfile=/var/run/secrets/etcd/tls.crt
#   --etcd-keyfile=/var/run/secrets/etcd/tls.key
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata: {name: control-plane}
spec:
  replicas: 3
  version: 3.6.18
  etcd: {quota: 2Gi}
  resources:
    requests: {cpu: "2", memory: 4Gi}
    limits: {memory: 4Gi}
  maintenance: {}
  auth: {enabled: true, defaultClient: None}
---
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdUser
metadata: {name: apiserver}
spec:
  clusterName: control-plane
  root: true   # an API server compacts etcd's history, which only root may do
