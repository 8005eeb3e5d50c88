using RaftMQ.Queues.Settings;

namespace RaftMQ.Replica.Requests;

/// <summary>
/// Holds the receive requests that wait until their queue has a message. They need no log entry while they wait, and do not
/// depend on a leader.
/// </summary>
internal sealed class LongPolls(ReplicaContext context, Deadlines deadlines, BatchSender batches)
{
    /// <summary>
    /// How many times the use of a queue is reported within its expiry time. The value must be more than 4 (2 × 2): log time may
    /// run twice as fast as the clock, and the gap between two reports may be two intervals long.
    /// </summary>
    private const int ReportsBeforeExpiry = 5;

    private readonly Dictionary<uint, LinkedList<PendingOperation>> _byQueue = new(KeyedHash.ComparerOf<uint>());
    private readonly Dictionary<uint, long> _nextReportMs = new(KeyedHash.ComparerOf<uint>());

    public bool Any => _byQueue.Count > 0;

    /// <summary>Returns a copy of the list of waiting receive requests.</summary>
    public PendingOperation[] All() => Any ? [.. _byQueue.OrderBy(queue => queue.Key).SelectMany(queue => queue.Value)] : [];

    /// <summary>Adds a receive request behind the requests that wait for the same queue.</summary>
    /// <param name="receive">A receive request that found its queue empty.</param>
    /// <returns>False if the request must not wait: its time is over, or the node is stopping.</returns>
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

    /// <summary>Sends the longest-waiting receive request of a queue to the leader. Called when the queue has messages.</summary>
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
    /// Wakes one receive request of each queue that has messages. This is needed when wake-ups may have been missed: after a
    /// snapshot was installed, or after the run of this process has ended.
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
    /// Reports in the log that the queue of a waiting receive request is in use, and sets the request's next deadline. Only one
    /// report is sent for each queue and interval, however many requests wait.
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
    /// Sets the next deadline of a waiting receive request. If the queue expires when unused, the request gets an earlier
    /// deadline. At that deadline the request records in the log that the queue is still in use.
    /// </summary>
    private void SetDeadline(PendingOperation receive) =>
        deadlines.Set(
            receive, Math.Min(receive.PollUntilMs, (context.NowMs + ReportIntervalMs(receive.PolledQueue)) ?? long.MaxValue));

    private long? ReportIntervalMs(uint queue) =>
        context.Machine.SettingsOf(queue) is { ExpiresUnusedMs: > 0 and var ms } ? Math.Max(1, ms / ReportsBeforeExpiry) : null;
}
