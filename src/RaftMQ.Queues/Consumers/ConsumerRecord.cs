namespace RaftMQ.Queues.Consumers;

/// <summary>
/// The replicated fields of a consumer, in 56 bytes. The other fields of <see cref="Consumer"/> are derived. There may be 50,000
/// consumers, so the records are in a collection that is captured in constant time.
/// </summary>
/// <param name="Bits">16 bits each for the prefetch and the rank, 1 each for exclusive, cancelled, metered, ended,
/// automatic acknowledgement and waiting.</param>
/// <param name="Pool">The id of the prefetch pool within the consumer's run; 0 for none.</param>
internal readonly record struct ConsumerRecord(
    ulong Session, ulong Since, ulong User, long Priority, ulong Turn, ulong Bits, uint Queue, uint Pool) : IPageValue
{
    private const int RankShift = 16;
    private const int ExclusiveShift = 32;
    private const int CancelledShift = 33;
    private const int MeteredShift = 34;
    private const int EndedShift = 35;
    private const int AutoAckShift = 36;
    private const int WaitingShift = 37;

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
            | ((consumer.HasEnded ? 1UL : 0) << EndedShift)
            | ((consumer.AutoAck ? 1UL : 0) << AutoAckShift)
            | ((consumer.IsWaiting ? 1UL : 0) << WaitingShift),
        consumer.Queue,
        (uint)(consumer.Pool?.Id ?? 0));

    public Consumer Restore(ulong id) => new(id, Session, Since, Queue, Priority, ((Bits >> ExclusiveShift) & 1) != 0)
    {
        User = User,
        Turn = Turn,
        Prefetch = (ushort)Bits,
        Rank = (ushort)(Bits >> RankShift),
        IsCancelled = ((Bits >> CancelledShift) & 1) != 0,
        IsMetered = ((Bits >> MeteredShift) & 1) != 0,
        HasEnded = ((Bits >> EndedShift) & 1) != 0,
        AutoAck = ((Bits >> AutoAckShift) & 1) != 0,
        IsWaiting = ((Bits >> WaitingShift) & 1) != 0,
    };
}
