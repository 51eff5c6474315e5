{{- if .Values.federation.enabled }}
{{- /* This is for the global Prometheus. It lacks the stack's label, so the team's Prometheus ignores it. */}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "etcd-monitoring.name" . }}-federation
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.federation.labels }}
spec:
  selector:
    matchLabels:
      {{- include "etcd-monitoring.pods" (list . "prometheus") | nindent 6 }}
  {{- /* Ten times the expected number of aggregates, because a scrape above the limit yields nothing. */}}
  sampleLimit: {{ max 1000 (mul .Values.clusters 100) }}
  podMetricsEndpoints:
    - port: web
      path: /federate
      interval: 30s
      honorLabels: true
      params:
        match[]: ['{__name__=~"{{ include "etcd-monitoring.aggregates" . }}"}']
      metricRelabelings:
        - {action: keep, sourceLabels: [namespace], regex: {{ include "etcd-monitoring.namespaces" . | quote }}}
        {{- /* By this label, rules tell these series from those that the global Prometheus records itself. */}}
        - action: replace
          sourceLabels: [prometheus]
          regex: ^$
          targetLabel: prometheus
          replacement: {{ printf "%s/%s" .Release.Namespace (include "etcd-monitoring.name" .) | quote }}
{{- end }}
