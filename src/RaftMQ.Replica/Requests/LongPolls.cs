using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Batches;

namespace RaftMQ.Replica.Requests;

/// <summary>
/// Receives that wait until their queue has a message. They need no log entry while they wait, and do not depend on a leader.
/// </summary>
/// <param name="deadlines">The deadlines of all requests.</param>
/// <param name="batches">Brings requests into the log.</param>
internal sealed class LongPolls(ReplicaContext context, Deadlines deadlines, BatchSender batches)
{
    /// <summary>
    /// Log time may run twice as fast as the clock, and two intervals may pass between two reports. So the time after which a
    /// queue expires must have more than four intervals.
    /// </summary>
    private const int ReportsBeforeExpiry = 5;

    private readonly Dictionary<uint, LinkedList<PendingOperation>> _byQueue = [];
    private readonly Dictionary<uint, long> _nextReportMs = [];

    /// <summary>Whether any receive waits.</summary>
    public bool Any => _byQueue.Count > 0;

    /// <summary>Returns a copy of the list of waiting receives.</summary>
    public PendingOperation[] All() => Any ? [.. _byQueue.OrderBy(queue => queue.Key).SelectMany(queue => queue.Value)] : [];

    /// <summary>Adds a receive after those that wait for the same queue.</summary>
    /// <param name="receive">A receive whose reply says that its queue is empty.</param>
    /// <returns>False if the receive must not wait: its time is over, or the node is stopping.</returns>
    public bool TryAdd(PendingOperation receive)
    {
        if (receive.PollUntilMs <= context.NowMs || context.IsStopping)
        {
            return false;
        }

        uint queue = receive.Applied.Reply.Received.QueueId;
        if (!_byQueue.TryGetValue(queue, out LinkedList<PendingOperation>? receives))
        {
            receives = new LinkedList<PendingOperation>();
            _byQueue.Add(queue, receives);
        }

        receive.Stage = OperationStage.Polling;
        receive.PolledQueue = queue;
        receive.PollPlace = receives.AddLast(receive);
        SetDeadline(receive);
        return true;
    }

    /// <summary>Removes a receive, if it waits here.</summary>
    public void Remove(PendingOperation receive)
    {
        if (receive.PollPlace is not { List: { } receives } place)
        {
            return;
        }

        receives.Remove(place);
        receive.PollPlace = null;
        if (receives.Count == 0)
        {
            _byQueue.Remove(receive.PolledQueue);
            _nextReportMs.Remove(receive.PolledQueue);
        }
    }

    /// <summary>A queue has messages. Sends the receive that has waited longest to the log.</summary>
    public void Wake(uint queue)
    {
        if (_byQueue.TryGetValue(queue, out LinkedList<PendingOperation>? receives))
        {
            PendingOperation first = receives.First!.Value;
            Remove(first);
            first.BeginWait(context, deadlines);
            batches.Add(first);
        }
    }

    /// <summary>
    /// Messages may have come while this node did not see the entries, or while its receives were lost with a run.
    /// </summary>
    public void WakeOneOfEachQueue()
    {
        uint[] queues = [.. _byQueue.Keys.Order()];
        foreach (uint queue in queues.Where(context.Machine.CanReceiveFrom))
        {
            Wake(queue);
        }
    }

    /// <summary>
    /// A receive has reached a deadline and continues to wait. It reports that its queue is in use. One receive reports for all,
    /// once in each interval.
    /// </summary>
    public void KeepQueueInUse(PendingOperation receive)
    {
        uint queue = receive.PolledQueue;
        if (ReportIntervalMs(queue) is { } intervalMs && context.NowMs >= _nextReportMs.GetValueOrDefault(queue))
        {
            _nextReportMs[queue] = context.NowMs + intervalMs;
            var use = new ChangeQueue(context.Machine.NameOf(queue)!.Value, new SettingChanges());
            batches.Add(new PendingOperation(QueueRequest.Of(use)) { IsOfNode = true });
        }

        SetDeadline(receive);
    }

    /// <summary>
    /// A queue that expires learns only from the log that it is in use. So a receive that waits for such a queue has earlier
    /// deadlines, at which it reports the use.
    /// </summary>
    private void SetDeadline(PendingOperation receive) =>
        deadlines.Set(
            receive, Math.Min(receive.PollUntilMs, (context.NowMs + ReportIntervalMs(receive.PolledQueue)) ?? long.MaxValue));

    private long? ReportIntervalMs(uint queue) =>
        context.Machine.SettingsOf(queue) is { ExpiresUnusedMs: > 0 and var ms } ? Math.Max(1, ms / ReportsBeforeExpiry) : null;
}
