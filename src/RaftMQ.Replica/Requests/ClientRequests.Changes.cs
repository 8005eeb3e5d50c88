namespace RaftMQ.Replica.Requests;

// Settlements and changes. A repeated declaration is served by a read.
internal sealed partial class ClientRequests
{
    private static RequestResult? ResultOfRepetition(QueueEngine queues, ChangeRequest change) =>
        change.IsDeclaration ? queues.ResultOfRepetition(change.Encoded) : null;

    private OperationResult? ServeDeclaration(PendingOperation operation, ChangeRequest declaration)
    {
        if (!context.TryRead(declaration, ResultOfRepetition, out RequestResult? reply))
        {
            return ResultOf(RequestOutcome.ReadFailed);
        }

        if (reply is not { } unchanged)
        {
            // The object was deleted meanwhile.
            operation.BeginWait(context, deadlines);
            Write(operation);
            return null;
        }

        // If the uncommitted entries of a single node define nothing, the committed state has the same object.
        LogIndex committed = LogIndex.Min(context.Applied.Index, context.Core.CommitIndex);
        operation.IsOfCommittedState = context.Machine.LastDefiningEntry <= committed.Value;
        return ResultOf(unchanged, operation.IsOfCommittedState ? committed : context.Applied.Index);
    }

    private OperationResult ResultOfSettle(EngineResults results, in RequestResult reply, LogIndex index) =>
        ResultOf(reply, index) with { Settled = [.. results.Settled.Take(reply.Settled.Receipts)] };

    private OperationResult ResultOfChange(ChangeRequest change, EngineResults results, in RequestResult reply, LogIndex index)
    {
        if (change.Kind == OperationKind.Transaction && !reply.IsRefused)
        {
            return ResultOf(reply, index) with { Published = [.. results.Published.Take(reply.Committed.Publishes)] };
        }

        return ResultOf(reply, index);
    }
}
