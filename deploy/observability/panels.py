"""What each dashboard shows: the title, query, legend and unit of its panels."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Panel:
    """One query. Without a legend it is shown as a number, otherwise as a graph. `unit` is Grafana's name."""

    title: str
    query: str
    legend: str = ""
    unit: str = "short"


@dataclass(frozen=True, slots=True)
class Board:
    """A dashboard. `variables` are what users choose, and `several` allows more than one value."""

    uid: str
    title: str
    variables: tuple[str, ...]
    panels: tuple[Panel, ...]
    several: bool = True


_ALL = 'namespace=~"$namespace"'
_ONE = 'namespace="$namespace", etcd_cluster="$cluster"'
_MEMBERS = f'job="EtcdCluster", {_ONE}'
_CLUSTER, _POD = "{{namespace}}/{{etcd_cluster}}", "{{pod}}"
_KEY = "namespace, cluster, etcd_cluster"
_OF = "etcd_operator_cluster"


def _each(metric: str) -> str:
    """Return the query for one series of the operator for each cluster, whichever replica exported it."""
    return f"max by ({_KEY}) ({_OF}_{metric}{{{_ALL}}})"


def _or_zero(metric: str) -> str:
    """Return the query for a series of one cluster that is absent until the operator has done some maintenance."""
    return f"max({_OF}_{metric}{{{_ONE}}}) or vector(0)"


def _rate(metric: str, selector: str = _MEMBERS, *, by: str = "pod") -> str:
    return f"sum by ({by}) (rate({metric}{{{selector}}}[$__rate_interval]))"


def _p99(histogram: str) -> str:
    return f"histogram_quantile(0.99, sum by (pod, le) (rate({histogram}_bucket{{{_MEMBERS}}}[5m])))"


def _changes(kind: str, selector: str) -> str:
    return f"round(sum by ({_KEY}) (increase({_OF}_{kind}_leader_changes_total{{{selector}}}[1h])))"


FLEET = Board("etcd-fleet", "etcd: fleet", ("namespace",), (
    Panel("Clusters", f"count({_each('phase')})"),
    Panel("Without a quorum", f"sum(etcd_cluster:failure_tolerance:min{{{_ALL}}} < bool 0)"),
    Panel("Blocked", f"sum(etcd_cluster:blocked:max{{{_ALL}}} > bool 0)"),
    Panel("Firing alerts", f'count(ALERTS{{alertname=~"Etcd.+", alertstate="firing", {_ALL}}}) or vector(0)'),
    Panel("Clusters by phase", f"count by (phase) (etcd_cluster:phase:max{{{_ALL}}})", "{{phase}}"),
    Panel("Failure tolerance", f"etcd_cluster:failure_tolerance:min{{{_ALL}}}", _CLUSTER),
    Panel("Quota used", f"etcd_cluster:quota_used:ratio{{{_ALL}}}", _CLUSTER, "percentunit"),
    Panel("Proposals", f"etcd_cluster:proposals:rate5m{{{_ALL}}}", _CLUSTER, "ops"),
    Panel("Slowest fsync, p99", f"etcd_cluster:fsync_seconds:p99{{{_ALL}}}", _CLUSTER, "s"),
    Panel("Unplanned leader changes in an hour", _changes("unplanned", _ALL), _CLUSTER),
))  # fmt: skip

