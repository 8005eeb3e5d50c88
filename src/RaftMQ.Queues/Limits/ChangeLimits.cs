namespace RaftMQ.Queues.Limits;

/// <summary>
/// Changes limits of the cluster. The new limits apply to later requests; nothing that already exceeds them is removed.
/// </summary>
public readonly record struct ChangeLimits(LimitChanges Changes) : IOperation<ChangeLimits>
{
    public OperationKind Kind => OperationKind.ChangeLimits;

    static OperationTraits IOperation<ChangeLimits>.Traits => new(Placement.InRunOrAlone, KeyedResult: null, IsAudited: true);

    SpaceDemand IOperation.Stores => SpaceDemand.Nothing;

    uint IOperation.ChargedVirtualHost => 0;

    string? IOperation.QueueText => null;

    string? IOperation.MissingPermission(IRights rights) => rights.MissingRole(UserRole.Operator);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Changes.ToString(), null);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Hosts.Execute(this);

    void IOperation.Write(PayloadWriter writer) => Changes.Write(writer);

    static ChangeLimits IOperation<ChangeLimits>.Read(ref PayloadReader reader) => new(LimitChanges.Read(ref reader));
}
