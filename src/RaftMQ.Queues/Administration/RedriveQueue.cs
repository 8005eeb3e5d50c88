namespace RaftMQ.Queues.Administration;

/// <summary>
/// Returns parked messages to their positions and resets their failure counts. With <see cref="ToSource"/>, sends the dead
/// letters in this queue back to their source queues instead. One request processes a limited number of messages; see
/// <see cref="Purged.ContinueBelow"/>.
/// </summary>
/// <param name="Session">The id of the requesting session within the sender's run; 0 for none.</param>
public readonly record struct RedriveQueue(QueueName Queue, uint Session = 0) : IOperation<RedriveQueue>
{
    /// <summary>
    /// The id of the queue if this request continues a redrive; copy the id from the first result. 0 in the first request.
    /// </summary>
    public uint QueueId { get; init; }

    /// <summary>Only messages with a lower sequence number are redriven. 0 selects all current messages.</summary>
    public ulong Below { get; init; }

    /// <summary>True sends ready dead letters back to their source queues. False makes parked messages ready.</summary>
    public bool ToSource { get; init; }

    /// <summary>
    /// The position at which the redrive continues: <see cref="Purged.ContinueFrom"/> of the previous result. 0 in the first
    /// request.
    /// </summary>
    public ulong From { get; init; }

    public OperationKind Kind => OperationKind.RedriveQueue;

    static OperationTraits IOperation<RedriveQueue>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Purged, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    // Sending back needs the permission to publish to all queues, because any queue may be the source of a dead letter.
    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Read, Queue)
        ?? (ToSource ? rights.MissingToPublish(Queue.VirtualHost, default, default) : null);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new(Queue.ToString(), Queue.VirtualHost, result.Purged.Messages > 0);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Purging.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        writer.Number(QueueId);
        writer.Number((long)Below);
        writer.Flag(ToSource);
        writer.UInt64(From);
    }

    static RedriveQueue IOperation<RedriveQueue>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        return new RedriveQueue(queue, reader.SmallNumber())
        {
            QueueId = reader.SmallNumber(),
            Below = (ulong)reader.Number(long.MaxValue),
            ToSource = reader.Flag(),
            From = reader.UInt64(),
        };
    }
}
