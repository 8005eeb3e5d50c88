namespace RaftMQ.Broker.Messages;

/// <summary>The outcome that a client reports for messages that it has received from one queue.</summary>
/// <param name="Receipts">1 to 10,000 receipts, each with the id that its queue had at the delivery. Null stands for a receipt
/// from before a restore, which is always stale.</param>
public sealed record Settlement(QueueName Queue, SettleOutcome Outcome, IReadOnlyList<(uint Queue, Receipt Receipt)?> Receipts)
{
    /// <summary>
    /// To extend a lease: its new duration. To release or fail a message: the delay until it is ready again. In milliseconds;
    /// null for the default.
    /// </summary>
    public long? DelayMs { get; init; }

    /// <summary>See <see cref="MessageNotes"/>. Only for an outcome that returns or rejects the messages.</summary>
    public FieldTable Notes { get; init; }

    internal Settle ToOperation(uint queue) =>
        new(queue, Outcome, ReceiptList.Of([.. Receipts.Where(each => each?.Queue == queue).Select(each => each!.Value.Receipt)]))
        {
            IsOfReceive = true,
            DelayMs = DelayMs,
        };
}
