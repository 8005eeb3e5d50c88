namespace RaftMQ.Client;

/// <summary>What happens to a received message.</summary>
/// <param name="Duration">
/// For <see cref="SettlementKind.Fail"/> and <see cref="SettlementKind.Release"/>: the time until the next delivery. For
/// <see cref="SettlementKind.Extend"/>: the length of the lease from now.
/// </param>
public sealed record MessageSettlement(ReceivedMessage Message, SettlementKind Kind, TimeSpan? Duration = null)
{
    /// <summary>Combines equal settlements, because a transaction may have more receipts than entries.</summary>
    internal static IEnumerable<TransactionSettleRequest> ToRequests(IEnumerable<MessageSettlement> settlements) =>
        from settlement in settlements
        group settlement by (settlement.Message.Queue, settlement.Kind, settlement.Duration) into equal
        from chunk in equal.Chunk(FieldBounds.MaxListLength)
        let first = chunk[0].ToRequest()
        select new TransactionSettleRequest
        {
            Queue = equal.Key.Queue,
            Outcome = first.Outcome,
            Receipts = [.. chunk.Select(each => each.Message.Receipt)],
            DelayMs = first.DelayMs,
            VisibilityTimeoutMs = first.VisibilityTimeoutMs,
        };

    internal SettleMessagesRequest ToRequest() => new()
    {
        Outcome = Kind.ToWord(),
        Receipts = [Message.Receipt],
        DelayMs = Kind == SettlementKind.Extend ? null : Duration?.WholeMs(),
        VisibilityTimeoutMs = Kind == SettlementKind.Extend ? Duration?.WholeMs() : null,
    };
}

/// <summary>The outcome of a delivery.</summary>
public enum SettlementKind
{
    /// <summary>The message is acknowledged, and leaves its queue.</summary>
    Accept,

    /// <summary>The message returns to its queue after the retry delay, and counts a failure.</summary>
    Fail,

    /// <summary>The message returns to its queue without a failure.</summary>
    Release,

    /// <summary>The message is parked, or becomes a dead letter.</summary>
    Reject,

    /// <summary>The lease of the message is extended.</summary>
    Extend,
}
