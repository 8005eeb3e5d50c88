# One release is one cluster. docs/operations/kubernetes.md explains these values.

image:
  # Required, because no image is published yet. For example registry.example.com/raftmq
  repository: ""
  # The default is the version of the chart.
  tag: ""
  # Names of secrets for the registry.
  pullSecrets: []

# The number of pods. A new cluster has them all as members. Later, `raftmq cluster` adds and removes the members.
replicas: 3

# Set this before you add pods to a running cluster, and keep it. With true, the pods never create a cluster.
join: false

# Each name gets a Service, which is the host name of a virtual host. `raftmq vhost create` creates the virtual host itself.
virtualHosts: []

tls:
  # The secret with the folder of `raftmq secure init`. The default is RELEASE-tls.
  secret: ""
  # A secret with tls.crt and tls.key of a certificate for the clients, such as a wildcard certificate.
  publicSecret: ""

# The addresses and networks of load balancers that send a PROXY header. A connection from there without a header is refused,
# so list no address of a client. In httpFrom, also list no machine of Kubernetes (probes) and no pod of this release (join).
proxyProtocol:
  amqpFrom: []
  httpFrom: []

# Any other keys of docs/reference/configuration.md, for example: {limits: {maxQueues: 1000}}. A change restarts the pods.
settings: {}

# The Service RELEASE-clients.
service:
  type: ClusterIP
  annotations: {}

# The volume of each pod. Kubernetes refuses to change these two values later.
storage:
  size: 20Gi
  # The default is the default class of Kubernetes.
  className: ""

resources:
  requests:
    cpu: "1"
    memory: 1Gi
  limits:
    memory: 1Gi

# Two nodes on one machine would fail together. Use false only to try the chart.
oneNodePerMachine: true

# These are copied into the pod, and into its container.
nodeSelector: {}
tolerations: []
env: []
volumes: []
volumeMounts: []
