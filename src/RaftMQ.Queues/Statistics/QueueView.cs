namespace RaftMQ.Queues.Statistics;

/// <summary>
/// The facts from which a queue is diagnosed. Reading them changes nothing, and a view is valid until the engine applies the next
/// entry. All times are log times in milliseconds.
/// </summary>
public readonly struct QueueView
{
    private const int MaxSkipped = 32;

    private readonly Queue _queue;
    private readonly EngineState _state;

    internal QueueView(Queue queue, EngineState state) => (_queue, _state) = (queue, state);

    public uint Id => _queue.Id;

    public QueueName Name => _queue.Name;

    /// <summary>Of a deleted queue, only the name and the counters are valid.</summary>
    public bool IsDeleted => _queue.IsDeleted;

    /// <summary>False if the queue is deleted, or holds the messages of a delayed exchange.</summary>
    public bool IsVisible => !_queue.IsDeleted && _queue.Traits.IsListed;

    public QueueSettings Settings => _queue.Settings;

    public SettingLayers Layers => _queue.Layers;

    public MessageCounts Counts => _queue.Counts;

    /// <summary>What this node has seen since it loaded its state.</summary>
    public QueueActivity Activity => _queue.Activity;

    public bool IsPaused => _queue.IsPaused;

    /// <inheritdoc cref="Queue.AwaitsMemory"/>
    public bool AwaitsMemory => _queue.AwaitsMemory;

    /// <inheritdoc cref="Queue.YieldsMemory"/>
    public bool YieldsMemory => _queue.YieldsMemory;

    /// <summary>What the messages count towards <see cref="EngineLimits.MaxMemoryBytes"/>.</summary>
    public long MemoryBytes => _queue.Messages.MemoryBytes;

    public QueueRole Role => _queue.Role;

    /// <summary>Whether a connection owns the queue. An MQTT session without an owner is offline.</summary>
    public bool HasOwner => _queue.Owner != 0;

    /// <inheritdoc cref="QueueStatistics.IsAtLimit"/>
    public bool IsAtLimit => _queue.IsAtLimit;

    /// <inheritdoc cref="Queue.IsTemporary"/>
    public bool IsTemporary => _queue.IsTemporary;

    /// <inheritdoc cref="DeclareQueue.OwningUser"/>
    public ulong OwningUser => _queue.OwningUser;

    /// <inheritdoc cref="Queue.IsShortLived"/>
    public bool IsShortLived => _queue.IsShortLived;

    /// <inheritdoc cref="Queue.HadConsumer"/>
    public bool HadConsumer => _queue.HadConsumer;

    /// <inheritdoc cref="Queue.AwaitsFirstMessage"/>
    public bool AwaitsFirstMessage => IsVisible && _queue.AwaitsFirstMessage;

    /// <summary>How many dead letters have found no target with space, and are tried again and again.</summary>
    public long RetriedDeadLetters => _queue.Messages.Retried;

    /// <inheritdoc cref="Queue.UsedAtMs"/>
    public long UsedAtMs => _queue.UsedAtMs;

    /// <inheritdoc cref="MuteWarnings.Warnings"/>
    public uint Muted => _queue.Muted;

    /// <summary>The values of <see cref="SettingTable.MuteWarnings"/> in the declaration and the policies, with commas.</summary>
    public string? MutedByKeys => Layers is { Declaration.Keys.MutedWarnings: null, Policy: null, OperatorPolicy: null } ? null
        : $"{Layers.Declaration.Keys.MutedWarnings},{Layers.Policy?.Keys.MutedWarnings},"
            + $"{Layers.OperatorPolicy?.Keys.MutedWarnings}";

    /// <summary>The exchanges that lead directly to the queue, each with the key of its binding.</summary>
    public IEnumerable<(QueueName Exchange, Utf8Text Key)> Bindings =>
        _queue.Bindings.Where(binding => !binding.IsDead).Select(binding => (binding.Source.DelayQueue, binding.RoutingKey));

    /// <summary>The message that <see cref="QueueActivity.Repeated"/> names; null if the message has left or is parked.</summary>
    public StoredMessage? RepeatedMessage => _queue.Activity.Repeated is { } repeated
        && _queue.Messages.TryGet(repeated.Position, out StoredMessage stored) && stored.Holder != Holder.Parked ? stored : null;

    /// <summary>
    /// The oldest message of a state, or of the delayed messages the next one that is due; null if there is none. The search is
    /// bounded, so behind many messages of other states it may return another one.
    /// </summary>
    public StoredMessage? First(MessageState state)
    {
        IEnumerable<StoredMessage> inOrder = state switch
        {
            MessageState.Held => _queue.Messages.InOrder(),
            MessageState.Delayed => _queue.Messages.ByDeadline(after: null),
            _ => [],
        };
        return inOrder.Take(MaxSkipped).Where(stored => stored.State == state).Concat(_queue.Messages.In(state))
            .Select(stored => (StoredMessage?)stored).FirstOrDefault();
    }

    /// <summary>The latest death of the first ready message; null if that message is no dead letter.</summary>
    public Death? DeathOfFirst() => First(MessageState.Ready) is { } first
        && _queue.Messages.OriginOf(first.Position, first.Message) is { Deaths: [var latest, ..] } ? latest : null;

    /// <summary>
    /// The earliest end of a time to live among the messages just behind the head; null for none. Only the head can expire, so
    /// this time may have passed long ago.
    /// </summary>
    public long? NextExpiryBehindHeadMs() => _queue.Messages.In(MessageState.Ready).Skip(1).Take(MaxSkipped)
        .Min(stored => stored.Message.ExpiresMs is > 0 and var expiresMs ? expiresMs : (long?)null);

    /// <summary>How many messages the consumers hold that have held messages since this time, and have settled none.</summary>
    public StalledConsumers StalledSince(long timeMs)
    {
        var stalled = new StalledConsumers(0, HaveRoom: true, timeMs);
        foreach (ulong id in _queue.Consumers.Count == 0 || _queue.Messages.Held == 0 ? [] : _queue.Consumers.Ids())
        {
            if (_state.Consumers.Find(id) is { Held: > 0 } consumer && consumer.ProgressAtMs <= timeMs)
            {
                bool hasRoom = consumer.IsFree && consumer.ToInfo().Prefetch > 0;
                stalled = new(
                    stalled.Held + consumer.Held, stalled.HaveRoom && hasRoom, Math.Min(stalled.SinceMs, consumer.ProgressAtMs));
            }
        }

        return stalled;
    }
}

