namespace RaftMQ.Broker.Publishing;

/// <summary>The settlements of all channels of a connection that wait for publishes. They may pay for paused messages.</summary>
internal sealed class HeldSettlements
{
    /// <summary>Each queue of a transaction is one of its operations.</summary>
    private const int MaxAccepts = Transaction.MaxOperations;

    private readonly LinkedList<HeldBatch> _batches = [];

    public int Count => _batches.Sum(batch => batch.Settlements.Count);

    public LinkedListNode<HeldBatch> Add(HeldBatch batch) => _batches.AddLast(batch);

    public void Remove(LinkedListNode<HeldBatch> batch) => _batches.Remove(batch);

    /// <summary>The first acknowledgements that wait for a message after this position, in the order of those messages.</summary>
    /// <param name="hasEndedWithin">See <see cref="PublishPipeline.HasEndedWithin"/>.</param>
    public HeldAccept[] AcceptsAfter(long position, Func<PublishChannel, PipelinePosition, bool> hasEndedWithin)
    {
        IEnumerable<HeldAccept> accepts =
            from batch in _batches
            from held in batch.Settlements
            where held is { Outcome: SettleOutcome.Accept, Receipt.IsOfStream: false } && held.After.All > position
            where !hasEndedWithin(batch.Channel, held.After)
            select new HeldAccept(held.Receipt, held.After.All - position);
        return [.. accepts.Take(MaxAccepts).OrderBy(accept => accept.Behind)];
    }
}

internal readonly record struct HeldBatch(PublishChannel Channel, List<HeldSettlement> Settlements);

/// <param name="After">The last message that the connection has published before this settlement.</param>
internal readonly record struct HeldSettlement(
    DeliveryReceipt Receipt, SettleOutcome Outcome, SettleDetails? Details, PipelinePosition After);

/// <param name="Behind">The number of paused messages before the acknowledgement.</param>
internal readonly record struct HeldAccept(DeliveryReceipt Receipt, long Behind);
