{{- if .Values.federation.enabled }}
{{- /* This is for the global Prometheus. It lacks the stack's label, so the team's Prometheus ignores it. */}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}-federation
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson .Values.federation.labels }}
spec:
  selector:
    matchLabels:
      {{- include "stack.pods" (list . "prometheus") | nindent 6 }}
  podMetricsEndpoints:
    - port: web
      path: /federate
      interval: 30s
      honorLabels: true
      params:
        match[]: ['{__name__=~"{{ include "stack.aggregates" . }}"}']
{{- end }}
