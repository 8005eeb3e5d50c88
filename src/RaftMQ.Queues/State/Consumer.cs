using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues.State;

/// <summary>
/// Somebody who gets messages of one queue. The consumer of a take is cancelled from the beginning.
/// </summary>
/// <param name="id">Its id: run &lt;&lt; 32 | number.</param>
/// <param name="session">The id of its session. The number in it is 0 if it has none.</param>
/// <param name="since">Counts consumers, to tell which is older.</param>
/// <param name="queue">The number of its queue.</param>
/// <param name="priority">Consumers with a higher one are served first.</param>
/// <param name="isExclusive">Whether it is the only one.</param>
internal sealed class Consumer(ulong id, ulong session, ulong since, uint queue, long priority, bool isExclusive)
{
    private const int RankShift = 48;

    public ulong Id => id;

    public ulong Session => session;

    public ulong Since => since;

    public uint Queue => queue;

    public long Priority => priority;

    public bool IsExclusive => isExclusive;

    /// <summary>Whose share it counts for: <see cref="Users.User.TagOf"/>, or 0 for nobody's.</summary>
    public ulong User { get; init; }

    /// <summary>Among consumers of one priority, a lower rank becomes the single active one first.</summary>
    public ushort Rank { get; init; }

    /// <summary>Its place in the round robin: among free consumers of one priority, the lowest turn is served next.</summary>
    public ulong Turn { get; set; }

    /// <summary>The most messages that it holds; if <see cref="IsMetered"/>, how many more it gets.</summary>
    public int Prefetch { get; set; }

    public bool IsMetered { get; set; }

    public bool IsCancelled { get; set; }

    public ConsumerEnding Ending { get; set; }

    /// <summary>How many messages it holds; derived.</summary>
    public int Held { get; set; }

    /// <summary>Whether its only message was handed out alone; derived.</summary>
    public bool HoldsAlone { get; set; }

    /// <summary>
    /// The log time at which it settled a message last, or began to hold some. It is not
    /// replicated: after a snapshot is restored, it is the time of the snapshot.
    /// </summary>
    public long ProgressAtMs { get; set; }

    /// <summary>In which sets of <see cref="QueueConsumers"/> it is; derived.</summary>
    public ConsumerStates States { get; set; }

    /// <summary>Sorts consumers by priority, highest first, and then by rank and age.</summary>
    public Pair Order => new(Descending, ((ulong)Rank << RankShift) | since);

    /// <summary>Sorts consumers by priority, highest first, and then by turn.</summary>
    public Pair TurnOrder => new(Descending, Turn);

    public bool IsSubscribed => !IsCancelled && Ending == ConsumerEnding.None;

    /// <summary>
    /// Whether it can get a message, unless another consumer is the single active one.
    /// </summary>
    public bool IsFree => IsSubscribed && (IsMetered ? 0 : Held) < Prefetch && !HoldsAlone;

    private ulong Descending => (ulong)priority ^ long.MaxValue;

    public ConsumerInfo ToInfo() => new(id, session, IsSubscribed, Held, IsMetered ? 0 : Prefetch, priority, isExclusive);
}
