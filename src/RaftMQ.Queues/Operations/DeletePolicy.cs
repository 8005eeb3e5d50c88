using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>Deletes a policy.</summary>
/// <param name="VirtualHost">The number of the virtual host.</param>
/// <param name="Policy">Its name.</param>
public readonly record struct DeletePolicy(uint VirtualHost, Utf8Text Policy) : IOperation
{
    /// <summary>Whether it is an operator policy.</summary>
    public bool IsOperator { get; init; }

    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.DeletePolicy;

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        writer.Text(Policy);
        writer.Flag(IsOperator);
    }

    internal static DeletePolicy Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), reader.Text()) { IsOperator = reader.Flag() };
}
