namespace RaftMQ.Queues.Snapshots;

/// <summary>The state at one moment: copies of all scalars, and captured collections.</summary>
internal sealed class CapturedState
{
    public CapturedState(EngineState state)
    {
        Engine = SnapshotScalars.Of(state);
        Runs = [.. state.Runs.InOrder];
        Consumers = state.Consumers.Capture();
        Pools = state.Pools.Capture();
        Waiters = state.Memory.WaitingLists.Capture();

        // With many queues, most have not changed since the last capture. Reuse their cached captures.
        IEnumerable<Queue> queues = state.Queues.InOrder.Concat(state.Queues.PendingCleanup);
        Queues = [.. queues.Select(each => each.Captured ??= new CapturedQueue(each))];
        Topology = new TopologyRecord(state);
        RequestKeys = CapturedKeys.Of(state.RequestKeys);
        Accounts = state.Accounts;
    }

    public SnapshotScalars Engine { get; }

    public NodeRunInfo[] Runs { get; }

    public CapturedPages<ulong, ConsumerRecord> Consumers { get; }

    public CapturedPages<ulong, PrefetchPoolRecord> Pools { get; }

    public CapturedPages<Pair, AwaitedQueue> Waiters { get; }

    public CapturedQueue[] Queues { get; }

    public TopologyRecord Topology { get; }

    public CapturedKeys[] RequestKeys { get; }

    public Accounts Accounts { get; }
}
