{{- $pods := list . "prometheus" }}
apiVersion: monitoring.coreos.com/v1
kind: Prometheus
{{ include "stack.metadata" (list . "") }}
spec:
  {{- with .Values.prometheus }}
  image: {{ printf "%s:%s" .image .version | quote }}
  version: {{ .version | quote }}
  replicas: {{ .replicas }}
  shards: {{ .shards }}
  {{- end }}
  serviceAccountName: {{ .Release.Name }}-prometheus
  scrapeInterval: 15s
  evaluationInterval: 15s
  {{- range list "podMonitorSelector" "ruleSelector" }}
  {{ . }}:
    matchLabels:
      {{- include "stack.labels" $ | nindent 6 }}
  {{- end }}
  {{- if include "stack.ec2" . }}
  additionalScrapeConfigs: {name: {{ .Release.Name }}-ec2, key: jobs.yaml}
  {{- end }}
  {{- with .Values.awsCredentialsSecret }}
  containers:
    - name: prometheus
      envFrom: [{secretRef: {name: {{ quote . }}}}]
  {{- end }}
  alerting:
    alertmanagers:
      - {namespace: {{ .Release.Namespace | quote }}, name: {{ .Release.Name }}-alertmanager, port: web}
  {{- with .Values.externalLabels }}
  externalLabels: {{ toJson . }}
  {{- end }}
  {{- with .Values.remoteWrite }}
  {{- $keep := dict "action" "keep" "sourceLabels" (list "__name__") "regex" (include "stack.aggregates" $) }}
  remoteWrite:
    {{- range . }}
    - {{ toJson (hasKey . "writeRelabelConfigs" | ternary . (merge (dict "writeRelabelConfigs" (list $keep)) .)) }}
    {{- end }}
  {{- end }}
  retention: {{ int .Values.retentionDays }}d
  retentionSize: {{ div (mul (include "stack.volumeGi" .) 1024 4) 5 }}MiB
  storage:
    volumeClaimTemplate:
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.prometheus.storageClassName }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ include "stack.volumeGi" . }}Gi}
  {{- /* There is no limit: a Prometheus that is killed for its memory needs even more to replay its log. */}}
  resources:
    requests: {cpu: 50m, memory: {{ include "stack.memory" . }}}
  {{- include "stack.podSettings" . | nindent 2 }}
  {{- include "stack.spread" $pods | nindent 2 }}
{{- range until (int .Values.prometheus.shards) }}
---
apiVersion: v1
kind: Service
{{ include "stack.metadata" (list $ (include "stack.shard" .)) }}
spec:
  selector:
    {{- include "stack.pods" $pods | nindent 4 }}
    operator.prometheus.io/shard: {{ quote . }}
  {{- /* Replicas scrape at different moments, so a graph would change with each refresh. */}}
  sessionAffinity: ClientIP
  ports: [{name: web, port: 9090, targetPort: web}]
{{- end }}
