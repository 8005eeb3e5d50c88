namespace RaftMQ.Queues.Users;

/// <summary>Removes topic permissions. The user may then use all routing keys.</summary>
/// <param name="Exchange">The name of the exchange; null for all exchanges.</param>
public readonly record struct DeleteTopicPermission(string User, uint VirtualHost, string? Exchange)
    : IOperation<DeleteTopicPermission>, IAdminOperation
{
    public OperationKind Kind => OperationKind.DeleteTopicPermission;

    static OperationTraits IOperation<DeleteTopicPermission>.Traits =>
        new(Placement.InRun, KeyedResult: null, IsAudited: true);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new($"{User} on {Exchange ?? "all exchanges"}", VirtualHost);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Accounts.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.String(User);
        writer.Number(VirtualHost);
        writer.OptionalString(Exchange);
    }

    static DeleteTopicPermission IOperation<DeleteTopicPermission>.Read(ref PayloadReader reader) =>
        new(reader.String(), reader.SmallNumber(), reader.Flag() ? reader.String() : null);
}
