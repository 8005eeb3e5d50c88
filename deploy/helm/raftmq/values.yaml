# One release is one cluster. docs/operations/kubernetes.md explains these values.
# NAME is the full name: RELEASE-CHART, or RELEASE if that contains the name of the chart. An alias replaces that name.

# Only for the condition of a parent chart.
enabled: true

# Keys in these values that only the templates of the parent chart read, such as [vhost, service.port]. They have no effect here.
parentValues: []

nameOverride: ""
fullnameOverride: ""

image:
  # Required. Only the chart in the registry of a release has a default. For example registry.example.com/raftmq
  repository: ""
  # The default is the version of the chart.
  tag: ""
  # Names of secrets for the registry.
  pullSecrets: []

# The number of pods. A new cluster has them all as members. Later, `raftmq cluster` adds and removes the members.
replicaCount: 3

# Set this before you add pods to a running cluster, and keep it. With true, the pods never create a cluster.
join: false

# The first user, an administrator. A new cluster creates it once, so a later change of these values does not change the user.
auth:
  username: user
  # Stored in the Secret NAME, with the key rabbitmq-password. The chart never generates a password.
  password: ""
  # Your own Secret with the password, instead of auth.password.
  existingPasswordSecret: ""
  existingSecretPasswordKey: rabbitmq-password

loadDefinition:
  # A Secret with files of definitions, whose names end with .json. Each pod imports them at each start.
  existingSecret: ""

# Each name gets a Service, which is the host name of a virtual host. `raftmq vhost create` creates the virtual host itself.
virtualHosts: []

tls:
  # With false, all ports use clear text, and clients use 5672 and 15672.
  enabled: true
  # The secret with the folder of `raftmq secure init`. The default is NAME-tls.
  secret: ""
  # A secret with tls.crt and tls.key of a certificate for the clients, such as a wildcard certificate.
  publicSecret: ""

metrics:
  # Opens port 15692 of each pod, without a login and in clear text. It shows the names of queues and virtual hosts.
  # The pods get the annotations prometheus.io/scrape and prometheus.io/port.
  enabled: false
  serviceMonitor:
    # Needs the Prometheus Operator.
    enabled: false
    # The labels by which your Prometheus selects its ServiceMonitors.
    labels: {}
  prometheusRule:
    # Installs RaftMQ's alert rules. Needs the Prometheus Operator.
    enabled: false
    # The labels by which your Prometheus selects its PrometheusRules.
    additionalLabels: {}
    # The default is the namespace of the release.
    namespace: ""
    # Your own rules, in addition. They are templates, as in Bitnami's chart.
    rules: []

backup:
  # The times of the CronJob NAME-backup, such as "17 3 * * *". Empty for no backups.
  schedule: ""
  # The number of backups that stay. The volume needs space for one more. Those of an earlier cluster are never deleted.
  keep: 7
  # The volume NAME-backup. `helm uninstall` keeps it.
  size: 20Gi
  storageClass: ""
  # Your own claim, instead of that volume. Give each cluster its own.
  existingClaim: ""
  # The name of a file on that volume, from which pod 1 creates a new cluster. Follow the guide.
  restore: ""

# More ports for clients: MQTT on 8883, and MQTT over WebSocket on 15676. Without TLS, the ports are 1883 and 15675.
mqtt:
  enabled: false
  webSocket: false

# The addresses and networks of load balancers that send a PROXY header. A connection from there without a header is refused,
# so list no address of a client. In httpFrom, also list no machine of Kubernetes (probes) and no pod of this release (join).
proxyProtocol:
  amqpFrom: []
  httpFrom: []
  mqttFrom: []
  webMqttFrom: []

# Any other keys of docs/reference/configuration.md, for example: {limits: {maxQueues: 1000}}. A change restarts the pods.
settings: {}

# The Service NAME. It also has port 8080, for HTTP or HTTPS.
service:
  type: ClusterIP
  annotations: {}
  ports:
    amqpTls: 5671
    # These two exist only without TLS.
    amqp: 5672
    manager: 15672
    # These exist only if the value mqtt asks for them: the first two with TLS, and the others without.
    mqttTls: 8883
    webMqttTls: 15676
    mqtt: 1883
    webMqtt: 15675

# The volume of each pod. Kubernetes refuses to change these values later.
persistence:
  size: 20Gi
  # The default is the default class of Kubernetes.
  storageClass: ""

resources:
  requests:
    cpu: "1"
    memory: 1Gi
  limits:
    memory: 1Gi

# How long a pod that is to stop waits until the cluster can do without it. Then it stops anyway.
stopWaitSeconds: 120

# Two nodes on one machine would fail together. Use false only to try the chart.
oneNodePerMachine: true

# The default prefers different zones, and also schedules where there are none. A rule without labelSelector selects the nodes.
topologySpreadConstraints:
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway

# Is added to the rule of oneNodePerMachine. Your own podAntiAffinity replaces that rule.
affinity: {}

serviceAccount:
  # Creates the ServiceAccount. RaftMQ itself needs none.
  create: false
  # The default is NAME if the chart creates the account, and otherwise the default account of the namespace.
  name: ""
  annotations: {}
  automountServiceAccountToken: false

# Its keys replace those of the default, which runs the pod as the user and group 999. With enabled: false, the pod names no
# user and no group, so that OpenShift can choose them.
podSecurityContext:
  enabled: true

# These are copied into the pod, and into its container.
podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
env: []
volumes: []
volumeMounts: []
