using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Deletes a virtual host with all that is in it. <see cref="AdvanceTime"/> goes on with what is too much for one request.
/// </summary>
/// <param name="Name">Its name.</param>
public readonly record struct DeleteVirtualHost(Utf8Text Name) : IOperation
{
    /// <summary>Whether it is refused if the virtual host has a queue.</summary>
    public bool IfEmpty { get; init; }

    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.DeleteVirtualHost;

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Text(Name);
        writer.Flag(IfEmpty);
    }

    internal static DeleteVirtualHost Read(ref PayloadReader reader) => new(reader.Text()) { IfEmpty = reader.Flag() };
}
