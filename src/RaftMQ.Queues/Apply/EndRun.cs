namespace RaftMQ.Queues.Apply;

/// <summary>
/// Ends a run: its later batches are skipped, its consumers return their messages, and its exclusive queues are deleted.
/// </summary>
public readonly record struct EndRun(uint Run) : IOperation<EndRun>, IAdminOperation
{
    public OperationKind Kind => OperationKind.EndRun;

    static OperationTraits IOperation<EndRun>.Traits => new(Placement.Alone, KeyedResult: null, IsAudited: false);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Runs.Execute(this);

    void IOperation.Write(PayloadWriter writer) => writer.Number(Run);

    static EndRun IOperation<EndRun>.Read(ref PayloadReader reader) => new(reader.SmallNumber());
}
