{{- range list "prometheus" "alertmanager" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "stack.metadata" (list $ (printf "-%s" .)) }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "stack.pods" (list $ .) | nindent 6 }}
{{- end }}
