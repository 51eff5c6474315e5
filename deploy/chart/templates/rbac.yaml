{{- define "etcd-operator.subjects" -}}
- kind: ServiceAccount
  name: {{ include "etcd-operator.serviceAccountName" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
{{- end -}}
{{- if .Values.watch.namespaces }}
{{- range .Values.watch.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  # The name contains the release's namespace, because operators from several namespaces may watch this one.
  name: {{ include "etcd-operator.clusterName" $ | quote }}
  namespace: {{ . | quote }}
  labels:
    {{- include "etcd-operator.labels" $ | nindent 4 }}
rules:
  {{- include "etcd-operator.rules" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "etcd-operator.clusterName" $ | quote }}
  namespace: {{ . | quote }}
  labels:
    {{- include "etcd-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "etcd-operator.clusterName" $ | quote }}
subjects:
  {{- include "etcd-operator.subjects" $ | nindent 2 }}
{{- end }}
{{- else }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ include "etcd-operator.clusterName" . | quote }}
  labels:
    {{- include "etcd-operator.labels" . | nindent 4 }}
rules:
  {{- include "etcd-operator.rules" . | nindent 2 }}
  # The operator checks whether a member's node is lost or cordoned, and whether members can be spread over nodes and
  # zones. Nodes have no namespace, so this is only in the ClusterRole.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  # Whether a volume is lost with its node. Without this permission, a restore waits for the volume of a deleted node.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  # Whether volumes can be expanded. Without this permission, the operator tries it, and reports the API server's error.
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ include "etcd-operator.clusterName" . | quote }}
  labels:
    {{- include "etcd-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ include "etcd-operator.clusterName" . | quote }}
subjects:
  {{- include "etcd-operator.subjects" . | nindent 2 }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "etcd-operator.name" . }}-leader
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "etcd-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ .Values.leaderElection.leaseName | quote }}]
    verbs: [get, patch]
  # A rule for `create` can't be limited to a name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "etcd-operator.name" . }}-leader
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "etcd-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "etcd-operator.name" . }}-leader
subjects:
  {{- include "etcd-operator.subjects" . | nindent 2 }}
