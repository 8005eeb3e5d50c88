namespace RaftMQ.Broker;

// The lifecycle of a client that stays connected: OpenAsync, EndAsync, Close.
public sealed partial class BrokerSession
{
    /// <summary>The maximum size of a declaration or binding that may use the reserved space of a full disk, in bytes.</summary>
    private const int SmallDeclarationBytes = 1_024;
    private const int SmallBindingParts = 10;

    private static readonly TimeSpan _retryInterval = TimeSpan.FromMilliseconds(250);

    private PublishPause? _pause;
    private ConnectionLease? _period;
    private ITimer? _loginWatch;

    /// <summary>
    /// Whether the node has been cut off from the leader since <see cref="CloseWhenCutOff"/> was called. If so, other clients may
    /// already have received this client's unsettled messages. Becomes true before the connection is closed.
    /// </summary>
    public bool IsCutOff => _period is { HasEnded: true };

    /// <inheritdoc cref="PublishPause.LastUnreadMs"/>
    public long LastUnreadMs => Pause.LastUnreadMs;

    internal IConnectedClient Client => (IConnectedClient)_connection;

    private bool IsOpen => _pause is not null;

    private PublishPause Pause => _pause ?? throw new InvalidOperationException("call OpenAsync first");

    /// <summary>
    /// Opens a virtual host for a client that stays connected. The connection must be an <see cref="IConnectedClient"/>. An open
    /// session may create publishers, subscribe, and own queues. The session closes the connection when the login ends or the
    /// virtual host is deleted. A changed password does not end the login, as in RabbitMQ.
    /// </summary>
    /// <exception cref="ProblemException">The virtual host is missing, or the user has no permission in it.</exception>
    public async Task OpenAsync(Utf8Text virtualHost, PublishWindow window)
    {
        Caller = Caller.ForConnection();
        VirtualHost = await ReadAsync(state => state.FindVirtualHost(virtualHost)) is { IsDeleted: false } host ? host
            : throw new ProblemException(Outcomes.NoSuchVirtualHost($"{virtualHost}"));
        await Caller.RequireVirtualHostAsync(host.Id, Aborted);
        (Id, _deadLetters) = (_broker.SessionIds.Reserve(), new LeavingDeadLetters(Node));
        _consumerIds = new HashSet<uint>(KeyedHash.ComparerOf<uint>());
        _pause = new PublishPause(this, window) { Epoch = host.Epoch };
        _loginWatch = Clock.CreateTimer(_ => CheckLogin(), null, RightsWatch.Interval, RightsWatch.Interval);
    }

    /// <summary>
    /// Registers a callback that closes the connection when this node is cut off, which ends the current
    /// <see cref="ConnectionLease"/> (docs/decisions/0031).
    /// </summary>
    public CancellationTokenRegistration CloseWhenCutOff()
    {
        _period = _broker.Serving!;
        return _period.Ended.Register(() => Client.Close(SessionEnd.CutOff));
    }

    /// <summary>
    /// Replaces an expiring token with a new token. For the guest and for a password login, which do not expire, any secret is
    /// accepted and ignored, as in RabbitMQ.
    /// </summary>
    /// <returns>False if the secret belongs to another user. In that case the login stays unchanged.</returns>
    public async Task<bool> RenewLoginAsync(string secret)
    {
        if (Caller.Login.Method is LoginMethod.Guest or LoginMethod.Password)
        {
            return true;
        }

        var credentials = new Credentials(Caller.Address) { User = Caller.Login.User, Secret = secret };
        Caller renewed = (await _broker.LogInAsync(credentials, _connection)).Caller;
        if (renewed.Login.User != Caller.Login.User)
        {
            return false;
        }

        (Caller, _rightsVersion) = (renewed.ForConnection(), -1);
        return true;
    }

    /// <summary>The session's virtual host, with the default queue type that this node knows now.</summary>
    public async ValueTask<VirtualHostInfo> RefreshedVirtualHostAsync() =>
        (await Node.ReadLocalAsync(state => state.FindVirtualHost(VirtualHost.Name), Aborted)).Value is { } current
            ? VirtualHost with { DefaultQueueType = current.DefaultQueueType }
            : VirtualHost;

    /// <summary>
    /// Requeues the unsettled messages and deletes the exclusive queues, in one request. Retries in the background.
    /// </summary>
    public Task EndAsync() => ExecuteWithRetryAsync(new EndSession(Id));

    /// <summary>
    /// Stops the periodic check of the login, and frees the ids of the session and its consumers. Call this only once, as the
    /// last call on the session.
    /// </summary>
    public void Close()
    {
        _loginWatch?.Dispose();
        foreach (uint id in _consumerIds?.Append(Id) ?? [])
        {
            _broker.SessionIds.Release(id);
        }
    }

    /// <summary>Marks a request with this connection and its user. The requests of a connection take effect in order.</summary>
    internal QueueRequest AsSender(in QueueRequest request) => Caller.AsSender(FromConnection(request));

