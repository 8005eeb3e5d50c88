using RaftMQ.Consensus;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>The turns in which production and the simulator step a replica.</summary>
public sealed class ReplicaDriverTests
{
    private const int TickMs = 10;

    private readonly Queue<ReplicaInput> _inputs = new();
    private readonly List<ReplicaInput> _handled = [];

    [Fact]
    public void A_turn_handles_a_limited_number_of_inputs()
    {
        World world = SingleNode();
        ReplicaDriver driver = DriverOf(world[1], firstTickMs: long.MaxValue);
        driver.MaxInputsPerTurn = 2;
        for (int i = 0; i < 5; i++)
        {
            _inputs.Enqueue(new RequestInput(Ask.Queues()));
        }

        driver.Step(_inputs, world.NowMs, wallMs: 0);
        _inputs.Count.ShouldBe(3);

        driver.Step(_inputs, world.NowMs, wallMs: 0);
        driver.Step(_inputs, world.NowMs, wallMs: 0);
        _inputs.ShouldBeEmpty();
    }

    [Fact]
    public void A_turn_ends_when_it_has_applied_entries_with_enough_work()
    {
        var world = new World(seed: 54, nodes: 1, options => options with { MaxWorkPerTurn = 10 });
        WorldNode node = world.StartAndElect();
        world.Do(1, Ask.Create("orders"));
        node.DiskIsHeld = true;
        for (int batch = 0; batch < 5; batch++)
        {
            for (int i = 0; i < 4; i++)
            {
                node.Submit(Ask.Publish("orders", "m"u8));
            }

            world.Step();
        }

        node.DoDiskWork();
        var messages = new List<long>();
        do
        {
            node.Replica.EndTurn();
            messages.Add(node.Replica.Machine.MessageCount);
        }
        while (node.Replica.HasWork);

        messages.ShouldBe([8, 16, 20], "an entry with four publishes is five units of work");
    }

    [Fact]
    public void A_tick_comes_after_the_inputs_of_the_same_turn()
    {
        World world = SingleNode();
        ReplicaDriver driver = DriverOf(world[1], world.NowMs);
        _inputs.Enqueue(new RequestInput(Ask.Queues()));

        driver.Step(_inputs, world.NowMs, wallMs: 7);

        _handled.Select(input => input.GetType()).ShouldBe([typeof(RequestInput), typeof(TickInput)]);
        _handled[1].ShouldBe(new TickInput(world.NowMs, WallMs: 7));
    }

    [Fact]
    public void Missed_ticks_are_not_repeated_in_a_burst()
    {
        World world = SingleNode();
        ReplicaDriver driver = DriverOf(world[1], world.NowMs);
        long lateMs = world.NowMs + (50 * TickMs);

        for (int i = 0; i < 20; i++)
        {
            driver.Step(_inputs, lateMs, wallMs: 0);
            lateMs++;
        }

        _handled.Count.ShouldBe(3, "one is late, one is due at once, and one a tick later");
        driver.NextTickMs.ShouldBeGreaterThanOrEqualTo(lateMs);
    }

    [Fact]
    public void A_stopping_node_ends_when_its_last_request_has_ended()
    {
        World world = SingleNode();
        ReplicaDriver driver = DriverOf(world[1], firstTickMs: long.MaxValue);
        world[1].DiskIsHeld = true;
        PendingOperation request = world[1].Submit(Ask.Publish("orders", "m"u8));

        _inputs.Enqueue(new StopInput(HandOver: false));
        driver.Step(_inputs, world.NowMs, wallMs: 0);
        driver.IsStopping.ShouldBeTrue();
        driver.End.ShouldBeNull("a request waits for the disk");

        world[1].DiskIsHeld = false;
        world.Until(() => request.HasEnded);
        driver.Step(_inputs, world.NowMs, wallMs: 0);
        driver.End!.Reason.ShouldBe(ReplicaEndReason.Stopped);
    }

