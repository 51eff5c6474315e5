apiVersion: v1
kind: ServiceAccount
{{ include "etcd-monitoring.metadata" (list . "-prometheus") }}
  {{- with .Values.prometheus.serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}

{{- /* The namespaces in which Prometheus lists Pods. "" stands for all. */}}
{{- $namespaces := concat (list .Release.Namespace (include "etcd-monitoring.operatorNamespace" .)) (.Values.namespaces | default list) }}
{{- range .Values.exporters }}{{ $namespaces = append $namespaces (.namespace | default $.Release.Namespace) }}{{ end }}
{{- if contains "*" (include "etcd-monitoring.namespaces" .) }}{{ $namespaces = list .Release.Namespace "" }}{{ end }}
{{- $name := printf "etcd-monitoring:%s:%s" .Release.Namespace (include "etcd-monitoring.name" .) }}
{{- range uniq $namespaces }}
{{- $kind := empty . | ternary "ClusterRole" "Role" }}
{{- $metadata := dict "name" $name "labels" (include "etcd-monitoring.labels" $ | fromYaml) }}
{{- if . }}{{ $_ := set $metadata "namespace" . }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata: {{ toJson $metadata }}
rules:
  - apiGroups: [""]
    {{- /* Prometheus finds the Alertmanagers through their Service. */}}
    resources: [pods{{ if eq . $.Release.Namespace }}, services, endpoints{{ end }}]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata: {{ toJson $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ quote $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "etcd-monitoring.name" $ }}-prometheus, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
