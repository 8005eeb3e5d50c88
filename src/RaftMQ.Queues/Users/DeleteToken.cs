namespace RaftMQ.Queues.Users;

public readonly record struct DeleteToken(string Id) : IOperation<DeleteToken>, IAdminOperation
{
    public OperationKind Kind => OperationKind.DeleteToken;

    static OperationTraits IOperation<DeleteToken>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Id, null);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Accounts.Execute(this);

    void IOperation.Write(PayloadWriter writer) => writer.String(Id);

    static DeleteToken IOperation<DeleteToken>.Read(ref PayloadReader reader) => new(reader.String());
}
