namespace RaftMQ.Replica.Requests;

// Operations that change nothing, and so are served by a read: a receive from an empty queue, and a repeated declaration.
internal sealed partial class ClientRequests
{
    /// <summary>
    /// Whether an operation would change nothing in this node's state. That state may be stale, so it only decides what to try
    /// first: a read or a log entry. So a new object does not pay for both.
    /// </summary>
    private static bool LooksLikeRead(QueueEngine queues, PendingOperation operation) =>
        operation.Request.ReceivesFrom is { } queue ? LooksEmpty(queues, queue)
            : ResultOfRepetition(queues, operation) is not null;

    private static RequestResult? ResultOfRepetition(QueueEngine queues, PendingOperation operation) =>
        operation.Request.IsDeclaration ? queues.ResultOfRepetition(operation.Request.Encoded) : null;

    /// <summary>
    /// Whether the queue looks empty in this node's state, so that a receive request needs no log entry. Always false for a queue
    /// that expires when unused, because the log must record each use. Also false for a queue that may refuse the request: an
    /// exclusive queue, a stream, or a queue with a single active consumer. Also false while messages are blocked, because the
    /// request must follow the client's earlier acknowledgement, which activates one of them.
    /// </summary>
    private static bool LooksEmpty(QueueEngine queues, QueueName name) => !queues.CanReceiveFrom(name)
        && queues.FindQueue(name) is null or
        { Owner: 0, Blocked: 0, Settings: { ExpiresUnusedMs: 0, IsStream: false, SingleActiveConsumer: false } };

    /// <summary>Continues a declaration whose read index is applied. Its object may have been deleted meanwhile.</summary>
    private void ServeDeclaration(PendingOperation declaration)
    {
        if (!context.TryRead(declaration, ResultOfRepetition, out RequestResult? reply))
        {
            Refuse(declaration, RequestOutcome.ReadFailed);
        }
        else if (reply is { } unchanged)
        {
            // If the uncommitted entries of a single node define nothing, the committed state has the same object.
            LogIndex committed = LogIndex.Min(context.Applied.Index, context.Core.CommitIndex);
            declaration.IsOfCommittedState = context.Machine.LastDefiningEntry <= committed.Value;
            LogIndex index = declaration.IsOfCommittedState ? committed : context.Applied.Index;
            var result = new OperationResult(RequestOutcome.Replied, context.Core.Leader?.Node);
            End(declaration, result with { Reply = unchanged, Index = index.Value });
        }
        else if (space.Admit(declaration, batches.WaitingBytes) is { } lackOfSpace)
        {
            End(declaration, lackOfSpace);
        }
        else
        {
            declaration.BeginWait(context, deadlines);
            batches.Add(declaration);
        }
    }

    /// <summary>Continues a receive request whose read index is applied, so that the state is recent enough.</summary>
    private void Serve(PendingOperation receive)
    {
        QueueName name = receive.Request.ReceivesFrom!.Value;
        if (!context.TryRead(name, static (queues, name) => queues.FindQueue(name), out QueueInfo? queue)
            || !context.TryRead(name, LooksEmpty, out bool looksEmpty))
        {
            Refuse(receive, RequestOutcome.ReadFailed);
            return;
        }

        receive.Applied = (new RequestResult { Received = new(queue?.Id ?? 0) }, context.Applied.Index);
        if (queue is null)
        {
            receive.Applied = (new RequestResult { Refusal = Refusal.NoSuchQueue }, context.Applied.Index);
            EndWith(receive, []);
        }
        else if (!looksEmpty)
        {
            receive.BeginWait(context, deadlines);
            batches.Add(receive);
        }
        else
        {
            PollOrEnd(receive);
        }
    }
}
