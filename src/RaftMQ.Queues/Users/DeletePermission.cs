namespace RaftMQ.Queues.Users;

/// <summary>Revokes the access of a user to a virtual host.</summary>
public readonly record struct DeletePermission(string User, uint VirtualHost) : IOperation<DeletePermission>, IAdminOperation
{
    public OperationKind Kind => OperationKind.DeletePermission;

    static OperationTraits IOperation<DeletePermission>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(User, VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Accounts.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.String(User);
        writer.Number(VirtualHost);
    }

    static DeletePermission IOperation<DeletePermission>.Read(ref PayloadReader reader) =>
        new(reader.String(), reader.SmallNumber());
}
