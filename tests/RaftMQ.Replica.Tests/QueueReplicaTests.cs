using RaftMQ.Consensus;
using RaftMQ.Queues;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;
using RaftMQ.Storage.Identity;

namespace RaftMQ.Replica.Tests;

/// <summary>The turns in which production and the simulator step a replica.</summary>
public sealed class QueueReplicaTests
{
    private const int TickMs = 10;

    private readonly Queue<ReplicaInput> _inputs = new();
    private readonly List<ReplicaInput> _handled = [];
    private ReplicaEnd? _end;

    [Fact]
    public void A_turn_handles_a_limited_number_of_inputs()
    {
        TestCluster cluster = SingleNode();
        QueueReplica replica = ReplicaOf(cluster[1], firstTickMs: long.MaxValue);
        replica.MaxInputsPerTurn = 2;
        for (int i = 0; i < 5; i++)
        {
            _inputs.Enqueue(new RequestInput(Ask.Queues()));
        }

        _end = replica.Step(_inputs, cluster.NowMs, wallMs: 0);
        _inputs.Count.ShouldBe(3);

        _end = replica.Step(_inputs, cluster.NowMs, wallMs: 0);
        _end = replica.Step(_inputs, cluster.NowMs, wallMs: 0);
        _inputs.ShouldBeEmpty();
    }

    [Fact]
    public void A_turn_ends_when_it_has_applied_entries_with_enough_work()
    {
        var cluster = new TestCluster(
            seed: 54, nodes: 1, options => options with { MaxWorkPerTurn = 400, CommitsAsInPaper = true });
        TestNode node = cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        node.DiskIsHeld = true;
        for (int batch = 0; batch < 5; batch++)
        {
            for (int i = 0; i < 4; i++)
            {
                node.Submit(Ask.Publish("orders", "m"u8));
            }

            cluster.Step();
        }

        node.DoDiskWork();
        var messages = new List<long>();
        do
        {
            node.Replica.EndTurn();
            messages.Add(node.Replica.Machine.MessageCount);
        }
        while (node.Replica.HasWork);

        messages.ShouldBe([8, 16, 20], "an entry with four publishes takes more than 200 steps");
    }

    [Fact]
    public void A_tick_comes_after_the_inputs_of_the_same_turn()
    {
        TestCluster cluster = SingleNode();
        QueueReplica replica = ReplicaOf(cluster[1], cluster.NowMs);
        _inputs.Enqueue(new RequestInput(Ask.Queues()));

        _end = replica.Step(_inputs, cluster.NowMs, wallMs: 7);

        _handled.Select(input => input.GetType()).ShouldBe([typeof(RequestInput), typeof(TickInput)]);
        _handled[1].ShouldBe(new TickInput(cluster.NowMs, WallMs: 7));
    }

    [Fact]
    public void Missed_ticks_are_not_repeated_in_a_burst()
    {
        TestCluster cluster = SingleNode();
        QueueReplica replica = ReplicaOf(cluster[1], cluster.NowMs);
        long lateMs = cluster.NowMs + (50 * TickMs);

        for (int i = 0; i < 20; i++)
        {
            _end = replica.Step(_inputs, lateMs, wallMs: 0);
            lateMs++;
        }

        _handled.Count.ShouldBe(3, "one is late, one is due at once, and one a tick later");
        replica.NextTickMs.ShouldBeGreaterThanOrEqualTo(lateMs);
    }

    [Fact]
    public void A_stopping_node_ends_when_its_last_request_has_ended()
    {
        TestCluster cluster = SingleNode();
        QueueReplica replica = ReplicaOf(cluster[1], firstTickMs: long.MaxValue);
        cluster[1].DiskIsHeld = true;
        PendingOperation request = cluster[1].Submit(Ask.Publish("orders", "m"u8));

        _inputs.Enqueue(new StopInput(HandOver: false));
        _end = replica.Step(_inputs, cluster.NowMs, wallMs: 0);
        replica.IsStopping.ShouldBeTrue();
        _end.ShouldBeNull("a request waits for the disk");

        cluster[1].DiskIsHeld = false;
        cluster.Until(() => cluster[1].HasCompleted(request));
        cluster.Settle();
        _end = replica.Step(_inputs, cluster.NowMs, wallMs: 0);
        _end.ShouldBe(ReplicaEnd.Stopped);
    }

    [Fact]
    public void A_stopping_node_does_not_wait_for_ever_for_a_request()
    {
        TestCluster cluster = SingleNode();
        QueueReplica replica = ReplicaOf(cluster[1], firstTickMs: long.MaxValue);
        cluster[1].DiskIsHeld = true;
        cluster[1].Submit(Ask.Publish("orders", "m"u8));
        _inputs.Enqueue(new StopInput(HandOver: false));

        _end = replica.Step(_inputs, cluster.NowMs, wallMs: 0);
        _end = replica.Step(_inputs, cluster.NowMs + 2_000, wallMs: 0);
        _end.ShouldBeNull();
        _end = replica.Step(_inputs, cluster.NowMs + 2_001, wallMs: 0);

        _end.ShouldBe(ReplicaEnd.Stopped);
    }

