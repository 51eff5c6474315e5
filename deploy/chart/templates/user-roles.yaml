{{- /* Kubernetes adds these rules to its own roles view, edit and admin, which users have in their namespaces. */}}
{{- if not .Values.watch.namespaces }}
{{- $clusters := list "etcdclusters" "etcdbackups" "etcdrestores" "etcdreverts" "etcdusers" }}
{{- $read := list "get" "list" "watch" }}
{{- $write := list "create" "update" "patch" "delete" "deletecollection" }}
{{- $roles := dict
      "view" (dict "resources" (concat $clusters (list "etcdbackupstores" "etcdclusters/scale")) "verbs" $read)
      "edit" (dict "resources" (append $clusters "etcdclusters/scale") "verbs" $write)
      "admin" (dict "resources" (list "etcdbackupstores") "verbs" $write) }}
{{- range $role, $rule := $roles }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ printf "%s:%s" (include "etcd-operator.clusterName" $) $role | quote }}
  labels:
    {{- include "etcd-operator.labels" $ | nindent 4 }}
    rbac.authorization.k8s.io/aggregate-to-{{ $role }}: "true"
rules:
  - apiGroups: [etcd-operator.dev]
    resources: [{{ $rule.resources | join ", " }}]
    verbs: [{{ $rule.verbs | join ", " }}]
{{- end }}
{{- end }}
