using RaftMQ.Consensus;
using RaftMQ.Consensus.Messages;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Tests;

/// <summary>The context for one part of a replica, on node 1 of two. Records the calls of the part.</summary>
internal sealed class FollowerContext : IReplicaPorts
{
    public static readonly ServerId Self = new(new NodeId(1), 1);
    public static readonly ServerId Leader = new(new NodeId(2), 2);

    private static readonly Member[] Members =
    [
        TestCluster.MemberOf(1) with { Incarnation = Self.Incarnation },
        TestCluster.MemberOf(2) with { Incarnation = Leader.Incarnation },
    ];

    /// <summary>A node whose log holds the first entry of the cluster and some commands.</summary>
    /// <param name="commands">The commands, in entries from index 2 on.</param>
    /// <param name="isInMemory">Whether the core has the entries in memory, or only the disk.</param>
    public FollowerContext(byte[][]? commands = null, bool isInMemory = true)
    {
        var cluster = new ClusterId(1);
        var first = new BootstrapEntry(cluster, Leader, new Membership(Members), BatchWriter.Alone(new ChangeLimits(new())));
        var entry = new LogEntry(
            BootstrapEntry.Position.Index,
            BootstrapEntry.Position.Term,
            EntryKind.Bootstrap,
            default,
            first.Encode());
        Log = [entry, .. (commands ?? []).Select((command, i) => Command((ulong)i + 2, command))];
        var core = new RaftCore(
            new RaftOptions { Self = Self, Seed = 1 },
            new RecoveredLog
            {
                HardState = new HardState(entry.Term, null),
                LastIndex = Log[^1].Index,
                Terms = [new TermRange(entry.Index, entry.Term)],
                Tail = isInMemory ? Log : [],
                Configurations = [entry],
            });
        Replica = new ReplicaContext(
            new ReplicaOptions { Members = Members, Seed = 7, FreshCluster = cluster, FreshSecret = default },
            new ServerIdentity(cluster, Self), core, new QueueEngine(), this);
    }

    public ReplicaContext Replica { get; }

    public LogEntry[] Log { get; }

    public List<PeerMessage> Sent { get; } = [];

    public List<DiskWork> DiskWork { get; } = [];

    public List<PendingRequest> Completed { get; } = [];

    /// <summary>The leader sends a heartbeat: it has committed the whole log.</summary>
    public void HearFromLeader()
    {
        LogEntry last = Log[^1];
        var heartbeat = new AppendEntries(
            Leader, Self, last.Term, last.Position, default, last.Index, ReadRound: 0, ElectionTimeoutMs: 200);
        Replica.Core.Receive(heartbeat).ShouldBeNull();
    }

    public bool Send(PeerMessage message)
    {
        Sent.Add(message);
        return true;
    }

    public void AskDisk(DiskWork work) => DiskWork.Add(work);

    public void Complete(PendingRequest request) => Completed.Add(request);

    public void Identify(ServerIdentity identity) => throw new NotSupportedException();

    public uint SessionAwaiting(Utf8Text replyName) => 0;

    public void Reply(in DirectReply reply)
    {
    }

    public void Report(ReplicaEvent happened)
    {
    }

    private static LogEntry Command(ulong index, byte[] command) =>
        new(new LogIndex(index), BootstrapEntry.Position.Term, EntryKind.Command, default, command);
}
