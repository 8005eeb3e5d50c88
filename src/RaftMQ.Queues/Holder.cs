namespace RaftMQ.Queues;

/// <summary>
/// Ids for the holder of a message: a consumer, a receive without a consumer, or one of five states in which no client has the
/// message. The id of a consumer is (run &lt;&lt; 32 | id within the run). Runs begin at 1, so the ids never collide.
/// </summary>
public static class Holder
{
    /// <summary>The message is delayed.</summary>
    public const ulong Delayed = 1;

    /// <summary>The message has failed often. It waits for an idle consumer, so that it is delivered alone.</summary>
    public const ulong Isolated = 2;

    /// <summary>The message is parked: it has failed too often and waits for a redrive.</summary>
    public const ulong Parked = 3;

    /// <summary>The message is a dead letter that waits for space, its turn or its headers. Users see it as delayed.</summary>
    public const ulong DeadLetter = 4;

    /// <summary>
    /// The message is a dead letter that found no queue with space, and is retried at its deadline
    /// (<see cref="DeadLetterStrategy.AtLeastOnce"/>). Users see it as delayed.
    /// </summary>
    public const ulong Retried = 5;

    private const ulong ReceiveBit = 1UL << 63;
    private const int PlaceBits = 10;

    /// <summary>The cluster-wide id of a consumer or session.</summary>
    /// <param name="run">The run of the node that has the consumer or session.</param>
    /// <param name="id">The id within the run, from 1.</param>
    public static ulong Of(uint run, uint id) => ((ulong)run << 32) | id;

    /// <summary>The holder id of a receive without a consumer.</summary>
    /// <param name="index">The log index of the entry with the receive.</param>
    /// <param name="place">The index of the request in the entry, from 0.</param>
    public static ulong OfReceive(ulong index, int place) => ReceiveBit | (index << PlaceBits) | (uint)place;

    /// <summary>Whether the holder is a receive without a consumer.</summary>
    public static bool IsReceive(ulong holder) => (holder & ReceiveBit) != 0;

    /// <summary>Whether no client has the message. Also true for 0, which marks a ready message.</summary>
    public static bool IsQueue(ulong holder) => holder <= Retried;

    /// <summary>The run that a consumer or session belongs to.</summary>
    public static uint RunOf(ulong id) => (uint)(id >> 32);
}
