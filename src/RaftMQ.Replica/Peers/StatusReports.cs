namespace RaftMQ.Replica.Peers;

/// <summary>
/// Exchanges <see cref="StatusReport"/> messages between the leader and the followers. So every node knows whether the leader
/// accepts publishes. The reports also carry the clocks, and tell the leader where clients wait for messages.
/// </summary>
internal sealed class StatusReports(
    ReplicaContext context, DiskCapacity capacity, MemoryLimit memory, ClientRequests operations, IdleDetector idle,
    CutOffDetector cutOff, StandbyMonitor standbys, LostRuns lostRuns, PeerDirectory peers, ClockSync clocks)
{
    /// <summary>
    /// How long this node still reports that clients wait for messages, after the last wait has ended. Workers wait again and
    /// again, so short pauses between their waits are ignored.
    /// </summary>
    private const int WaitPauseMs = 1_000;

    private readonly Dictionary<NodeId, StatusReport> _received = [];
    private Status _sent;
    private long _nextMs;

    /// <summary>When a client last waited for a message.</summary>
    private long? _awaitedMs;

    /// <summary>The <see cref="StatusReport.EndedNode"/> of the leader.</summary>
    private uint _suspect;

    private readonly record struct Status(
        ServerId? Leader, Term Term, (RequestOutcome Outcome, LimitReached Limit) Refusal, bool AwaitsMessages, bool IsIdle,
        uint EndedNode, ulong? EndedProcess, bool IsClockSet, bool IsStalled);

    /// <summary>
    /// Lets the nodes whose clients wait for messages commit the last entry at once. The other nodes learn the commit index from
    /// the next entries or heartbeat. Nothing is sent for earlier entries, because a message will be sent soon anyway: with the
    /// next entries, or when the last entry is durable or committed.
    /// </summary>
    public void AnnounceCommit()
    {
        LogIndex last = context.Core.Log.Last.Index;
        if (context.Core.AnnounceableIndex < last)
        {
            return;
        }

        foreach (PeerProgress peer in context.Core.Peers)
        {
            if (_received.TryGetValue(peer.Server.Node, out StatusReport? report) && report.AwaitsMessages)
            {
                context.Core.AwaitCommit(peer.Server, last);
            }
        }
    }

    public void OnTick()
    {
        _awaitedMs = operations.AwaitsMessages ? context.NowMs : _awaitedMs;
        bool leads = context.Core.Role == Role.Leader;
        var status = new Status(
            context.Core.Leader, context.Core.CurrentTerm,
            leads ? capacity.RefusalOfPublish(0) ?? default : (RequestOutcome.Replied, memory.Shortage),
            !leads && context.NowMs - _awaitedMs < WaitPauseMs, idle.ReportsIdle,
            lostRuns.EndedNode,
            _suspect != 0 ? peers.EndedProcessOf(new NodeId(_suspect)) : null,
            context.Clock.IsSet,
            !leads && context.Stalls.Current != Stall.None);
        if (context.NowMs >= _nextMs || status != _sent || lostRuns.Contacts.HasUrgentConfirmation)
        {
            (_nextMs, _sent) = (context.NowMs + context.Options.ReportMilliseconds, status);
            Send(status);
        }
    }

    public void OnReport(StatusReport report)
    {
        idle.OnReport(report);
        clocks.OnReport(report);
        if (context.Core.Role == Role.Leader)
        {
            _received[report.From.Node] = report;
            lostRuns.Contacts.OnReport(report);

            // A node that has just started needs log time at once, because it may be the next leader.
            _nextMs = report.LogTimeMs is null ? context.NowMs : _nextMs;
            memory.OnReport(report);
        }
        else if (report.From == context.Core.Leader)
        {
            capacity.OnLeaderReport(report);
            cutOff.OnConfirmed(report.Stamp);
            standbys.OnLeaderReport();
            _suspect = report.EndedNode;
        }
    }

    private void Send(in Status status)
    {
        ServerId self = context.Identity.Server;
        long? logTimeMs = status.IsClockSet ? context.Clock.Now.Milliseconds : null;
        if (context.Core.Role == Role.Leader)
        {
            foreach (PeerProgress peer in context.Core.Peers)
            {
                context.Ports.Send(new StatusReport(self, peer.Server, context.WallMs)
                {
                    LogTimeMs = logTimeMs,
                    MemoryBudgetBytes = context.Options.MemoryBudgetBytes,
                    Refusal = status.Refusal.Outcome,
                    Limit = status.Refusal.Limit,
                    IsIdle = status.IsIdle,
                    Stamp = lostRuns.Contacts.Confirm(peer.Server.Node),
                    EndedNode = status.EndedNode,
                });
            }
        }
        else if (context.Core.Leader is { } leader && context.Core.DurableIndex > LogIndex.Zero)
        {
            context.Ports.Send(new StatusReport(self, leader, context.WallMs)
            {
                LogTimeMs = logTimeMs,
                MemoryBudgetBytes = context.Options.MemoryBudgetBytes,
                Limit = status.Refusal.Limit,
                AwaitsMessages = status.AwaitsMessages,
                IsIdle = status.IsIdle,
                Stamp = cutOff.Stamp,
                IsStalled = status.IsStalled,
                EndedProcess = status.EndedProcess,
            });
        }
    }
}
