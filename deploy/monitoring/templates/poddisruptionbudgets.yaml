{{- range list "prometheus" "alertmanager" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "etcd-monitoring.metadata" (list $ (printf "-%s" .)) }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "etcd-monitoring.pods" (list $ .) | nindent 6 }}
{{- end }}
