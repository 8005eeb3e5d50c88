namespace RaftMQ.Queues.Operations;

/// <summary>
/// Settles and publishes messages atomically. So a worker can accept an input message and publish its result exactly once.
/// </summary>
/// <param name="Settles">The settle operations. If one receipt is not valid, the whole transaction is refused.</param>
public readonly record struct Transaction(IReadOnlyList<Settle> Settles, IReadOnlyList<Publish> Publishes)
    : IOperation<Transaction>
{
    /// <summary>
    /// The maximum number of settle operations in a transaction. Over HTTP, this limit also applies to the publishes.
    /// </summary>
    public const int MaxOperations = 1_000;

    public const int MaxPublishes = 10_000;

    /// <summary>The maximum number of receipts in all settle operations together.</summary>
    public const int MaxReceipts = ReceiptList.MaxReceipts;

    /// <summary>
    /// The maximum number of messages that all publishes together add to queues. A message counts once for each of its queues.
    /// </summary>
    public const int MaxRoutedMessages = 100_000;

    /// <summary>Whether a settle operation for a deleted queue is skipped. Otherwise the whole transaction is refused.</summary>
    public bool SkipsDeletedQueues { get; init; }

    public OperationKind Kind => OperationKind.Transaction;

    static OperationTraits IOperation<Transaction>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Committed, IsAudited: false);

    SpaceDemand IOperation.Stores => Publishes.Count > 0 ? SpaceDemand.Messages : SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) => Publishes.Cast<IOperation>()
        .Select(part => part.MissingPermission(rights)).FirstOrDefault(missing => missing is not null);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Transactions.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(Settles.Count);
        foreach (Settle settle in Settles)
        {
            Write(settle);
        }

        writer.Number(Publishes.Count);
        foreach (Publish publish in Publishes)
        {
            Write(publish);
        }

        writer.Flag(SkipsDeletedQueues);

        void Write<T>(in T operation)
            where T : IOperation => operation.Write(writer);
    }

    static Transaction IOperation<Transaction>.Read(ref PayloadReader reader)
    {
        var settles = new Settle[reader.Number(MaxOperations)];
        for (int i = 0; i < settles.Length && reader.IsValid; i++)
        {
            settles[i] = OperationType.Read<Settle>(ref reader);
        }

        var publishes = new Publish[reader.Number(MaxPublishes)];
        for (int i = 0; i < publishes.Length && reader.IsValid; i++)
        {
            publishes[i] = OperationType.Read<Publish>(ref reader);
            reader.Require(!publishes[i].MayBePartial);
        }

        return new Transaction(settles, publishes) { SkipsDeletedQueues = reader.Flag() };
    }
}
