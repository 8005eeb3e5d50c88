{{- if not .Values.tls.enabled }}
# Without TLS, the port of the nodes has no login.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "raftmq.fullname" . | quote }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "raftmq.labels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 7001
      from:
        - podSelector:
            matchLabels: {{- include "raftmq.labels" . | nindent 14 }}
    - ports:
        - port: 8080
        - port: 5672
        - port: 15672
        {{- range include "raftmq.mqttPorts" . | fromYamlArray }}
        - port: {{ .port }}
        {{- end }}
        {{- if .Values.metrics.enabled }}
        - port: 15692
        {{- end }}
{{- end }}
