{{- /* A peer of a policy. Takes a list of a namespace, which may have a *, and the labels of Pods. */}}
{{- define "stack.peer" -}}
{{- $namespace := contains "*" (first .) | ternary (dict) (dict "matchLabels" (dict "kubernetes.io/metadata.name" (first .))) -}}
{{- toJson (dict "namespaceSelector" $namespace "podSelector" (dict "matchLabels" (last .))) -}}
{{- end }}

{{- $prometheus := include "stack.pods" (list . "prometheus") | fromYaml }}
{{- $alertmanager := include "stack.pods" (list . "alertmanager") | fromYaml }}
{{- $members := (.Files.Get "generated/members.yaml" | fromYaml).selector.matchLabels }}

{{- if .Values.networkPolicy.egress }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "stack.metadata" (list . "-prometheus") }}
spec:
  podSelector:
    matchLabels: {{ toJson $prometheus }}
  policyTypes: [Egress]
  egress:
    {{- /* DNS, the API server and the API of EC2 have no Pods that a policy could select everywhere. */}}
    - ports: [{port: 53, protocol: UDP}, {port: 53}, {port: 443}, {port: 6443}]
    - to:
        {{- range .Values.namespaces | default (list .Release.Namespace) }}
        - {{ include "stack.peer" (list . $members) }}
        {{- end }}
      ports: [{port: 2381}]
    - to: [{{ include "stack.peer" (list .Values.operatorNamespace (dict "app.kubernetes.io/name" "etcd-operator")) }}]
      ports: [{port: 8080}]
    - to: [{{ include "stack.peer" (list .Release.Namespace $prometheus) }}]
      ports: [{port: 9090}]
    - to: [{{ include "stack.peer" (list .Release.Namespace $alertmanager) }}]
      ports: [{port: 9093}]
    {{- range .Values.exporters }}
    - ports: [{port: {{ int .port | default (quote .port) }}}]
      {{- if .selector }}
      to: [{{ include "stack.peer" (list (.namespace | default $.Release.Namespace) .selector) }}]
      {{- end }}
    {{- end }}
    {{- range .Values.networkPolicy.extraEgress }}
    - {{ toJson . }}
    {{- end }}
{{- end }}

{{- /* No policy selects members: if it were the only one, it would cut them off from each other. */}}
{{- range .Values.exporters }}
{{- if and $.Values.networkPolicy.ingress .selector }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $.Release.Namespace }}.{{ $.Release.Name }}-exporter-{{ .name }}
  namespace: {{ .namespace | default $.Release.Namespace | quote }}
  labels:
    {{- include "stack.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{ toJson .selector }}
    matchExpressions:
      - {key: app.kubernetes.io/managed-by, operator: NotIn, values: [etcd-operator]}
  policyTypes: [Ingress]
  ingress:
    - from: [{{ include "stack.peer" (list $.Release.Namespace $prometheus) }}]
      ports: [{port: {{ int .port | default (quote .port) }}}]
{{- end }}
{{- end }}
