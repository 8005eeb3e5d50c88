namespace RaftMQ.Queues.Streams;

/// <summary>Stores where a named reader of a stream continues. The last write wins, even if its offset is lower.</summary>
/// <param name="Reader">The name of the reader, 1 to 255 bytes.</param>
/// <param name="Offset">The first message that the reader still needs; at most the next offset. Null removes the name.</param>
public readonly record struct StoreOffset(QueueName Queue, Utf8Text Reader, long? Offset) : IOperation<StoreOffset>
{
    /// <summary>The id that the stream must have, so that the offset never reaches a new stream; 0 for any.</summary>
    public uint QueueId { get; init; }

    public OperationKind Kind => OperationKind.StoreOffset;

    static OperationTraits IOperation<StoreOffset>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Declared, IsAudited: false);

    SpaceDemand IOperation.Stores => Offset is null ? SpaceDemand.Nothing : SpaceDemand.Bookkeeping(SnapshotSize.Offset);

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Read, Queue);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Queues.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Text(Reader);
        writer.Number(Offset + 1 ?? 0);
        writer.Number(QueueId);
    }

    static StoreOffset IOperation<StoreOffset>.Read(ref PayloadReader reader)
    {
        (QueueName queue, Utf8Text name, long offset) = (reader.Name(), reader.Text(), reader.Number(long.MaxValue));
        reader.Require(!name.IsEmpty);
        return new StoreOffset(queue, name, offset == 0 ? null : offset - 1) { QueueId = reader.SmallNumber() };
    }
}
