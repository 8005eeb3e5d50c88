namespace RaftMQ.Queues.Publishes;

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

    private const byte HasSkip = 1;
    private const byte HasHeadroom = 2;
    private const byte HasPipeline = 4;

    /// <summary>Whether a settle operation for a deleted queue is skipped. Otherwise the whole transaction is refused.</summary>
    public bool SkipsDeletedQueues { get; init; }

    /// <summary>
    /// Whether the publishes are the results of a worker, and so may exceed the shared limits by a headroom. Otherwise a full
    /// broker would stop the only clients that can empty it. Needs <see cref="ClusterFeatures.HasHeadroom"/>.
    /// </summary>
    public bool UsesHeadroom { get; init; }

    /// <summary>
    /// Whether the client has sent these operations one by one, the publishes first, and the node has paused them. Only their
    /// space is then granted together. Each publish has its own result, and a stale receipt is ignored. Needs
    /// <see cref="UsesHeadroom"/>.
    /// </summary>
    public bool IsPipelined { get; init; }

    public OperationKind Kind => OperationKind.Transaction;

    static OperationTraits IOperation<Transaction>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Committed, IsAudited: false);

    SpaceDemand IOperation.Stores => this switch
    {
        { Publishes.Count: 0 } => SpaceDemand.Nothing,
        { UsesHeadroom: true } => SpaceDemand.Results,
        _ => SpaceDemand.Messages,
    };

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

        int flags = (SkipsDeletedQueues ? HasSkip : 0) | (UsesHeadroom ? HasHeadroom : 0) | (IsPipelined ? HasPipeline : 0);
        writer.Byte((byte)flags);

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
        }

        byte flags = reader.Byte();
        var transaction = new Transaction(settles, publishes)
        {
            SkipsDeletedQueues = (flags & HasSkip) != 0,
            UsesHeadroom = (flags & HasHeadroom) != 0,
            IsPipelined = (flags & HasPipeline) != 0,
        };
        reader.Require(flags <= (HasSkip | HasHeadroom | HasPipeline));
        reader.Require(transaction.IsPipelined ? transaction.UsesHeadroom : !Array.Exists(publishes, each => each.MayBePartial));
        return transaction;
    }
}
