{{- include "raftmq.check" . }}
{{- $members := list }}
{{- range $id := untilStep 1 (int (add1 .Values.replicas)) 1 }}
  {{- $host := printf "%s-%d.%s" $.Release.Name $id $.Release.Name }}
  {{- $members = append $members (dict "node" $id "client" (printf "%s:8080" $host) "peer" (printf "%s:7001" $host)) }}
{{- end }}
{{- $node := set (include "raftmq.settings" . | fromJson) "members" $members }}
{{- if .Values.join }}
  {{- $_ := set $node "join" (printf "https://%s-clients:8080" .Release.Name) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
data:
  node.json: | {{- toPrettyJson $node | nindent 4 }}
