namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// Adds a subscription to an MQTT session, replaces the subscription with the same filter, or removes it. The first member of a
/// shared subscription creates its queue.
/// </summary>
/// <param name="Queue">The queue of the session.</param>
/// <param name="Session">The owner of that queue, within the sender's run.</param>
public readonly record struct ChangeFilter(QueueName Queue, uint Session, SessionFilter Filter) : IOperation<ChangeFilter>
{
    private const int Removal = 1;

    /// <summary>The meaning of the last byte. Cluster version 2 writes only 0 and <see cref="Removal"/>.</summary>
    private static readonly RetainHandling[] HandlingByCode =
        [RetainHandling.Never, RetainHandling.Never, RetainHandling.Always, RetainHandling.IfNew];

    /// <summary>Whether the subscription is removed. Its options do not matter then.</summary>
    public bool Removes { get; init; }

    /// <summary>Which retained messages the subscription gets. Needs <see cref="ClusterFeatures.ScansRetained"/>.</summary>
    public RetainHandling Retained { get; init; } = RetainHandling.Never;

    public OperationKind Kind => OperationKind.ChangeFilter;

    static OperationTraits IOperation<ChangeFilter>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    // Only subscribers can empty a full disk.
    SpaceDemand IOperation.Stores => this switch
    {
        { Removes: true } => SpaceDemand.Nothing,
        { Filter.IsShared: true } => SpaceDemand.Setup(SnapshotSize.Queue),
        { Retained: RetainHandling.Never } => SpaceDemand.Setup(0),
        _ => SpaceDemand.Setup(RetainedScan.SnapshotBytesOf(Filter.Text)),
    };

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    // These are the permissions with which an AMQP client binds a queue and consumes from it. A session may always unsubscribe.
    string? IOperation.MissingPermission(IRights rights)
    {
        if (Removes)
        {
            return null;
        }

        return rights.MissingOnQueue(Access.Write, Queue)
            ?? rights.MissingOnExchange(Access.Read, Queue.VirtualHost, MqttTopics.Exchange)
            ?? rights.MissingToSubscribe(Queue.VirtualHost, Filter.TopicFilter)
            ?? rights.MissingOnQueue(Access.Read, Filter.IsShared ? Filter.SharedQueue(Queue.VirtualHost) : Queue);
    }

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Filters.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        Filter.Write(writer);
        writer.Byte((byte)(Removes ? Removal : Array.IndexOf(HandlingByCode, Retained)));
    }

    static ChangeFilter IOperation<ChangeFilter>.Read(ref PayloadReader reader)
    {
        var change = new ChangeFilter(reader.Name(), reader.SmallNumber(), SessionFilter.Read(ref reader));
        long code = reader.Number(HandlingByCode.Length - 1);
        return change with { Removes = code == Removal, Retained = HandlingByCode[code] };
    }
}
