using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Creates a virtual host with its predefined exchanges. If it exists, only its default queue type may change.
/// </summary>
/// <param name="Name">Its name.</param>
public readonly record struct CreateVirtualHost(Utf8Text Name) : IOperation
{
    /// <summary>Classic or quorum sets <see cref="VirtualHostInfo.DefaultQueueType"/>. Native leaves it as it is.</summary>
    public QueueType DefaultQueueType { get; init; }

    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.CreateVirtualHost;

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Text(Name);
        writer.Number((long)DefaultQueueType);
    }

    internal static CreateVirtualHost Read(ref PayloadReader reader) =>
        new(reader.Text()) { DefaultQueueType = (QueueType)reader.Number((long)QueueType.Quorum) };

    /// <summary>A new or existing virtual host after this operation.</summary>
    internal VirtualHostInfo ApplyTo(VirtualHostInfo host) =>
        DefaultQueueType == QueueType.Native ? host : host with { DefaultQueueType = DefaultQueueType };
}