    /// <summary>
    /// Executes an idempotent operation on the session's own consumers or messages, without a permission check. Retries until the
    /// operation is applied, because otherwise a disconnected client would keep its messages.
    /// </summary>
    /// <param name="cancelled">The consumer that the operation cancels, if any.</param>
    /// <param name="mayLinger">See <see cref="QueueRequest.MayLinger"/>.</param>
    /// <returns>A task that completes after the first attempt.</returns>
    internal Task ExecuteWithRetryAsync<T>(in T operation, IDeliveryTarget? cancelled = null, bool mayLinger = false)
        where T : IOperation =>
        SubmitWithRetryAsync(AsSender(QueueRequest.Of(operation) with { MayLinger = mayLinger }), cancelled);

    /// <summary>Like <see cref="ExecuteWithRetryAsync"/>, but returns false instead of retrying.</summary>
    internal async Task<bool> TryExecuteAsync<T>(T operation)
        where T : IOperation =>
        !MustRetry(await Node.SubmitAsync(AsSender(QueueRequest.Of(operation)), consumer: null, CancellationToken.None));

    private static bool MustRetry(in OperationResult result) =>
        result.Outcome is not (RequestOutcome.Replied or RequestOutcome.Stopping);

    /// <summary>
    /// Lets a small declaration or binding use the reserved space of a full disk. Only consumers can free a full disk, and a
    /// client usually declares its queue before it consumes.
    /// </summary>
    private QueueRequest AllowSmallDeclaration<T>(in T operation, in QueueRequest request)
        where T : IOperation =>
        IsOpen && operation is DeclareQueue or DeclareExchange or Bind { Parts: <= SmallBindingParts }
            && request.Encoded.Length <= SmallDeclarationBytes ? request with { AddsToQueues = false } : request;

    private async Task SubmitWithRetryAsync(QueueRequest request, IDeliveryTarget? cancelled)
    {
        if (MustRetry(await Node.SubmitAsync(request, cancelled, CancellationToken.None)))
        {
            _ = RetryAsync(request, cancelled);
        }
    }

    private async Task RetryAsync(QueueRequest request, IDeliveryTarget? cancelled)
    {
        do
        {
            await Task.Delay(_retryInterval, Clock);
        }
        while (MustRetry(await Node.SubmitAsync(request, cancelled, CancellationToken.None)));
    }

    private void CheckLogin()
    {
        uint id = VirtualHost.Id;
        VirtualHostInfo? host = Node.Status.VirtualHosts.Find(id);
        Pause.Epoch = host?.Epoch ?? Pause.Epoch;
        if (id != 0 && host is not { IsDeleted: false })
        {
            _ = CloseIfVirtualHostIsDeletedAsync();
        }
        else if (!Caller.MayUse(id))
        {
            Client.Close(SessionEnd.LoginEnded);
        }
    }

    /// <summary>
    /// Closes the connection if the node's state confirms that the virtual host is deleted. The node's status alone is not
    /// enough, because it may not show a new virtual host yet.
    /// </summary>
    private async Task CloseIfVirtualHostIsDeletedAsync()
    {
        VirtualHostInfo host = VirtualHost;
        ReadResult<bool> isDeleted = await Node.ReadLocalAsync(
            state => state.FindVirtualHost(host.Name) is not { IsDeleted: false } found || found.Id != host.Id, default);
        if (isDeleted.Value)
        {
            Client.Close(SessionEnd.VirtualHostDeleted);
        }
    }
}

/// <summary>The connection of a client that stays connected. The session calls these members from any thread.</summary>
public interface IConnectedClient : IClientConnection
{
    /// <summary>Whether either side has begun to close the connection.</summary>
    bool HasEnded { get; }

    /// <summary>Whether the connection has ended, or its socket is closed or broken.</summary>
    bool IsDisconnected { get; }

    /// <summary>Closes the connection, and tells the client why. Must not block.</summary>
    void Close(SessionEnd reason);

    /// <summary>Everything that the session keeps for the client counts here.</summary>
    ByteBudget.Holder Memory { get; }

    /// <summary>Logs an internal error, and closes the connection.</summary>
    void Fail(Exception error);

    /// <summary>Called when the client's publishes are paused. They stay paused until <see cref="OnUnblocked"/>.</summary>
    /// <param name="shortage">The resource that the broker lacks, for example <c>disk</c>.</param>
    void OnBlocked(string shortage);

    /// <summary>Called when no publish of the client is paused any more.</summary>
    void OnUnblocked();

    /// <summary>
    /// Submits all collected <see cref="Settlements"/>. Called during a pause, because settling may free space.
    /// </summary>
    void SendSettlements();
}

/// <summary>Why a session closes its connection.</summary>
public enum SessionEnd
{
    /// <summary>
    /// The cluster has declared this node dead, or the node has missed log entries. The session's consumers no longer exist.
    /// </summary>
    Lost,

    /// <summary>The node is cut off: no leader has confirmed in time that it hears this node.</summary>
    CutOff,

    /// <summary>The user was removed or has lost access to the virtual host, or the token or certificate has expired.</summary>
    LoginEnded,

    /// <summary>The session's virtual host was deleted.</summary>
    VirtualHostDeleted,
}
