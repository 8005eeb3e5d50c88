namespace RaftMQ.Broker;

/// <summary>
/// Everything that a logged-in client can do. A protocol reaches the node only through the session, so no protocol can forget a
/// check. Each method checks the permission and writes the audit log. It also retries, or submits several steps, if the work
/// needs that.
/// </summary>
/// <remarks>
/// All reads are linearizable. A method throws <see cref="ProblemException"/> if its request is refused or has an unknown
/// outcome. A parameter <c>key</c> is the client's idempotency key: at most 255 characters of ASCII, or null for none.
/// This file has the common steps; each other file of this folder has the methods of one feature.
/// </remarks>
public sealed partial class BrokerSession
{
    private readonly MessageBroker _broker;
    private readonly IClientConnection _connection;

    internal BrokerSession(MessageBroker broker, Caller caller, IClientConnection connection) =>
        (_broker, Caller, _connection) = (broker, caller, connection);

    /// <summary>Turns a refusal into a problem whose text suits the operation. Returns null if there is no refusal.</summary>
    private delegate Problem? Explain(in OperationResult result);

    /// <summary>The client's user and its current rights.</summary>
    public Caller Caller { get; private set; }

    /// <summary>
    /// The client's virtual host. The client's requests count against its share of the node's limits, unless a request names
    /// another virtual host.
    /// </summary>
    public VirtualHostInfo VirtualHost { get; private set; } = new(0, Utf8Text.Of("/"));

    /// <summary>
    /// The log index at which the latest request was applied or read the state, even if it was refused; 0 if the request did not
    /// get that far.
    /// </summary>
    public ulong LastIndex { get; private set; }

    /// <summary>The limits of the cluster, as this node knows them. Never waits.</summary>
    public EngineLimits Limits => _broker.Limits;

    /// <summary>The dates of log times, as this node knows them. Never waits.</summary>
    public LogCalendar Calendar => Node.Status.Calendar;

    /// <summary>The id under which the cluster knows a client that stays connected; 0 for all other clients.</summary>
    public uint Id { get; private set; }

    public ClusterSession Cluster => new(this);

    internal MessageBroker Broker => _broker;

    internal IClientConnection Connection => _connection;

    internal IQueueService Node => _broker.Node;

    internal TimeProvider Clock => _broker.Clock;

    internal CancellationToken Aborted => _connection.Aborted;

    /// <summary>
    /// Executes an operation. <paramref name="name"/> appears in the text of a refusal. It is usually the queue's name, and may
    /// be empty.
    /// </summary>
    internal ValueTask<OperationResult> ExecuteAsync<T>(T operation, string name, string? key = null)
        where T : IOperation => ExecuteAsync(operation, Usual(name), key);

    private async ValueTask<OperationResult> ExecuteAsync<T>(
        T operation, Explain explain, string? key = null, IDeliveryTarget? consumer = null)
        where T : IOperation => Accept(
            await SubmitAsync(AllowSmallDeclaration(operation, Encode(operation, StoredKeyOf(key))), Aborted, consumer), explain);

    /// <summary>Checks the permission, submits the request, and audits a change.</summary>
    private async ValueTask<OperationResult> SubmitAsync(
        QueueRequest request, CancellationToken cancellation, IDeliveryTarget? consumer = null) =>
        await Caller.SubmitAsync(FromConnection(request), consumer, cancellation);

    /// <summary>Returns the result if the request was executed. Otherwise throws a <see cref="ProblemException"/>.</summary>
    private OperationResult Accept(in OperationResult result, Explain explain) =>
        ProblemOf(result, explain) is { } problem ? throw new ProblemException(problem) : result;

    private Problem? ProblemOf(in OperationResult result, Explain explain)
    {
        LastIndex = result.Index;
        if (result.Outcome == RequestOutcome.Cancelled)
        {
            throw new OperationCanceledException(Aborted);
        }

        if (result is { Outcome: RequestOutcome.Replied, Reply.Refusal: Refusal.None })
        {
            return null;
        }

        return explain(result) is not { } problem ? null : problem with
        {
            Refusal = result.Reply.Refusal,
            LeaderAddress = result is { Outcome: RequestOutcome.NotLeader, Leader: { } leader }
                ? Node.Status.Membership?.Find(leader)?.ClientAddress
                : null,
        };
    }

    private Explain Usual(string name) => (in result) => Outcomes.ProblemOf(result, name, Node.Status);

    private Explain OfExchange(Utf8Text name) => (in result) => Outcomes.ProblemOfExchange(result, $"{name}", Node.Status);

