{{- $name := include "raftmq.fullname" . }}
# The names of the nodes. The nodes need them before they are ready, and so does Prometheus.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-headless
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "raftmq.labels" . | nindent 4 }}
  ports:
    - { name: peers, port: 7001 }
    {{- if .Values.metrics.enabled }}
    # Only this Service has the port, so that no load balancer publishes it.
    - { name: metrics, port: 15692 }
    {{- end }}
{{- range $index, $service := prepend (.Values.virtualHosts | default list) $name }}
---
# For clients: only nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ quote $service }}
  labels: {{- include "raftmq.labels" $ | nindent 4 }}
  {{- if and (eq $index 0) $.Values.service.annotations }}
  annotations: {{- toYaml $.Values.service.annotations | nindent 4 }}
  {{- end }}
spec:
  type: {{ eq $index 0 | ternary $.Values.service.type "ClusterIP" }}
  selector: {{- include "raftmq.labels" $ | nindent 4 }}
  ports:
    {{- if $.Values.tls.enabled }}
    - { name: https, port: 8080 }
    - { name: amqps, port: {{ $.Values.service.ports.amqpTls }}, targetPort: 5671 }
    {{- else }}
    - { name: http, port: 8080 }
    - { name: amqp, port: {{ $.Values.service.ports.amqp }}, targetPort: 5672 }
    - { name: management, port: {{ $.Values.service.ports.manager }}, targetPort: 15672 }
    {{- end }}
    {{- range include "raftmq.mqttPorts" $ | fromYamlArray }}
    - { name: {{ .name }}, port: {{ get $.Values.service.ports .value }}, targetPort: {{ .port }} }
    {{- end }}
{{- end }}
