namespace RaftMQ.Queues.Consumers;

/// <summary>
/// A consumer of one queue. The consumer of a receive request is created as cancelled, so that it gets no further deliveries.
/// </summary>
/// <param name="id">run &lt;&lt; 32 | id within the run.</param>
/// <param name="session">The id of the session. The lower 32 bits are 0 if the consumer has no session.</param>
/// <param name="since">The creation order: an older consumer has a lower value.</param>
/// <param name="isExclusive">Whether the queue refuses other consumers.</param>
internal sealed class Consumer(ulong id, ulong session, ulong since, uint queue, long priority, bool isExclusive)
{
    private const int RankShift = 48;

    public ulong Id => id;

    public ulong Session => session;

    public ulong Since => since;

    public uint Queue => queue;

    public long Priority => priority;

    public bool IsExclusive => isExclusive;

    /// <summary>
    /// The user who owns the consumer, as a tag from <see cref="Users.User.TagOf"/>; 0 for none. The consumer counts towards this
    /// user's share of the consumer limit.
    /// </summary>
    public ulong User { get; init; }

    /// <summary>
    /// The order in which waiting consumers become active. Among consumers of equal priority, the lowest rank becomes the single
    /// active consumer first.
    /// </summary>
    public ushort Rank { get; init; }

    /// <summary>The place in the round robin: among free consumers of equal priority, the lowest turn is served next.</summary>
    public ulong Turn { get; set; }

    /// <summary>
    /// The maximum number of messages that the consumer may hold. If <see cref="IsMetered"/> is set, the value is instead the
    /// number of deliveries that the consumer may still get.
    /// </summary>
    public int Prefetch { get; set; }

    public bool IsMetered { get; set; }

    /// <inheritdoc cref="Subscribe.AutoAck"/>
    public bool AutoAck { get; init; }

    /// <summary>The prefetch that the consumer shares with others, in addition to its own prefetch; null for none.</summary>
    public PrefetchPool? Pool { get; set; }

    /// <summary>Whether the consumer waits for its turn in its <see cref="Pool"/>.</summary>
    public bool IsWaiting { get; set; }

    public bool IsCancelled { get; set; }

    /// <summary>Whether the channel, the session or the run has ended, so that the messages return.</summary>
    public bool HasEnded { get; set; }

    /// <summary>How many messages the consumer holds; derived.</summary>
    public int Held { get; set; }

    /// <summary>Whether the consumer holds a message that was delivered alone; derived.</summary>
    public bool HoldsAlone { get; set; }

    /// <summary>
    /// The log time at which the consumer last settled a message, or began to hold messages. Not replicated: restoring a snapshot
    /// sets the value to the time of the snapshot.
    /// </summary>
    public long ProgressAtMs { get; set; }

    /// <summary>The recent deliveries to a consumer without acks; otherwise null. Not replicated.</summary>
    public StrongBox<SlidingCount>? Unconfirmed { get; set; }

    /// <summary>The sets of <see cref="QueueConsumers"/> that contain the consumer; derived.</summary>
    public ConsumerStates States { get; set; }

    /// <summary>Sorts consumers by priority, highest first, and then by rank and age.</summary>
    public Pair Order => new(Descending, ((ulong)Rank << RankShift) | since);

    /// <summary>Sorts consumers by priority, highest first, and then by turn.</summary>
    public Pair TurnOrder => new(Descending, Turn);

    public bool IsSubscribed => !IsCancelled && !HasEnded;

    /// <inheritdoc cref="PrefetchPool.Called"/>
    public bool IsCalled => IsWaiting && Pool!.Called == this;

    /// <summary>How many messages of the consumer count in its <see cref="Pool"/>.</summary>
    public int HeldInPool => AutoAck ? 0 : Held;

    /// <summary>
    /// Whether the consumer can get a message. The property ignores whether the queue has a single active consumer.
    /// </summary>
    public bool IsFree => IsSubscribed && (IsMetered ? 0 : Held) < Prefetch && !HoldsAlone && (!IsWaiting || IsCalled);

    private ulong Descending => (ulong)priority ^ long.MaxValue;

    public ConsumerInfo ToInfo()
    {
        int limit = IsMetered ? 0 : Prefetch;
        if (Pool is { Limit: > 0 } && !AutoAck && (IsMetered || Pool.Limit < limit))
        {
            limit = Pool.Limit;
        }

        return new(id, session, IsSubscribed, Held, limit, priority, isExclusive) { AutoAck = AutoAck };
    }
}
