{{- /* A shard can't tell whether another one has the targets of an exporter. */}}
{{- $exporters := list }}
{{- if eq (int .Values.prometheus.shards) 1 }}
{{- range .Values.exporters }}{{ $exporters = append $exporters .name }}{{ end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "etcd-monitoring.metadata" (list . "-etcd") }}
spec:
  groups:
    {{- include "etcd-monitoring.observability.groups" (dict "files" .Files "alerts" .Values.alerts "path" "alerts" "skip" list "exporters" $exporters) | nindent 4 }}

{{- /* The Prometheus Operator ignores a whole PrometheusRule if it has an error, so each group gets its own. */}}
{{- range $number, $group := .Values.ruleGroups }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "etcd-monitoring.metadata" (list $ (printf "-group-%d" $number)) }}
spec:
  groups: [{{ toJson $group }}]
{{- end }}
