{{- $name := include "raftmq.fullname" . }}
{{- with .Values.backup }}
{{- if and (or .schedule .restore) (not .existingClaim) }}
# The labels are not those of the nodes, so that a command that deletes the data volumes by their labels keeps the backups.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}-backup
  labels: {{- include "raftmq.backupLabels" $ | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  accessModes: ["ReadWriteOnce"]
  {{- with .storageClass }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ .size }}
{{- if not .restore }}
{{- $job := include "raftmq.firstConsumer" $ }}
---
# Most volumes are created only for their first pod. Without this Job, `helm --wait` and Argo CD would wait for the first backup.
apiVersion: batch/v1
kind: Job
metadata:
  # Kubernetes refuses to change a Job, so the name changes with it.
  name: {{ $name }}-volume-{{ sha256sum $job | trunc 8 }}
  labels: {{- include "raftmq.backupLabels" $ | nindent 4 }}
spec:
  template: {{- $job | nindent 4 }}
{{- end }}
{{- end }}
{{- if .schedule }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "raftmq.backupLabels" $ | nindent 4 }}
spec:
  schedule: {{ quote .schedule }}
  # A new backup could push out the one that is being restored.
  suspend: {{ not (empty .restore) }}
  # A backup that hangs must not prevent all later ones.
  concurrencyPolicy: Replace
  jobTemplate:
    spec:
      backoffLimit: 3
      template:
        metadata:
          labels: {{- include "raftmq.backupLabels" $ | nindent 12 }}
        spec:
          {{- include "raftmq.pod" $ | nindent 10 }}
          restartPolicy: Never
          containers:
            - name: backup
              {{- include "raftmq.container" $ | nindent 14 }}
              command:
                - sh
                - -ec
                - |
                  cd /backups
                  rm -f scheduled-*.backup.part
                  # If all data is lost, the pods form a new, empty cluster. Its backups must not push out the old ones.
                  id=$(raftmq cluster status --json | sed -n 's/.*"cluster": *"\([0-9a-f]\{8\}\).*/\1/p')
                  raftmq backup "scheduled-$(date -u +%Y%m%dT%H%M%SZ)-${id:?the cluster has no id yet}.backup"
                  ls -r scheduled-*-$id.backup | tail -n +{{ add1 .keep }} | while read -r old; do rm -v "$old"; done
                  ls -l
              env:
                - name: RAFTMQ_URL
                  value: {{ include "raftmq.url" $ | quote }}
                {{- if $.Values.tls.enabled }}
                - name: RAFTMQ_CERTIFICATE
                  value: /tls
                {{- end }}
                {{- include "raftmq.login" $ | nindent 16 }}
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 256Mi }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                {{- if $.Values.tls.enabled }}
                - { name: tls, mountPath: /tls }
                {{- end }}
          volumes:
            - name: backups
              persistentVolumeClaim:
                claimName: {{ include "raftmq.backupClaim" $ | quote }}
            {{- if $.Values.tls.enabled }}
            - name: tls
              secret:
                secretName: {{ include "raftmq.tlsSecret" $ | quote }}
                defaultMode: 0440
            {{- end }}
{{- end }}
{{- end }}
