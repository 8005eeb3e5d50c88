using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Rules;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Returns parked messages to their places and sets their failures to 0. Or it sends the dead
/// letters that wait here back to the queues that gave them up. One request treats a limited
/// number; see <see cref="Purged.ContinueBelow"/>.
/// </summary>
/// <param name="Queue">Its name.</param>
/// <param name="Session">The number of the session that asks, within the run of the batch; 0 for
/// none.</param>
public readonly record struct RedriveQueue(QueueName Queue, uint Session = 0) : IOperation<RedriveQueue>
{
    /// <summary>
    /// 0 for the first request. To continue, the queue's number from the first result.
    /// </summary>
    public uint QueueId { get; init; }

    /// <summary>
    /// Only messages with a lower sequence number are returned. 0 for all that are there now.
    /// </summary>
    public ulong Below { get; init; }

    /// <summary>
    /// Whether ready dead letters go back, instead of parked messages to their places.
    /// </summary>
    public bool ToSource { get; init; }

    /// <summary>
    /// 0 for the first request. To continue, <see cref="Purged.ContinueFrom"/>.
    /// </summary>
    public ulong From { get; init; }

    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.RedriveQueue;

    static OperationTraits IOperation<RedriveQueue>.Traits =>
        new(Placement.InRun, KeyedResult: ResultKind.Purged, IsAudited: true);

    bool IOperation.NeedsSpace => false;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    // The sources of dead letters may be any queues.
    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Read, Queue)
        ?? (ToSource ? rights.MissingToPublish(Queue.VirtualHost, default, default) : null);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new(Queue.ToString(), Queue.VirtualHost, result.Purged.Messages > 0);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Purging.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        writer.Number(QueueId);
        writer.Number((long)Below);
        writer.Flag(ToSource);
        writer.UInt64(From);
    }

    static RedriveQueue IOperation<RedriveQueue>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        return new RedriveQueue(queue, reader.SmallNumber())
        {
            QueueId = reader.SmallNumber(),
            Below = (ulong)reader.Number(long.MaxValue),
            ToSource = reader.Flag(),
            From = reader.UInt64(),
        };
    }
}
