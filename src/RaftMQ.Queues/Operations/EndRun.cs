namespace RaftMQ.Queues.Operations;

/// <summary>
/// Ends a run: its later batches are skipped, its consumers return their messages, and its exclusive queues are deleted.
/// </summary>
public readonly record struct EndRun(uint Run) : IOperation<EndRun>
{
    public OperationKind Kind => OperationKind.EndRun;

    static OperationTraits IOperation<EndRun>.Traits => new(Placement.Alone, KeyedResult: null, IsAudited: false);

    bool IOperation.NeedsSpace => false;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Admin);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Runs.Execute(this);

    void IOperation.Write(PayloadWriter writer) => writer.Number(Run);

    static EndRun IOperation<EndRun>.Read(ref PayloadReader reader) => new(reader.SmallNumber());
}
