using Microsoft.Extensions.Logging;
using RaftMQ.Broker.Previews;

namespace RaftMQ.Broker;

/// <summary>
/// The entry point of the client protocols into a node. A protocol logs a client in here, and does everything else through the
/// client's <see cref="BrokerSession"/>. Thread-safe.
/// </summary>
public sealed partial class MessageBroker
{
    /// <summary>The maximum size of one request with all its parts, in bytes. A request must fit into one log entry.</summary>
    public const int MaxRequestBytes = LogEntry.MaxPayloadBytes;

    /// <summary>The name under which the broker's own reads are paced. No user has an empty name.</summary>
    private const string OwnReader = "";

    private readonly Logins _logins;
    private readonly FirstAccounts _firstAccounts;
    private readonly OutdatedHashes _outdatedHashes;

    public MessageBroker(IQueueService node, NodeOptions configuration, AccessOptions options, ILoggerFactory logs)
    {
        Reads = new ReadPacer(node.Clock);
        Node = new PacedNode(node, Reads, OwnReader);
        (Configuration, Options, Clock) = (configuration, options, node.Clock);
        Peers = new PeerRpc(Node, configuration.Node.Value);
        Changes = new ClusterChanges(Node, configuration, Peers);
        RemoteClients = new RemoteClients(Peers, Clients, configuration.Node.Value);
        Compactions = new Compactions(Node, Peers, upTo => Erase(upTo));
        Memory = new ByteBudget(Configuration.ClientBytes, Clock);
        Sweep = new Sweep(Clock);
        StreamGaps = new StreamGaps(Clock);
        Audit = new AuditLog(logs.CreateLogger(AuditLog.Category), Node);
        ClientErrors = new ClientErrors(
            logs.CreateLogger(ClientErrors.Category), logs.CreateLogger(ClientErrors.AuditCategory), Clock,
            configuration.Node.Value);
        Backpressure = new Backpressure(logs.CreateLogger(ClientErrors.Category), Clock);
        Passwords = new Passwords(options.PasswordCost);
        _firstAccounts = new FirstAccounts(this, options);
        Accounts = new KnownAccounts(Node, _firstAccounts);
        LoginTokens = new LoginTokens(this);
        ExpiringCredentials = new ExpiringCredentials(Accounts, Clock);
        _logins = new Logins(options, Accounts, Passwords, Clock);
        _outdatedHashes = new OutdatedHashes(this);
        SessionEviction = new SessionEviction(this);
    }

    public AccessOptions Options { get; }

    /// <summary>Whether a client without credentials can log in from any address at all.</summary>
    public bool AllowsAnonymous => Options.Policy.ReachOf(user: null) != Reach.Nowhere;

    /// <inheritdoc cref="IQueueService.Clock"/>
    public TimeProvider Clock { get; }

    public AuditLog Audit { get; }

    /// <summary><see cref="LogInAsync"/> records refused logins here. The protocols record all other errors.</summary>
    public ClientErrors ClientErrors { get; }

    public Backpressure Backpressure { get; }

    /// <summary>The clients that keep a connection to this node.</summary>
    public ClientDirectory Clients { get; } = new();

    /// <summary>The limits of the ports. Whoever refuses clients at a limit adds it here before the ports open.</summary>
    public List<Func<IEnumerable<LimitReport>>> PortLimits { get; } = [];

    /// <summary>The limits of the cluster, as this node knows them. Never waits.</summary>
    public EngineLimits Limits => Node.Status.Limits ?? Configuration.Replica.Limits;

    /// <summary>What this node may send. The cluster may be newer already. Never waits.</summary>
    public ClusterFeatures Features => new(Node.Status.ClusterVersion);

    /// <summary>
    /// The latest permit with which this node could serve clients, because leaders kept confirming contact with it; null before
    /// the first permit.
    /// </summary>
    public ServingPermit? Permit => Node.Status.Permit;

    public bool HasOtherMembers => Node.Status.Membership?.Members.Count > 1;

    public string Version { get; init; } = "0.0.0";

    /// <inheritdoc cref="RaftNode.Erase"/>
    public Action<ulong> Erase { get; init; } = _ => { };

    /// <summary>Is called when this node has sent the last byte of a backup.</summary>
    public Action OnBackupWritten { get; set; } = () => { };

    /// <summary>The id of the cluster in 32 hexadecimal digits; null while the node is uninitialised.</summary>
    public string? ClusterId => Node.Status.Cluster is { IsSet: true } id ? id.ToString() : null;

    /// <summary>The memory that the clients of all protocols hold on this node.</summary>
    public ByteBudget Memory { get; }

    /// <summary>Runs the timed checks of all connections. A connection has no timer of its own.</summary>
    public Sweep Sweep { get; }

    /// <summary>For the broker's own reads. A session has a node of its own, whose reads are charged to its user.</summary>
    internal PacedNode Node { get; }

    /// <summary>The limits in these options apply until the node knows the cluster's limits.</summary>
    internal NodeOptions Configuration { get; }

    internal PeerRpc Peers { get; }

    internal ClusterChanges Changes { get; }

    internal RemoteClients RemoteClients { get; }

    internal Compactions Compactions { get; }

    internal SessionIds SessionIds { get; } = new();

    internal SessionEviction SessionEviction { get; }

    internal KnownAccounts Accounts { get; }

    internal Passwords Passwords { get; }

    internal LoginTokens LoginTokens { get; }

    internal ExpiringCredentials ExpiringCredentials { get; }

