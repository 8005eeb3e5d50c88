namespace RaftMQ.Node.Telemetry;

/// <summary>
/// All metrics of RaftMQ, except those that copy the names of RabbitMQ. The table in <c>docs/reference/metrics.md</c> is
/// generated from these rows.
/// </summary>
public static class MetricTable
{
    /// <summary>The label for the name of a queue, from the semantic conventions for messaging.</summary>
    public const string QueueLabel = "messaging_destination_name";

    private const string ErrorType = "error.type";
    private const string Message = "{message}";

    /// <summary>Each row adds itself to this list, so the list must be the first field.</summary>
    private static readonly List<Metric> Rows = [];

    // The node
    public static readonly Metric NodeInfo = Gauge(
        "raftmq.node.info", null, "Always 1, with the id of the node and the version of the program", "node", "version");

    public static readonly Metric NodeReady = Gauge("raftmq.node.ready", null, "1 if /healthz/ready succeeds");

    public static readonly Metric NodeStandby = Gauge("raftmq.node.standby", null, "1 if this node is a standby");

    public static readonly Metric NodeFull = Gauge("raftmq.node.full", null, "1 if the disk or the memory of this node is full");

    public static readonly Metric NodeShedding = Gauge(
        "raftmq.node.shedding", null, "1 if this node sheds load because its heap is nearly full");

    public static readonly Metric NodesFull = Gauge(
        "raftmq.nodes.full", null, "1 if publishes are refused because disks or memory are full");

    public static readonly Metric Problems = Gauge(
        "raftmq.problems", "{problem}", "The problems in the overview of this node, without those of queues and exchanges",
        "code", "severity", "member");

    public static readonly Metric Reserve = Gauge(
        "raftmq.member.may_stop", null,
        "1 if the cluster would go on without a voter, and that voter would come back. A single voter has no such series",
        "member");

    public static readonly Metric CertificateDaysLeft = Gauge(
        "raftmq.tls.certificate.days_left", "d", "Days until the first certificate in force expires");

    // Clients
    public static readonly Metric Connections = Gauge(
        "raftmq.connections", "{connection}", "Connections of clients to this node", Signals.Protocol);

    public static readonly Metric BlockedConnections = Gauge(
        "raftmq.connections.blocked", "{connection}", "Connections whose publishes this node has paused");

    public static readonly Metric Refusals = Counter(
        "raftmq.refusals", "{refusal}", "HTTP requests and publishes of AMQP or MQTT that were refused, by their code",
        Signals.Protocol, ErrorType);

    public static readonly Metric AmqpErrors = Counter(
        "raftmq.amqp.errors", "{error}", "AMQP channels and connections that the node has closed, by their reply code",
        ErrorType);

    public static readonly Metric FailedLogins = Counter("raftmq.logins.failed", "{login}", "Logins that were refused");

    public static readonly Metric PublishDuration = Histogram(
        "messaging.client.operation.duration", "s", "Time from the arrival of a publish to its result, once for each batch",
        "messaging.system", "messaging.operation.name", "messaging.operation.type");

    public static readonly Metric StageDuration = Histogram(
        "raftmq.publish.stage.duration", "s", "Time of each stage of a publish, once for each batch or write of the log",
        "stage");

    // Raft
    public static readonly Metric Role = Gauge("raftmq.raft.role", null, "1 for the role of this node, 0 for the others", "role");

    public static readonly Metric HasLeader = Gauge("raftmq.raft.has_leader", null, "1 if this node knows a leader");

    public static readonly Metric LeaderChanges = Counter(
        "raftmq.raft.leader.changes", "{change}", "New leaders that this node has seen, with the first one");

    public static readonly Metric Term = Gauge("raftmq.raft.term", "{term}", "The current term");

    public static readonly Metric Voters = Gauge("raftmq.raft.voters", "{node}", "Members that vote");

    public static readonly Metric Index = Gauge(
        "raftmq.raft.index", "{entry}", "The last log index, commit index and applied index of this node", "index");

    public static readonly Metric PeerLag = Gauge(
        "raftmq.peer.lag", "{entry}", "On the leader: entries of its log that another member has not stored yet", "peer");

    public static readonly Metric PeerUp = Gauge(
        "raftmq.peer.up", null, "On the leader: 1 if another member has responded within the election timeout", "peer");

    public static readonly Metric StandbyLag = Gauge(
        "raftmq.standby.lag", "s",
        "On the leader: the age of the oldest committed entry that a standby has not stored, "
        + "or the time for which the standby has not responded. Infinite if unknown", "peer");

    public static readonly Metric Snapshots = Counter(
        "raftmq.snapshots", "{snapshot}", "Snapshots that this node has written, installed from the leader, or failed to store",
        "outcome");

    public static readonly Metric LastBackup = Gauge(
        "raftmq.last_backup.timestamp", "s", "When this node has last written a complete backup. Missing if it never has");

    // Resources
    public static readonly Metric DiskUsage = Gauge("raftmq.disk.usage", "By", "Size of the data folder");

    public static readonly Metric DiskFree = Gauge("raftmq.disk.free", "By", "Space that is left for publishes");

    public static readonly Metric MemoryUsage = Gauge(
        "raftmq.memory.usage", "By", "Memory that counts against budgets.memoryBytes");

