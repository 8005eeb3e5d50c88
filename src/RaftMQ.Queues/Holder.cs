namespace RaftMQ.Queues;

/// <summary>
/// Who holds a message: nobody, for one of five reasons; a consumer; or a take without a consumer.
/// The id of a consumer is (run &lt;&lt; 32 | number), and runs begin at 1, so the ids never meet.
/// </summary>
public static class Holder
{
    /// <summary>Nobody: the message waits for its time.</summary>
    public const ulong Delayed = 1;

    /// <summary>
    /// Nobody: the message has failed often and waits for an idle consumer, so that it is handed
    /// out alone.
    /// </summary>
    public const ulong Isolated = 2;

    /// <summary>Nobody: the message has failed too often and waits for a redrive.</summary>
    public const ulong Parked = 3;

    /// <summary>Nobody: a dead letter that waits for space, its turn or its headers. Users see it as delayed.</summary>
    public const ulong DeadLetter = 4;

    /// <summary>
    /// Nobody: the message is a dead letter that found no queue with space, and is retried at its deadline
    /// (<see cref="DeadLetterStrategy.AtLeastOnce"/>). Users see it as delayed.
    /// </summary>
    public const ulong Retried = 5;

    private const ulong ReceiveBit = 1UL << 63;
    private const int PlaceBits = 10;

    /// <summary>The id of a consumer or session.</summary>
    /// <param name="run">The run of its node.</param>
    /// <param name="id">Its number within the run, from 1.</param>
    public static ulong Of(uint run, uint id) => ((ulong)run << 32) | id;

    /// <summary>The id of a take that names no consumer.</summary>
    /// <param name="index">The log index of its entry.</param>
    /// <param name="place">The place of its request in the entry, from 0.</param>
    public static ulong OfReceive(ulong index, int place) => ReceiveBit | (index << PlaceBits) | (uint)place;

    /// <summary>Whether it is a take that names no consumer.</summary>
    public static bool IsReceive(ulong holder) => (holder & ReceiveBit) != 0;

    /// <summary>Whether nobody has the message; also for 0, a ready one.</summary>
    public static bool IsNobody(ulong holder) => holder <= Retried;

    /// <summary>The run that a consumer or session belongs to.</summary>
    public static uint RunOf(ulong id) => (uint)(id >> 32);
}
