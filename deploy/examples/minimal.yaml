# Three members with volumes and mutual TLS. Applications connect with the Secret orders-client.
# This cluster has no backups, maintenance or users: production.yaml adds them.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata: {name: orders}
spec: {replicas: 3, version: 3.6.18}
