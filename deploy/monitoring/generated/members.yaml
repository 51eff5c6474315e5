# How both charts scrape members. Edit this in deploy/observability, and run `python -m deploy.render`.
selector:
  matchLabels:
    app.kubernetes.io/name: etcd
    app.kubernetes.io/managed-by: etcd-operator
relabelings:
  # In capitals, because the alerts of etcd's mixin are for all jobs that match `.*etcd.*`.
  - {action: replace, targetLabel: job, replacement: EtcdCluster}
  - {action: replace, targetLabel: cluster, sourceLabels: [__meta_kubernetes_pod_label_etcd_operator_dev_cluster]}
  # `cluster` is also the usual external label, which Thanos and others put in place of ours.
  - {action: replace, targetLabel: etcd_cluster, sourceLabels: [cluster]}
  # A member keeps its series when its Pod gets another address.
  - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
  # Rules compare the members of a cluster, so they belong to one shard.
  - {action: replace, targetLabel: __tmp_hash, sourceLabels: [__meta_kubernetes_namespace, cluster]}
# The keep-list: patterns for the names of metrics.
keep:
  - etcd_cluster_version
  - etcd_debugging_lease_(granted|revoked)_total
  - etcd_debugging_mvcc_(compact_revision|current_revision|keys_total|slow_watcher_total|watcher_total)
  - etcd_disk_(backend_commit|wal_fsync)_duration_seconds_(bucket|count|sum)
  - etcd_disk_(defrag_inflight|wal_write_bytes_total)
  - etcd_mvcc_db_total_size_in(_use_in)?_bytes
  - etcd_mvcc_(delete|put|range|txn)_total
  - etcd_network_client_grpc_(received|sent)_bytes_total
  - etcd_network_(active|known)_peers
  - etcd_network_peer_(received_bytes|sent_bytes|sent_failures)_total
  - etcd_network_peer_round_trip_time_seconds_(bucket|count|sum)
  - etcd_server_(has_leader|id|is_leader|is_learner|leader_changes_seen_total|quota_backend_bytes|version)
  - etcd_server_(heartbeat_send_failures|read_indexes_failed|slow_apply|slow_read_indexes)_total
  - etcd_server_proposals_(applied_total|committed_total|failed_total|pending)
  - go_goroutines
  - process_(cpu_seconds_total|max_fds|open_fds|resident_memory_bytes|start_time_seconds)
# etcd exports grpc_server_handled_total for each of 44 methods with each of 17 codes. These are kept.
grpcMethods: [DeleteRange, LeaseGrant, Put, Range, Txn]
grpcCodes: [DeadlineExceeded, Internal, OK, PermissionDenied, ResourceExhausted, Unavailable, Unknown]
