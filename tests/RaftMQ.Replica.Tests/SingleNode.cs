using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Apply;
using RaftMQ.Replica.Disk;
using RaftMQ.Replica.Events;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Replica.Tests.Batches;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Tests;

/// <summary>The context for one part of a replica, on the only node of a cluster. Records the calls of the part.</summary>
internal sealed class SingleNode : IReplicaPorts
{
    private static readonly ServerId Self = new(new NodeId(1), 1);
    private static readonly Member OwnMember = TestCluster.MemberOf(1) with { Incarnation = Self.Incarnation };
    private static readonly ClusterId Cluster = new(7);

    private readonly RunEntries _entries = new();

    public SingleNode(ReplicaOptions? options = null)
    {
        var core = new RaftCore(new RaftOptions { Self = Self, Seed = 1 }, new RecoveredLog());
        Context = new ReplicaContext(options ?? Options, new ServerIdentity(Cluster, Self), core, new QueueEngine(), this);
        Context.UpdateTime(new TickInput(1_000, 1_700_000_000_000));

        var bootstrap = new BootstrapEntry(
            Cluster,
            Self,
            new Membership([OwnMember]),
            BatchWriter.Alone(new ChangeLimits(new())));
        FirstEntry = new LogEntry(
            BootstrapEntry.Position.Index,
            BootstrapEntry.Position.Term,
            EntryKind.Bootstrap,
            default,
            bootstrap.Encode());
        core.Initialise(FirstEntry);
        Applier.Execute(Context.Machine, FirstEntry, Results);
        Context.Applied = FirstEntry.Position;
        Commit();
        Apply(RunEntries.Open);
    }

    public static ReplicaOptions Options { get; } =
        new() { Members = [OwnMember], Seed = 1, FreshCluster = Cluster, FreshSecret = default };

    public ReplicaContext Context { get; }

    /// <summary>The first entry of the log. It creates the cluster.</summary>
    public LogEntry FirstEntry { get; }

    /// <summary>The results of the last entry.</summary>
    public EngineResults Results { get; } = new();

    /// <summary>What the part asked of the disk.</summary>
    public List<DiskWork> Work { get; } = [];

    public List<ReplicaEvent> Reports { get; } = [];

    /// <summary>The changes of the members that have ended.</summary>
    public List<PendingRequest> Ended { get; } = [];

    /// <summary>Makes everything in the log durable, and so committed.</summary>
    public void Commit()
    {
        Context.Core.Drain(new RaftOutput());
        Context.Core.OnPersisted(Context.Core.CurrentTerm, Context.Core.Log.Last);
    }

    /// <summary>Proposes requests as one batch, commits it and applies it to the queues.</summary>
    /// <returns>The entry.</returns>
    public LogEntry Apply(params ReadOnlySpan<QueueRequest> requests) => Apply(_entries.Next(requests));

    public void Pass(int milliseconds) =>
        Context.UpdateTime(new TickInput(Context.NowMs + milliseconds, Context.WallMs + milliseconds));

    public bool Send(PeerMessage message) => true;

    public void AskDisk(DiskWork work) => Work.Add(work);

    public void Complete(PendingRequest request) => Ended.Add(request);

    public void Identify(ServerIdentity identity)
    {
    }

    public uint SessionAwaiting(Utf8Text replyName) => 0;

    public void Reply(in DirectReply reply)
    {
    }

    public void Report(ReplicaEvent happened) => Reports.Add(happened);

    private LogEntry Apply(byte[] payload)
    {
        Context.Core.Propose(default, payload).Outcome.ShouldBe(ProposeOutcome.Proposed);
        Commit();
        Context.Core.Log.TryGet(Context.Core.CommitIndex, out LogEntry entry).ShouldBeTrue();
        Applier.Execute(Context.Machine, entry, Results);
        Context.Applied = entry.Position;
        return entry;
    }
}
