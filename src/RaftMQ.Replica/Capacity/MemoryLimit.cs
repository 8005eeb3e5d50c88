namespace RaftMQ.Replica.Capacity;

/// <summary>
/// The leader uses this class to keep <see cref="EngineLimits.MaxMemoryBytes"/> equal to the smallest memory budget of any voter.
/// The limit is replicated through the log, so the result of an entry never depends on the memory of the node that applies it
/// (docs/decisions/0030).
/// </summary>
internal sealed class MemoryLimit(ReplicaContext context)
{
    private readonly Dictionary<ServerId, long> _budgets = [];
    private LogPosition _proposed;

    public void OnBudget(ServerId server, long bytes) => _budgets[server] = bytes;

    /// <summary>Proposes a new limit if this node leads. Call it before requests are appended.</summary>
    public void Update()
    {
        bool isUnderWay = _proposed.Term == context.Core.CurrentTerm && _proposed.Index > context.Applied.Index;
        if (!context.MayPropose || isUnderWay)
        {
            return;
        }

        long current = context.Machine.Limits.MaxMemoryBytes;
        long smallest = Math.Min(context.Options.MemoryBudgetBytes, EngineLimits.Highest);
        foreach (PeerProgress peer in context.Core.Peers)
        {
            // If a voter has not reported its budget, use the current limit as its budget. That voter may be the smallest.
            bool isVoter = context.Core.Membership!.Counts(peer.Server);
            smallest = isVoter ? Math.Min(smallest, _budgets.GetValueOrDefault(peer.Server, current)) : smallest;
        }

        if (smallest != current)
        {
            byte[] entry = BatchWriter.Alone(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMemoryBytes, smallest)));
            ProposeResult result = context.Core.Propose(context.Clock.Now, entry);
            _proposed = result.Outcome == ProposeOutcome.Proposed ? result.Position : _proposed;
        }
    }
}
