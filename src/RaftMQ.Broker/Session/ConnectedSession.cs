namespace RaftMQ.Broker.Session;

/// <summary>
/// The session of a client that stays connected to one virtual host. It can also pipeline publishes, subscribe, and own queues.
/// The session closes the connection when the login ends or the virtual host is deleted. A changed password does not end the
/// login, as in RabbitMQ. The protocol calls <see cref="EndAsync"/> and then <see cref="Close"/>.
/// </summary>
public sealed class ConnectedSession : BrokerSession, IHoldingSession
{
    /// <summary>The maximum size of a declaration or binding that may use the reserved space of a full disk, in bytes.</summary>
    private const int SmallDeclarationBytes = 1_024;
    private const int SmallBindingParts = 10;

    /// <summary>
    /// How long the session retries the declaration of a queue that is exclusive to another connection. A client that has
    /// reconnected declares its exclusive queues again, and the cluster may not know yet that the old connection is lost.
    /// </summary>
    private const int LockedMs = 2_000;
    private const int LockedRetryMs = 50;

    /// <summary>
    /// The maximum number of entries in each of the caches <see cref="_permitted"/> and <see cref="_exchanges"/>.
    /// </summary>
    private const int MaxCachedTargets = 256;

    /// <summary>The memory of an entry of <see cref="_permitted"/>, without its names.</summary>
    private const int CachedTargetBytes = 96;

    /// <summary>
    /// How long an exchange stays cached. A stale entry is harmless, because the engine refuses a message to a deleted exchange.
    /// </summary>
    private const int ExchangeCacheMs = 1_000;

    private readonly PublishPause _pause;
    private readonly ITimer _loginWatch;
    private ServingPermit? _permit;

    /// <summary>
    /// Caches the exchanges that the client may publish to, with the routing key if that matters. The cache is cleared when
    /// <see cref="_rightsVersion"/> changes. A cache hit needs no pattern match and no allocation.
    /// </summary>
    private HashSet<(Utf8Text Exchange, Utf8Text Key)>? _permitted;
    private int _permittedBytes;
    private long _rightsVersion = -1;
    private bool _mayPublishAnything;
    private bool _hasTopicPermissions;

    /// <summary>
    /// Caches the name hashes of existing exchanges. A hash collision is harmless, because the engine refuses a message to a
    /// missing exchange.
    /// </summary>
    private HashSet<int>? _exchanges;
    private long _exchangesExpireAtMs;

    internal ConnectedSession(MessageBroker broker, Caller caller, IConnectedClient client, VirtualHostInfo host)
        : base(broker, caller, client)
    {
        (VirtualHost, Client, Id) = (host, client, Broker.SessionIds.Reserve());
        Consumers = new ConsumerSession(this);
        _pause = new PublishPause(this) { Epoch = host.Epoch };
        _loginWatch = Clock.CreateTimer(_ => CheckLogin(), null, RightsWatch.Interval, RightsWatch.Interval);
    }

    /// <summary>The id under which the cluster knows the session.</summary>
    public uint Id { get; }

    public ConsumerSession Consumers { get; }

    /// <summary>
    /// Whether the node has been cut off from the leader since <see cref="CloseWhenCutOff"/> was called. If so, other clients may
    /// already have received this client's unsettled messages. Becomes true before the connection is closed.
    /// </summary>
    public bool IsCutOff => _permit is { HasEnded: true };

    /// <inheritdoc cref="PublishPause.LastUnreadMs"/>
    public long LastUnreadMs => _pause.LastUnreadMs;

    internal IConnectedClient Client { get; }

    internal override uint OwnerId => Id;

    /// <summary>
    /// Registers a callback that closes the connection when this node is cut off, which ends the current
    /// <see cref="ServingPermit"/> (docs/decisions/0031).
    /// </summary>
    public CancellationTokenRegistration CloseWhenCutOff()
    {
        _permit = Broker.Permit!;
        return _permit.Ended.Register(() => Client.Close(SessionEnd.CutOff));
    }