    [Fact]
    public void A_stopping_node_does_not_wait_for_ever_for_a_request()
    {
        World world = SingleNode();
        ReplicaDriver driver = DriverOf(world[1], firstTickMs: long.MaxValue);
        world[1].DiskIsHeld = true;
        world[1].Submit(Ask.Publish("orders", "m"u8));
        _inputs.Enqueue(new StopInput(HandOver: false));

        driver.Step(_inputs, world.NowMs, wallMs: 0);
        driver.Step(_inputs, world.NowMs + 2_000, wallMs: 0);
        driver.End.ShouldBeNull();
        driver.Step(_inputs, world.NowMs + 2_001, wallMs: 0);

        driver.End!.Reason.ShouldBe(ReplicaEndReason.Stopped);
    }

    [Fact]
    public void A_stopping_leader_ends_when_another_node_leads()
    {
        var world = new World(seed: 51, nodes: 3);
        WorldNode leader = world.StartAndElect();
        world.Pass(10);
        ReplicaDriver driver = DriverOf(leader, firstTickMs: long.MaxValue);
        _inputs.Enqueue(new StopInput(HandOver: true));
        long? newLeaderSinceMs = null;

        while (driver.End is null)
        {
            driver.Step(_inputs, world.NowMs, wallMs: 0);
            if (leader.Replica.Core.Role != Role.Leader)
            {
                newLeaderSinceMs ??= world.NowMs;
            }

            world.Pass();
        }

        (world.NowMs - newLeaderSinceMs!.Value).ShouldBeLessThanOrEqualTo(TickMs);
    }

    [Fact]
    public void A_stopping_leader_ends_although_no_other_node_takes_over()
    {
        var world = new World(seed: 52, nodes: 3);
        WorldNode leader = world.StartAndElect();
        world.Pass(10);
        ReplicaDriver driver = DriverOf(leader, firstTickMs: long.MaxValue);
        _inputs.Enqueue(new StopInput(HandOver: true));

        // The others get no message in the meantime.
        driver.Step(_inputs, world.NowMs, wallMs: 0);
        driver.Step(_inputs, world.NowMs + 1_000, wallMs: 0);
        driver.End.ShouldBeNull();
        driver.Step(_inputs, world.NowMs + 1_001, wallMs: 0);

        driver.End!.Reason.ShouldBe(ReplicaEndReason.Stopped);
    }

    [Fact]
    public void Inputs_that_follow_the_end_stay_in_the_queue()
    {
        var world = new World(seed: 53, nodes: 2);
        world[1].Start();
        ReplicaDriver driver = DriverOf(world[1], world.NowMs);
        ServerId self = world[1].Replica.Identity.Server;
        var creator = new ServerId(new NodeId(2), 1);
        var membership = new Membership([World.MemberOf(2) with { Incarnation = 1 }], version: 99);
        var first = new BootstrapEntry(new ClusterId(7), creator, membership, BatchWriter.Alone(new ChangeLimits(new())));
        LogPosition position = BootstrapEntry.Position;
        var entry = new LogEntry(position.Index, position.Term, EntryKind.Bootstrap, default, first.Encode());
        var read = new RequestInput(Ask.Queues());
        _inputs.Enqueue(new PeerMessageInput(new ClusterId(7), new BootstrapMessage(creator, self, entry)));
        _inputs.Enqueue(read);

        driver.Step(_inputs, world.NowMs, wallMs: 0);

        driver.End!.Reason.ShouldBe(ReplicaEndReason.VersionRefused);
        _inputs.ShouldBe([read]);
        _handled.Count.ShouldBe(1, "no tick either");
    }

    private static World SingleNode()
    {
        var world = new World(seed: 50, nodes: 1);
        world.StartAndElect();
        world.Do(1, Ask.Create("orders"));
        return world;
    }

    /// <summary>
    /// A driver for a node of the test cluster. The cluster still ticks the node if the driver does
    /// not.
    /// </summary>
    private ReplicaDriver DriverOf(WorldNode node, long firstTickMs) => new(node.Replica, firstTickMs) { OnInput = _handled.Add };
}
