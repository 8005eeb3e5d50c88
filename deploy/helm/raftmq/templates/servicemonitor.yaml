{{- if .Values.metrics.serviceMonitor.enabled }}
{{- $labels := merge (include "raftmq.labels" . | fromYaml) (.Values.metrics.serviceMonitor.labels | default dict) }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "raftmq.fullname" . | quote }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "raftmq.labels" . | nindent 6 }}
  endpoints:
    - port: metrics
      relabelings:
        - targetLabel: job
          replacement: {{ include "raftmq.job" . | quote }}
{{- end }}
