using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Removes messages that nobody holds: ready, delayed and isolated ones. One
/// request removes a limited number; see <see cref="Results.Purged.ContinueBelow"/>.
/// </summary>
/// <param name="Queue">Its name.</param>
/// <param name="Session">The number of the session that asks, within the run of the batch; 0 for
/// none.</param>
public readonly record struct PurgeQueue(QueueName Queue, uint Session = 0) : IOperation
{
    /// <summary>
    /// 0 for the first request. To continue, the queue's number from the first result.
    /// </summary>
    public uint Number { get; init; }

    /// <summary>
    /// Only messages with a lower sequence number are removed. 0 for all that are there now.
    /// </summary>
    public ulong Below { get; init; }

    /// <summary>Whether parked messages are removed, too.</summary>
    public bool IncludesParked { get; init; }

    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.PurgeQueue;

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        writer.Number(Number);
        writer.Number((long)Below);
        writer.Flag(IncludesParked);
    }

    internal static PurgeQueue Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        return new PurgeQueue(queue, reader.SmallNumber())
        {
            Number = reader.SmallNumber(),
            Below = (ulong)reader.Number(long.MaxValue),
            IncludesParked = reader.Flag(),
        };
    }
}
