using System.Runtime.InteropServices;

namespace RaftMQ.Replica.Requests;

// Lists of publishes. A list with QoS 0 that no queue gets is served by a read.
internal sealed partial class ClientRequests
{
    /// <summary>The lists of publishes that wait for their reads, for each connection in their order.</summary>
    private readonly Dictionary<object, List<PendingOperation>> _readingLists = [];

    public UnroutableCounts Unroutable { get; } = new(context);

    private static bool LooksUnroutable(QueueEngine queues, PublishListRequest list) =>
        list is { IsBestEffort: true, Client.Connection: not null } && queues.AreUnroutable(list.Encoded);

    private void RememberList(PendingOperation operation)
    {
        if (operation.Request is PublishListRequest { Client.Connection: { } connection })
        {
            _readingLists.TryAdd(connection, []);
            _readingLists[connection].Add(operation);
        }
    }

    /// <summary>
    /// A read may still find a new subscriber for a list, and no later request of its connection may overtake the list then. So
    /// the lists stop waiting for their reads, and share the write of that request. A lingering request needs no order.
    /// </summary>
    private void WriteListsBefore(PendingOperation operation)
    {
        if (_readingLists.Count == 0 || operation.Request is SettleRequest { MayLinger: true })
        {
            return;
        }

        if (operation.Request.Client.Connection is { } connection
            && _readingLists.Remove(connection, out List<PendingOperation>? lists))
        {
            lists.ForEach(Write);
        }
    }

    private void ForgetList(PendingOperation operation)
    {
        if (operation is { Stage: OperationStage.Reading, Request.Client.Connection: { } connection }
            && _readingLists.TryGetValue(connection, out List<PendingOperation>? lists) && lists.Remove(operation)
            && lists.Count == 0)
        {
            _readingLists.Remove(connection);
        }
    }

    /// <summary>The state now has every subscription that was acknowledged, at any node, before the list arrived.</summary>
    private OperationResult? ServeList(PendingOperation operation, PublishListRequest list)
    {
        if (operation.Stage != OperationStage.Reading)
        {
            // A later request has taken the list along to the log.
            return null;
        }

        if (!context.TryRead(list, LooksUnroutable, out bool isUnroutable))
        {
            return ResultOf(RequestOutcome.ReadFailed);
        }

        if (!isUnroutable)
        {
            WriteListsBefore(operation);
            return null;
        }

        Unroutable.Add(list);
        return ResultOf(default, context.Applied.Index);
    }

    /// <param name="replies">The results of the whole list, or of its next part.</param>
    private OperationResult? OnListApplied(
        PendingOperation operation, PublishListRequest list, ReadOnlySpan<RequestResult> replies, LogIndex index)
    {
        if (replies.Length < list.Count)
        {
            operation.PartResults ??= [];
            operation.PartResults.AddRange(replies);
            replies = CollectionsMarshal.AsSpan(operation.PartResults);
        }

        Invariant.Require(replies.Length <= list.Count, "each publish is applied once");
        if (replies.Length < list.Count)
        {
            if (!operation.HasEnded)
            {
                operation.BeginWait(context, deadlines);
            }

            return null;
        }

        bool isRefused = false;
        foreach (ref readonly RequestResult reply in replies)
        {
            isRefused |= reply.IsRefused || reply.FullQueue is not null;
        }

        return ResultOf(default, index) with { Published = isRefused || list.WantsEachResult ? replies.ToArray() : [] };
    }

    /// <summary>Publishes with a fence keep waiting while the cluster works, however slowly.</summary>
    private RequestOutcome? TimeoutOfFenced(PendingOperation operation)
    {
        if (operation.Stage == OperationStage.Waiting && batches.CanSend)
        {
            // If these publishes were refused, the later publishes of their fence would overtake them.
            return null;
        }

        if (operation.Stage == OperationStage.Sent && batches.MakesProgress)
        {
            // A slow cluster should only slow the publisher down. An unknown outcome would close its connection.
            return null;
        }

        // "Overloaded" would pause the publisher, although no space is missing.
        RequestOutcome? outcome = TimeoutOfStage(operation);
        return outcome == RequestOutcome.Overloaded ? RequestOutcome.NotReady : outcome;
    }
}