    /// <summary>
    /// Replaces an expiring token with a new token. For the guest and for a password login, which do not expire, any secret is
    /// accepted and ignored, as in RabbitMQ.
    /// </summary>
    /// <returns>False if the secret belongs to another user or person. In that case the login stays unchanged.</returns>
    public async Task<bool> RenewLoginAsync(string secret)
    {
        if (Caller.Login.Method is LoginMethod.Guest or LoginMethod.Password)
        {
            return true;
        }

        var credentials = new Credentials(Caller.Address) { User = Caller.Login.User, Secret = secret };
        Caller renewed = (await Broker.LogInAsync(credentials, Client)).Caller;
        if ((renewed.Login.User, renewed.Login.Person) != (Caller.Login.User, Caller.Login.Person))
        {
            return false;
        }

        (Caller, _rightsVersion) = (renewed.ForConnection(), -1);
        return true;
    }

    /// <summary>
    /// Caches the check of the permission, and also checks that the exchange exists. A protocol calls this to refuse a message
    /// before a later message is stored, or before a large body has arrived. A <see cref="Publisher"/> does this check itself.
    /// </summary>
    /// <exception cref="ProblemException">The permission is missing, or the exchange is missing or internal.</exception>
    public override ValueTask CheckPublishAsync(in NewMessage message)
    {
        // The caches are valid for one virtual host only.
        ArgumentOutOfRangeException.ThrowIfNotEqual(message.VirtualHost, VirtualHost.Id);
        if (Caller.RightsVersion is var version && version != _rightsVersion)
        {
            _rightsVersion = version;
            (_mayPublishAnything, _hasTopicPermissions) = (Caller.MayPublishAnything(VirtualHost.Id), Caller.HasTopicPermissions);
            ForgetPermittedTargets();
        }

        // The cache does not know the keys in CC and BCC, which a topic permission restricts, too.
        return _mayPublishAnything
            || (!(_hasTopicPermissions && message.HasMoreKeys) && _permitted?.Contains(TargetOf(message)) == true)
            ? RequireExchangeAsync(new Utf8Text(message.Content.Exchange))
            : CheckNewTargetAsync(message);
    }

    /// <summary>
    /// Clears the exchange cache of <see cref="CheckPublishAsync"/>. Call this when the client may delete an exchange.
    /// </summary>
    public void ForgetExchanges() => _exchanges?.Clear();

    /// <summary>Creates a publisher for one ordered stream of messages. A session may have many publishers.</summary>
    public Publisher CreatePublisher(IPublishListener listener) => new(this, _pause, listener);

    /// <inheritdoc cref="PublishPause.WaitUnreadAsync"/>
    public ValueTask<bool> WaitUnreadAsync(Task task) => _pause.WaitUnreadAsync(task);

    /// <summary>Declares a queue by RabbitMQ's rules, with RabbitMQ's error texts.</summary>
    /// <param name="exclusive">Whether the queue belongs to this session, and ends with it.</param>
    /// <param name="isServerNamed">Whether the protocol has chosen the name. A server-named queue must be classic.</param>
    public async Task DeclareQueueAsync(
        Utf8Text name, FieldTable arguments, bool durable, bool autoDelete, bool exclusive, bool isServerNamed) =>
        await Queues.DeclareAsync(
            await VirtualHosts.RefreshedAsync(), name, arguments, (durable, autoDelete, exclusive ? Id : 0), isServerNamed,
            DeclareWithRetryAsync);

