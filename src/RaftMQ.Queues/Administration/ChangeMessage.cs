namespace RaftMQ.Queues.Administration;

/// <summary>
/// Deletes, redrives or moves one message that no client holds. In a delayed exchange, a redrive makes the message due now.
/// </summary>
/// <param name="Target">For a move, the name of a queue in the same virtual host.</param>
public readonly record struct ChangeMessage(
    QueueName Queue, MessageHandle Handle, MessageAction Action, Utf8Text Target = default) : IOperation<ChangeMessage>
{
    public OperationKind Kind => OperationKind.ChangeMessage;

    static OperationTraits IOperation<ChangeMessage>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Purged, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Read, Queue)
        ?? (Queue.IsOfExchange ? rights.MissingOnQueue(Access.Configure, Queue) : null)
        ?? Action switch
        {
            MessageAction.Move => rights.MissingToPublish(Queue.VirtualHost, default, Target),
            MessageAction.Redrive when Queue.IsOfExchange => rights.MissingOnQueue(Access.Write, Queue),
            _ => null,
        };

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new($"{Handle} of {Queue}{(Target.IsEmpty ? "" : $" to {Target}")}", Queue.VirtualHost)
        {
            Action = !Queue.IsOfExchange ? $"{Action}-message".ToLowerInvariant()
                : $"{(Action == MessageAction.Redrive ? "send" : "delete")}-delayed-message",
        };

    RequestResult IOperation.Execute(RequestRules rules) => rules.Purging.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Flag(Queue.IsOfExchange);
        writer.Number(Handle.QueueId);
        writer.UInt64(Handle.Position);
        writer.Number((long)Action);
        writer.Text(Target);
    }

    static ChangeMessage IOperation<ChangeMessage>.Read(ref PayloadReader reader) => new(
        reader.Name() with { IsOfExchange = reader.Flag() }, new MessageHandle(reader.SmallNumber(), reader.UInt64()),
        (MessageAction)reader.Number((long)MessageAction.Move), reader.Text());
}
