namespace RaftMQ.Queues.Operations;

/// <summary>
/// Adds a subscription to an MQTT session, replaces the subscription with the same filter, or removes it. The first member of a
/// shared subscription creates its queue.
/// </summary>
/// <param name="Queue">The queue of the session.</param>
/// <param name="Session">The owner of that queue, within the sender's run.</param>
public readonly record struct ChangeFilter(QueueName Queue, uint Session, SessionFilter Filter) : IOperation<ChangeFilter>
{
    /// <summary>Whether the subscription is removed. Its options do not matter then.</summary>
    public bool Removes { get; init; }

    public OperationKind Kind => OperationKind.ChangeFilter;

    static OperationTraits IOperation<ChangeFilter>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: false);

    // Only subscribers can empty a full disk.
    SpaceDemand IOperation.Stores =>
        Removes ? SpaceDemand.Nothing : SpaceDemand.Setup(Filter.IsShared ? SnapshotSize.Queue : 0);

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    // These are the permissions with which an AMQP client binds a queue and consumes from it. A session may always unsubscribe.
    string? IOperation.MissingPermission(IRights rights)
    {
        if (Removes)
        {
            return null;
        }

        IOperation bind = new Bind(
            Queue.VirtualHost, MqttTopics.Exchange, new(Queue.Utf8), MqttTopics.PatternOf(Filter.TopicFilter));
        return bind.MissingPermission(rights)
            ?? rights.MissingOnQueue(Access.Read, Filter.IsShared ? Filter.SharedQueue(Queue.VirtualHost) : Queue);
    }

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Filters.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        Filter.Write(writer);
        writer.Flag(Removes);
    }

    static ChangeFilter IOperation<ChangeFilter>.Read(ref PayloadReader reader) =>
        new(reader.Name(), reader.SmallNumber(), SessionFilter.Read(ref reader)) { Removes = reader.Flag() };
}
