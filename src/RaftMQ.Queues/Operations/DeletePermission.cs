using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>Takes a virtual host away from a user.</summary>
/// <param name="User">The name of the user.</param>
/// <param name="VirtualHost">The number of the virtual host.</param>
public readonly record struct DeletePermission(string User, uint VirtualHost) : IOperation
{
    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.DeletePermission;

    void IOperation.Write(PayloadWriter writer)
    {
        writer.String(User);
        writer.Number(VirtualHost);
    }

    internal static DeletePermission Read(ref PayloadReader reader) => new(reader.String(), reader.SmallNumber());
}
