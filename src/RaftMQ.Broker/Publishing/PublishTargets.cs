namespace RaftMQ.Broker.Publishing;

/// <summary>
/// Checks that a connected client may publish to an exchange, and that the exchange exists. Both results are cached, so the usual
/// message needs no pattern match, no read and no allocation.
/// </summary>
internal sealed class PublishTargets(ConnectedSession session) : IDisposable
{
    /// <summary>The maximum number of entries in each cache.</summary>
    private const int MaxCachedTargets = 256;

    /// <summary>The memory of an entry of a cache, without its names.</summary>
    private const int CachedTargetBytes = 96;

    /// <summary>
    /// How long an exchange or a queue stays cached. The engine refuses a message to a deleted exchange, and a message to a
    /// deleted queue is unroutable.
    /// </summary>
    private const int ExistenceCacheMs = 1_000;

    private const int DistrustMs = 10_000;

    private readonly Reservation _memory = session.Client.Memory.Reserve(MemoryUse.Buffered);
    private readonly Reservation _queueMemory = session.Client.Memory.Reserve(MemoryUse.Buffered);

    /// <summary>The exchanges that the client may publish to, with the routing key if that matters.</summary>
    private readonly HashSet<(Utf8Text Exchange, Utf8Text Key)> _permitted = [];

    /// <summary>
    /// The name hashes of existing exchanges. A collision is harmless, because the engine refuses a message to a missing
    /// exchange.
    /// </summary>
    private readonly HashSet<int> _exchanges = [];

    /// <summary>The queues that <see cref="CreateQueueIfMissingAsync"/> has found. They expire with the exchanges.</summary>
    private readonly HashSet<Utf8Text> _queues = [];
    private long _existingExpireAtMs;
    private long? _erredAtMs;

    /// <summary>The login and the version of its rights, for which <see cref="_permitted"/> and the two flags hold.</summary>
    private (Caller? Caller, long Version) _rights;
    private bool _mayPublishAnything;
    private bool _hasTopicPermissions;

    /// <summary>Whether the engine has recently refused a message of the client as invalid.</summary>
    public bool HasErred => _erredAtMs is { } atMs && session.Clock.NowMs() - atMs < DistrustMs;

    public void OnInvalid()
    {
        _erredAtMs = session.Clock.NowMs();
        ForgetExisting();
    }

    /// <param name="needsExchange">False if the engine may find a missing exchange instead.</param>
    /// <inheritdoc cref="ConnectedSession.CheckPublishAsync" path="/exception"/>
    public ValueTask CheckAsync(in NewMessage message, bool needsExchange)
    {
        var exchange = new Utf8Text(message.Content.Exchange);
        (Caller, long) rights = (session.Caller, session.Caller.RightsVersion);
        if (rights != _rights)
        {
            _rights = rights;
            _mayPublishAnything = session.Caller.MayPublishAnything(session.VirtualHost.Id);
            _hasTopicPermissions = session.Caller.HasTopicPermissions;
            ForgetPermitted();
        }

        // The cache does not know the keys in CC and BCC, which a topic permission restricts, too.
        bool isPermitted = _mayPublishAnything
            || (!(_hasTopicPermissions && message.HasMoreKeys) && _permitted.Contains(TargetOf(message)));
        bool isKnown = !needsExchange || IsKnown(exchange);

        if (!isPermitted)
        {
            return CheckNewTargetAsync(message, rights, isKnown);
        }

        return isKnown ? ValueTask.CompletedTask : RequireExchangeAsync(exchange);
    }

    /// <inheritdoc cref="ConnectedSession.CreateTargetIfMissingAsync"/>
    public async ValueTask CreateQueueIfMissingAsync(Utf8Text name)
    {
        ForgetExpired();
        if (_queues.Contains(name))
        {
            return;
        }

        var queue = new QueueName(name.Bytes.ToArray(), session.VirtualHost.Id);
        if (await session.Node.ReadUncommittedAsync(state => state.FindQueue(queue) is not null, session.Aborted)
            is not { Outcome: RequestOutcome.Replied, Value: true })
        {
            await session.CreateQueueIfMissingAsync(queue);
        }

        if (_queues.Count < MaxCachedTargets && _queues.Add(new(queue.Utf8)))
        {
            _queueMemory.Add(CachedTargetBytes + queue.Utf8.Length);
        }
    }

    public void ForgetExisting()
    {
        _exchanges.Clear();
        if (_queues.Count > 0)
        {
            _queues.Clear();
            _queueMemory.Resize(0);
        }
    }

    public void Dispose()
    {
        _memory.Dispose();
        _queueMemory.Dispose();
    }

    private (Utf8Text Exchange, Utf8Text Key) TargetOf(in NewMessage message)
    {
        bool needsKey = _hasTopicPermissions || (message.Content.Exchange.IsEmpty && !message.HasMoreKeys);
        return (new(message.Content.Exchange), new(needsKey ? message.Content.RoutingKey : default));
    }

    private async ValueTask CheckNewTargetAsync(NewMessage message, (Caller, long) rights, bool isKnown)
    {
        await session.CheckUncachedAsync(message);
        bool mayCache = session.Caller.MayAlways(message.ToOperation());
        if (_permitted.Count == MaxCachedTargets)
        {
            ForgetPermitted();
        }

        (Utf8Text exchange, Utf8Text key) = TargetOf(message);
        if (mayCache && rights == _rights && _permitted.Add((new(exchange.Bytes.ToArray()), new(key.Bytes.ToArray()))))
        {
            _memory.Add(CachedTargetBytes + exchange.Bytes.Length + key.Bytes.Length);
        }

        if (!isKnown)
        {
            await RequireExchangeAsync(new Utf8Text(message.Content.Exchange));
        }
    }

    private void ForgetPermitted()
    {
        _permitted.Clear();
        _memory.Resize(0);
    }

    /// <summary>Whether the exchange needs no lookup. With a full cache, the engine alone finds missing exchanges.</summary>
    private bool IsKnown(Utf8Text exchange)
    {
        // Nobody can delete these two. A lookup is a read, which would end the lingering of acknowledgements.
        if (exchange.IsEmpty || exchange == MqttTopics.Exchange)
        {
            return true;
        }

        ForgetExpired();
        return _exchanges.Count >= MaxCachedTargets || _exchanges.Contains(exchange.GetHashCode());
    }

    private void ForgetExpired()
    {
        if (session.Clock.NowMs() >= _existingExpireAtMs)
        {
            ForgetExisting();
            _existingExpireAtMs = session.Clock.NowMs() + ExistenceCacheMs;
        }
    }

    private async ValueTask RequireExchangeAsync(Utf8Text name)
    {
        uint host = session.VirtualHost.Id;
        bool? IsInternal(QueueEngine state) => state.FindExchange(host, name)?.Settings.IsInternal;

        // Trust the local state if it shows a usable exchange, because the engine checks again. Before refusing the message,
        // check with a linearizable read.
        ReadResult<bool?> local = await session.Node.ReadUncommittedAsync(IsInternal, session.Aborted);
        bool? isInternal = local.Outcome != RequestOutcome.Replied || local.Value == false ? false
            : await session.ReadAsync(IsInternal);
        if (isInternal != false)
        {
            throw new ProblemException(isInternal is null
                ? Outcomes.NoSuchExchange($"{name}") with { Refusal = Refusal.NoSuchExchange }
                : new Problem(Reason.InternalExchange) { Exchange = $"{name}", Refusal = Refusal.InternalExchange });
        }

        _exchanges.Add(name.GetHashCode());
    }
}
