"""The process that watches etcd and uploads the change stream."""
