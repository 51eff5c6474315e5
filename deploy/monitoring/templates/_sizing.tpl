{{/* The size of one Prometheus. docs/guides/monitoring.md explains the formula, and docs/benchmarks.md its constants. */}}

{{/* Each shard has its part of the members and exporters, and the operator's series of all clusters. */}}
{{- define "etcd-monitoring.series" -}}
{{- $divided := add (mul .Values.clusters 500) .Values.exporterSeries -}}
{{- add 3000 (mul .Values.clusters 100) (div $divided .Values.prometheus.shards) -}}
{{- end -}}

{{- define "etcd-monitoring.memory" -}}
{{- .Values.prometheus.memory | default (printf "%dMi" (add 256 (div (mul (include "etcd-monitoring.series" .) 16) 1024))) -}}
{{- end -}}

{{/* 5,760 samples of 5 bytes a day for each series, one more day for the write-ahead log, and a fifth stays free. */}}
{{- define "etcd-monitoring.volumeGi" -}}
{{- $bytes := mul (include "etcd-monitoring.series" .) 5760 5 (add1 .Values.retentionDays) -}}
{{- .Values.prometheus.volumeSize | toString | trimSuffix "Gi" | default (divf $bytes 1073741824 0.8 | ceil) -}}
{{- end -}}
