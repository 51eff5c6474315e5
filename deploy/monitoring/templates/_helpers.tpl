{{/* Prometheus uses only the PodMonitors and rules of its namespace that have this label. */}}
{{- define "stack.labels" -}}
etcd-operator.dev/monitoring: {{ .Release.Name | quote }}
{{- end -}}

{{/* The metadata of an object. Takes a list of the root and the end of the name. */}}
{{- define "stack.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ printf "%s%s" $root.Release.Name (last .) | quote }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels:
    {{- include "stack.labels" $root | nindent 4 }}
{{- end -}}

{{/* A regular expression for the team's namespaces. */}}
{{- define "stack.namespaces" -}}
{{- .Values.namespaces | default (list .Release.Namespace) | join "|" | replace "*" ".*" -}}
{{- end -}}

{{/* A regular expression for the names of the recorded aggregates. */}}
{{- define "stack.aggregates" -}}etcd_cluster:.+{{- end -}}

{{/* The labels that the Prometheus Operator gives to Pods. Takes a list of the root and prometheus or alertmanager. */}}
{{- define "stack.pods" -}}
app.kubernetes.io/name: {{ last . }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
{{- end -}}

{{/* The settings that all Pods share. */}}
{{- define "stack.podSettings" -}}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: {type: RuntimeDefault}
{{- range $name := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $name }}
{{ $name }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Spreads Pods over nodes and zones. Takes the same as stack.pods. */}}
{{- define "stack.spread" -}}
topologySpreadConstraints:
  {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - maxSkew: 1
    topologyKey: {{ . }}
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        {{- include "stack.pods" $ | nindent 8 }}
  {{- end }}
{{- end -}}

{{/* The end of the name of a shard's Service. */}}
{{- define "stack.shard" -}}-prometheus{{ if . }}-{{ . }}{{ end }}{{- end -}}
