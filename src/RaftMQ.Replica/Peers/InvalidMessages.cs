namespace RaftMQ.Replica.Peers;

/// <summary>
/// Counts and reports invalid messages of peers. No correct node sends one, so the simulator fails if the count is not 0.
/// </summary>
internal sealed class InvalidMessages(ReplicaContext context)
{
    /// <summary>The minimum time between two reports. A peer that sends one invalid message may send thousands.</summary>
    private const int BetweenReportsMs = 60_000;

    private readonly ReportThrottle _reports = new(BetweenReportsMs);

    public long Count { get; private set; }

    /// <summary>Counts a dropped message. Does nothing if the reason is null.</summary>
    public void OnDropped(NodeId from, string? reason)
    {
        if (reason is not null && CountAndMayReport())
        {
            context.Ports.Report(new InvalidMessageDropped(from, reason, Count));
        }
    }

    /// <summary>
    /// Counts an entry that was found invalid while it was applied. The entry is committed, so it cannot be dropped.
    /// </summary>
    public void OnApplied(LogIndex entry, string reason)
    {
        if (CountAndMayReport())
        {
            context.Ports.Report(new InvalidEntryApplied(entry, reason));
        }
    }

    private bool CountAndMayReport()
    {
        Count++;
        return _reports.TryPass(context.NowMs);
    }
}
