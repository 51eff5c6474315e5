{{- /* After `helm upgrade --reuse-values`, the values of an earlier release have no `monitoring`. */}}
{{- if (.Values.monitoring).enabled }}
{{- $name := include "etcd-operator.name" . }}
{{- /* In a parent chart, etcd-monitoring has the same release, and objects with the same endings. */}}
{{- if contains "/charts/" .Template.BasePath }}{{ $name = printf "%s-etcd-operator" $name }}{{ end }}
{{- $labels := merge (include "etcd-operator.labels" . | fromYaml) .Values.monitoring.labels }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "etcd-operator.selector" . | nindent 6 }}
  {{- include "etcd-operator.observability.operator" (dict) | nindent 2 }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-members
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  namespaceSelector:
    {{- with .Values.watch.namespaces }}
    matchNames: {{ toJson . }}
    {{- else }}
    any: true
    {{- end }}
  {{- include "etcd-operator.observability.members" (dict "files" .Files "keep" .Values.monitoring.keepMetrics) | nindent 2 }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  groups:
    {{- $alerts := dict "files" .Files "alerts" .Values.monitoring.alerts "path" "monitoring.alerts" "skip" (list "stack") }}
    {{- include "etcd-operator.observability.groups" $alerts | nindent 4 }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboards
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- toYaml (merge (include "etcd-operator.labels" . | fromYaml) .Values.monitoring.dashboardLabels) | nindent 4 }}
data:
  {{- (.Files.Glob "generated/*.json").AsConfig | nindent 2 }}
{{- end }}
