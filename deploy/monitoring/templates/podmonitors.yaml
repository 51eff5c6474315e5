{{- $namespaces := include "etcd-monitoring.namespaces" . }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "etcd-monitoring.metadata" (list . "-members") }}
spec:
  namespaceSelector:
    {{- if contains "*" $namespaces }}
    any: true
    {{- else }}
    matchNames: {{ splitList "|" $namespaces | uniq | toJson }}
    {{- end }}
  {{- $members := dict "files" .Files "keep" (.Values.keepMetrics | default list) "namespaces" $namespaces }}
  {{- include "etcd-monitoring.observability.members" $members | nindent 2 }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "etcd-monitoring.metadata" (list . "-operator") }}
spec:
  namespaceSelector:
    matchNames: [{{ include "etcd-monitoring.operatorNamespace" . | quote }}]
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd-operator
  {{- include "etcd-monitoring.observability.operator" (dict "namespaces" $namespaces) | nindent 2 }}
{{- range list "prometheus" "alertmanager" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "etcd-monitoring.metadata" (list $ (printf "-%s" .)) }}
spec:
  selector:
    matchLabels:
      {{- include "etcd-monitoring.pods" (list $ .) | nindent 6 }}
  podMetricsEndpoints:
    - port: web
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ . }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
      metricRelabelings:
        - {action: drop, sourceLabels: [__name__], regex: go_.+|net_conntrack_.+|.+_bucket}
{{- end }}
