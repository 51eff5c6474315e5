{{- if .Values.grafana.enabled }}
{{- $pods := list . "grafana" }}
apiVersion: v1
kind: ConfigMap
{{ include "etcd-monitoring.metadata" (list . "-dashboards") }}
data:
  {{- (.Files.Glob "generated/*.json").AsConfig | nindent 2 }}
---
apiVersion: v1
kind: ConfigMap
{{ include "etcd-monitoring.metadata" (list . "-grafana") }}
data:
  datasources.yaml: |
    apiVersion: 1
    datasources:
      {{- range until (int .Values.prometheus.shards) }}
      - name: Prometheus{{ if . }} shard {{ . }}{{ end }}
        type: prometheus
        access: proxy
        url: http://{{ include "etcd-monitoring.name" $ }}{{ include "etcd-monitoring.shard" . }}:9090
        isDefault: {{ eq . 0 }}
        jsonData: {timeInterval: 15s}
      {{- end }}
  dashboards.yaml: |
    apiVersion: 1
    providers:
      - {name: etcd, type: file, options: {path: /etc/dashboards}}
---
apiVersion: apps/v1
kind: Deployment
{{ include "etcd-monitoring.metadata" (list . "-grafana") }}
spec:
  selector:
    matchLabels:
      {{- include "etcd-monitoring.pods" $pods | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "etcd-monitoring.pods" $pods | nindent 8 }}
      {{- /* Grafana reads its data sources only when it starts. */}}
      annotations: {etcd-operator.dev/shards: {{ quote .Values.prometheus.shards }}}
    spec:
      automountServiceAccountToken: false
      {{- include "etcd-monitoring.podSettings" . | nindent 6 }}
      containers:
        - name: grafana
          image: {{ printf "%s:%s" .Values.grafana.image .Values.grafana.version | quote }}
          env:
            - {name: GF_AUTH_ANONYMOUS_ENABLED, value: "true"}
            - {name: GF_AUTH_BASIC_ENABLED, value: "false"}
            - {name: GF_AUTH_DISABLE_LOGIN_FORM, value: "true"}
            - {name: GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION, value: "true"}
            - {name: GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH, value: /etc/dashboards/etcd-fleet.json}
          ports: [{name: web, containerPort: 3000}]
          readinessProbe:
            httpGet: {path: /api/health, port: web}
          resources:
            requests: {cpu: 20m, memory: 192Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: datasources, mountPath: /etc/grafana/provisioning/datasources}
            - {name: providers, mountPath: /etc/grafana/provisioning/dashboards}
            - {name: dashboards, mountPath: /etc/dashboards}
            - {name: data, mountPath: /var/lib/grafana}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: datasources
          configMap: {name: {{ include "etcd-monitoring.name" . }}-grafana, items: [{key: datasources.yaml, path: datasources.yaml}]}
        - name: providers
          configMap: {name: {{ include "etcd-monitoring.name" . }}-grafana, items: [{key: dashboards.yaml, path: dashboards.yaml}]}
        - name: dashboards
          configMap: {name: {{ include "etcd-monitoring.name" . }}-dashboards}
        - {name: data, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
---
apiVersion: v1
kind: Service
{{ include "etcd-monitoring.metadata" (list . "-grafana") }}
spec:
  selector:
    {{- include "etcd-monitoring.pods" $pods | nindent 4 }}
  ports: [{name: web, port: 3000, targetPort: web}]
{{- end }}
