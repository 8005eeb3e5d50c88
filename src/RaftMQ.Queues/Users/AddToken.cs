namespace RaftMQ.Queues.Users;

/// <summary>Adds a token. If there is no space for it, the expired tokens are removed first.</summary>
public readonly record struct AddToken(Token Token) : IOperation<AddToken>, IAdminOperation
{
    public OperationKind Kind => OperationKind.AddToken;

    static OperationTraits IOperation<AddToken>.Traits => new(Placement.InRun, KeyedResult: null, IsAudited: true);

    AuditedChange IOperation.ChangeOf(in RequestResult result) => new($"{Token.Id} for {Token.User}", null);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Accounts.Execute(this);

    void IOperation.Write(PayloadWriter writer) => ((IAccountRecord)Token).Write(writer);

    static AddToken IOperation<AddToken>.Read(ref PayloadReader reader) => new(Token.Read(ref reader));
}
