namespace RaftMQ.Replica.Requests;

/// <summary>
/// A request that reads messages with their payloads, and leaves the messages in their queues. Payloads that are no longer in
/// memory are read from disk.
/// </summary>
/// <param name="find">Finds the messages, on the thread of the replica. It must be fast and change nothing. All payloads together
/// should have a few MiB at most.</param>
/// <param name="isLocal">
/// Whether to read this node's state at once, even if it is stale. Otherwise the read is linearizable.
/// </param>
public sealed class PendingMessages(Func<QueueEngine, Delivery[]> find, bool isLocal)
    : PendingRequest<ReadResult<IReadOnlyList<ReceivedMessage>>>, IContentRequest
{
    private ReadResult<IReadOnlyList<ReceivedMessage>>? _result;
    private Delivery[] _found = [];

    public override ReadResult<IReadOnlyList<ReceivedMessage>> Result => _result!.Value;

    public override bool HasEnded => _result is not null;

    /// <summary>Whether the read needs no confirmation by the leader.</summary>
    internal bool IsLocal => isLocal;

    /// <summary>The index of the state that was read; 0 before the read.</summary>
    internal LogIndex Index { get; private set; }

    Delivery[] IContentRequest.Received => _found;

    LogIndex IContentRequest.AppliedIndex => Index;

    public override void Refuse(RequestOutcome outcome, NodeId? leader, LimitReached limit = default) =>
        End(new ReadResult<IReadOnlyList<ReceivedMessage>>(outcome, 0, leader) { Limit = limit });

    internal void Find(QueueEngine queues, LogIndex index) => (_found, Index) = (find(queues), index);

    internal void End(ReceivedMessage[] messages, NodeId? leader) =>
        End(new ReadResult<IReadOnlyList<ReceivedMessage>>(RequestOutcome.Replied, Index.Value, leader, messages));

    private void End(in ReadResult<IReadOnlyList<ReceivedMessage>> result)
    {
        Invariant.Require(_result is null, "a request ends once");
        (_result, _found) = (result, []);
    }
}
