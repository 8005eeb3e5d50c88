{{/* No Service selects a pod with these labels. */}}
{{- define "raftmq.backupLabels" -}}
app.kubernetes.io/name: {{ printf "%s-backup" (include "raftmq.name" .) | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* A pod that only lists the backups. */}}
{{- define "raftmq.firstConsumer" -}}
metadata:
  labels: {{- include "raftmq.backupLabels" . | nindent 4 }}
spec:
  {{- include "raftmq.pod" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: list
      {{- include "raftmq.container" . | nindent 6 }}
      command: ["ls", "-l", "/backups"]
      resources:
        requests: { cpu: 10m, memory: 32Mi }
        limits: { memory: 32Mi }
      volumeMounts:
        - { name: backups, mountPath: /backups }
  volumes:
    - name: backups
      persistentVolumeClaim:
        claimName: {{ include "raftmq.backupClaim" . | quote }}
{{- end }}

{{/* The container that restores a backup before node 1 starts. It can be interrupted, and never replaces data. */}}
{{- define "raftmq.restore" -}}
{{- $host := include "raftmq.host" (list . 1) -}}
- name: restore
  {{- include "raftmq.container" . | nindent 2 }}
  command:
    - sh
    - -ec
    - |
      file={{ .Values.backup.restore }}
      cd /var/lib/rabbitmq
      # This container runs again whenever the pod is created again.
      if [ -e raftmq ] && [ -e "restored-$file" ]; then exit 0; fi
      if [ -e raftmq ]; then echo "this volume has the data of a node; delete it first, or remove backup.restore"; exit 1; fi
      trap 'exit 1' TERM
      if [ ! -e "/backups/$file" ]; then echo "waiting for /backups/$file; the volume has:"; ls -l /backups; fi
      until [ -e "/backups/$file" ]; do sleep 1; done
      rm -rf raftmq.part
      raftmq restore "/backups/$file" --data raftmq.part --client {{ $host }}:8080 --peer {{ $host }}:7001
      : > "restored-$file"
      sync .
      mv raftmq.part raftmq
      sync .
  resources: {{- toYaml .Values.resources | nindent 4 }}
  volumeMounts:
    - { name: backups, mountPath: /backups }
    - { name: data, mountPath: /var/lib/rabbitmq }
{{- end }}
