{{- $pods := list . "prometheus" }}
apiVersion: monitoring.coreos.com/v1
kind: Prometheus
{{ include "etcd-monitoring.metadata" (list . "") }}
spec:
  {{- with .Values.prometheus }}
  image: {{ printf "%s:%s" .image .version | quote }}
  version: {{ .version | quote }}
  replicas: {{ .replicas }}
  shards: {{ .shards }}
  {{- end }}
  serviceAccountName: {{ include "etcd-monitoring.name" . }}-prometheus
  scrapeInterval: 15s
  evaluationInterval: 15s
  {{- range list "podMonitorSelector" "ruleSelector" }}
  {{ . }}:
    matchLabels:
      {{- include "etcd-monitoring.labels" $ | nindent 6 }}
  {{- end }}
  {{- if include "etcd-monitoring.ec2" . }}
  additionalScrapeConfigs: {name: {{ include "etcd-monitoring.name" . }}-ec2, key: jobs.yaml}
  {{- end }}
  {{- with .Values.awsCredentialsSecret }}
  containers:
    - name: prometheus
      envFrom: [{secretRef: {name: {{ quote . }}}}]
  {{- end }}
  alerting:
    alertmanagers:
      - {namespace: {{ .Release.Namespace | quote }}, name: {{ include "etcd-monitoring.name" . }}-alertmanager, port: web}
  {{- with .Values.externalLabels }}
  externalLabels: {{ toJson . }}
  {{- end }}
  {{- with .Values.remoteWrite }}
  {{- $keep := dict "action" "keep" "sourceLabels" (list "__name__") "regex" (include "etcd-monitoring.aggregates" $) }}
  remoteWrite:
    {{- range . }}
    - {{ toJson (hasKey . "writeRelabelConfigs" | ternary . (merge (dict "writeRelabelConfigs" (list $keep)) .)) }}
    {{- end }}
  {{- end }}
  retention: {{ int .Values.retentionDays }}d
  retentionSize: {{ div (mul (include "etcd-monitoring.volumeGi" .) 1024 4) 5 }}MiB
  storage:
    volumeClaimTemplate:
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.prometheus.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ include "etcd-monitoring.volumeGi" . }}Gi}
  {{- /* There is no limit: a Prometheus that is killed for its memory needs even more to replay its log. */}}
  resources:
    requests: {cpu: 50m, memory: {{ include "etcd-monitoring.memory" . }}}
  {{- include "etcd-monitoring.podSettings" . | nindent 2 }}
  {{- include "etcd-monitoring.spread" $pods | nindent 2 }}
{{- range until (int .Values.prometheus.shards) }}
---
apiVersion: v1
kind: Service
{{ include "etcd-monitoring.metadata" (list $ (include "etcd-monitoring.shard" .)) }}
spec:
  selector:
    {{- include "etcd-monitoring.pods" $pods | nindent 4 }}
    operator.prometheus.io/shard: {{ quote . }}
  {{- /* Replicas scrape at different moments, so a graph would change with each refresh. */}}
  sessionAffinity: ClientIP
  ports: [{name: web, port: 9090, targetPort: web}]
{{- end }}
