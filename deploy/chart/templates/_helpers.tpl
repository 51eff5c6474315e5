{{/* The name of all objects. */}}
{{- define "etcd-operator.name" -}}
{{- .Values.fullnameOverride | default .Release.Name | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{/* ClusterRoles have no namespace, so releases with the same name in two namespaces need different ones. */}}
{{- define "etcd-operator.clusterName" -}}
{{- $name := include "etcd-operator.name" . -}}
{{- if eq $name .Release.Namespace }}{{ $name }}{{ else }}{{ printf "%s:%s" .Release.Namespace $name }}{{ end -}}
{{- end -}}

{{- define "etcd-operator.serviceAccountName" -}}
{{- .Values.serviceAccount.name | default (ternary (include "etcd-operator.name" .) "default" .Values.serviceAccount.create) -}}
{{- end -}}

{{- define "etcd-operator.image" -}}
{{- printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) -}}
{{- with .Values.image.digest }}@{{ . }}{{ end -}}
{{- end -}}

{{/* Labels that never change, as selectors need them. */}}
{{- define "etcd-operator.selector" -}}
app.kubernetes.io/name: etcd-operator
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Without app.kubernetes.io/instance: an Argo CD Application with the release's name may delete objects with it. */}}
{{- define "etcd-operator.labels" -}}
app.kubernetes.io/name: etcd-operator
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
{{- end -}}

{{/* The operator's permissions in the namespaces that it watches. It uses each of these verbs. */}}
{{- define "etcd-operator.rules" -}}
- apiGroups: [etcd-operator.dev]
  resources: [etcdclusters, etcdrestores, etcdreverts, etcdusers]
  verbs: [get, list, watch]
- apiGroups: [etcd-operator.dev]
  resources: [etcdclusters/status, etcdrestores/status, etcdreverts/status, etcdusers/status]
  verbs: [patch]
# Some distributions require this to create objects that an EtcdCluster, an EtcdBackup or an EtcdRevert owns.
- apiGroups: [etcd-operator.dev]
  resources: [etcdclusters/finalizers, etcdbackups/finalizers, etcdreverts/finalizers]
  verbs: [update]
- apiGroups: [etcd-operator.dev]
  resources: [etcdbackups]
  verbs: [get, list, watch, create, delete]
- apiGroups: [etcd-operator.dev]
  resources: [etcdbackups/status]
  verbs: [patch]
- apiGroups: [etcd-operator.dev]
  resources: [etcdbackupstores]
  verbs: [get]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, watch, create, delete]
- apiGroups: [""]
  resources: [pods, persistentvolumeclaims, secrets]
  verbs: [list, watch, create, patch, delete]
# If a claim is missing in a list by label, the operator gets it by name before it counts as deleted.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get]
- apiGroups: [""]
  resources: [services]
  verbs: [list, watch, create, patch, delete]
# An EtcdRestore is Complete only once the client Service has a ready endpoint.
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list, watch, create, patch]
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [list, create, patch, delete]
# Events say why a Pod doesn't start, or why a claim isn't bound.
- apiGroups: [""]
  resources: [events]
  verbs: [list]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create]
{{- end -}}
