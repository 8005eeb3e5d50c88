using static System.Threading.LazyInitializer;

namespace RaftMQ.Broker;

// The objects in this file are created at their first use, because they need the init-only properties.
public sealed partial class MessageBroker
{
    /// <summary>The maximum size of one request with all its parts, in bytes. A request must fit into one log entry.</summary>
    public const int MaxRequestBytes = LogEntry.MaxPayloadBytes;

    /// <summary>The options of the node. The limits in these options apply until the node knows the cluster's limits.</summary>
    public NodeOptions Configuration { internal get; init; } = new() { Node = new NodeId(1), Members = [] };

    /// <summary>The version of the program.</summary>
    public string Version { get; init; } = "0.0.0";

    /// <summary>The node's own status, for the reports that need no login.</summary>
    public NodeMonitor Monitor =>
        EnsureInitialized(ref field, () => new NodeMonitor(Node, Configuration, Clients, Version) { Setup = Setup });

    /// <summary>Queries the other nodes, and responds to their queries.</summary>
    public PeerRpc Peers => EnsureInitialized(ref field, () => new PeerRpc(Node, Monitor, Clients, History));

    internal Sampler History => EnsureInitialized(
        ref field, () => new Sampler(Node, Clients.Counts, Clock, Sampler.BudgetOf(Configuration.Replica.Heap.Bytes)));

    internal OverviewSampler Overviews =>
        EnsureInitialized(ref field, () => new OverviewSampler(Node, Monitor, Peers, History, StreamGaps));

    internal OverviewStreams Streams =>
        EnsureInitialized(ref field, () => new OverviewStreams(Node, Monitor, Overviews, History));

    internal ClusterClients AllClients =>
        EnsureInitialized(ref field, () => new ClusterClients(Peers, Configuration.Replica.Heap.Bytes, Clock));

    internal NodeCensus Census => EnsureInitialized(ref field, () => new NodeCensus(Monitor, Peers, Clock));

    internal ClusterConnections AllConnections => EnsureInitialized(ref field, () => new ClusterConnections(Node, Peers));

    /// <summary>The metrics of this node; null unless <see cref="StartMetrics"/> was called.</summary>
    internal NodeMetrics? Metrics { get; private set; }

    /// <summary>Starts recording metrics for <c>/metrics</c>. Dispose the returned object to stop.</summary>
    /// <param name="withRabbitMqNames">Whether the node also offers metrics with the names of RabbitMQ.</param>
    public IDisposable StartMetrics(bool withRabbitMqNames = false) =>
        Metrics = new NodeMetrics(Node, Monitor, Clients, withRabbitMqNames);

    /// <summary>Starts taking the samples from which all rates come. Dispose the returned object to stop.</summary>
    /// <param name="onError">Gets an internal error of a sample.</param>
    public IDisposable StartHistory(Action<Exception> onError)
    {
        History.Start(onError);
        return History;
    }
}
