{{- /* The scrape jobs of the exporters on EC2, in the format of Prometheus: a ScrapeConfig can't have an endpoint. */}}
{{- define "etcd-monitoring.ec2" -}}
{{- range $exporter := .Values.exporters }}
{{- with .ec2 }}
- job_name: {{ quote $exporter.name }}
  metrics_path: {{ $exporter.path | default "/metrics" | quote }}
  sample_limit: {{ $exporter.sampleLimit | default 10000 | int }}
  ec2_sd_configs:
    - region: {{ .region }}
      port: {{ int $exporter.port }}
      {{- with .endpoint }}
      endpoint: {{ quote . }}
      {{- end }}
      {{- with .roleArn }}
      role_arn: {{ quote . }}
      {{- end }}
      filters:
        - {name: instance-state-name, values: [running]}
        {{- range $tag, $value := .tags }}
        - {name: {{ printf "tag:%s" $tag | quote }}, values: [{{ quote $value }}]}
        {{- end }}
  relabel_configs:
    - {source_labels: [__meta_ec2_instance_id], target_label: instance}
    - {source_labels: [__meta_ec2_availability_zone], target_label: zone}
{{- end }}
{{- end }}
{{- end }}

{{- with include "etcd-monitoring.ec2" . }}
apiVersion: v1
kind: Secret
{{ include "etcd-monitoring.metadata" (list $ "-ec2") }}
stringData:
  jobs.yaml: |
    {{- trim . | nindent 4 }}
{{- end }}

{{- range .Values.exporters }}
{{- if .selector }}
{{- $number := regexMatch "^[0-9]+$" (toString .port) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "etcd-monitoring.metadata" (list $ (printf "-exporter-%s" .name)) }}
spec:
  namespaceSelector:
    matchNames: [{{ .namespace | default $.Release.Namespace | quote }}]
  selector:
    matchLabels: {{ toJson .selector }}
  sampleLimit: {{ .sampleLimit | default 10000 | int }}
  podMetricsEndpoints:
    - path: {{ .path | default "/metrics" | quote }}
      {{- if not $number }}
      port: {{ quote .port }}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote .name }}}
        {{- if $number }}
        {{- /* A Pod need not declare the port. All targets of a Pod become equal, and Prometheus keeps one. */}}
        - action: replace
          targetLabel: __address__
          sourceLabels: [__address__]
          regex: '(\[.+\]|[^:]+)(:\d+)?'
          replacement: "$1:{{ int .port }}"
        - {action: labeldrop, regex: container}
        {{- end }}
{{- end }}
{{- end }}