    internal ReadPacer Reads { get; }

    /// <summary>
    /// Limits the stream readers that read at the same time. One message can wake thousands of readers, and their reads must not
    /// fill the replica's thread or the memory.
    /// </summary>
    internal FairSemaphore StreamReads { get; } = new(16, 12);

    /// <summary>Limits the large transactions that are encoded at the same time. Virtual hosts take turns.</summary>
    internal FairSemaphore LargeCommits { get; } = new(2, 1);

    /// <summary>Allows one preview at a time, because each has a copy of the state. Users take turns.</summary>
    internal FairSemaphore Previews { get; } = new(1, 1);

    internal PreviewLimits PreviewLimits { get; set; } = new();

    internal StreamGaps StreamGaps { get; }

    /// <summary>Calls other nodes through a channel, and responds to their calls. Call this once the node has started.</summary>
    public void Connect(PeerRpcChannel channel) => (Peers.Send, channel.Responder) = (channel.AskAsync, Peers.RespondAsync);

    /// <summary>Whether a linearizable read succeeds, so that a login can be checked. False if the node is cut off.</summary>
    public async Task<bool> ReachesLeaderAsync() =>
        (await Node.ReadAsync(static _ => true, Permit?.Ended ?? default)).Outcome == RequestOutcome.Replied;

    /// <summary>Authenticates a client. The session begins in the default virtual host.</summary>
    /// <exception cref="ProblemException">The login is refused, or cannot be verified now.</exception>
    public async ValueTask<BrokerSession> LogInAsync(Credentials credentials, IClientConnection connection)
    {
        if (!Setup.IsCompleted)
        {
            await WaitForSetupAsync(credentials, connection.Aborted);
        }

        try
        {
            Login login = await _logins.VerifyAsync(credentials with { Connection = connection }, connection.Aborted);
            var caller = new Caller(this, login, credentials.Address);
            _outdatedHashes.OnLogin(caller, credentials.Secret);
            ExpiringCredentials.RecordUse(caller, connection);
            return new BrokerSession(this, caller, connection);
        }
        catch (ProblemException refused) when (refused.Problem.IsAccessDenied && Node.Status.IsStaleStandby)
        {
            throw new ProblemException(Problem.Of(
                Reason.NotReady,
                "the login failed, but this standby has not caught up since its start, so it may not know the user yet",
                "wait; if the voters are lost, stop this node and run raftmq recover"));
        }
        catch (ProblemException refused) when (refused.Problem.IsAccessDenied)
        {
            // An unknown user name is not logged: it may be a password that was typed into the wrong field.
            string? name = credentials.User ?? credentials.Certificate?.Name;
            bool isKnown = name is not null && (name == Login.Guest.User || Accounts.Latest.FindUser(name) is not null);
            RefusalCounters.RecordFailedLogin();
            ClientErrorReport error = connection.DescribeRefusedLogin(credentials, refused.Problem);
            ClientErrors.Record(error with { User = isKnown ? name : null });
            throw;
        }
    }

    /// <summary>Opens a session for a client of the metrics port: it has the role monitor, and no permission.</summary>
    public BrokerSession OpenMetricsSession(Credentials shown, IClientConnection connection) =>
        new(this, new Caller(this, Login.MetricsPort, shown.Address), connection);
}

/// <summary>What a <see cref="BrokerSession"/> needs from its client's connection. Each protocol implements this.</summary>
public interface IClientConnection
{
    /// <summary>The protocol's name in traces, for example <c>http</c>.</summary>
    string Protocol { get; }

    /// <summary>
    /// Identifies the connection: all sessions of one connection return an equal object. The node uses it to keep the requests of
    /// a connection in order, and to slow down only the connection that sends expensive requests.
    /// </summary>
    object Id { get; }

    /// <summary>Names the client in the journal and in the audit log. Null for the node's own sessions.</summary>
    ClientLabel? Label => null;

    /// <summary>The certificate that the client has presented, whether or not it logs in with it.</summary>
    CertificateLogin? Certificate => null;

    /// <summary>Everything that the session keeps for the client counts here. Null for the node's own sessions.</summary>
    ByteBudget.Holder? Memory => null;

    /// <summary>
    /// Cancelled when the client no longer waits for results. The session's methods then throw
    /// <see cref="OperationCanceledException"/>.
    /// </summary>
    CancellationToken Aborted { get; }

    /// <summary>
    /// Waits until the protocol has memory for a large response. The session calls this before it reads a list.
    /// </summary>
    Task ReserveResponseAsync() => Task.CompletedTask;

    /// <summary>Disposes a reservation at the latest when the current response is sent.</summary>
    void FreeAfterResponse(Reservation memory)
    {
    }

    /// <summary>Counts memory that the current response keeps until it is sent, such as one row of a list.</summary>
    /// <exception cref="ProblemException">The client has used up its share of the memory.</exception>
    void PayForResponse(long bytes)
    {
    }

    /// <summary>
    /// Describes the current request for the audit log, in the protocol's terms: for HTTP, the method and the path. The session
    /// calls this when it changes the cluster, writes a backup, or closes a connection.
    /// </summary>
    (string Action, string Target) DescribeRequest() => (Protocol, "");

    /// <summary>Describes a refused login in the protocol's terms, without the user.</summary>
    ClientErrorReport DescribeRefusedLogin(in Credentials shown, Problem problem) =>
        new(ClientErrorReport.LoginRefused, Protocol, problem.Text, Address: $"{shown.Address}");
}
