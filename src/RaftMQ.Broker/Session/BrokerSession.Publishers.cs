namespace RaftMQ.Broker;

// Pipelined publishing for clients that stay connected. Only the reader of the connection calls these methods.
public sealed partial class BrokerSession
{
    /// <summary>
    /// The maximum number of entries in each of the caches <see cref="_permitted"/> and <see cref="_exchanges"/>.
    /// </summary>
    private const int MaxCachedTargets = 256;

    /// <summary>
    /// How long an exchange stays cached. A stale entry is harmless, because the engine refuses a message to a deleted exchange.
    /// </summary>
    private const int ExchangeCacheMs = 1_000;

    /// <summary>
    /// Caches the exchanges that the client may publish to, with the routing key if that matters. The cache is cleared when
    /// <see cref="_rightsVersion"/> changes. A cache hit needs no pattern match and no allocation.
    /// </summary>
    private HashSet<(Utf8Text Exchange, Utf8Text Key)>? _permitted;
    private long _rightsVersion = -1;
    private bool _mayPublishAnything;
    private bool _hasTopicPermissions;

    /// <summary>
    /// Caches the name hashes of existing exchanges. A hash collision is harmless, because the engine refuses a message to a
    /// missing exchange.
    /// </summary>
    private HashSet<int>? _exchanges;
    private long _exchangesExpireAtMs;

    /// <summary>Creates a publisher for one ordered stream of messages. An open session may have many publishers.</summary>
    public Publisher CreatePublisher(IPublishListener listener) => new(this, Pause, listener);

    /// <summary>
    /// Checks that the client may publish a message, and that the exchange exists. A protocol calls this to refuse the message
    /// before a later message is stored, or before a large body has arrived. A <see cref="Publisher"/> does this check itself.
    /// </summary>
    /// <exception cref="ProblemException">The permission is missing, or the exchange is missing or internal.</exception>
    public ValueTask CheckPublishAsync(in NewMessage message)
    {
        // The caches are valid for one virtual host only.
        ArgumentOutOfRangeException.ThrowIfNotEqual(message.VirtualHost, VirtualHost.Id);
        if (Caller.RightsVersion is var version && version != _rightsVersion)
        {
            _rightsVersion = version;
            (_mayPublishAnything, _hasTopicPermissions) = (Caller.MayPublishAnything(VirtualHost.Id), Caller.HasTopicPermissions);
            _permitted?.Clear();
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

    private (Utf8Text Exchange, Utf8Text Key) TargetOf(in NewMessage message) =>
    (
        new(message.Content.Exchange),
        new(_hasTopicPermissions || (message.Content.Exchange.IsEmpty && !message.HasMoreKeys) ? message.Content.RoutingKey
            : default));

    private async ValueTask CheckNewTargetAsync(NewMessage message)
    {
        var publish = message.ToOperation();
        await Caller.RequireAsync(publish, Aborted);
        if ((_permitted ??= []).Count == MaxCachedTargets)
        {
            _permitted.Clear();
        }

        (Utf8Text exchange, Utf8Text key) = TargetOf(message);
        if (Caller.MayAlways(publish))
        {
            _permitted.Add((new(exchange.Bytes.ToArray()), new(key.Bytes.ToArray())));
        }

        await RequireExchangeAsync(exchange);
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
}
