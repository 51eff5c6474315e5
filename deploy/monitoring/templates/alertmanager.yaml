{{- $pods := list . "alertmanager" }}
{{- $receivers := .Values.receivers | default (list (dict "name" "none")) }}
apiVersion: monitoring.coreos.com/v1
kind: Alertmanager
{{ include "etcd-monitoring.metadata" (list . "") }}
spec:
  {{- with .Values.alertmanager }}
  image: {{ printf "%s:%s" .image .version | quote }}
  version: {{ .version | quote }}
  replicas: {{ .replicas }}
  secrets: {{ toJson .secrets }}
  {{- end }}
  configSecret: {{ include "etcd-monitoring.name" . }}-alertmanager
  automountServiceAccountToken: false
  resources:
    requests: {cpu: 10m, memory: 64Mi}
  {{- include "etcd-monitoring.podSettings" . | nindent 2 }}
  {{- include "etcd-monitoring.spread" $pods | nindent 2 }}
---
apiVersion: v1
kind: Secret
{{ include "etcd-monitoring.metadata" (list . "-alertmanager") }}
stringData:
  alertmanager.yaml: |
    receivers: {{ toJson $receivers }}
    route:
      receiver: {{ (first $receivers).name | quote }}
      group_by: [alertname, namespace, cluster, etcd_cluster]
      group_wait: 10s
      group_interval: 1m
      {{- with .Values.routes }}
      routes: {{ toJson . }}
      {{- else }}
      routes:
        {{- range $receivers }}
        - {receiver: {{ quote .name }}, continue: true}
        {{- end }}
      {{- end }}
    inhibit_rules:
      - source_matchers: ['alertname="EtcdQuorumLost"']
        target_matchers: ['alertname=~"EtcdMemberDown|EtcdNoFailureTolerance|EtcdLeaderFlapping"']
        equal: [namespace, cluster, etcd_cluster]
---
apiVersion: v1
kind: Service
{{ include "etcd-monitoring.metadata" (list . "-alertmanager") }}
spec:
  selector:
    {{- include "etcd-monitoring.pods" $pods | nindent 4 }}
  ports: [{name: web, port: 9093, targetPort: web}]
