using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Replica;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Checks leaders. A term has one leader (I1), which has everything that was committed (I5). A leader without responses from a
/// majority steps down (I19, thesis §6.2). A leader's log times follow its clock, because request keys expire by log time (I18).
/// </summary>
internal sealed class LeaderRules(SimulatedCluster cluster, Observations observations)
{
    /// <summary>
    /// The maximum speed of log time, in milliseconds per second: twice the speed of a clock that is 20 % too fast.
    /// </summary>
    private const int FastestPacePerThousand = 2_400;

    /// <summary>
    /// The tolerance for the first log time: the largest jump of a wall clock, plus the length of one or two process pauses.
    /// </summary>
    private const long LargestStepMs = 4_000_000;

    /// <summary>The maximum age of a wall-clock reading that a leader may use for a jump of log time.</summary>
    private const int OldestReportMs = 10_000;

    /// <summary>When a leader last appended a command, in simulated microseconds.</summary>
    private long _lastCommandAt;

    public void ObserveRole(SimulatedNode node, RaftCore core, ObservedServer observed, ClusterHistory history)
    {
        if (core.Role == observed.RoleSeen && (core.Role != Role.Leader || core.CurrentTerm.Value == observed.TermLed))
        {
            return;
        }

        observed.RoleSeen = core.Role;
        cluster.Trace.Record(
            cluster.Now, node.Id, TraceKind.Role, (long)core.Role, (long)core.CurrentTerm.Value, (long)core.Log.Last.Index.Value);
        if (core.Role == Role.Leader && core.CurrentTerm.Value != observed.TermLed)
        {
            observed.TermLed = core.CurrentTerm.Value;
            observed.Lead(core.CurrentTerm);
            history.Elections.RecordLeader(observed.Server, core.CurrentTerm);
            history.Committed.RequireIn(core, observed.Server);
            CountLeadership(node, core, observed, history);
        }
    }

    public void OnClock(SimulatedNode node, ClockInput now)
    {
        ObservedServer observed = observations.StateOf(node);
        (observed.TickBeforeMs, observed.TickMs) = (observed.TickMs, now.MonotonicMs);
        observed.LatestWallMs = Math.Max(observed.LatestWallMs, now.WallMs);
        if (now is TickInput)
        {
            observed.Ticks++;
            observed.Leader?.Tick(observed.Ticks, now.MonotonicMs, node.Replica!.Core.CommitIndex);
        }
    }

    public void OnResponse(SimulatedNode node, Message response)
    {
        ObservedServer observed = observations.StateOf(node);
        if (response.Term == observed.Leader?.Term)
        {
            observed.Leader.RecordResponse(response.From, observed.Ticks);
        }
    }

    public void RequireMajority(RaftCore core, ObservedServer observed)
    {
        bool hasTicked = observed.Ticks != observed.TicksSeen;
        observed.TicksSeen = observed.Ticks;
        if (core.Role != Role.Leader || !hasTicked)
        {
            return;
        }

        cluster.Findings.Checks++;
        RaftOptions options = cluster.Plan.Replica.Raft;
        (int shortest, int longest) = (options.ElectionTimeoutTicks, options.MaxElectionTimeoutTicks);
        if (core.ElectionTimeoutTicks < shortest || core.ElectionTimeoutTicks > longest)
        {
            cluster.Findings.Report(
                "I19", $"{observed.Server} leads with an election timeout of {core.ElectionTimeoutTicks} ticks, and {shortest} "
                + $"to {longest} are allowed");
        }

        int within = 2 * core.ElectionTimeoutTicks;
        if (!observed.Leader!.HasMajority(core.Membership!, observed.Server, observed.Ticks, within))
        {
            cluster.Findings.Report(
                "I19", $"{observed.Server} has led term {core.CurrentTerm} for {within} ticks without responses from a majority");
        }
    }

