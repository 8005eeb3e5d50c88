using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Operations;

/// <summary>Adds a token, and removes those that have expired.</summary>
/// <param name="Token">The token.</param>
public readonly record struct AddToken(Token Token) : IOperation
{
    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.AddToken;

    void IOperation.Write(PayloadWriter writer) => ((IAccountRecord)Token).Write(writer);

    internal static AddToken Read(ref PayloadReader reader) => new(Token.Read(ref reader));
}
