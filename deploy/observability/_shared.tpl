{{/* The parts that both charts have. Edit them in deploy/observability, and run `python -m deploy.render`. */}}

{{/* The groups of a PrometheusRule. Takes `files`, the value `alerts`, its `path`, the groups to `skip`, and
optionally the names of `exporters`. */}}
{{- define "observability.groups" -}}
{{- $groups := list -}}
{{- $names := list -}}
{{- range (.files.Get "generated/rules.yaml" | fromYaml).groups -}}
  {{- if not (has .name $.skip) -}}
    {{- $rules := list -}}
    {{- range $rule := .rules -}}
      {{- with .alert -}}
        {{- $names = append $names . -}}
        {{- $_ := set $rule "for" (get $.alerts.for . | default $rule.for) -}}
        {{- $_ := set $rule.annotations "runbook_url" (printf "%s#%s" $.alerts.runbookUrl (lower .)) -}}
        {{- $_ := set $rule "labels" (merge $rule.labels $.alerts.labels) -}}
      {{- end -}}
      {{- if contains "EXPORTER" .expr -}}
        {{- $terms := list -}}
        {{- range $.exporters }}{{ $terms = append $terms (replace "EXPORTER" . $rule.expr) }}{{ end -}}
        {{- $_ := set $rule "expr" (join " or " $terms) -}}
      {{- end -}}
      {{- if and .expr (not (has .alert $.alerts.disabled)) }}{{ $rules = append $rules $rule }}{{ end -}}
    {{- end -}}
    {{- if $rules }}{{ $groups = append $groups (dict "name" .name "rules" $rules) }}{{ end -}}
  {{- end -}}
{{- end -}}
{{- range concat .alerts.disabled (keys .alerts.for) -}}
  {{- if not (has . $names) -}}
    {{- fail (printf "%s names %q, which is not an alert. Write one of %s." $.path . (join ", " $names)) -}}
  {{- end -}}
{{- end -}}
{{- range $name, $wait := .alerts.for -}}
  {{- if not (and $wait (regexMatch "^([0-9]+d)?([0-9]+h)?([0-9]+m)?([0-9]+s)?$" (toString $wait))) -}}
    {{- fail (printf "%s.for.%s is %q. Write a duration such as 90s, 10m or 2h." $.path $name (toString $wait)) -}}
  {{- end -}}
{{- end -}}
{{- $own := list "alertname" "severity" "namespace" "cluster" "pod" "reason" "alarm" "certificate" "job" "instance" -}}
{{- range $name, $_ := .alerts.labels -}}
  {{- if has $name $own -}}
    {{- fail (printf "%s.labels has %q, which the alerts set themselves. Write another name than %s." $.path $name (join ", " $own)) -}}
  {{- else if not (regexMatch "^[a-zA-Z_][a-zA-Z0-9_]*$" $name) -}}
    {{- fail (printf "%s.labels has %q. Write a name of letters, digits and _." $.path $name) -}}
  {{- end -}}
{{- end -}}
{{- toYaml $groups -}}
{{- end -}}

{{/* The selector and endpoint of the members' PodMonitor. Takes `files`, `keep`, and optionally a pattern `namespaces`. */}}
{{- define "observability.members" -}}
{{- $members := .files.Get "generated/members.yaml" | fromYaml -}}
{{- range .keep -}}
  {{- if not (regexMatch "^([a-zA-Z0-9_:]|\\.[*+])+$" .) -}}
    {{- fail (printf "keepMetrics has %q. Write the name of a metric, with .* for any text: etcd_snap_.*" .) -}}
  {{- end -}}
{{- end -}}
{{- $names := concat $members.keep .keep | join "|" -}}
{{- $calls := printf "(%s);(%s)" (join "|" $members.grpcMethods) (join "|" $members.grpcCodes) -}}
selector:
  {{- toYaml $members.selector | nindent 2 }}
podMetricsEndpoints:
  - port: metrics
    interval: 15s
    relabelings:
      {{- with .namespaces }}
      - {action: keep, sourceLabels: [__meta_kubernetes_namespace], regex: {{ quote . }}}
      {{- end }}
      {{- toYaml $members.relabelings | nindent 6 }}
    metricRelabelings:
      - action: keep
        sourceLabels: [__name__, grpc_method, grpc_code]
        regex: {{ printf "(%s);.*|grpc_server_handled_total;%s" $names $calls | quote }}
{{- end -}}

{{/* The endpoint of the operator's PodMonitor. With a pattern `namespaces`, it drops the clusters of all others. */}}
{{- define "observability.operator" -}}
podMetricsEndpoints:
  - port: http
    interval: 15s
    {{- /* `namespace` is that of the EtcdCluster, not that of the operator. */}}
    honorLabels: true
    relabelings:
      - {action: replace, targetLabel: job, replacement: EtcdOperator}
      {{- /* Each shard needs the operator's view of its clusters. */}}
      - {action: replace, targetLabel: __tmp_disable_sharding, replacement: "true"}
    {{- with .namespaces }}
    metricRelabelings:
      - {action: keep, sourceLabels: [cluster, namespace], regex: {{ printf ";.*|.+;(%s)" . | quote }}}
    {{- end }}
{{- end -}}