    /// <summary>
    /// Settles and publishes messages atomically. Waits while the broker is full, and ignores the settlements of deleted queues.
    /// </summary>
    /// <param name="messages">Each has passed <see cref="MessageSession.CheckTransactionMessageAsync"/>.</param>
    /// <returns>One result for each message. If any part is refused, the method throws and nothing has changed.</returns>
    public async Task<PublishResult[]> CommitAsync(IReadOnlyList<SettledReceipts> settled, IReadOnlyList<NewMessage> messages)
    {
        Settle[] settles = [.. settled.Select(each => new Settle(each.Queue, each.Outcome, ReceiptList.Of(each.Receipts)))];
        QueueRequest request = Encode(MessageSession.ToTransaction(settles, messages) with { SkipsDeletedQueues = true });
        OperationResult result = await _pause.CommitAsync(
            () => SubmitAsync(request, Aborted), messages.Sum(message => (long)message.Content.EncodedBytes));
        Accept(result, Messages.OfTransaction([.. settled.Select(each => $"queue {each.Queue}")], messages));
        foreach (Settle settle in settles)
        {
            Consumers.DeadLetters.OnSettled(settle, Task.CompletedTask);
        }

        return [.. result.Published.Select(MessageSession.ResultOf)];
    }

    /// <summary>
    /// Requeues the unsettled messages and deletes the exclusive queues, in one request. Retries in the background.
    /// </summary>
    public Task EndAsync() => SubmitWithRetryAsync(Encode(new EndSession(Id)));

    /// <summary>
    /// Stops the periodic check of the login, and frees the ids of the session and its consumers. Call this only once, as the
    /// last call on the session.
    /// </summary>
    public void Close()
    {
        _loginWatch.Dispose();
        Consumers.ReleaseAllIds();
        Broker.SessionIds.Release(Id);
    }

    void IHoldingSession.OnLost() => Client.Close(SessionEnd.Lost);

    /// <summary>The messages are held by a new consumer of this session, and so return when the session ends.</summary>
    internal override Receive ToReceive(QueueName queue, in ReceiveOptions options, bool hasKey)
    {
        Client.Memory.IsEssential = true;

        // The id need not stay reserved: the engine refuses the request if the id is in use.
        uint consumer = Broker.SessionIds.Reserve();
        Broker.SessionIds.Release(consumer);
        return new Receive(queue, options.MaxMessages, LeaseMs: 0)
        {
            Consumer = consumer,
            Session = Id,
            User = UserTag,
            AutoAck = options.IsAutoAck,
        };
    }

    /// <summary>A refusal would cost the client its connection, so the session repeats the request.</summary>
    internal override async ValueTask<bool> WaitToRetryAsync(int backoffMs)
    {
        Task backoff = Task.Delay(TimeSpan.FromMilliseconds(backoffMs), Clock);
        while (!backoff.IsCompleted && await WaitUnreadAsync(backoff))
        {
            // The loop condition does the waiting.
        }

        return !Client.IsDisconnected && !Client.Memory.IsEvicted;
    }

    internal override QueueRequest Encode<T>(in T operation, byte[]? storedKey = null)
    {
        QueueRequest request = base.Encode(operation, storedKey);

        // A small declaration may use the reserved space of a full disk. Only consumers can free a full disk, and a client
        // usually declares its queue before it consumes.
        bool isSmallDeclaration = operation is DeclareQueue or DeclareExchange or Bind { Parts: <= SmallBindingParts }
            && request.Encoded.Length <= SmallDeclarationBytes;
        return request with
        {
            AddsToQueues = request.AddsToQueues && !isSmallDeclaration,
            SkipsContents = operation is Receive,
            HoldingSession = operation is DeclareQueue { Owner: not 0 } or Receive { AutoAck: false } ? this : null,
        };
    }

