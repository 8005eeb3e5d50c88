using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues.State;

/// <summary>
/// What the state has of a consumer, in 56 bytes. The other fields of <see cref="Consumer"/> are
/// derived. There may be 50,000, so they are in a collection that is captured at once.
/// </summary>
/// <param name="Session">The id of its session.</param>
/// <param name="Since">Its age.</param>
/// <param name="User">The tag of its user.</param>
/// <param name="Priority">Its priority.</param>
/// <param name="Turn">Its place in the round robin.</param>
/// <param name="Bits">16 bits each for the credit and the rank, 1 each for exclusive, cancelled and metered, 2 for the
/// ending.</param>
/// <param name="Queue">The number of its queue. It is wider than needed, because the hash would include padding.</param>
internal readonly record struct ConsumerRecord(
    ulong Session, ulong Since, ulong User, long Priority, ulong Turn, ulong Bits, ulong Queue) : IPageValue
{
    private const int RankShift = 16;
    private const int ExclusiveShift = 32;
    private const int CancelledShift = 33;
    private const int MeteredShift = 34;
    private const int EndingShift = 35;

    public uint Bytes => 0;

    public static ConsumerRecord Of(Consumer consumer) => new(
        consumer.Session,
        consumer.Since,
        consumer.User,
        consumer.Priority,
        consumer.Turn,
        (uint)consumer.Prefetch
            | ((ulong)consumer.Rank << RankShift)
            | ((consumer.IsExclusive ? 1UL : 0) << ExclusiveShift)
            | ((consumer.IsCancelled ? 1UL : 0) << CancelledShift)
            | ((consumer.IsMetered ? 1UL : 0) << MeteredShift)
            | ((ulong)consumer.Ending << EndingShift),
        consumer.Queue);

    public Consumer Restore(ulong id) => new(id, Session, Since, (uint)Queue, Priority, ((Bits >> ExclusiveShift) & 1) != 0)
    {
        User = User,
        Turn = Turn,
        Prefetch = (ushort)Bits,
        Rank = (ushort)(Bits >> RankShift),
        IsCancelled = ((Bits >> CancelledShift) & 1) != 0,
        IsMetered = ((Bits >> MeteredShift) & 1) != 0,
        Ending = (ConsumerEnding)(Bits >> EndingShift),
    };
}
