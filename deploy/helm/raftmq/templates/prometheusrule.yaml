{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
{{- $groups := ($.Files.Get "alerts.yml" | fromYaml).groups }}
{{- if $.Values.metrics.serviceMonitor.enabled }}
  {{- /* Each release brings the same rules. So each copy looks only at its own job, or every alert would fire several times. */}}
  {{- range $groups }}
    {{- range .rules }}
      {{- $_ := set . "expr" (printf "(%s) and on (job) last_over_time(up{job=%q}[1d])" .expr (include "raftmq.job" $)) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if .rules }}
  {{- $groups = append $groups (dict "name" "own" "rules" (tpl (toYaml .rules) $ | fromYamlArray)) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "raftmq.fullname" $ | quote }}
  {{- with .namespace }}
  namespace: {{ quote . }}
  {{- end }}
  labels: {{- merge (include "raftmq.labels" $ | fromYaml) (.additionalLabels | default dict) | toYaml | nindent 4 }}
spec:
  groups: {{- toYaml $groups | nindent 4 }}
{{- end }}
{{- end }}
