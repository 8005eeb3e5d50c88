using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Operations;

/// <summary>Sets what a user may do in a virtual host.</summary>
/// <param name="Permission">The permission.</param>
public readonly record struct SetPermission(Permission Permission) : IOperation
{
    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.SetPermission;

    void IOperation.Write(PayloadWriter writer) => ((IAccountRecord)Permission).Write(writer);

    internal static SetPermission Read(ref PayloadReader reader) => new(Permission.ReadFrom(ref reader));
}
