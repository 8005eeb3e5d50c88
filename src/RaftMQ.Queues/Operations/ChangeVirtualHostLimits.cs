using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>Changes limits of a virtual host. They hold for later requests; what is above a new limit stays.</summary>
/// <param name="VirtualHost">The number of the virtual host.</param>
/// <param name="Changes">The new values; null removes a limit. Other limits stay.</param>
public readonly record struct ChangeVirtualHostLimits(uint VirtualHost, ResourceLimits Changes) : IOperation
{
    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.ChangeVirtualHostLimits;

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Number(VirtualHost);
        Changes.Write(writer);
    }

    internal static ChangeVirtualHostLimits Read(ref PayloadReader reader) =>
        new(reader.SmallNumber(), ResourceLimits.Read(ref reader));
}
