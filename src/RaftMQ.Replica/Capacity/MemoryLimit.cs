namespace RaftMQ.Replica.Capacity;

/// <summary>
/// Keeps <see cref="EngineLimits.MaxMemoryBytes"/> equal to the smallest memory budget of any voter, and
/// <see cref="EngineLimits.MemoryCeilingBytes"/> equal to the lowest ceiling. The leader replicates both through the log, so the
/// result of an entry never depends on the memory of the node that applies it (docs/decisions/0030 and 0062).
/// </summary>
internal sealed class MemoryLimit(ReplicaContext context)
{
    private const long NoLimit = EngineLimits.Highest;

    private readonly Dictionary<ServerId, long> _budgets = [];
    private readonly Dictionary<ServerId, (long Bytes, long ReportedMs)> _ceilings = [];
    private LogPosition _proposed;
    private long _followedMs;

    /// <summary>The size of the state at which this node wants growth to stop; no limit while its heap has room.</summary>
    public LimitReached Ceiling { get; private set; }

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
        _ceilings[report.From] = (BytesOf(report.Limit), context.NowMs);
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
            _ceilings.Clear();
        }

        if (!context.MayPropose || context.IsInFlight(_proposed))
        {
            return;
        }

        EngineLimits current = context.Machine.Limits;
        (long budget, long ceiling) = (Math.Min(context.Options.MemoryBudgetBytes, NoLimit), BytesOf(Ceiling));
        foreach (PeerProgress peer in context.Core.Peers)
        {
            if (context.Core.Membership!.Counts(peer.Server))
            {
                // A voter that has not reported yet may be the reason for the current values. But a lost voter has no ceiling,
                // or its end would stop the cluster.
                budget = Math.Min(budget, _budgets.GetValueOrDefault(peer.Server, current.MaxMemoryBytes));
                (long bytes, long atMs) = _ceilings.GetValueOrDefault(peer.Server, (current.MemoryCeilingBytes, _followedMs));
                ceiling = context.NowMs - atMs < context.Options.LostNodeMilliseconds ? Math.Min(ceiling, bytes) : ceiling;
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
    }

    private static long BytesOf(LimitReached ceiling) =>
        ceiling.Limit == NodeLimit.Heap ? Math.Clamp(ceiling.Value, 0, NoLimit) : NoLimit;

    private void Propose(EngineLimit limit, long bytes)
    {
        byte[] entry = BatchWriter.Alone(new ChangeLimits(new LimitChanges().Set(limit, bytes)));
        ProposeResult result = context.Core.Propose(context.Clock.Now, entry);
        _proposed = result.Outcome == ProposeOutcome.Proposed ? result.Position : _proposed;
    }
}
