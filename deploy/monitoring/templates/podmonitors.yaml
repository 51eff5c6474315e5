{{- $namespaces := include "stack.namespaces" . }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "stack.metadata" (list . "-members") }}
spec:
  namespaceSelector:
    {{- if contains "*" $namespaces }}
    any: true
    {{- else }}
    matchNames: {{ splitList "|" $namespaces | uniq | toJson }}
    {{- end }}
  {{- $members := dict "files" .Files "keep" (.Values.keepMetrics | default list) "namespaces" $namespaces }}
  {{- include "observability.members" $members | nindent 2 }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "stack.metadata" (list . "-operator") }}
spec:
  namespaceSelector:
    matchNames: [{{ quote .Values.operatorNamespace }}]
  selector:
    matchLabels:
      app.kubernetes.io/name: etcd-operator
  {{- include "observability.operator" (dict "namespaces" $namespaces) | nindent 2 }}
{{- range list "prometheus" "alertmanager" }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "stack.metadata" (list $ (printf "-%s" .)) }}
spec:
  selector:
    matchLabels:
      {{- include "stack.pods" (list $ .) | nindent 6 }}
  podMetricsEndpoints:
    - port: web
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ . }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
      metricRelabelings:
        - {action: drop, sourceLabels: [__name__], regex: go_.+|net_conntrack_.+|.+_bucket}
{{- end }}
