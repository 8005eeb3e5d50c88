namespace RaftMQ.Queues.Users;

/// <summary>Deletes a user, with the user's permissions and tokens.</summary>
public readonly record struct DeleteUser(string Name) : IOperation<DeleteUser>, IAdminOperation
{
    public AdminGuard Guard { get; init; }

    public OperationKind Kind => OperationKind.DeleteUser;

    static OperationTraits IOperation<DeleteUser>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(Name, null);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Accounts.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.String(Name);
        AdminGuardFormat.Write(writer, Guard);
    }

    static DeleteUser IOperation<DeleteUser>.Read(ref PayloadReader reader) =>
        new(reader.String()) { Guard = AdminGuardFormat.Read(ref reader) };
}