    /// <summary>Reads a small part of the state, in a time that does not grow with the state.</summary>
    internal async ValueTask<TValue> ReadAsync<TValue>(Func<QueueEngine, TValue> read) =>
        ValueOf(await Node.ReadAsync(read, Aborted));

    /// <summary>Runs a read whose time grows with the state. <see cref="ScanLimiter"/> limits these reads.</summary>
    /// <param name="isLarge">Whether the result may be large. The protocol then reserves memory for its response first.</param>
    internal Task<TValue> ScanAsync<TValue>(Func<QueueEngine, TValue> scan, bool isLarge = true) =>
        ScanAsync(scan, isLarge, timed => Node.ReadLocalAsync(timed, Aborted));

    private async Task<TValue> ScanAsync<TFound, TValue>(
        Func<QueueEngine, TFound> scan, bool isLarge, Func<Func<QueueEngine, TFound>, ValueTask<ReadResult<TValue>>> readLocal)
    {
        // After this linearizable read, the local state is new enough, and the scan can read locally. So a scan never waits for a
        // leader while it blocks other scans.
        ReadResult<bool> current = await Node.ReadAsync(static _ => true, Aborted);
        ValueOf(current);
        if (isLarge)
        {
            await _connection.ReserveResponseAsync();
        }

        ReadResult<TValue> result = await _broker.Scans.RunAsync(Caller.Login.User, scan, readLocal, Aborted);

        // The local state can go back in time: a node that repairs itself restarts with an older state.
        bool isStale = result.Outcome == RequestOutcome.Replied && result.Index < current.Index;
        return ValueOf(isStale ? new ReadResult<TValue>(RequestOutcome.NotReady, 0, result.Leader) : result);
    }

    /// <summary>Reads messages from this node's state. Returns null if the node is busy, so that a retry may help.</summary>
    private async ValueTask<IReadOnlyList<ReceivedMessage>?> TryReadMessagesAsync(
        Func<QueueEngine, Delivery[]> find, CancellationToken cancellation)
    {
        ReadResult<IReadOnlyList<ReceivedMessage>> read = await Node.ReadMessagesAsync(find, isLocal: true, cancellation);
        return read.Outcome == RequestOutcome.ReadFailed ? throw new ProblemException(new Problem(Reason.Internal)) : read.Value;
    }

    private TValue ValueOf<TValue>(in ReadResult<TValue> result)
    {
        LastIndex = result.Index;
        if (result.Outcome != RequestOutcome.Replied)
        {
            Accept(new OperationResult(result.Outcome, result.Leader) { Limit = result.Limit }, Usual(""));
        }

        return result.Value!;
    }

    /// <summary>Requires that the client may see the queues, exchanges and policies of a virtual host.</summary>
    internal ValueTask RequireVisibleAsync(uint virtualHost) =>
        Caller.Role >= UserRole.Monitor ? ValueTask.CompletedTask : Caller.RequireVirtualHostAsync(virtualHost, Aborted);

    /// <summary>Lists the items of one virtual host with a scan. Null means all virtual hosts that the client may see.</summary>
    internal async Task<T[]> ListAsync<T>(
        uint? virtualHost, Func<QueueEngine, IEnumerable<T>> all, Func<T, uint> virtualHostOf, bool isLarge = true)
    {
        if (virtualHost is { } only)
        {
            await RequireVisibleAsync(only);
            return await ScanAsync(state => all(state).Where(item => virtualHostOf(item) == only).ToArray(), isLarge);
        }

        T[] found = await ScanAsync(state => all(state).ToArray(), isLarge);
        HashSet<uint> visible = [.. found.Select(virtualHostOf).Distinct().Where(Caller.MaySee)];
        return Array.FindAll(found, item => visible.Contains(virtualHostOf(item)));
    }

    private QueueRequest FromConnection(in QueueRequest request) => request with
    {
        Client = new RequestClient(
            request.Client.VirtualHost is not 0 and var named ? named : VirtualHost.Id, _connection.Id),
    };

    private byte[] StoredKeyOf(string? key) => key is null ? [] : Caller.KeyOf(System.Text.Encoding.ASCII.GetBytes(key));

    /// <summary>Encodes an operation. Encoding also checks the limits of all fields.</summary>
    private static QueueRequest Encode<T>(in T operation, byte[]? storedKey = null)
        where T : IOperation
    {
        try
        {
            return QueueRequest.Of(operation, storedKey);
        }
        catch (ArgumentException)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "a field is outside its limits", "names, routing keys and patterns have at most 255 bytes"));
        }
    }
}
