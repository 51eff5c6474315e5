{{/* The parts that both charts have. Edit them in deploy/observability, and run `python -m deploy.render`. */}}

{{/* Helm only reads `enabled` for the `condition` of a dependency. Takes the root. */}}
{{- define "etcd-monitoring.observability.checkEnabled" -}}
{{- if and (hasKey .Values "enabled") (not .Values.enabled) -}}
  {{- fail (printf "enabled is false, but Helm installs %s anyway. Write `condition: %s.enabled` in the dependency of the parent chart, or remove the value." .Chart.Name .Chart.Name) -}}
{{- end -}}
{{- end -}}

{{/* The text of rules.yaml with the user's thresholds. Takes `files`, the value `alerts` and its `path`. */}}
{{- define "etcd-monitoring.observability.rules" -}}
{{- $text := .files.Get "generated/rules.yaml" -}}
{{- $known := list -}}
{{- range regexFindAll "[0-9] # [a-zA-Z]+" $text -1 }}{{ $known = append $known (splitList " " . | last) | uniq }}{{ end -}}
{{- range $name, $value := .alerts.thresholds -}}
  {{- /* --set passes a fraction as a string. */ -}}
  {{- $number := toString $value -}}
  {{- $ratio := hasSuffix "Ratio" $name -}}
  {{- if not (has $name $known) -}}
    {{- fail (printf "%s.thresholds has %q, which is not a threshold. Write one of %s." $.path $name (join ", " $known)) -}}
  {{- else if or (not (regexMatch "^(0|[1-9][0-9]*)(\\.[0-9]+)?(e[-+][0-9]+)?$" $number)) (le (float64 $number) 0.0) (and $ratio (gt (float64 $number) 1.0)) -}}
    {{- $wanted := $ratio | ternary "a number above 0 and up to 1, such as 0.85 for 85%" "a number above 0, without a unit" -}}
    {{- fail (printf "%s.thresholds.%s is %q. Write %s." $.path $name $number $wanted) -}}
  {{- end -}}
  {{- $text = regexReplaceAllLiteral (printf "[0-9.]+ # %s\\b" $name) $text (printf "%s # %s" $number $name) -}}
{{- end -}}
{{- regexReplaceAll "([0-9]) # [a-zA-Z]+" $text "${1}" -}}
{{- end -}}

{{/* The groups of a PrometheusRule. Takes `files`, the value `alerts`, its `path`, the groups to `skip`, and
optionally the names of `exporters`. */}}
{{- define "etcd-monitoring.observability.groups" -}}
{{- $groups := list -}}
{{- $names := list -}}
{{- range (include "etcd-monitoring.observability.rules" . | fromYaml).groups -}}
  {{- if not (has .name $.skip) -}}
    {{- $rules := list -}}
    {{- range $rule := .rules -}}
      {{- with .alert -}}
        {{- $names = append $names . -}}
        {{- $_ := set $rule "for" (get $.alerts.for . | default $rule.for) -}}
        {{- $runbook := printf "kubectl etcd runbook %s" . -}}
        {{- $why := "{{ with $labels.etcd_cluster }}\nWhat is wrong: kubectl etcd why {{ . }} -n {{ $labels.namespace }}{{ end }}" -}}
        {{- $_ := set $rule.annotations "runbook" $runbook -}}
        {{- $_ := set $rule.annotations "description" (printf "What to do: %s%s" $runbook $why) -}}
        {{- /* The path is the default of 0.2.0, which no pager can open. */ -}}
        {{- if not (has $.alerts.runbookUrl (list "" "docs/runbooks/Alerts.md")) -}}
          {{- $_ := set $rule.annotations "runbook_url" (printf "%s#%s" $.alerts.runbookUrl (lower .)) -}}
        {{- end -}}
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
{{- define "etcd-monitoring.observability.members" -}}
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
{{- define "etcd-monitoring.observability.operator" -}}
podMetricsEndpoints:
  - port: http
    interval: 15s
    {{- /* `namespace` is that of the EtcdCluster, not that of the operator. */}}
    honorLabels: true
    relabelings:
      - {action: replace, targetLabel: job, replacement: EtcdOperator}
      {{- /* Each shard needs the operator's view of its clusters. */}}
      - {action: replace, targetLabel: __tmp_disable_sharding, replacement: "true"}
    metricRelabelings:
      {{- with .namespaces }}
      - {action: keep, sourceLabels: [cluster, namespace], regex: {{ printf ";.*|.+;(%s)" . | quote }}}
      {{- end }}
      - {action: replace, targetLabel: etcd_cluster, sourceLabels: [cluster]}
{{- end -}}
