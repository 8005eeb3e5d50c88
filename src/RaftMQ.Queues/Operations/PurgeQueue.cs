using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Rules;
using RaftMQ.Queues.Users;

namespace RaftMQ.Queues.Operations;

/// <summary>
/// Removes messages that nobody holds: ready, delayed and isolated ones. One
/// request removes a limited number; see <see cref="Purged.ContinueBelow"/>.
/// </summary>
/// <param name="Queue">Its name.</param>
/// <param name="Session">The number of the session that asks, within the run of the batch; 0 for
/// none.</param>
public readonly record struct PurgeQueue(QueueName Queue, uint Session = 0) : IOperation<PurgeQueue>
{
    /// <summary>
    /// 0 for the first request. To continue, the queue's number from the first result.
    /// </summary>
    public uint QueueId { get; init; }

    /// <summary>
    /// Only messages with a lower sequence number are removed. 0 for all that are there now.
    /// </summary>
    public ulong Below { get; init; }

    /// <summary>Whether parked messages are removed, too.</summary>
    public bool IncludesParked { get; init; }

    /// <inheritdoc/>
    public OperationKind Kind => OperationKind.PurgeQueue;

    static OperationTraits IOperation<PurgeQueue>.Traits => new(Placement.InRun, KeyedResult: ResultKind.Purged, IsAudited: true);

    bool IOperation.NeedsSpace => false;

    uint IOperation.ChargedVirtualHost => Queue.VirtualHost;

    string? IOperation.QueueText => Queue.ToString();

    string? IOperation.MissingPermission(IRights rights) => rights.MissingOnQueue(Access.Read, Queue);

    AuditedChange IOperation.ChangeOf(in RequestResult result) =>
        new(Queue.ToString(), Queue.VirtualHost, result.Purged.Messages > 0);

    RequestResult IOperation.Execute(RequestRules rules) => rules.Purging.Execute(this);

    void IOperation.Write(PayloadWriter writer)
    {
        writer.Name(Queue);
        writer.Number(Session);
        writer.Number(QueueId);
        writer.Number((long)Below);
        writer.Flag(IncludesParked);
    }

    static PurgeQueue IOperation<PurgeQueue>.Read(ref PayloadReader reader)
    {
        QueueName queue = reader.Name();
        return new PurgeQueue(queue, reader.SmallNumber())
        {
            QueueId = reader.SmallNumber(),
            Below = (ulong)reader.Number(long.MaxValue),
            IncludesParked = reader.Flag(),
        };
    }
}
