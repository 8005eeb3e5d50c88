# The drain of a machine waits until all other pods are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "raftmq.fullname" . | quote }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "raftmq.labels" . | nindent 6 }}
