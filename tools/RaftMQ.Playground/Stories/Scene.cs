using RaftMQ.Consensus;
using RaftMQ.Playground.Controls;
using RaftMQ.Playground.Views;
using RaftMQ.Simulation.Cluster;

namespace RaftMQ.Playground.Stories;

/// <summary>
/// The view of the cluster that stories use for their conditions and claims. Nodes are identified by their ids.
/// </summary>
internal sealed class Scene(SimulatedCluster cluster, Actions actions, Flights flights)
{
    public long Now => cluster.Now;

    /// <summary>The ids of the nodes that are running and not paused.</summary>
    public int[] Active => [.. actions.Members.Shown.Where(node => node.Process is { IsPaused: false }).Select(node => node.Id)];

    /// <summary>The id of the active node that is leader in the latest term; 0 if there is no leader.</summary>
    public int Leader => SimulatedCluster.LeaderOf(actions.Members.Shown.Where(node => node.Process is { IsPaused: false }))?.Id
        ?? 0;

    /// <summary>Whether no message is in flight.</summary>
    public bool IsQuiet => !flights.InFlight.Any();

    /// <summary>Whether there is a leader, and all active nodes have applied its whole log.</summary>
    public bool IsInSync => Leader is > 0 and var leader && Active.All(node =>
        Core(node).Log.Last == Core(leader).Log.Last && cluster.Nodes[node].Replica!.AppliedIndex.Value == Last(leader));

    public bool HasQueue => cluster.Model.Cluster?.Reference.Machine.QueueCount > 0;

    public QueueView Queue => Frames.QueuesOf(cluster)[0];

    /// <summary>The names of the messages in the queue, in order, such as "m1 m2".</summary>
    public string Messages => string.Join(' ', Queue.Messages.Select(message => message.Name));

    /// <summary>The last committed configuration.</summary>
    public Membership Members => cluster.Model.Cluster!.Committed.Configuration.Membership!;

    public Consumer A => actions.Consumers[0];

    public Consumer B => actions.Consumers[1];

    /// <summary>Schedules an empty event, so that a wait can end at exactly that time.</summary>
    /// <returns>The time of the event.</returns>
    public long StopIn(long lengthUs)
    {
        cluster.At(Now + lengthUs, actions.Update);
        return Now + lengthUs;
    }

    /// <summary>Returns the publisher's record of a message: number 1 for m1, 2 for m2, and so on.</summary>
    public Publication Message(int number) => actions.Publisher.Publications[number - 1];

    /// <summary>Returns the Raft core of a node. The node must be running.</summary>
    public RaftCore Core(int node) => cluster.Nodes[node].Replica!.Core;

    public string RoleOf(int node) => cluster.Nodes[node].Replica is { } replica ? NodeViews.RoleOf(replica) : "down";

    public bool Leads(int node) => RoleOf(node) == "leader";

    public ulong Term(int node) => Core(node).CurrentTerm.Value;

    public int VoteOf(int node) => (int)(Core(node).VotedFor?.Node.Value ?? 0);

    public ulong Last(int node) => Core(node).Log.Last.Index.Value;

    public ulong Commit(int node) => Core(node).CommitIndex.Value;

    public ulong StateHash(int node) => cluster.Nodes[node].Replica!.Machine.StateHash;

    /// <summary>Returns the match index that a leader has for a follower; 0 if the leader does not know the follower.</summary>
    public ulong Match(int leader, int follower) =>
        Core(leader).Peers.TryGetValue(new NodeId((uint)follower), out PeerProgress? peer) ? peer.MatchIndex.Value : 0;

    /// <summary>
    /// Returns the ids of the nodes that have the given entry on disk, such as "1 2". Includes nodes that are down.
    /// </summary>
    public string Holders(ulong index, ulong term) => string.Join(' ', Storing(index, term));

    public int[] Storing(ulong index, ulong term) =>
        [.. actions.Members.Shown.Where(node => NodeViews.DiskOf(cluster, node).TermAt(index) == term).Select(node => node.Id)];

    /// <summary>The time left on the election timer of a node, in milliseconds.</summary>
    public long TimerMs(int node) => (NodeViews.TimerEndOf(cluster, cluster.Nodes[node].Process!) - Now) / 1_000;

    /// <summary>Whether a message of this kind is in flight.</summary>
    public bool IsSending(string kind) => flights.InFlight.Any(flight => flight.Kind == kind && !flight.IsLost);
}
