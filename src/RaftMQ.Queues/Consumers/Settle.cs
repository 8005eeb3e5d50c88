namespace RaftMQ.Queues.Consumers;

/// <summary>
/// Settles delivered messages (accepts, returns or rejects them), or extends their leases. Each receipt has its own result.
/// </summary>
/// <param name="Queue">The id of the queue, as in the delivery. So a late receipt never matches a new queue with the same
/// name.</param>
/// <param name="Receipts">1 to 10,000 receipts.</param>
public readonly record struct Settle(uint Queue, SettleOutcome Outcome, ReceiptList Receipts) : IOperation<Settle>
{
    /// <summary>
    /// A duration in milliseconds. For <see cref="SettleOutcome.Extend"/>: the new lease, counted from now. For
    /// <see cref="SettleOutcome.Release"/> and <see cref="SettleOutcome.Fail"/>: the delay until the messages can be delivered
    /// again. Here null means no delay after a release, and the queue's retry delay after a failure. For all other outcomes the
    /// value must be null.
    /// </summary>
    public long? DelayMs { get; init; }

    /// <summary>
    /// Whether the receipts come from receive requests without a consumer, as all receipts of HTTP do. Such a receipt is stale
    /// while a consumer holds the message, even if the delivery count has wrapped to the same value.
    /// </summary>
    public bool IsOfReceive { get; init; }

    /// <summary>
    /// Named values that the engine adds to <see cref="Origin.Notes"/> of each message; see <see cref="MessageNotes"/>.
    /// </summary>
    public FieldTable Notes { get; init; }

    public OperationKind Kind => OperationKind.Settle;

    static OperationTraits IOperation<Settle>.Traits => new(Placement.InRun, KeyedResult: ResultKind.Settled, IsAudited: false);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    // Only a client that has received a message has its receipt. As in RabbitMQ, an acknowledgement needs no further permission.
    string? IOperation.MissingPermission(IRights rights) => null;

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Settling.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Queue);
        writer.Byte((byte)Outcome);
        writer.Flags(IsOfReceive, !Notes.IsEmpty);
        writer.Number(DelayMs + 1 ?? 0);
        writer.Number(Receipts.Count);
        writer.Bytes(Receipts.Encoded.Span);
        if (!Notes.IsEmpty)
        {
            writer.Table(Notes);
        }
    }

    static Settle IOperation<Settle>.Read(ref PayloadReader reader)
    {
        uint queue = reader.SmallNumber();
        var outcome = (SettleOutcome)reader.Byte();
        (bool isOfReceive, bool hasNotes) = reader.Flags();
        long delay = reader.Number(EngineLimits.MaxDelayMs + 1);
        var settle = new Settle(queue, outcome, ReceiptList.Read(ref reader))
        {
            IsOfReceive = isOfReceive,
            DelayMs = delay == 0 ? null : delay - 1,
            Notes = hasNotes ? reader.Table(MessageNotes.MaxBytes) : default,
        };
        reader.Require(
            !hasNotes || (MessageNotes.AreAllowedWith(outcome) && settle.Notes is { IsEmpty: false, InvalidTail.IsEmpty: true }));
        reader.Require(
            outcome switch
            {
                SettleOutcome.Release or SettleOutcome.Fail => true,
                SettleOutcome.Extend => settle.DelayMs > 0,
                SettleOutcome.Accept or SettleOutcome.Unseen or SettleOutcome.Reject or SettleOutcome.Discard
                    or SettleOutcome.Nack or SettleOutcome.Close or SettleOutcome.Skip or SettleOutcome.Continue
                    or SettleOutcome.Recall => settle.DelayMs is null,
                SettleOutcome.PassOn => settle is { DelayMs: null, Receipts.Count: 1 },
                _ => false,
            });
        return settle;
    }
}
