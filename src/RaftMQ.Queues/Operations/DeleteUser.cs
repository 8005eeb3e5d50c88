using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>Deletes a user with its permissions and tokens.</summary>
/// <param name="Name">Its name.</param>
public readonly record struct DeleteUser(string Name) : IOperation
{
    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.DeleteUser;

    void IOperation.Write(PayloadWriter writer) => writer.String(Name);

    internal static DeleteUser Read(ref PayloadReader reader) => new(reader.String());
}
