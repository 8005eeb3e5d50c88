using System.Text;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests;

/// <summary>
/// Messages stay in the log (design, Queues). A pop gets its message also when the entry left
/// memory long ago.
/// </summary>
public sealed class Bodies
{
    private static readonly QueueRequest PopOrders = Ask.Pop("orders");

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    [InlineData(1 << 20)]
    public void A_message_that_is_no_longer_in_memory_is_read_back(int loadBytes)
    {
        World world = WithBacklog(seed: 1, messages: 60, loadBytes);

        foreach (uint node in new uint[] { 1, 2, 3 })
        {
            PendingOperation[] pops = [.. Enumerable.Range(0, 20).Select(_ => world.Submit(node, PopOrders))];
            world.Until(() => Array.TrueForAll(pops, pop => pop.HasEnded));
            pops.Select(pop => pop.Result.Text())
                .ShouldBe(Enumerable.Range((int)(node - 1) * 20, 20).Select(TextOf), ignoreOrder: node != world.Leader!.Id);
        }

        world.Do(1, PopOrders).ShouldHaveFoundNothing();
    }

    [Fact]
    public void The_first_result_of_a_key_is_read_back_too()
    {
        World world = WithBacklog(seed: 2, messages: 3);
        QueueRequest keyed = Ask.Pop("orders", "key-1");

        OperationResult first = world.Do(1, keyed);
        OperationResult again = world.Do(2, keyed);

        first.Text().ShouldBe(TextOf(0));
        again.Text().ShouldBe(TextOf(0));
    }

    [Fact]
    public void Two_requests_may_wait_for_the_same_body()
    {
        World world = WithBacklog(seed: 3, messages: 3);
        QueueRequest keyed = Ask.Pop("orders", "key-1");
        PendingOperation[] pops = [.. Enumerable.Range(0, 3).Select(_ => world.Submit(1, keyed)), world.Submit(1, PopOrders)];

        world.Until(() => Array.TrueForAll(pops, pop => pop.HasEnded));

        pops.Select(pop => pop.Result.Text()).ShouldBe([TextOf(0), TextOf(0), TextOf(0), TextOf(1)]);
    }

    [Fact]
    public void A_message_that_cannot_be_read_in_time_returns_to_the_queue()
    {
        World world = WithBacklog(seed: 4, messages: 3);
        PendingOperation pop = PopWhoseBodyIsHeld(world);

        world.Until(() => pop.HasEnded, atMostTicks: 1_100);

        pop.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
        world[1].DiskIsHeld = false;
        world.Pass(5);
        world.Do(1, PopOrders).Text().ShouldBe(TextOf(0));
    }

    [Fact]
    public void A_node_that_stops_waits_until_messages_are_read()
    {
        World world = WithBacklog(seed: 5, messages: 3);
        PendingOperation pop = PopWhoseBodyIsHeld(world);

        world[1].Replica.HasRequestsUnderWay.ShouldBeTrue();
        world[1].Replica.EndAllRequests();

        pop.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
    }

    [Fact]
    public void The_message_of_a_client_that_goes_while_it_is_read_returns_to_the_queue()
    {
        World world = WithBacklog(seed: 6, messages: 3);
        PendingOperation pop = PopWhoseBodyIsHeld(world);

        world[1].Handle(new RequestGoneInput(pop));
        world.Pass();
        pop.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);

        world[1].DiskIsHeld = false;
        world.Pass(5);
        world[1].Replica.HasRequestsUnderWay.ShouldBeFalse();
        world.Do(2, PopOrders).Text().ShouldBe(TextOf(0));
    }

    [Fact]
    public void A_message_for_which_its_node_has_no_memory_returns_to_the_queue()
    {
        World world = WithBacklog(seed: 7, messages: 1);
        var pop = new PendingOperation(PopOrders) { BodyReservation = new NoMemory() };
        world[1].Handle(new RequestInput(pop));
        world.Until(() => pop.HasEnded);

        pop.Result.Outcome.ShouldBe(RequestOutcome.Overloaded);
        pop.Result.Limit.ShouldBe(NoMemory.Limit);
        world.Do(2, PopOrders).Text().ShouldBe(TextOf(0));
    }

    [Fact]
    public void A_message_for_which_its_node_has_no_memory_stays_for_a_repetition_with_the_same_key()
    {
        World world = WithBacklog(seed: 8, messages: 2);
        QueueRequest keyed = Ask.Pop("orders", "key");
        var pop = new PendingOperation(keyed) { BodyReservation = new NoMemory() };
        world[1].Handle(new RequestInput(pop));
        world.Until(() => pop.HasEnded);

        pop.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown, "it has taken the message");
        world.Do(2, keyed).Text().ShouldBe(TextOf(0));
    }

    /// <summary>Creates three nodes with messages. They keep no durable entry in memory.</summary>
    private static World WithBacklog(int seed, int messages, int loadBytes = 1 << 20)
    {
        var world = new World(seed, nodes: 3, options =>
            options with
            {
                BodyLoadBytes = loadBytes,
                Raft = options.Raft with { TailBytes = 0 },
            });
        world.StartAndElect();
        world.Do(1, Ask.Create("orders"));
        for (int i = 0; i < messages; i++)
        {
            world
                .Do(1, Ask.Publish("orders", Encoding.UTF8.GetBytes(TextOf(i))))
                .Reply.Refusal.ShouldBe(Refusal.None);
        }

        world.Settle();
        return world;
    }

    /// <summary>
    /// Starts a pop on node 1. It is committed and applied, but the disk has not read its body.
    /// </summary>
    private static PendingOperation PopWhoseBodyIsHeld(World world)
    {
        world[1].DiskIsHeld = true;
        PendingOperation pop = world.Submit(1, PopOrders);
        world.Until(() => pop.Stage == OperationStage.Loading);
        pop.HasEnded.ShouldBeFalse();
        return pop;
    }

    private static string TextOf(int message) => "message " + message;

    private sealed class NoMemory : IBodyReservation
    {
        public static LimitReached Limit { get; } = new(NodeLimit.PoppedBytes, 5);

        public LimitReached? Reserve(long bytes) => Limit;
    }
}