/// <param name="Held">The unacked messages of these consumers.</param>
/// <param name="HaveRoom">Whether each of them has set a prefetch, and has not used it up.</param>
/// <param name="SinceMs">The log time at which the first one stalled.</param>
public readonly record struct StalledConsumers(long Held, bool HaveRoom, long SinceMs);

/// <summary>The facts from which an exchange is diagnosed; see <see cref="QueueView"/>.</summary>
public readonly struct ExchangeView
{
    private readonly EngineState _state;

    /// <summary>Null for the default exchange, and for a deleted exchange.</summary>
    private readonly Exchange? _exchange;

    internal ExchangeView(QueueName name, EngineState state) =>
        (Name, _state, _exchange) = (name, state, state.Topology.Find(name.VirtualHost, new(name.Utf8)));

    /// <summary>Has <see cref="QueueName.IsOfExchange"/>. The name of the default exchange is empty.</summary>
    public QueueName Name { get; }

    public bool IsDefault => Name.Utf8.IsEmpty;

    public bool Exists => IsDefault || _exchange is not null;

    /// <inheritdoc cref="Exchange.IsShortLived"/>
    public bool IsShortLived => _exchange?.IsShortLived == true;

    public ExchangeType Type => _exchange?.Settings.Type ?? ExchangeType.Direct;

    /// <summary>Whether the exchange has a binding or an alternate exchange.</summary>
    public bool LeadsAnywhere => _exchange is { Outgoing.Count: > 0 } or { Alternate: not null };

    /// <summary>Whether a binding leads to an exchange, or to a queue that is not temporary.</summary>
    public bool HasLastingBinding => _exchange?.Outgoing.Any(binding => binding.Queue?.IsTemporary != true) == true;

    /// <summary>The dropped messages without a route, except the <see cref="Unheard"/> ones.</summary>
    public Streak Unroutable => Counters.RecentlyUnroutable;

    /// <summary>
    /// The dropped messages without a route that look like events or replies, which are only for whoever listens now. In the
    /// default exchange, these are messages for a queue with a generated name. In other exchanges, they are transient messages.
    /// </summary>
    public Streak Unheard => Counters.RecentlyUnheard;

    /// <inheritdoc cref="MuteWarnings.Warnings"/>
    public uint Muted => IsDefault ? Host.Info.MutedOfDefaultExchange : _exchange?.Muted ?? 0;

    /// <inheritdoc cref="QueueView.MutedByKeys"/>
    public string? MutedByKeys => _exchange is null ? null
        : $"{MutedByArgument},{_exchange.Policy?.Keys.MutedWarnings}";

    /// <summary>Whether the exchange has the argument that mutes warnings, but its value is no string or is too long.</summary>
    public bool HasInvalidMuteArgument => MuteArgument is not null && MutedByArgument is null;

    /// <summary>The queues that the exchange leads to directly, each with the key of its binding.</summary>
    public IEnumerable<(QueueView Queue, Utf8Text Key)> Bindings
    {
        get
        {
            EngineState state = _state;
            return from binding in _exchange?.Outgoing ?? []
                   where binding is { Queue.IsDeleted: false }
                   select (new QueueView(binding.Queue!, state), binding.RoutingKey);
        }
    }

    /// <summary>The counts of the messages that wait in a delayed exchange.</summary>
    public MessageCounts Counts => _state.Queues.Find(Name)?.Counts ?? default;

    /// <summary>How many waiting messages are due, but cannot leave.</summary>
    public long Overdue => _state.Queues.Find(Name)?.Messages is { } waiting ? waiting.Retried + waiting.Parked : 0;

    /// <summary>
    /// What a publisher may have meant: the routing keys of the bindings, or for a headers exchange their encoded arguments. For
    /// the default exchange, these are the names of the queues. For a missing exchange, they are the names of the others.
    /// </summary>
    public IEnumerable<Utf8Text> Choices => _exchange switch
    {
        not null => _exchange.Outgoing.Where(binding => !binding.IsDead).Select(binding =>
            binding.Source.Settings.Type == ExchangeType.Headers ? new(binding.Arguments.Encoded) : binding.RoutingKey),
        _ when IsDefault => _state.Queues.Of(Name.VirtualHost).Where(queue => queue.Traits.IsListed)
            .Select(queue => new Utf8Text(queue.Name.Utf8)),
        _ => _state.Topology.ExchangesOf(Name.VirtualHost).Where(other => !other.IsDeleted).Select(other => other.Name),
    };

    private Utf8Text? MutedByArgument =>
        MuteArgument is { Type: 'S', Value: { Length: <= byte.MaxValue } value } ? new Utf8Text(value) : null;

    private Field? MuteArgument
    {
        get
        {
            foreach (Field argument in _exchange?.Settings.Arguments ?? default)
            {
                if (Ascii.Equals(argument.Name.Span, SettingTable.MuteWarnings.Argument))
                {
                    return argument;
                }
            }

            return null;
        }
    }

    private VirtualHostState Host => _state.VirtualHosts.FindOrDeleted(Name.VirtualHost);

    private ExchangeCounters Counters => IsDefault ? Host.DefaultExchange : _exchange?.Counters ?? default;
}
