using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;
using RaftMQ.Simulation.Histories;

namespace RaftMQ.Simulation.Checkers;

/// <summary>
/// The main check, in O(n log n). Every reply has a log index, so the check verifies the order of the log and does not search for
/// an order (as in TigerBeetle's Jepsen test). A request that starts after another request has ended must not have a lower index.
/// Every reply must equal the model's result at its index. The log must not have a request more often than clients sent the
/// request. Invariants I13, I14 and I18.
/// </summary>
internal static class LogCheck
{
    /// <summary>Checks a history, and sets <see cref="AppliedRequest.Attempt"/> for the requests that had a reply.</summary>
    /// <returns>The first problem, or null.</returns>
    public static Finding? Check(History history, Replay replay)
    {
        var realTime = new RealTime(history.Operations);
        foreach (Operation operation in history.Operations.Where(operation => operation.Ending == Ending.Replied))
        {
            Operation? earlier = realTime.HighestBefore(operation.InvokedAt);
            if (operation.Request is not PublishListRequest && CheckReply(replay, operation, earlier) is { } finding)
            {
                return finding;
            }
        }

        return PublishOrderCheck.Check(history, replay) ?? CheckRequests(history, replay, realTime);
    }

    private static Finding? CheckReply(Replay replay, Operation operation, Operation? earlier)
    {
        if (operation.Request is not { } request)
        {
            return StaleRead(operation, earlier)
                ?? (operation.Queues!.SequenceEqual(replay.NamesAt(operation.Index)) ? null
                    : Wrong(operation, $"at this index there were [{string.Join(", ", replay.NamesAt(operation.Index))}]"));
        }

        // If another request had ended before this request began, this request can only be in a later log entry.
        bool mayBeInLog = earlier is null || earlier.Index < operation.Index;
        RequestIdentity identity = RequestIdentity.Of(RequestIdentity.Read(request.Encoded));
        AppliedRequest? applied = !mayBeInLog ? null : replay.At(operation.Index).FirstOrDefault(
            applied => applied.Attempt is null && applied.Identity == identity && IsSame(replay, applied, operation));
        if (applied is null)
        {
            return replay.RepetitionOf(operation) == operation.Result.Reply ? StaleRead(operation, earlier)
                : CheckReadOfEmptyQueue(replay, operation, request, earlier);
        }

        applied.Attempt = operation;
        return null;
    }

    /// <summary>
    /// Checks a reply that matches no log entry, and is no repeated declaration. This is allowed only for a receive request that
    /// returned no message, because a node serves such a request with a read and writes no entry.
    /// </summary>
    private static Finding? CheckReadOfEmptyQueue(Replay replay, Operation operation, QueueRequest request, Operation? earlier)
    {
        OperationResult result = operation.Result;
        if (request is not ReceiveRequest { ReceivesFrom: { } queue } || result.Messages.Count > 0)
        {
            string there = string.Join(
                " | ", replay.At(operation.Index).Select(applied => $"{applied.Operation} {applied.Reply}"));
            string before = earlier is null ? "nothing" : HistoryText.Of(earlier);
            return Wrong(operation, $"the model says at this index: {there}; this had ended before: {before}");
        }

        long? messages = replay.ForReceivesAt(queue.ToString(), operation.Index);
        Refusal expected = messages is null ? Refusal.NoSuchQueue : Refusal.None;
        return StaleRead(operation, earlier)
            ?? (messages > 0 || result.Reply.Refusal != expected
                ? Wrong(operation, messages is null ? "there was no such queue" : $"the queue had {messages} messages to receive")
                : null);
    }

