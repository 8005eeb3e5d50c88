{{- if and .Values.auth.password (not .Values.auth.existingPasswordSecret) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "raftmq.fullname" . | quote }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
data:
  rabbitmq-password: {{ b64enc .Values.auth.password | quote }}
{{- end }}
