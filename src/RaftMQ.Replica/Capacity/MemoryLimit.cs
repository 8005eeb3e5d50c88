namespace RaftMQ.Replica.Capacity;

/// <summary>
/// Keeps <see cref="EngineLimits.MaxMemoryBytes"/> equal to the smallest memory budget of any voter. In the same way,
/// <see cref="EngineLimits.MemoryCeilingBytes"/> is the lowest ceiling, and <see cref="EngineLimits.MaxTrashBytes"/> the least
/// room on a disk. The leader replicates these limits through the log, so the result of an entry never depends on the node that
/// applies it (src/RaftMQ.Queues/README.md#bounded-apply, src/RaftMQ.Node/README.md#measured-heap and
/// src/RaftMQ.Queues/README.md#trash).
/// </summary>
internal sealed class MemoryLimit(ReplicaContext context, DiskCapacity disk)
{
    private const long NoLimit = EngineLimits.Highest;

    private readonly Dictionary<ServerId, long> _budgets = [];
    private readonly Dictionary<ServerId, (LimitReached Limit, long ReportedMs)> _shortages = [];
    private LogPosition _proposed;
    private long _followedMs;

    /// <summary>The size of the state at which this node wants growth to stop; no limit while its heap has room.</summary>
    public LimitReached Ceiling { get; private set; }

    /// <summary>What this node tells its leader. A ceiling is more urgent, and makes the trash shrink, too.</summary>
    public LimitReached Shortage =>
        LowestCeiling == default && disk.TrashRoomBytes is { } room ? new(NodeLimit.TrashRoom, room) : LowestCeiling;

    private LimitReached LowestCeiling =>
        context.Machine.CeilingWithoutUnloadedTrash is { } bytes && bytes < BytesOf(Ceiling, NodeLimit.Heap)
            ? new LimitReached(NodeLimit.Heap, bytes)
            : Ceiling;

    /// <summary>The first measurement fixes the ceiling. Otherwise each further one would add its headroom.</summary>
    public void OnPressure(HeapPressureInput pressure) => Ceiling = pressure.HeadroomBytes switch
    {
        null => default,
        _ when Ceiling.Limit == NodeLimit.Heap => Ceiling,
        { } headroom => new LimitReached(NodeLimit.Heap, context.Machine.MemoryBytes + headroom),
    };

    public void OnReport(StatusReport report)
    {
        _budgets[report.From] = report.MemoryBudgetBytes;
        _shortages[report.From] = (report.Limit, context.NowMs);
    }

    /// <summary>Whether a server has reported a memory budget below the limit of the cluster.</summary>
    public bool IsBelowLimit(ServerId server) =>
        _budgets.GetValueOrDefault(server, NoLimit) < context.Machine.Limits.MaxMemoryBytes;

    /// <summary>Proposes new limits if this node leads. Call it before requests are appended.</summary>
    public void Update()
    {
        if (context.Core.Role != Role.Leader)
        {
            _followedMs = context.NowMs;
            _shortages.Clear();
        }

        if (!context.MayPropose || context.IsInFlight(_proposed))
        {
            return;
        }

        EngineLimits current = context.Machine.Limits;
        long budget = Math.Min(context.Options.MemoryBudgetBytes, NoLimit);
        long ceiling = BytesOf(LowestCeiling, NodeLimit.Heap);
        long room = disk.TrashRoomBytes ?? NoLimit;
        foreach (PeerProgress peer in context.Core.Peers)
        {
            if (context.Core.Membership!.Counts(peer.Server))
            {
                budget = Math.Min(budget, _budgets.GetValueOrDefault(peer.Server, current.MaxMemoryBytes));
                ceiling = Math.Min(ceiling, ShortageOf(peer.Server, NodeLimit.Heap, current.MemoryCeilingBytes));
                room = Math.Min(room, ShortageOf(peer.Server, NodeLimit.TrashRoom, current.MaxTrashBytes));
            }
        }

        if (budget != current.MaxMemoryBytes)
        {
            Propose(EngineLimit.MaxMemoryBytes, budget);
        }
        else if (ceiling != current.MemoryCeilingBytes)
        {
            Propose(EngineLimit.MemoryCeilingBytes, ceiling);
        }
        else if (room != current.MaxTrashBytes && context.Machine.Features.HasTrash)
        {
            Propose(EngineLimit.MaxTrashBytes, room);
        }
    }

    private static long BytesOf(LimitReached shortage, NodeLimit kind) =>
        shortage.Limit == kind ? Math.Clamp(shortage.Value, 0, NoLimit) : NoLimit;

    /// <summary>
    /// A voter that has not reported yet may be the reason for the current value. But a lost voter has no shortage, or its end
    /// would stop the cluster.
    /// </summary>
    private long ShortageOf(ServerId voter, NodeLimit kind, long current)
    {
        (LimitReached shortage, long atMs) = _shortages.GetValueOrDefault(voter, (new(kind, current), _followedMs));
        return context.NowMs - atMs < context.Options.LostNodeMilliseconds ? BytesOf(shortage, kind) : NoLimit;
    }

    private void Propose(EngineLimit limit, long bytes)
    {
        byte[] entry = BatchWriter.Alone(new ChangeLimits(new LimitChanges().Set(limit, bytes)));
        ProposeResult result = context.Core.Propose(context.Clock.Now, entry);
        _proposed = result.Outcome == ProposeOutcome.Proposed ? result.Position : _proposed;
    }
}
