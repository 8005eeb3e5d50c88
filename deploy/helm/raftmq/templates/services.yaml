# The names of the nodes. The nodes need them before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "raftmq.labels" . | nindent 4 }}
  ports:
    - name: peers
      port: 7001
{{- range $index, $name := prepend (.Values.virtualHosts | default list) (printf "%s-clients" .Release.Name) }}
---
# For clients: only nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name | quote }}
  labels: {{- include "raftmq.labels" $ | nindent 4 }}
  {{- if and (eq $index 0) $.Values.service.annotations }}
  annotations: {{- toYaml $.Values.service.annotations | nindent 4 }}
  {{- end }}
spec:
  type: {{ eq $index 0 | ternary $.Values.service.type "ClusterIP" }}
  selector: {{- include "raftmq.labels" $ | nindent 4 }}
  ports:
    - name: https
      port: 8080
    - name: amqps
      port: 5671
{{- end }}
