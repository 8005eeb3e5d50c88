using Microsoft.Extensions.Logging.Abstractions;
using RaftMQ.Broker;
using RaftMQ.Broker.Security;
using RaftMQ.Http.Connections;
using RaftMQ.Http.Metrics;
using RaftMQ.Http.Overviews;
using RaftMQ.Http.Peers;
using RaftMQ.Http.Requests;
using RaftMQ.Node;
using RaftMQ.Queues;

namespace RaftMQ.Http;

/// <summary>What all endpoints share.</summary>
/// <param name="queues">The node.</param>
/// <param name="options">Its options.</param>
/// <param name="connections">The connections of clients.</param>
/// <param name="version">The version of the program.</param>
public sealed class HttpService(IQueueService queues, NodeOptions options, ClientConnections connections, string version)
{
    private PeerQuestions? _peers;
    private OverviewSampler? _overviews;

    /// <summary>The clients of other protocols on this node.</summary>
    public ClientDirectory Clients => Access.Clients;

    /// <summary>The scheme of the client addresses of all members.</summary>
    public string Scheme { get; init; } = Uri.UriSchemeHttp;

    /// <summary>Returns the days until a certificate in force expires; null without TLS.</summary>
    public Func<double?> CertificateDaysLeft { get; init; } = () => null;

    /// <summary>Logs in the clients. By default only the guest and stored users may.</summary>
    public MessageBroker Access { get; init; } = new(queues, new AccessOptions(), NullLogger.Instance)
    {
        ConfiguredLimits = options.Replica.Limits,
    };

    /// <summary>Questions to and from the other nodes.</summary>
    public PeerQuestions Peers => LazyInitializer.EnsureInitialized(ref _peers, () => new PeerQuestions(this));

    /// <summary>The node. A <see cref="Caller"/> checks the requests of each client.</summary>
    internal OverviewSampler Overviews => LazyInitializer.EnsureInitialized(ref _overviews, () => new OverviewSampler(this));

    internal IQueueService Queues => queues;

    internal NodeOptions Options => options;

    internal ClientConnections Connections => connections;

    internal string Version => version;

    internal RequestReader Bodies { get; } =
        new(connections.Options.MaxLargeBodyBytes, connections.Options.SlowClientPatience);

    internal ListGate Lists { get; } = new(queues, connections.Options);

    /// <summary>The largest JSON body in bytes. A node with little memory accepts only two bytes for each of a message.</summary>
    internal int MaxJsonBytes => HttpLimits.MaxJsonBytes(Limits, connections.Options);

    /// <summary>
    /// The limits of the cluster. Until the node knows them, those of its configuration.
    /// </summary>
    internal EngineLimits Limits => queues.Status.Limits ?? options.Replica.Limits;

    /// <summary>Null unless <see cref="StartMetrics"/> was called.</summary>
    internal NodeMetrics? Metrics { get; private set; }

    /// <summary>Records metrics for <c>/metrics</c>, until the result is disposed.</summary>
    public IDisposable StartMetrics() => Metrics = new NodeMetrics(this);
}
