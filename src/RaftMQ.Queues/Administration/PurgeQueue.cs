namespace RaftMQ.Queues.Administration;

/// <summary>
/// Removes the messages of a queue that wait for delivery: ready, delayed and isolated messages (see
/// <see cref="Holder.Isolated"/>). One request removes a limited number of messages; see <see cref="Purged.ContinueBelow"/>.
/// </summary>
/// <param name="Session">The id of the requesting session within the sender's run; 0 for none.</param>
public readonly record struct PurgeQueue(QueueName Queue, uint Session = 0) : IOperation<PurgeQueue>
{
    /// <summary>
    /// The id of the queue if this request continues a purge; copy the id from the first result. 0 in the first request.
    /// </summary>
    public uint QueueId { get; init; }

    /// <summary>Only messages with a lower sequence number are removed. 0 selects all current messages.</summary>
    public ulong Below { get; init; }

    /// <summary>Whether parked messages are removed, too.</summary>
    public bool IncludesParked { get; init; }

    /// <summary>Whether the messages do not go to the trash. Needs <see cref="ClusterFeatures.HasTrash"/>.</summary>
    public bool IsPermanent { get; init; }

    public OperationKind Kind => OperationKind.PurgeQueue;

    static OperationTraits IOperation<PurgeQueue>.Traits => new(Placement.InRun, KeyedResult: ResultKind.Purged, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Read, Queue);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new(Queue.ToString(), Queue.VirtualHost, result.Purged.Messages > 0);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Purging.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        writer.Number(QueueId);
        writer.Number((long)Below);
        writer.Flags(IncludesParked, IsPermanent);
    }

    static PurgeQueue IOperation<PurgeQueue>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        var purge = new PurgeQueue(queue, reader.SmallNumber())
        {
            QueueId = reader.SmallNumber(),
            Below = (ulong)reader.Number(long.MaxValue),
        };
        (bool includesParked, bool isPermanent) = reader.Flags();
        return purge with { IncludesParked = includesParked, IsPermanent = isPermanent };
    }
}