    public void RequireInTime(SimulatedNode node, ObservedServer observed, ClusterHistory history, in LogEntry entry)
    {
        if (entry.Kind == EntryKind.Bootstrap)
        {
            if (history.TimeBase is null)
            {
                history.TimeBase = (entry.Time.Milliseconds, cluster.Now);
                RequireNow(node, entry);
            }

            return;
        }

        RaftCore core = node.Replica!.Core;
        bool isItsAuthor = core.Role == Role.Leader && core.CurrentTerm == entry.Term && entry.Kind == EntryKind.Command;
        if (!isItsAuthor || history.TimeBase is not { } start)
        {
            return;
        }

        cluster.Findings.Checks++;
        observed.Lead(entry.Term);
        long advanceMs = (cluster.Now - _lastCommandAt) * FastestPacePerThousand / 1_000_000;
        _lastCommandAt = cluster.Now;
        long latest = start.StampMs + ((cluster.Now - start.At) * FastestPacePerThousand / 1_000_000)
            + cluster.Plan.Replica.Raft.TickMilliseconds;
        bool follows = observed.Leader!.IsInTime(entry.Time.Milliseconds, observed.TickBeforeMs, observed.TickMs)
            && entry.Time.Milliseconds <= latest;
        if (follows)
        {
            return;
        }

        // Log time does not match the leader's clock, so log time must have jumped. Check that the wall clocks of a majority have
        // reached the target of the jump. The jump may have happened well before this entry, because only a command shows log
        // time. So subtract the most that log time can have advanced after the jump, and accept a majority of any configuration
        // in the leader's log.
        long timeMs = entry.Time.Milliseconds;
        if (!observed.Given.Configurations.Any(given => HasMajorityReached(given.Membership, timeMs - advanceMs)))
        {
            cluster.Findings.Report(
                "I18", $"the log times of leader {observed.Server} do not follow its clock: {entry.Position} has {entry.Time}, "
                + "and the clocks of a majority have not reached it");
        }

        if (timeMs > latest)
        {
            history.TimeBase = (timeMs, cluster.Now);
        }

        observed.Leader.Jump(observed.Ticks, entry.Time.Milliseconds, observed.TickBeforeMs, observed.TickMs);
        cluster.Situations.Count(Situation.LogTimeJumped);
    }

    /// <summary>
    /// Whether the wall clocks of a majority have reached a time. Log time may jump only to a time that a majority has reached.
    /// </summary>
    private bool HasMajorityReached(Membership membership, long timeMs) =>
        Majorities.IsMajority(membership, server => observations.StateOf(server).LatestWallMs + OldestReportMs >= timeMs);

    private void CountLeadership(SimulatedNode node, RaftCore core, ObservedServer observed, ClusterHistory history)
    {
        // Count a leader change only for the newest term. Late votes can elect a node in an old term that a majority has already
        // left.
        if (core.CurrentTerm > history.NewestLedTerm)
        {
            history.NewestLedTerm = core.CurrentTerm;
            cluster.LeaderChanges++;
        }

        foreach (SimulatedNode other in cluster.Nodes)
        {
            bool leadsToo = other != node && other is { IsRunning: true, Replica.Core.Role: Role.Leader }
                && other.Replica!.Core.CurrentTerm != core.CurrentTerm;
            if (leadsToo)
            {
                cluster.Situations.Count(Situation.TwoLiveLeaders);
            }
        }

        if (cluster.Nodes.Any(other => other.Process is { ReceivesSnapshot: true }))
        {
            cluster.Situations.Count(Situation.InstallDuringElection);
        }

        IReadOnlyList<(ulong Index, Membership Membership)> configurations = observed.Given.Configurations;
        bool hasChanged = configurations.Count > 1;
        if (hasChanged && configurations[^1].Index > history.Committed.Last)
        {
            cluster.Situations.Count(Situation.PendingChangeAtFailover);
        }
    }

    /// <summary>
    /// Checks that the first log time of a cluster is near the wall clock of the node that created the cluster. The tolerance is
    /// large, because the clock may have jumped since the last tick, or the process may have been paused.
    /// </summary>
    private void RequireNow(SimulatedNode creator, in LogEntry bootstrap)
    {
        long off = Math.Abs(bootstrap.Time.Milliseconds - creator.Clocks().WallMs);
        if (off > LargestStepMs)
        {
            cluster.Findings.Report(
                "I18", $"cluster {creator.Identity.Cluster} starts its log time at {bootstrap.Time}, {off} ms from the wall "
                + $"clock of node {creator.Id}");
        }
    }
}
