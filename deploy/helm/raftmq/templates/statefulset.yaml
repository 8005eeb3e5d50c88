{{- $missing := "image.repository is missing; push the image to your registry, and set its name here" }}
{{- $image := printf "%s:%s" (required $missing .Values.image.repository) (.Values.image.tag | default .Chart.AppVersion) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{- include "raftmq.labels" . | nindent 4 }}
spec:
  serviceName: {{ .Release.Name | quote }}
  replicas: {{ .Values.replicas }}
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
      annotations:
        # A node reads its settings only at its start.
        checksum/settings: {{ include "raftmq.settings" . | sha256sum | quote }}
    spec:
      # Otherwise Kubernetes sets variables that begin with RAFTMQ_, and the node warns about them.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        # Otherwise Kubernetes opens the data folder to the group at each start.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      {{- if .Values.oneNodePerMachine }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "raftmq.labels" . | nindent 18 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      containers:
        - name: raftmq
          image: {{ quote $image }}
          args: ["serve", "--config", "/etc/raftmq/node.json"]
          env:
            - name: RAFTMQ_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - containerPort: 8080
            - containerPort: 5671
            - containerPort: 7001
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          readinessProbe:
            httpGet:
              path: /healthz/ready
              port: 8080
              scheme: HTTPS
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet:
              path: /healthz/live
              port: 8080
              scheme: HTTPS
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop:
              sleep:
                seconds: 5
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: config
              mountPath: /etc/raftmq
            - name: tls
              mountPath: /tls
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
            name: {{ .Release.Name | quote }}
        - name: tls
          secret:
            secretName: {{ .Values.tls.secret | default (printf "%s-tls" .Release.Name) | quote }}
            defaultMode: 0440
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
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
