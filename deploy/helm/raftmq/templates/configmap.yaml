{{- $members := list }}
{{- range $id := untilStep 1 (int (add1 .Values.replicaCount)) 1 }}
  {{- $host := include "raftmq.host" (list $ $id) }}
  {{- $members = append $members (dict "node" $id "client" (printf "%s:8080" $host) "peer" (printf "%s:7001" $host)) }}
{{- end }}
{{- $node := set (include "raftmq.settings" . | fromJson) "members" $members }}
{{- if .Values.join }}
  {{- $_ := set $node "join" (include "raftmq.url" .) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "raftmq.fullname" . | quote }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
data:
  node.json: | {{- toPrettyJson $node | nindent 4 }}
