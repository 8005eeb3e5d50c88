using RaftMQ.Queues.Entries;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Changes settings of a queue. Messages stay where they are, unless the queue is over a new limit
/// and drops the oldest ones. A change that names no setting counts as a use of the queue.
/// </summary>
/// <param name="Queue">Its name.</param>
/// <param name="Changes">The new values.</param>
/// <param name="Session">The number of the session that asks, within the run of the batch; 0 for
/// none.</param>
public readonly record struct ChangeQueue(QueueName Queue, SettingChanges Changes, uint Session = 0) : IOperation
{
    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.ChangeQueue;

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        Changes.Write(writer);
    }

    internal static ChangeQueue Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        uint session = reader.SmallNumber();
        return new ChangeQueue(queue, SettingChanges.Read(ref reader), session);
    }
}
