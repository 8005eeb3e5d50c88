namespace RaftMQ.Queues.Users;

/// <summary>Sets what a user may do in a virtual host.</summary>
public readonly record struct SetPermission(Permission Permission) : IOperation<SetPermission>, IAdminOperation
{
    public OperationKind Kind => OperationKind.SetPermission;

    static OperationTraits IOperation<SetPermission>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(
        $"{Permission.User}: configure \"{Permission.Configure}\", write \"{Permission.Write}\", read \"{Permission.Read}\"",
        Permission.VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Accounts.Execute(this);

    void IOperation.Write(PayloadWriter writer) => ((IAccountRecord)Permission).Write(writer);

    static SetPermission IOperation<SetPermission>.Read(ref PayloadReader reader) => new(Permission.ReadFrom(ref reader));
}
