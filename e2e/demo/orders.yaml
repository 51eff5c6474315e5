apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata: {name: orders}
spec: {replicas: 3, version: 3.6.18, maintenance: {}}