    private static bool IsSame(Replay replay, AppliedRequest applied, Operation operation)
    {
        OperationResult result = operation.Result;
        return Replay.Comparable(result.Reply) == applied.Reply && result.Settled.SequenceEqual(applied.Settled)
            && result.Published.SequenceEqual(applied.Published)
            && result.Messages.Count == applied.Deliveries.Count
            && result.Messages.Zip(applied.Deliveries).All(pair =>
                pair.First.Receipt == new Receipt(pair.Second.Message.Position, pair.Second.Message.DeliveryCount)
                && pair.First.Content.Body.Span.SequenceEqual(replay.BodyOf(pair.Second.Message).Span));
    }

    /// <summary>
    /// Checks that each request in the log was sent by a client. Also checks that a request is not in the log more often than the
    /// client attempted it. The exception is a request with a key: a node may propose such a request several times, and the model
    /// then detects the duplicates.
    /// </summary>
    private static Finding? CheckRequests(History history, Replay replay, RealTime realTime)
    {
        HashSet<Operation?> servedFromLog = [.. replay.Requests.Select(applied => applied.Attempt)];
        var attempts = new Dictionary<RequestIdentity, (int Possible, long BeginsAt)>();
        foreach (Operation operation in history.Operations.Where(operation => operation.Request is not null))
        {
            bool wasRead = operation.Ending == Ending.Replied && !servedFromLog.Contains(operation);
            foreach (RequestIdentity identity in
                RequestIdentity.ReadAll(operation.Request!).Select(each => RequestIdentity.Of(each)))
            {
                (int possible, long beginsAt) = attempts.GetValueOrDefault(identity, (0, operation.InvokedAt));
                attempts[identity] = (possible + (MayBeInLog(operation) && !wasRead ? 1 : 0), beginsAt);
            }
        }

        foreach (AppliedRequest applied in replay.Requests.Where(applied => !applied.IsOfNode && IsOfClient(applied)))
        {
            (int possible, long beginsAt) = attempts.GetValueOrDefault(applied.Identity);
            if (possible == 0)
            {
                return new Finding(
                    "I14", $"the log has {applied.Operation} at {applied.Index} more often than attempts may have happened");
            }

            attempts[applied.Identity] = (applied.HasKey ? possible : possible - 1, beginsAt);
            if (realTime.HighestBefore(beginsAt) is { } earlier && earlier.Index >= applied.Index)
            {
                return new Finding(
                    "I13", $"{applied.Operation} is at {applied.Index}, but before its first attempt this had ended: "
                    + HistoryText.Of(earlier));
            }
        }

        return null;
    }

    /// <summary>
    /// Whether this attempt may have caused a log entry that has an effect. A receive request that returned no message has no
    /// effect.
    /// </summary>
    private static bool MayBeInLog(Operation operation) => operation.Ending switch
    {
        Ending.NotDone => false,
        Ending.Replied => operation is not
        { Request: ReceiveRequest { ReceivesFrom: not null }, Result: { Reply.Refusal: Refusal.None, Messages.Count: 0 } },
        _ => true,
    };

    /// <summary>
    /// Whether a request in the log must match an attempt of a client. False for the operations that leaders propose, and for the
    /// limits in the first entry. Also false for the extra requests that a long poll causes: receive requests that return
    /// nothing, and the node's reports that the queue is in use.
    /// </summary>
    private static bool IsOfClient(AppliedRequest applied) =>
        applied.Operation.Kind is not (OperationKind.OpenRun or OperationKind.EndRun or OperationKind.AdvanceTime
            or OperationKind.ForwardDeadLetters
            or OperationKind.ChangeLimits)
        && applied is not { Operation: ChangeQueue { Changes.IsEmpty: true, Session: 0 }, HasKey: false }
        && applied is not { Operation: Receive, Reply.Refusal: Refusal.None, Deliveries.Count: 0 };

    private static Finding? StaleRead(Operation operation, Operation? earlier) =>
        earlier is not null && earlier.Index > operation.Index
            ? Wrong(operation, $"this had ended before: {HistoryText.Of(earlier)}") : null;

    private static Finding Wrong(Operation operation, string why) => new("I13", $"{HistoryText.Of(operation)}; {why}");
}
