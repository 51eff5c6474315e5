apiVersion: v1
kind: ServiceAccount
{{ include "stack.metadata" (list . "-prometheus") }}
  {{- with .Values.prometheus.serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}

{{- /* The namespaces in which Prometheus lists Pods. "" stands for all. */}}
{{- $namespaces := concat (list .Release.Namespace .Values.operatorNamespace) (.Values.namespaces | default list) }}
{{- range .Values.exporters }}{{ $namespaces = append $namespaces (.namespace | default $.Release.Namespace) }}{{ end }}
{{- if contains "*" (include "stack.namespaces" .) }}{{ $namespaces = list .Release.Namespace "" }}{{ end }}
{{- $name := printf "etcd-monitoring:%s:%s" .Release.Namespace .Release.Name }}
{{- range uniq $namespaces }}
{{- $kind := empty . | ternary "ClusterRole" "Role" }}
{{- $metadata := dict "name" $name "labels" (include "stack.labels" $ | fromYaml) }}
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
  - {kind: ServiceAccount, name: {{ $.Release.Name }}-prometheus, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
