{{- /* A peer of a policy. Takes a list of a namespace, which may have a *, and the labels of Pods. */}}
{{- define "etcd-monitoring.peer" -}}
{{- $namespace := contains "*" (first .) | ternary (dict) (dict "matchLabels" (dict "kubernetes.io/metadata.name" (first .))) -}}
{{- toJson (dict "namespaceSelector" $namespace "podSelector" (dict "matchLabels" (last .))) -}}
{{- end }}

{{- $prometheus := include "etcd-monitoring.pods" (list . "prometheus") | fromYaml }}
{{- $alertmanager := include "etcd-monitoring.pods" (list . "alertmanager") | fromYaml }}
{{- $members := (.Files.Get "generated/members.yaml" | fromYaml).selector.matchLabels }}

{{- if .Values.networkPolicy.egress }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "etcd-monitoring.metadata" (list . "-prometheus") }}
spec:
  podSelector:
    matchLabels: {{ toJson $prometheus }}
  policyTypes: [Egress]
  egress:
    {{- /* DNS, the API server and the API of EC2 have no Pods that a policy could select everywhere. */}}
    - ports: [{port: 53, protocol: UDP}, {port: 53}, {port: 443}, {port: 6443}]
    {{- /* A policy sees the port of the Pod, not that of its Service. */}}
    - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: openshift-dns}}}]
      ports: [{port: 5353, protocol: UDP}, {port: 5353}]
    {{- $aws := false }}
    {{- range .Values.remoteWrite }}{{ if and (hasKey . "sigv4") (not (.sigv4).accessKey) }}{{ $aws = true }}{{ end }}{{ end }}
    {{- range .Values.exporters }}
    {{- with .ec2 }}
    {{- $aws = true }}
    {{- with .endpoint }}
    {{- $port := regexFind "^([a-z]+://)?[^/]*" . | regexFind ":[0-9]+$" | trimPrefix ":" }}
    - ports: [{port: {{ $port | default (hasPrefix "http://" . | ternary 80 443) }}}]
    {{- end }}
    {{- end }}
    {{- end }}
    {{- if and $aws (not .Values.awsCredentialsSecret) }}
    {{- /* The credentials of the node's role, and those of EKS Pod Identity. */}}
    - to:
        {{- range list "169.254.169.254/32" "fd00:ec2::254/128" "169.254.170.23/32" "fd00:ec2::23/128" }}
        - ipBlock: {cidr: {{ quote . }}}
        {{- end }}
      ports: [{port: 80}]
    {{- end }}
    - to:
        {{- range .Values.namespaces | default (list .Release.Namespace) }}
        - {{ include "etcd-monitoring.peer" (list . $members) }}
        {{- end }}
      ports: [{port: 2381}]
    - to: [{{ include "etcd-monitoring.peer" (list (include "etcd-monitoring.operatorNamespace" .) (dict "app.kubernetes.io/name" "etcd-operator")) }}]
      ports: [{port: 8080}]
    - to: [{{ include "etcd-monitoring.peer" (list .Release.Namespace $prometheus) }}]
      ports: [{port: 9090}]
    - to: [{{ include "etcd-monitoring.peer" (list .Release.Namespace $alertmanager) }}]
      ports: [{port: 9093}]
    {{- range .Values.exporters }}
    - ports: [{port: {{ int .port | default (quote .port) }}}]
      {{- if .selector }}
      to: [{{ include "etcd-monitoring.peer" (list (.namespace | default $.Release.Namespace) .selector) }}]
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
  name: {{ $.Release.Namespace }}.{{ include "etcd-monitoring.name" $ }}-exporter-{{ .name }}
  namespace: {{ .namespace | default $.Release.Namespace | quote }}
  labels:
    {{- include "etcd-monitoring.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{ toJson .selector }}
    matchExpressions:
      - {key: app.kubernetes.io/managed-by, operator: NotIn, values: [etcd-operator]}
  policyTypes: [Ingress]
  ingress:
    - from: [{{ include "etcd-monitoring.peer" (list $.Release.Namespace $prometheus) }}]
      ports: [{port: {{ int .port | default (quote .port) }}}]
{{- end }}
{{- end }}
