namespace RaftMQ.Queues.Administration;

/// <summary>Deletes a queue with all its messages, and ends its consumers.</summary>
/// <param name="Session">The id of the requesting session within the sender's run; 0 for none.</param>
public readonly record struct DeleteQueue(QueueName Queue, uint Session = 0) : IOperation<DeleteQueue>
{
    /// <summary>Whether the request is refused if the queue has subscribed consumers.</summary>
    public bool IfUnused { get; init; }

    /// <summary>Whether the request is refused if the queue has messages, in any state.</summary>
    public bool IfEmpty { get; init; }

    /// <summary>
    /// Whether unacknowledged messages are ignored, as in AMQP. If true, <see cref="IfEmpty"/> does not check them, and the
    /// message count in the result does not include them.
    /// </summary>
    public bool IgnoresDelivered { get; init; }

    /// <summary>
    /// Whether the queue bypasses the trash, and its entries are erased. Needs <see cref="ClusterFeatures.HasTrash"/>.
    /// </summary>
    public bool IsPermanent { get; init; }

    /// <summary>
    /// Whether the request is refused unless the queue is a dormant MQTT session (<see cref="MqttQueues.DormantAfterMs"/>). The
    /// session then ends as if it had expired. Needs <see cref="ClusterFeatures.HasOpenEndedSessions"/>.
    /// </summary>
    public bool IfDormant { get; init; }

    public OperationKind Kind => OperationKind.DeleteQueue;

    static OperationTraits IOperation<DeleteQueue>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.QueueDeleted, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Configure, Queue);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Queue.ToString(), Queue.VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Queues.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        writer.Flag(IfUnused);
        writer.Flag(IfEmpty);
        writer.Flags(IgnoresDelivered, IsPermanent, IfDormant);
    }

    static DeleteQueue IOperation<DeleteQueue>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        var delete = new DeleteQueue(queue, reader.SmallNumber()) { IfUnused = reader.Flag(), IfEmpty = reader.Flag() };
        (bool ignoresDelivered, bool isPermanent, bool ifDormant) = reader.ThreeFlags();
        return delete with { IgnoresDelivered = ignoresDelivered, IsPermanent = isPermanent, IfDormant = ifDormant };
    }
}
