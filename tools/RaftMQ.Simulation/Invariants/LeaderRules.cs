using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Replica;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Runs;
using RaftMQ.Simulation.Traces;

namespace RaftMQ.Simulation.Invariants;

/// <summary>
/// Checks leaders. A term has one leader (I1), which has everything that was committed (I5). A leader without responses from a
/// majority steps down (I19, thesis §6.2). A leader's log times follow its monotonic clock, and only an outage makes
/// them jump (I18, src/RaftMQ.Replica/README.md#log-time).
/// </summary>
internal sealed class LeaderRules(SimulatedCluster cluster, Observations observations)
{
    /// <summary>The maximum speed of log time, in milliseconds per second: a monotonic clock that is 20 % too fast.</summary>
    private const int FastestPacePerThousand = 1_200;

    /// <summary>
    /// The tolerance for the first log time: the jumps that a wall clock can make between two readings.
    /// </summary>
    private const long LargestStepMs = 8_000_000;

    /// <summary>The maximum age of a wall-clock reading that a leader may use for a jump of log time.</summary>
    private const int OldestReportMs = 10_000;

    /// <summary>A timestamp is as old as the last reading of the clock, and an idle node reads its clock rarely.</summary>
    private const int ReadingErrorMs = 250;

    /// <summary>When a leader last appended a command, in simulated microseconds.</summary>
    private long _lastCommandAt;

    public void ObserveRole(SimulatedNode node, RaftCore core, ObservedServer observed, ClusterHistory history)
    {
        cluster.HighestTerm = core.CurrentTerm > cluster.HighestTerm ? core.CurrentTerm : cluster.HighestTerm;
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
        observed.TickMs = now.MonotonicMs;
        observed.LatestWallMs = Math.Max(observed.LatestWallMs, now.WallMs);
        if (now is TickInput)
        {
            observed.Ticks++;
            observed.Leader?.Tick(node.Replica!.Core.CommitIndex);
        }
    }

    public void OnResponse(SimulatedNode node, RaftMessage response)
    {
        ObservedServer observed = observations.StateOf(node);
        if (response.Term == observed.Leader?.Term)
        {
            observed.Leader.RecordResponse(response.From, observed.Ticks);
        }
    }

    /// <summary>A batch, or a part of a large message, counts as a response, because responses may wait behind it.</summary>
    public void OnBytes(SimulatedNode node, ServerId from)
    {
        ObservedServer observed = observations.StateOf(node);
        observed.Leader?.RecordResponse(from, observed.Ticks);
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

    /// <summary>Checks the entries that a single node will write late, while its clock still shows their time.</summary>
    public void RequireLateEntriesInTime(SimulatedNode node, ObservedServer observed, ClusterHistory history)
    {
        RaftCore core = node.Replica!.Core;
        for (ulong index = observed.Given.Last + 1; core.Role == Role.Leader && index <= core.Log.Last.Index.Value; index++)
        {
            if (core.Log.TryGet(new LogIndex(index), out LogEntry entry) && entry.Kind == EntryKind.Command)
            {
                RequireInTime(node, observed, history, entry);
            }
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
        bool isChecked = entry.Term == observed.LastTimed.Term && entry.Index <= observed.LastTimed.Index;
        if (!isItsAuthor || isChecked || history.TimeBase is not { } start)
        {
            return;
        }

        observed.LastTimed = entry.Position;
        cluster.Findings.Checks++;
        observed.Lead(entry.Term);
        (long timeMs, bool isFirst) = (entry.Time.Milliseconds, !observed.Leader!.HasStamped);
        if (!observed.Leader.IsInTime(timeMs, observed.TickMs))
        {
            cluster.Findings.Report(
                "I18", $"log time does not follow the monotonic clock of {observed.Server}: {entry.Position} has {entry.Time}");
        }

        if (Batch.TryRead(entry.Payload, out Batch batch) && batch.Run == 0
            && batch.WithUsers().First().Request.ReadOperation() is AdvanceTime advance
            && timeMs - advance.ServingSinceMs > observed.TickMs - observed.Leader.BeganMs)
        {
            cluster.Findings.Report("I18", $"{entry.Position} counts time without a leader towards the expiry of unused queues");
        }

        long advanceMs = (cluster.Now - _lastCommandAt) * FastestPacePerThousand / 1_000_000;
        _lastCommandAt = cluster.Now;
        if (timeMs <= start.StampMs + ((cluster.Now - start.At) * FastestPacePerThousand / 1_000_000) + ReadingErrorMs)
        {
            return;
        }

        // Log time has jumped. Only a new leader may do that, and only to a date that the wall clocks of a majority have reached.
        // The jump may have happened well before this entry, because only a command shows log time. So subtract the most that log
        // time can have advanced after the jump, and accept a majority of any configuration in the leader's log.
        long dateMs = node.Replica.Machine.Calendar.DateOf(timeMs) - advanceMs;
        if (isFirst && !observed.Given.Configurations.Any(given => HasMajorityReached(given.Membership, dateMs)))
        {
            cluster.Findings.Report(
                "I18", $"leader {observed.Server} lets log time jump: {entry.Position} has {entry.Time}, and the clocks of a "
                + "majority have not reached it");
        }

        history.TimeBase = (timeMs, cluster.Now);
        cluster.Situations.CountIf(isFirst, Situation.LogTimeJumped);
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