    public static readonly Metric LimitUsed = Gauge(
        "raftmq.limit.used", null, "Use of each limit, in the unit of its setting", "limit", "scope");

    public static readonly Metric LimitMax = Gauge(
        "raftmq.limit.max", null, "Value of each limit that is set", "limit", "scope");

    public static readonly Metric ProcessMemory = Gauge("process.memory.usage", "By", "Resident memory of the process");

    public static readonly Metric ProcessCpuTime = Counter("process.cpu.time", "s", "Processor time of the process");

    public static readonly Metric ThreadBusy = Counter(
        "raftmq.thread.busy", "s", "Time in which a thread has worked, or has waited for the disk", "thread");

    public static readonly Metric ThreadWait = Gauge(
        "raftmq.thread.wait", "s",
        "The longest time from queuing work for a thread until the work was done, in the last 15 to 30 seconds", "thread");

    // All queues together
    public static readonly Metric Queues = Gauge("raftmq.queues", "{queue}", "Queues");

    public static readonly Metric Messages = Gauge("raftmq.messages", Message, "Messages by their state", "state");

    public static readonly Metric MessageSize = Gauge("raftmq.messages.size", "By", "Size of the messages");

    public static readonly Metric Consumers = Gauge("raftmq.consumers", "{consumer}", "AMQP consumers");

    public static readonly Metric Published = Counter("raftmq.messages.published", Message, "Messages that came into a queue");

    public static readonly Metric Delivered = Counter("raftmq.messages.delivered", Message, "Deliveries, including redeliveries");

    public static readonly Metric Redelivered = Counter(
        "raftmq.messages.redelivered", Message, "Deliveries of a message that was delivered before");

    public static readonly Metric Accepted = Counter("raftmq.messages.accepted", Message, "Messages that a consumer has acked");

    public static readonly Metric Removed = Counter(
        "raftmq.messages.removed", Message, "Messages that left a queue without being acked", "reason");

    public static readonly Metric Unroutable = Counter(
        "raftmq.messages.unroutable", Message, "Messages that were dropped, because no binding routed them to a queue");

    public static readonly Metric TrashMessages = Gauge("raftmq.trash.messages", Message, "Messages in the trash");

    public static readonly Metric TrashSize = Gauge("raftmq.trash.size", "By", "The size of the messages in the trash");

    public static readonly Metric TrashLeft = Counter(
        "raftmq.trash.removed", Message, "Messages that were restored from the trash, or evicted for lack of room", "reason");

    public static readonly Metric MqttSessions = Gauge(
        "raftmq.mqtt.sessions", "{session}", "MQTT sessions by their state: online or offline", "state");

    public static readonly Metric MqttRetained = Gauge("raftmq.mqtt.retained.messages", Message, "Retained messages of MQTT");

    public static readonly Metric StreamLag = Gauge(
        "raftmq.stream.lag", Message, "The largest lag of a named reader of a stream, even if the reader is down");

    public static readonly Metric StreamSkipped = Counter(
        "raftmq.stream.skipped", Message, "Messages that left a stream before a reader of this node had read them");

    public static readonly Metric DroppedNotes = Counter(
        "raftmq.notes.dropped", Message, "Messages that were settled through this node, and lost notes for lack of room");

    public static readonly Metric Diagnoses = Gauge(
        "raftmq.diagnoses", "{queue}", "Queues and exchanges with a diagnosis that is not muted", "state", "severity");

    // Single queues. Only Prometheus gets these metrics, and only on request.
    public static readonly Metric QueueMessages = OfEachQueue(Messages);
    public static readonly Metric QueueMessageSize = OfEachQueue(MessageSize);
    public static readonly Metric QueueConsumers = OfEachQueue(Consumers);
    public static readonly Metric QueuePublished = OfEachQueue(Published);
    public static readonly Metric QueueDelivered = OfEachQueue(Delivered);
    public static readonly Metric QueueRedelivered = OfEachQueue(Redelivered);
    public static readonly Metric QueueAccepted = OfEachQueue(Accepted);
    public static readonly Metric QueueRemoved = OfEachQueue(Removed);

    public static readonly Metric ReaderLag = Gauge(
        "raftmq.queue.reader.lag", Message, "Messages that a named reader has not read", "vhost", QueueLabel, "reader");

    public static IReadOnlyList<Metric> All => Rows;

    private static Metric Counter(string name, string? unit, string help, params string[] labels) =>
        Add(new Metric(name, MetricKind.Counter, unit, help, labels));

    private static Metric Gauge(string name, string? unit, string help, params string[] labels) =>
        Add(new Metric(name, MetricKind.Gauge, unit, help, labels));

    private static Metric Histogram(string name, string? unit, string help, params string[] labels) =>
        Add(new Metric(name, MetricKind.Histogram, unit, help, labels));

    private static Metric OfEachQueue(Metric total) => Add(new Metric(
        "raftmq.queue." + total.Name["raftmq.".Length..], total.Kind, total.Unit, total.Help,
        [.. total.Labels, "vhost", QueueLabel]));

    private static Metric Add(Metric metric)
    {
        Rows.Add(metric);
        return metric;
    }
}
