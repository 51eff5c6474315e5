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
