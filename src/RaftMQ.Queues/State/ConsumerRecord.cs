using RaftMQ.Queues.Pages;

namespace RaftMQ.Queues.State;

/// <summary>
/// What the state has of a consumer, in 32 bytes. The other fields of <see cref="Consumer"/> are
/// derived. There may be 50,000, so they are in a collection that is captured at once.
/// </summary>
/// <param name="Session">The id of its session.</param>
/// <param name="Since">Its age.</param>
/// <param name="User">The tag of its user.</param>
/// <param name="Queue">The number of its queue.</param>
/// <param name="Bits">16 bits for the credit, 8 for the priority, 1 each for exclusive and
/// cancelled, 2 for the ending.</param>
internal readonly record struct ConsumerRecord(ulong Session, ulong Since, ulong User, uint Queue, uint Bits) : IPageValue
{
    private const int PriorityShift = 16;
    private const int ExclusiveShift = 24;
    private const int CancelledShift = 25;
    private const int EndingShift = 26;

    public uint Bytes => 0;

    public static ConsumerRecord Of(Consumer consumer) => new(
        consumer.Session,
        consumer.Since,
        consumer.User,
        consumer.Queue,
        (uint)consumer.Credit
            | ((uint)consumer.Priority << PriorityShift)
            | ((consumer.IsExclusive ? 1U : 0) << ExclusiveShift)
            | ((consumer.IsCancelled ? 1U : 0) << CancelledShift)
            | ((uint)consumer.Ending << EndingShift));

    public Consumer Restore(ulong id) =>
        new(id, Session, Since, Queue, (byte)(Bits >> PriorityShift), ((Bits >> ExclusiveShift) & 1) != 0)
        {
            User = User,
            Credit = (ushort)Bits,
            IsCancelled = ((Bits >> CancelledShift) & 1) != 0,
            Ending = (ConsumerEnding)(Bits >> EndingShift),
        };
}
