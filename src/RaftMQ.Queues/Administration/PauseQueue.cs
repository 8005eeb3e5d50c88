namespace RaftMQ.Queues.Administration;

/// <summary>
/// Stops or resumes the deliveries of a queue. The pause is no setting, so that exported definitions do not have it.
/// </summary>
public readonly record struct PauseQueue(QueueName Queue, bool IsPaused) : IOperation<PauseQueue>
{
    public OperationKind Kind => OperationKind.PauseQueue;

    static OperationTraits IOperation<PauseQueue>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Declared, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Configure, Queue);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new(Queue.ToString(), Queue.VirtualHost) { Action = IsPaused ? null : "resume-queue" };

    RequestResult IOperation.Execute(RequestRules rules) => rules.Queues.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Flag(IsPaused);
    }

    static PauseQueue IOperation<PauseQueue>.Read(ref PayloadReader reader) => new(reader.Name(), reader.Flag());
}
