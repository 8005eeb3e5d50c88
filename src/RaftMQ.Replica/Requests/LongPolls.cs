namespace RaftMQ.Replica.Requests;

/// <summary>
/// Takes that wait until their queue has a message. They need no log entry while they wait, and do
/// not depend on a leader.
/// </summary>
internal sealed class LongPolls
{
    private readonly Dictionary<uint, LinkedList<PendingOperation>> _byQueue = [];
    private readonly Dictionary<uint, long> _nextReportMs = [];

    /// <summary>The numbers of all queues that takes wait for, in order.</summary>
    public IReadOnlyList<uint> Queues => [.. _byQueue.Keys.Order()];

    /// <summary>Whether any take waits.</summary>
    public bool Any => _byQueue.Count > 0;

    /// <summary>Adds a take after those that wait for the same queue.</summary>
    /// <param name="queue">The number of the queue.</param>
    /// <param name="take">The take.</param>
    public void Add(uint queue, PendingOperation take)
    {
        if (!_byQueue.TryGetValue(queue, out LinkedList<PendingOperation>? takes))
        {
            takes = new LinkedList<PendingOperation>();
            _byQueue.Add(queue, takes);
        }

        take.Stage = OperationStage.Polling;
        take.PolledQueue = queue;
        take.PollPlace = takes.AddLast(take);
    }

    /// <summary>Removes a take, if it waits here.</summary>
    public void Remove(PendingOperation take)
    {
        if (take.PollPlace is not { List: { } takes } place)
        {
            return;
        }

        takes.Remove(place);
        take.PollPlace = null;
        if (takes.Count == 0)
        {
            _byQueue.Remove(take.PolledQueue);
            _nextReportMs.Remove(take.PolledQueue);
        }
    }

    /// <summary>
    /// Whether a take must report that its queue is in use. One take reports for all, once in each
    /// interval.
    /// </summary>
    public bool TryReportUse(uint queue, long nowMs, long intervalMs)
    {
        if (nowMs < _nextReportMs.GetValueOrDefault(queue))
        {
            return false;
        }

        _nextReportMs[queue] = nowMs + intervalMs;
        return true;
    }

    /// <summary>Removes the take that has waited longest for a queue.</summary>
    /// <returns>Null if none waits.</returns>
    public PendingOperation? TakeFirst(uint queue)
    {
        if (!_byQueue.TryGetValue(queue, out LinkedList<PendingOperation>? takes))
        {
            return null;
        }

        PendingOperation first = takes.First!.Value;
        Remove(first);
        return first;
    }
}
