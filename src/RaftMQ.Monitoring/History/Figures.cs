namespace RaftMQ.Monitoring.History;

/// <summary>
/// A number that the history records. All figures except the seven lengths are counters. The figures that most subjects have come
/// first, because a sample does not store zeros at its end.
/// </summary>
public enum Figure
{
    /// <summary>Messages that clients have published to an exchange or a virtual host.</summary>
    Published,

    /// <summary>Messages that entered a queue. A message counts once for each of its queues.</summary>
    Enqueued,

    /// <summary>The length; see <see cref="Depth.Total"/>.</summary>
    Messages,

    Ready,

    /// <summary>The messages that clients hold.</summary>
    Held,

    /// <summary>Deliveries of all kinds.</summary>
    Delivered,

    /// <summary>Messages that a client accepted, or that a node accepted for its client.</summary>
    Accepted,

    /// <summary>Messages that a client accepted itself.</summary>
    Acknowledged,

    /// <summary>See <see cref="DeliveryCounters.Pushed"/>.</summary>
    Pushed,

    /// <summary>See <see cref="DeliveryCounters.PushedAutoAck"/>.</summary>
    PushedAutoAck,

    /// <summary>See <see cref="DeliveryCounters.Pulled"/>.</summary>
    Pulled,

    /// <summary>See <see cref="DeliveryCounters.PulledAutoAck"/>.</summary>
    PulledAutoAck,

    /// <summary>See <see cref="DeliveryCounters.Redelivered"/>.</summary>
    Redelivered,

    /// <summary>See <see cref="Depth.Delayed"/>.</summary>
    Delayed,

    /// <summary>See <see cref="Depth.Blocked"/>.</summary>
    Blocked,

    /// <summary>See <see cref="Depth.Parked"/>.</summary>
    Parked,

    /// <summary>See <see cref="Depth.InStreams"/>.</summary>
    InStreams,

    /// <summary>See <see cref="QueueCounters.Dropped"/>.</summary>
    Dropped,

    /// <summary>See <see cref="HostCounters.Unroutable"/>.</summary>
    Unroutable,

    /// <summary>See <see cref="HostCounters.Returned"/>.</summary>
    Returned,

    QueuesCreated,

    QueuesDeleted,

    ConnectionsOpened,

    ConnectionsClosed,

    ChannelsOpened,

    ChannelsClosed,
}

/// <summary>What a series of samples describes. A queue that is deleted and declared again has a new id, so it is new.</summary>
internal readonly record struct Subject(SubjectKind Kind, uint Id);

internal enum SubjectKind
{
    Queue,
    Exchange,

    /// <summary>The id is that of the virtual host.</summary>
    DefaultExchange,
    VirtualHost,
}

/// <summary>The figures of one subject at one moment. Immutable. The default value has only zeros.</summary>
internal readonly struct Figures
{
    private const int Count = (int)Figure.ChannelsClosed + 1;

    /// <summary>The values by figure, without the zeros at the end; null if all are 0.</summary>
    private readonly long[]? _values;

    private Figures(params ReadOnlySpan<(Figure Figure, long Value)> values)
    {
        Span<long> all = stackalloc long[Count];
        foreach ((Figure figure, long value) in values)
        {
            all[(int)figure] = value;
        }

        int length = all.LastIndexOfAnyExcept(0L) + 1;
        _values = length == 0 ? null : all[..length].ToArray();
    }

    public bool IsZero => _values is null;

    public long this[Figure figure] => _values is { } values && (int)figure < values.Length ? values[(int)figure] : 0;

    public static (Subject, Figures) Of(in QueueStatistics queue) =>
        (new(SubjectKind.Queue, queue.Id),
            Of(queue.Enqueued, queue.Accepted, queue.Dropped, queue.Deliveries, queue.Messages, default));

    public static (Subject, Figures) Of(in ExchangeStatistics exchange) => (
        exchange.Name.IsEmpty ? new(SubjectKind.DefaultExchange, exchange.VirtualHost) : new(SubjectKind.Exchange, exchange.Id),
        new(
            (Figure.Published, exchange.Counters.Published), (Figure.Enqueued, exchange.Counters.Enqueued),
            (Figure.Unroutable, exchange.Counters.Unroutable), (Figure.Returned, exchange.Counters.Returned)));

    public static (Subject, Figures) Of(in HostStatistics host) => (
        new(SubjectKind.VirtualHost, host.Id),
        Of(
            host.Counters.Enqueued, host.Counters.Accepted, host.Counters.Dropped, host.Counters.Deliveries, host.Messages,
            host.Counters));

    public static Figures Of(ClientCounts clients)
    {
        (long Opened, long Closed) connections = clients.ChurnOf(Resource.Connections);
        (long Opened, long Closed) channels = clients.ChurnOf(Resource.Channels);
        return new(
            (Figure.ConnectionsOpened, connections.Opened), (Figure.ConnectionsClosed, connections.Closed),
            (Figure.ChannelsOpened, channels.Opened), (Figure.ChannelsClosed, channels.Closed));
    }

    public bool IsSameAs(Figures other) => _values.AsSpan().SequenceEqual(other._values);

    /// <summary>The figures that both a queue and a virtual host have, and those that only a virtual host has.</summary>
    private static Figures Of(
        long enqueued, long accepted, long dropped, DeliveryCounters deliveries, Depth messages, HostCounters host) =>
        new(
            (Figure.Enqueued, enqueued), (Figure.Messages, messages.Total), (Figure.Ready, messages.Ready),
            (Figure.Held, messages.Held), (Figure.Delivered, deliveries.Total), (Figure.Accepted, accepted),
            (Figure.Acknowledged, accepted - deliveries.AutoAccepted), (Figure.Pushed, deliveries.Pushed),
            (Figure.PushedAutoAck, deliveries.PushedAutoAck), (Figure.Pulled, deliveries.Pulled),
            (Figure.PulledAutoAck, deliveries.PulledAutoAck), (Figure.Redelivered, deliveries.Redelivered),
            (Figure.Delayed, messages.Delayed), (Figure.Blocked, messages.Blocked), (Figure.Parked, messages.Parked),
            (Figure.InStreams, messages.InStreams), (Figure.Dropped, dropped),
            (Figure.Published, host.Published), (Figure.Unroutable, host.Unroutable), (Figure.Returned, host.Returned),
            (Figure.QueuesCreated, host.QueuesCreated), (Figure.QueuesDeleted, host.QueuesDeleted));
}

/// <summary>The counters of a virtual host, and the sums over its queues, at one moment.</summary>
/// <param name="CountedSince">See <see cref="QueueEngine.CountedSince"/>.</param>
public readonly record struct HostStatistics(uint Id, HostCounters Counters, Depth Messages, ulong CountedSince)
{
    internal static HostStatistics Of(QueueEngine queues, uint id, Depth messages) =>
        new(id, queues.CountersOf(id), messages, queues.CountedSince);
}
