namespace RaftMQ.Queues.Apply;

/// <summary>
/// The first entry after a restore. The old cluster may have gone on after the backup, and clients may still know its offsets,
/// message handles and binding ids. This operation skips these values, so that they never name anything new
/// (src/RaftMQ.Broker/README.md#restored-ids).
/// </summary>
public readonly record struct SkipIds : IOperation<SkipIds>, IAdminOperation
{
    public OperationKind Kind => OperationKind.SkipIds;

    static OperationTraits IOperation<SkipIds>.Traits => new(Placement.Alone, KeyedResult: null, IsAudited: false);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => default;

    RequestResult IOperation.Execute(RequestRules rules) => rules.Queues.SkipIds();

    void IOperation.Write(PayloadWriter writer)
    {
    }

    static SkipIds IOperation<SkipIds>.Read(ref PayloadReader reader) => default;
}
