# Three nodes. Create the secret raftmq-tls first: docs/guides/kubernetes.md
apiVersion: v1
kind: ConfigMap
metadata:
  name: raftmq
data:
  node.json: |
    {
      "dataFolder": "/data/node",
      "tls": { "folder": "/tls" },
      "clientListen": "[::]:8080",
      "peerListen": "[::]:7001",
      "amqpListen": "[::]:5671",
      "members": [
        { "node": 1, "client": "raftmq-1.raftmq:8080", "peer": "raftmq-1.raftmq:7001" },
        { "node": 2, "client": "raftmq-2.raftmq:8080", "peer": "raftmq-2.raftmq:7001" },
        { "node": 3, "client": "raftmq-3.raftmq:8080", "peer": "raftmq-3.raftmq:7001" }
      ]
    }
---
# The names of the nodes. The nodes need them before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: raftmq
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: raftmq
  ports:
    - name: peers
      port: 7001
---
# For clients: only nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: raftmq-clients
spec:
  selector:
    app: raftmq
  ports:
    - name: https
      port: 8080
    - name: amqps
      port: 5671
---
# The drain of a machine waits until all other pods are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftmq
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: raftmq
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftmq
spec:
  serviceName: raftmq
  replicas: 3
  ordinals:
    start: 1
  # A new cluster needs all nodes, so the first one cannot become ready alone.
  podManagementPolicy: Parallel
  # An update stops one pod at a time, the highest number first, and waits until it is ready again.
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 5
  selector:
    matchLabels:
      app: raftmq
  template:
    metadata:
      labels:
        app: raftmq
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: raftmq
      containers:
        - name: raftmq
          image: registry.example.com/raftmq:0.1.0
          args: ["serve", "--config", "/etc/raftmq/node.json"]
          env:
            - name: RAFTMQ_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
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
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
            limits:
              memory: 1Gi
          volumeMounts:
            - name: config
              mountPath: /etc/raftmq
            - name: tls
              mountPath: /tls
            - name: data
              mountPath: /data
      volumes:
        - name: config
          configMap:
            name: raftmq
        - name: tls
          secret:
            secretName: raftmq-tls
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 20Gi
