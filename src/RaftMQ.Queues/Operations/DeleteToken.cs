using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>Revokes a token.</summary>
/// <param name="Id">Its id.</param>
public readonly record struct DeleteToken(string Id) : IOperation
{
    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.DeleteToken;

    void IOperation.Write(PayloadWriter writer) => writer.String(Id);

    internal static DeleteToken Read(ref PayloadReader reader) => new(reader.String());
}
