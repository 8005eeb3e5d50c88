{{- include "raftmq.check" . }}
{{- $name := include "raftmq.fullname" . }}
{{- $scheme := .Values.tls.enabled | ternary "HTTPS" "HTTP" }}
{{- $stopWait := .Values.stopWaitSeconds | default 120 }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote $name }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-headless
  replicas: {{ .Values.replicaCount }}
  # A node's id is the number of its pod, and 0 is not allowed.
  ordinals:
    start: 1
  # A new cluster needs all nodes, so the first one cannot become ready alone.
  podManagementPolicy: Parallel
  # An update stops one pod at a time, the highest number first, and waits until it is ready again.
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "raftmq.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "raftmq.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: raftmq
        # A node reads its settings only at its start.
        checksum/settings: {{ include "raftmq.settings" . | sha256sum | quote }}
        {{- $scrape := .Values.metrics.enabled | ternary (dict "prometheus.io/scrape" "true" "prometheus.io/port" "15692") dict }}
        {{- with merge (deepCopy (.Values.podAnnotations | default dict)) $scrape }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "raftmq.pod" . | nindent 6 }}
      # A stop usually takes seconds, and a node whose stop stalls ends itself. The hour is for a node that writes deleted files
      # again, because Kubernetes cannot extend this time.
      terminationGracePeriodSeconds: {{ add $stopWait 3600 }}
      {{- $affinity := deepCopy (.Values.affinity | default dict) }}
      {{- if and .Values.oneNodePerMachine (not $affinity.podAntiAffinity) }}
      {{- $selector := dict "matchLabels" (include "raftmq.labels" . | fromYaml) }}
      {{- $rule := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
      {{- $_ := set $affinity "podAntiAffinity" (dict "requiredDuringSchedulingIgnoredDuringExecution" (list $rule)) }}
      {{- end }}
      {{- with $affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- $selector := dict "matchLabels" (include "raftmq.labels" $ | fromYaml) }}
        {{- range . }}
        - {{ set (deepCopy .) "labelSelector" (.labelSelector | default $selector) | toJson }}
        {{- end }}
      {{- end }}
      {{- if .Values.backup.restore }}
      initContainers: {{- include "raftmq.restore" . | nindent 8 }}
      {{- end }}
      containers:
        - name: raftmq
          {{- include "raftmq.container" . | nindent 10 }}
          args: ["serve", "--config", "/etc/raftmq/node.json"]
          env:
            - name: RAFTMQ_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            {{- if include "raftmq.passwordSecret" . }}
            - name: RABBITMQ_DEFAULT_USER
              value: {{ quote .Values.auth.username }}
            - name: RABBITMQ_DEFAULT_PASS
              valueFrom: {{- include "raftmq.password" . | nindent 16 }}
            {{- end }}
            {{- include "raftmq.login" . | nindent 12 }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: peers, containerPort: 7001 }
            {{- if .Values.tls.enabled }}
            - { name: https, containerPort: 8080 }
            - { name: amqps, containerPort: 5671 }
            {{- else }}
            - { name: http, containerPort: 8080 }
            - { name: amqp, containerPort: 5672 }
            - { name: management, containerPort: 15672 }
            {{- end }}
            {{- range include "raftmq.mqttPorts" . | fromYamlArray }}
            - { name: {{ .name }}, containerPort: {{ .port }} }
            {{- end }}
            {{- if .Values.metrics.enabled }}
            - { name: metrics, containerPort: 15692 }
            {{- end }}
          readinessProbe:
            httpGet:
              path: /healthz/ready
              port: 8080
              scheme: {{ $scheme }}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          # The ports open before the node reads its log or catches up, so no probe limits the time for that.
          # A joining node opens its ports only when it has reached the cluster, which takes long with a slow name service.
          startupProbe:
            httpGet:
              path: /healthz/live
              port: 8080
              scheme: {{ $scheme }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 300
            terminationGracePeriodSeconds: {{ add $stopWait 35 }}
          livenessProbe:
            httpGet:
              path: /healthz/live
              port: 8080
              scheme: {{ $scheme }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A process that does not respond may be unable to end itself.
            terminationGracePeriodSeconds: {{ add $stopWait 35 }}
          lifecycle:
            preStop:
              # The Services need the five seconds to stop sending new connections.
              exec:
                command:
                  - sh
                  - -c
                  - sleep 5; rabbitmqctl await_online_quorum_plus_one --timeout {{ $stopWait }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: config
              mountPath: /etc/raftmq
            {{- if .Values.tls.enabled }}
            - name: tls
              mountPath: /tls
            {{- end }}
            {{- if .Values.loadDefinition.existingSecret }}
            - name: definitions
              mountPath: /definitions
            {{- end }}
            {{- if .Values.tls.publicSecret }}
            - name: tls-public
              mountPath: /tls-public
            {{- end }}
            - name: data
              mountPath: /var/lib/rabbitmq
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ quote $name }}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret:
            secretName: {{ include "raftmq.tlsSecret" . | quote }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.loadDefinition.existingSecret }}
        - name: definitions
          secret:
            secretName: {{ tpl . $ | quote }}
            defaultMode: 0440
        {{- end }}
        {{- if .Values.backup.restore }}
        - name: backups
          persistentVolumeClaim:
            claimName: {{ include "raftmq.backupClaim" . | quote }}
        {{- end }}
        {{- with .Values.tls.publicSecret }}
        - name: tls-public
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
            # Without ca.crt, which such secrets often have: its authority could sign a login for any user.
            items:
              - { key: tls.crt, path: tls.crt }
              - { key: tls.key, path: tls.key }
        {{- end }}
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
