# The default StorageClass: each volume is a folder on the node of the first Pod that uses it.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: folders
  annotations:
    storageclass.kubernetes.io/is-default-class: "true"
provisioner: etcd-operator.dev/folders
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Delete
---
# Like network disks: any node can mount a volume, unless it has the label detached.etcd-operator.dev/<name of the PersistentVolume>.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: disks
provisioner: etcd-operator.dev/folders
parameters: {movable: "true"}
volumeBindingMode: WaitForFirstConsumer
reclaimPolicy: Delete
