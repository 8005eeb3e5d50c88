using RaftMQ.Consensus;
using RaftMQ.Playground.Playbacks;
using RaftMQ.Replica;
using RaftMQ.Simulation.Cluster;
using RaftMQ.Simulation.Invariants;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Playground.Views;

/// <summary>Builds the views of the nodes, with their roles, timers and logs. All logs show the same range of indexes.</summary>
internal static class NodeViews
{
    /// <summary>The number of log indexes that are shown. The last column is the end of the longest log.</summary>
    public const int Columns = 14;

    public static (ulong FirstIndex, NodeView[] Nodes) Of(Playback playback, SimulatedNode[] nodes)
    {
        ulong last = Columns;
        foreach (SimulatedNode node in nodes)
        {
            last = Math.Max(last, node.Replica?.Core.Log.Last.Index.Value ?? DiskOf(playback.Cluster, node).Last);
        }

        ulong first = last - Columns + 1;
        return (first, Array.ConvertAll(nodes, node => node.Process is { } process ? Running(playback, process, first)
            : Down(playback, node, first)));
    }

    /// <summary>The log on the disk of a node, according to the simulator's reference model.</summary>
    public static ObservedLog DiskOf(SimulatedCluster cluster, SimulatedNode node)
    {
        ServerIdentity identity = node.Identity;
        return node.Folder.IsNew ? new ObservedLog() : cluster.Model.StateOf(identity.Server).Durable;
    }

    /// <summary>Returns the time at which the election timer of a process expires, in microseconds.</summary>
    public static long TimerEndOf(SimulatedCluster cluster, SimulatedProcess process) =>
        process.NextTickAt + ((process.Replica.Core.Election.TicksLeft - 1) * TickUs(cluster));

    public static string RoleOf(QueueReplica replica) => replica switch
    {
        { Core.Role: Role.Leader } => "leader",
        { Core.Role: Role.Candidate } => replica.Core.Election.IsPreVote ? "pre-candidate" : "candidate",
        { IsMember: true } => "follower",
        { IsRemoved: true } => "removed",
        _ => replica.Core.Membership is null ? "new" : "learner",
    };

    private static long TickUs(SimulatedCluster cluster) => cluster.Plan.Replica.Raft.TickMilliseconds * 1_000L;

    private static NodeView Running(Playback playback, SimulatedProcess process, ulong first)
    {
        RaftCore core = process.Replica.Core;
        ulong[] terms = new ulong[Columns];
        for (int column = 0; column < Columns; column++)
        {
            var index = new LogIndex(first + (ulong)column);
            terms[column] = index > core.Log.Base.Index ? core.Log.TermAt(index)?.Value ?? 0 : 0;
        }

        bool hasTimer = core.Role != Role.Leader && process.Replica.IsMember && !process.IsPaused;
        string state = process.IsPaused ? "paused" : "up";
        return new(process.Node.Id, state, RoleOf(process.Replica), core.CurrentTerm.Value)
        {
            Base = core.Log.Base.Index.Value,
            Last = core.Log.Last.Index.Value,
            Commit = core.CommitIndex.Value,
            Terms = terms,
            Votes = core.Role == Role.Candidate ? core.Election.Votes : 0,
            Majority = core.Membership?.Majority ?? 0,
            TimerUs = hasTimer ? 2 * core.ElectionTimeoutTicks * TickUs(playback.Cluster) : 0,
            TimerEndsAt = hasTimer ? TimerEndOf(playback.Cluster, process) : 0,
        };
    }

    private static NodeView Down(Playback playback, SimulatedNode node, ulong first)
    {
        ObservedLog disk = DiskOf(playback.Cluster, node);
        (ulong start, ulong commit) = disk.Last == 0 ? default : playback.Narrator.LastSeenOf(node.Id);
        ulong[] terms = new ulong[Columns];
        for (ulong index = Math.Max(first, start + 1); index <= disk.Last; index++)
        {
            terms[index - first] = disk.TermAt(index);
        }

        return new(node.Id, "down", "down", disk.HardState.CurrentTerm.Value)
        {
            Base = start,
            Last = disk.Last,
            Commit = commit,
            Terms = terms,
        };
    }
}
