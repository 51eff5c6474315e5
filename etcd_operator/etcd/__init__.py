"""Access to etcd: its calls, its errors, and the differences between versions.

This file imports nothing, so that pure code can use `client` (the interface `EtcdClient` and its values), `errors` and
`versions` without gRPC. `grpc_client` implements the interface with `channels`.
"""
