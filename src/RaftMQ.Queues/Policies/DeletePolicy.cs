namespace RaftMQ.Queues.Policies;

public readonly record struct DeletePolicy(uint VirtualHost, Utf8Text Policy) : IOperation<DeletePolicy>
{
    public bool IsOperator { get; init; }

    public OperationKind Kind => OperationKind.DeletePolicy;

    static OperationTraits IOperation<DeletePolicy>.Traits => new(Placement.InRun, KeyedResult: ResultKind.None, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => VirtualHost;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) =>
        IsOperator ? rights.MissingRole(UserRole.Admin) : rights.MissingToSetPolicies(VirtualHost);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Policy.ToString(), VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Policies.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        writer.Text(Policy);
        writer.Flag(IsOperator);
    }

    static DeletePolicy IOperation<DeletePolicy>.Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), reader.Text()) { IsOperator = reader.Flag() };
}
