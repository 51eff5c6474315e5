{{- /* Rejects the values that the schema lets pass. This file renders nothing. */ -}}
{{- $dns := "^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$" -}}

{{- /* Helm knows kinds only if it has asked an API server. */ -}}
{{- if and (.Capabilities.APIVersions.Has "apps/v1/Deployment") (not (.Capabilities.APIVersions.Has "monitoring.coreos.com/v1/Prometheus")) -}}
  {{- fail "This Kubernetes has no Prometheus Operator. Install version 0.85 or later first." -}}
{{- end -}}
{{- include "etcd-monitoring.observability.checkEnabled" . -}}
{{- with .Values.fullnameOverride -}}
  {{- if not (regexMatch $dns .) -}}
    {{- fail (printf "fullnameOverride is %q. Write lower-case letters, digits and -." .) -}}
  {{- end -}}
{{- end -}}

{{- range .Values.namespaces -}}
  {{- if not (regexMatch $dns (replace "*" "x" .)) -}}
    {{- fail (printf "namespaces has %q. Write one namespace for each entry, in lower case, with * for any text: [shop, \"shop-*\"]." .) -}}
  {{- end -}}
{{- end -}}
{{- if not (regexMatch $dns (include "etcd-monitoring.operatorNamespace" .)) -}}
  {{- fail (printf "operatorNamespace is %q. Write the namespace in which the etcd operator runs." .Values.operatorNamespace) -}}
{{- end -}}

{{- with .Values.prometheus.memory -}}
  {{- if not (regexMatch "^[1-9][0-9]*(\\.[0-9]+)?[MG]i$" (toString .)) -}}
    {{- fail (printf "prometheus.memory is %q. Write a size in Mi or Gi, such as 2Gi." (toString .)) -}}
  {{- end -}}
{{- end -}}
{{- with .Values.prometheus.volumeSize -}}
  {{- if not (regexMatch "^[1-9][0-9]*Gi$" (toString .)) -}}
    {{- fail (printf "prometheus.volumeSize is %q. Write a whole number of Gi, such as 20Gi." (toString .)) -}}
  {{- end -}}
{{- end -}}
{{- range $part := list "prometheus" "alertmanager" "grafana" -}}
  {{- with get $.Values $part -}}
    {{- if not (regexMatch "^([^@:/ ]+(:[0-9]+)?/)?[^@: ]+$" .image) -}}
      {{- fail (printf "%s.image is %q. Write the image without a tag, and the tag in %s.version." $part .image $part) -}}
    {{- end -}}
    {{- if not (regexMatch "^v?[0-9]+\\.[0-9]+\\.[0-9]+(-[-.a-z0-9]+)?$" .version) -}}
      {{- fail (printf "%s.version is %q. Write the tag of a release, with all three numbers." $part .version) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- range $name, $_ := .Values.externalLabels -}}
  {{- if not (regexMatch "^[a-zA-Z_][a-zA-Z0-9_]*$" $name) -}}
    {{- fail (printf "externalLabels has %q. Write a name of letters, digits and _." $name) -}}
  {{- end -}}
{{- end -}}
{{- range .Values.remoteWrite -}}
  {{- if not (regexMatch "^https?://[^ ]+$" .url) -}}
    {{- fail "An entry of remoteWrite has no valid url. Write one that starts with https:// or http://." -}}
  {{- end -}}
{{- end -}}
{{- if and .Values.networkPolicy.extraEgress (not .Values.networkPolicy.egress) -}}
  {{- fail "networkPolicy.extraEgress has no effect alone. Set networkPolicy.egress to true." -}}
{{- end -}}

{{- $names := list "prometheus" "alertmanager" -}}
{{- range .Values.exporters -}}
  {{- $port := toString .port -}}
  {{- $number := regexMatch "^[0-9]+$" $port -}}
  {{- if not (regexMatch $dns .name) -}}
    {{- fail (printf "An exporter has the name %q. Write lower-case letters, digits and -." .name) -}}
  {{- else if has .name $names -}}
    {{- fail (printf "There is a job with the name %s already. Give the exporter another name." .name) -}}
  {{- else if eq (empty .selector) (empty .ec2) -}}
    {{- fail (printf "The exporter %s needs either a selector or ec2. For Pods, write their labels: selector: {app: %s}." .name .name) -}}
  {{- else if not (ternary (and (gt (atoi $port) 0) (lt (atoi $port) 65536)) (regexMatch "^[a-z0-9][-a-z0-9]{0,14}$" $port) $number) -}}
    {{- fail (printf "The exporter %s has the port %q. Write a number from 1 to 65535, or the name of a container's port." .name $port) -}}
  {{- else if not (hasPrefix "/" (.path | default "/")) -}}
    {{- fail (printf "The exporter %s has the path %q. Write one that starts with /." .name .path) -}}
  {{- else if not (regexMatch $dns (.namespace | default "default")) -}}
    {{- fail (printf "The exporter %s has the namespace %q. Write the name of one namespace." .name .namespace) -}}
  {{- else if .ec2 -}}
    {{- if or (not $number) .namespace -}}
      {{- fail (printf "The exporter %s runs on EC2. Write its port as a number, and no namespace." .name) -}}
    {{- else if not (regexMatch "^[a-z]+(-[a-z]+)+-[0-9]+$" .ec2.region) -}}
      {{- fail (printf "The exporter %s has the region %q. Write one such as eu-west-1." .name .ec2.region) -}}
    {{- else if not .ec2.tags -}}
      {{- fail (printf "The exporter %s would scrape all instances of the region. Write their tags: tags: {team: shop}." .name) -}}
    {{- end -}}
  {{- end -}}
  {{- $names = append $names .name -}}
{{- end -}}

{{- $groups := list -}}
{{- range .Values.ruleGroups -}}
  {{- if has .name $groups -}}
    {{- fail (printf "Two of ruleGroups have the name %q. Rename one." .name) -}}
  {{- end -}}
  {{- $groups = append $groups .name -}}
{{- end -}}

{{- $receivers := list -}}
{{- range $receiver := .Values.receivers -}}
  {{- if has .name $receivers -}}
    {{- fail (printf "Two receivers have the name %q. Rename one." .name) -}}
  {{- end -}}
  {{- $receivers = append $receivers .name -}}
  {{- range $key, $value := omit . "name" -}}
    {{- if not (and (regexMatch "^[a-z0-9]+_configs$" $key) (kindIs "slice" $value)) -}}
      {{- fail (printf "The receiver %s has %q. Write a list in Alertmanager's format, such as webhook_configs: [{url: ...}]." $receiver.name $key) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- include "etcd-monitoring.checkRoutes" (dict "routes" .Values.routes "receivers" $receivers) -}}

{{- /* Takes `routes` and the names of the `receivers`. A nested route without a receiver has that of its parent. */ -}}
{{- define "etcd-monitoring.checkRoutes" -}}
  {{- range .routes -}}
    {{- if and (hasKey . "receiver") (not (has .receiver $.receivers)) -}}
      {{- fail (printf "A route has the receiver %q. Add a receiver with this name to receivers." .receiver) -}}
    {{- end -}}
    {{- include "etcd-monitoring.checkRoutes" (dict "routes" .routes "receivers" $.receivers) -}}
  {{- end -}}
{{- end -}}
