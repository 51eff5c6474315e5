{{/* The start of all names. Services need a letter first and no dots, and the Prometheus Operator adds long endings.
Another name is shortened, and a hash keeps it apart from similar ones. */}}
{{- define "etcd-monitoring.name" -}}
{{- $name := .Values.fullnameOverride | default .Release.Name -}}
{{- if regexMatch "^[a-z][-a-z0-9]{0,29}$" $name -}}
  {{- $name -}}
{{- else -}}
  {{- $start := regexReplaceAll "^[0-9]" (replace "." "-" $name) "m${0}" | trunc 21 | trimAll "-" -}}
  {{- printf "%s-%s" $start (sha256sum $name | trunc 8) -}}
{{- end -}}
{{- end -}}

{{/* The value may be a template, because a parent chart has no other way to name its release's namespace. */}}
{{- define "etcd-monitoring.operatorNamespace" -}}{{ tpl .Values.operatorNamespace . }}{{- end -}}

{{/* Prometheus uses only the PodMonitors and rules of its namespace that have this label. */}}
{{- define "etcd-monitoring.labels" -}}
etcd-operator.dev/monitoring: {{ include "etcd-monitoring.name" . | quote }}
{{- end -}}

{{/* The metadata of an object. Takes a list of the root and the end of the name. */}}
{{- define "etcd-monitoring.metadata" -}}
{{- $root := first . -}}
metadata:
  name: {{ printf "%s%s" (include "etcd-monitoring.name" $root) (last .) | quote }}
  namespace: {{ $root.Release.Namespace | quote }}
  labels:
    {{- include "etcd-monitoring.labels" $root | nindent 4 }}
{{- end -}}

{{/* A regular expression for the team's namespaces. */}}
{{- define "etcd-monitoring.namespaces" -}}
{{- .Values.namespaces | default (list .Release.Namespace) | join "|" | replace "*" ".*" -}}
{{- end -}}

{{/* A regular expression for the names of the recorded aggregates. */}}
{{- define "etcd-monitoring.aggregates" -}}etcd_cluster:.+{{- end -}}

{{/* The labels that the Prometheus Operator gives to Pods. Takes a list of the root and prometheus or alertmanager. */}}
{{- define "etcd-monitoring.pods" -}}
app.kubernetes.io/name: {{ last . }}
app.kubernetes.io/instance: {{ include "etcd-monitoring.name" (first .) | quote }}
{{- end -}}

{{/* The settings that all Pods share. */}}
{{- define "etcd-monitoring.podSettings" -}}
{{- $context := dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{- /* The images name their user, which runAsNonRoot can't check. OpenShift sets IDs itself, and rejects others. */ -}}
{{- if not (or .Values.namespaceAssignsUser (.Capabilities.APIVersions.Has "security.openshift.io/v1")) -}}
  {{- $context = merge $context (dict "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532) -}}
{{- end -}}
{{- range $key, $value := .Values.podSecurityContext -}}
  {{- $context = kindIs "invalid" $value | ternary (omit $context $key) (set $context $key $value) -}}
{{- end -}}
securityContext: {{ toJson $context }}
{{- range $name := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $name }}
{{ $name }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Spreads Pods over nodes and zones. Takes the same as etcd-monitoring.pods. */}}
{{- define "etcd-monitoring.spread" -}}
topologySpreadConstraints:
  {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
  - maxSkew: 1
    topologyKey: {{ . }}
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels:
        {{- include "etcd-monitoring.pods" $ | nindent 8 }}
  {{- end }}
{{- end -}}

{{/* The end of the name of a shard's Service. */}}
{{- define "etcd-monitoring.shard" -}}-prometheus{{ if . }}-{{ . }}{{ end }}{{- end -}}
