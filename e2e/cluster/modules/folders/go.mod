// The provisioner of the default StorageClass. It needs only the standard
// library, because compiling client-go takes minutes.
module etcd-operator.dev/e2e/folders

go 1.25.0