CLUSTER = Board("etcd-cluster", "etcd: cluster", ("namespace", "cluster"), (
    Panel("Failure tolerance", f"etcd_cluster:failure_tolerance:min{{{_ONE}}}"),
    Panel("Quota used", f"etcd_cluster:quota_used:ratio{{{_ONE}}}", unit="percentunit"),
    Panel("Alarms", f"sum(max by (alarm) ({_OF}_alarm{{{_ONE}}}))"),
    Panel("A certificate expires in", f"min({_OF}_certificate_expiry_timestamp_seconds{{{_ONE}}}) - time()", unit="s"),
    Panel("Members by phase", f"max by (phase) ({_OF}_members{{{_ONE}}})", "{{phase}}"),
    Panel("Leader", f"etcd_server_is_leader{{{_MEMBERS}}}", _POD),
    Panel("Planned leader changes in an hour", _changes("planned", _ONE), "planned"),
    Panel("Requests", _rate("grpc_server_handled_total", by="grpc_method"), "{{grpc_method}}", "reqps"),
    Panel(
        "Failed requests", _rate("grpc_server_handled_total", f'{_MEMBERS}, grpc_code!="OK"', by="grpc_code"),
        "{{grpc_code}}", "reqps",
    ),
    Panel("Pending proposals", f"etcd_server_proposals_pending{{{_MEMBERS}}}", _POD),
    Panel("fsync of the log, p99", _p99("etcd_disk_wal_fsync_duration_seconds"), _POD, "s"),
    Panel("Commit of the database, p99", _p99("etcd_disk_backend_commit_duration_seconds"), _POD, "s"),
    Panel("Round trip to peers, p99", _p99("etcd_network_peer_round_trip_time_seconds"), _POD, "s"),
    Panel("Database file", f"etcd_mvcc_db_total_size_in_bytes{{{_MEMBERS}}}", _POD, "bytes"),
    Panel("Database in use", f"etcd_mvcc_db_total_size_in_use_in_bytes{{{_MEMBERS}}}", _POD, "bytes"),
    Panel("Freed by the last defragmentation", _or_zero("defragmentation_freed_bytes"), "all members", "bytes"),
    Panel("Repairs of NOSPACE in a day", _or_zero("no_space_repairs"), "repairs"),
    Panel("Differences found in hashes", _or_zero("data_differs"), "1 if they differ"),
    Panel("Keys", f"etcd_debugging_mvcc_keys_total{{{_MEMBERS}}}", _POD),
    Panel("Sent to clients", _rate("etcd_network_client_grpc_sent_bytes_total"), _POD, "Bps"),
    Panel("CPU cores", _rate("process_cpu_seconds_total"), _POD),
    Panel("Memory", f"process_resident_memory_bytes{{{_MEMBERS}}}", _POD, "bytes"),
), several=False)  # fmt: skip

BACKUPS = Board("etcd-backups", "etcd: backups", ("namespace",), (
    Panel("Clusters with healthy backups", f"sum({_each('backup_healthy')})"),
    Panel("Clusters without", f"sum(1 - {_each('backup_healthy')})"),
    Panel("Longest time since a backup", f"time() - min({_each('last_backup_timestamp_seconds')})", unit="s"),
    Panel("Restores in progress", f"sum({_each('restoring')})"),
    Panel(
        "Clusters by state",
        f"count by (reason) (max by ({_KEY}, reason) ({_OF}_backup_state{{{_ALL}}}))", "{{reason}}",
    ),
    Panel("Age of the last backup", f"time() - {_each('last_backup_timestamp_seconds')}", _CLUSTER, "s"),
    Panel("Age of the last tested one", f"time() - {_each('last_tested_backup_timestamp_seconds')}", _CLUSTER, "s"),
    Panel("Size", _each("backup_size_bytes"), _CLUSTER, "bytes"),
    Panel("Time to save", _each("backup_duration_seconds"), _CLUSTER, "s"),
    Panel("Time to restore", _each("backup_restore_seconds"), _CLUSTER, "s"),
    Panel("Change stream: time at risk", f"time() - {_each('stream_protected_timestamp_seconds')}", _CLUSTER, "s"),
    Panel("Change stream: window", f"time() - {_each('stream_window_start_timestamp_seconds')}", _CLUSTER, "s"),
    Panel("Change stream: waiting for upload", _each("stream_spooled_bytes"), _CLUSTER, "bytes"),
))  # fmt: skip

OPERATOR = Board("etcd-operator", "etcd: operator", ("namespace",), (
    Panel("Replicas", 'sum(up{job="EtcdOperator"})'),
    Panel("Active replicas", "sum(etcd_operator_leader)"),
    Panel("Oldest observation", f"time() - min({_each('observed_timestamp_seconds')})", unit="s"),
    Panel("Clusters with a stale status", f"sum({_each('status_stale')})"),
    Panel("Reconciles", _rate("etcd_operator_reconciles_total", _ALL, by="outcome"), "{{outcome}}", "ops"),
    Panel(
        "Duration of a reconcile, p99",
        "histogram_quantile(0.99, sum by (le) (rate(etcd_operator_reconcile_duration_seconds_bucket[5m])))", "p99", "s",
    ),
    Panel("Steps", _rate("etcd_operator_steps_total", _ALL, by="outcome"), "{{outcome}}", "ops"),
    Panel("API requests by verb", _rate("etcd_operator_api_requests_total", "", by="verb"), "{{verb}}", "reqps"),
    Panel("API requests by status", _rate("etcd_operator_api_requests_total", "", by="code"), "{{code}}", "reqps"),
    Panel("Blocked actions", _each("blocked"), _CLUSTER),
))  # fmt: skip

BOARDS = (FLEET, CLUSTER, BACKUPS, OPERATOR)