    [Fact]
    public void A_stopping_leader_ends_when_another_node_leads()
    {
        var cluster = new TestCluster(seed: 51, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Pass(10);
        QueueReplica replica = ReplicaOf(leader, firstTickMs: long.MaxValue);
        _inputs.Enqueue(new StopInput(HandOver: true));
        long? newLeaderSinceMs = null;

        while (_end is null)
        {
            _end = replica.Step(_inputs, cluster.NowMs, wallMs: 0);
            if (leader.Replica.Core.Role != Role.Leader)
            {
                newLeaderSinceMs ??= cluster.NowMs;
            }

            cluster.Pass();
        }

        (cluster.NowMs - newLeaderSinceMs!.Value).ShouldBeLessThanOrEqualTo(TickMs);
    }

    [Fact]
    public void A_stopping_leader_ends_although_no_other_node_takes_over()
    {
        var cluster = new TestCluster(seed: 52, nodes: 3);
        TestNode leader = cluster.StartAndElect();
        cluster.Pass(10);
        QueueReplica replica = ReplicaOf(leader, firstTickMs: long.MaxValue);
        _inputs.Enqueue(new StopInput(HandOver: true));

        // The others get no message in the meantime.
        _end = replica.Step(_inputs, cluster.NowMs, wallMs: 0);
        _end = replica.Step(_inputs, cluster.NowMs + 1_000, wallMs: 0);
        _end.ShouldBeNull();
        _end = replica.Step(_inputs, cluster.NowMs + 1_001, wallMs: 0);

        _end.ShouldBe(ReplicaEnd.Stopped);
    }

    [Fact]
    public void Inputs_that_follow_the_end_stay_in_the_queue()
    {
        var cluster = new TestCluster(seed: 53, nodes: 2);
        cluster[1].Start();
        QueueReplica replica = ReplicaOf(cluster[1], cluster.NowMs);
        ServerId self = cluster[1].Replica.Identity.Server;
        var creator = new ServerId(new NodeId(2), 1);
        var membership = new Membership([TestCluster.MemberOf(2) with { Incarnation = 1 }]);
        var first = new BootstrapEntry(new ClusterId(7), creator, membership, BatchWriter.Alone(new ChangeLimits(new())));
        LogPosition position = BootstrapEntry.Position;
        var entry = new LogEntry(position.Index, position.Term, EntryKind.Bootstrap, default, first.Encode());
        var inOtherCluster = new PeerMetInput(new ServerIdentity(new ClusterId(8), creator), null);
        var read = new RequestInput(Ask.Queues());
        _inputs.Enqueue(new PeerMessageInput(new ClusterId(7), new BootstrapMessage(creator, self, entry)));
        _inputs.Enqueue(inOtherCluster);
        _inputs.Enqueue(read);

        _end = replica.Step(_inputs, cluster.NowMs, wallMs: 0);

        _end.ShouldBe(ReplicaEnd.ClusterAbandoned);
        _inputs.ShouldBe([read]);
        _handled.Count.ShouldBe(2, "no tick either");
    }

    [Fact]
    public void Time_is_advanced_before_requests_can_fill_the_log()
    {
        TestCluster cluster = SingleNode();
        cluster.Do(1, QueueRequest.Of(new Publish(MessageContent.For(QueueName.Of("orders"), default)) { DelayMs = 1 }));
        QueueReplica replica = ReplicaOf(cluster[1], cluster.NowMs);
        LogIndex last = replica.Core.Log.Last.Index;
        _inputs.Enqueue(new RequestInput(new PendingOperation(Ask.Publish("orders", "next"u8))));

        replica.Step(_inputs, cluster.NowMs + 100, cluster[1].Clocks.WallMs + 100);

        replica.Core.Log.TryGet(last.Next, out LogEntry first).ShouldBeTrue();
        Batch.TryRead(first.Payload, out Batch batch).ShouldBeTrue();
        batch.WithUsers().Single().Request.Kind.ShouldBe(OperationKind.AdvanceTime);
        replica.Core.Log.Last.Index.ShouldBeGreaterThan(last.Next);
    }

    private static TestCluster SingleNode()
    {
        var cluster = new TestCluster(seed: 50, nodes: 1);
        cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        return cluster;
    }

    /// <summary>The test cluster still ticks the node, also if <see cref="QueueReplica.Step"/> does not.</summary>
    private QueueReplica ReplicaOf(TestNode node, long firstTickMs)
    {
        (node.Replica.NextTickMs, node.Replica.OnInput) = (firstTickMs, _handled.Add);
        return node.Replica;
    }
}
