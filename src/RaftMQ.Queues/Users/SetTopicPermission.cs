namespace RaftMQ.Queues.Users;

/// <summary>Sets the routing keys that a user may use with a topic exchange.</summary>
public readonly record struct SetTopicPermission(TopicPermission Permission) : IOperation<SetTopicPermission>, IAdminOperation
{
    public OperationKind Kind => OperationKind.SetTopicPermission;

    static OperationTraits IOperation<SetTopicPermission>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new(
        $"{Permission.User} on {Permission.Exchange}: write \"{Permission.Write}\", read \"{Permission.Read}\"",
        Permission.VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Accounts.Execute(this);

    void IOperation.Write(PayloadWriter writer) => ((IAccountRecord)Permission).Write(writer);

    static SetTopicPermission IOperation<SetTopicPermission>.Read(ref PayloadReader reader) =>
        new(TopicPermission.ReadFrom(ref reader));
}