    private void CheckLogin()
    {
        uint id = VirtualHost.Id;
        VirtualHostInfo? host = Node.Status.VirtualHosts.Find(id);
        _pause.Epoch = host?.Epoch ?? _pause.Epoch;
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

    private (Utf8Text Exchange, Utf8Text Key) TargetOf(in NewMessage message) =>
    (
        new(message.Content.Exchange),
        new(_hasTopicPermissions || (message.Content.Exchange.IsEmpty && !message.HasMoreKeys) ? message.Content.RoutingKey
            : default));

    private async ValueTask CheckNewTargetAsync(NewMessage message)
    {
        await base.CheckPublishAsync(message);
        if ((_permitted ??= []).Count == MaxCachedTargets)
        {
            ForgetPermittedTargets();
        }

        (Utf8Text exchange, Utf8Text key) = TargetOf(message);
        if (Caller.MayAlways(message.ToOperation()) && _permitted.Add((new(exchange.Bytes.ToArray()), new(key.Bytes.ToArray()))))
        {
            int bytes = CachedTargetBytes + exchange.Bytes.Length + key.Bytes.Length;
            _permittedBytes += bytes;
            Client.Memory.Add(bytes);
        }

        await RequireExchangeAsync(exchange);
    }

    private void ForgetPermittedTargets()
    {
        _permitted?.Clear();
        Client.Memory.Add(-_permittedBytes);
        _permittedBytes = 0;
    }

    private ValueTask RequireExchangeAsync(Utf8Text name)
    {
        if (name.IsEmpty)
        {
            return ValueTask.CompletedTask;
        }

        _exchanges ??= [];
        if (Clock.NowMs() >= _exchangesExpireAtMs)
        {
            _exchanges.Clear();
            _exchangesExpireAtMs = Clock.NowMs() + ExchangeCacheMs;
        }

        return _exchanges.Count == MaxCachedTargets || _exchanges.Contains(name.GetHashCode()) ? ValueTask.CompletedTask
            : LookUpExchangeAsync(name);
    }

    private async ValueTask LookUpExchangeAsync(Utf8Text name)
    {
        uint host = VirtualHost.Id;
        bool? IsInternal(QueueEngine state) => state.FindExchange(host, name)?.Settings.IsInternal;

        // Trust the local state if it shows a usable exchange. Before refusing the message, check again with a linearizable read.
        ReadResult<bool?> local = await Node.ReadLocalAsync(IsInternal, Aborted);
        bool? isInternal = local.Outcome != RequestOutcome.Replied || local.Value == false ? false : await ReadAsync(IsInternal);
        if (isInternal != false)
        {
            throw new ProblemException(isInternal is null
                ? Outcomes.NoSuchExchange($"{name}") with { Refusal = Refusal.NoSuchExchange }
                : new Problem(Reason.InternalExchange) { Exchange = $"{name}", Refusal = Refusal.InternalExchange });
        }

        _exchanges!.Add(name.GetHashCode());
    }

    /// <summary>Only a <see cref="StreamCursor"/> stores offsets here. Its consumer was checked when it subscribed.</summary>
    private protected override bool WasCheckedBefore(in QueueRequest request) =>
        request.Kind == OperationKind.StoreOffset || base.WasCheckedBefore(request);

    private async ValueTask<OperationResult> DeclareWithRetryAsync(DeclareQueue declare, Explain explain)
    {
        long until = Clock.NowMs() + LockedMs;
        Problem? denied = null;
        while (true)
        {
            try
            {
                return await ExecuteAsync(declare, Explained);
            }
            catch (ProblemException refused) when (refused.Problem.Refusal == Refusal.Locked && Clock.NowMs() < until)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(LockedRetryMs), Clock, Aborted);
            }
            catch (ProblemException refused) when (
                refused.Problem.IsAccessDenied && declare is { MustExist: false, Settings.DeadLetters: not null })
            {
                // RabbitMQ needs the permissions for the dead-letter exchange only when it creates the queue. So try again with a
                // declaration that only confirms an existing queue.
                (declare, denied) = (declare with { MustExist = true }, refused.Problem);
            }
        }

        Problem? Explained(in OperationResult result) =>
            denied is not null && result.Reply.Refusal == Refusal.NoSuchQueue ? denied : explain(result);
    }
}

/// <summary>Deliveries of one queue that a transaction settles with the same outcome.</summary>
/// <param name="Queue">The id of the queue.</param>
public sealed record SettledReceipts(uint Queue, SettleOutcome Outcome, Receipt[] Receipts);
