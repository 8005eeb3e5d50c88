using System.Text;
using RaftMQ.Queues.Results;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Requests;

/// <summary>
/// Messages stay in the log (src/RaftMQ.Storage/README.md#bodies). A pop gets its message also when the entry left memory long
/// ago.
/// </summary>
public sealed class MessageBodyTests
{
    private static readonly ReceiveRequest PopOrders = Ask.Pop("orders");

    [Theory]
    [InlineData(1)]
    [InlineData(40)]
    [InlineData(1 << 20)]
    public void A_message_that_is_no_longer_in_memory_is_read_back(int loadBytes)
    {
        TestCluster cluster = WithBacklog(seed: 1, messages: 60, loadBytes);

        foreach (uint node in new uint[] { 1, 2, 3 })
        {
            PendingOperation[] pops = [.. Enumerable.Range(0, 20).Select(_ => cluster.Submit(node, PopOrders))];
            cluster.Until(() => Array.TrueForAll(pops, pop => pop.HasEnded));
            pops.Select(pop => pop.Result.Text())
                .ShouldBe(Enumerable.Range((int)(node - 1) * 20, 20).Select(TextOf), ignoreOrder: node != cluster.Leader!.Id);
        }

        cluster.Do(1, PopOrders).ShouldHaveFoundNothing();
    }

    [Fact]
    public void The_first_result_of_a_key_is_read_back_too()
    {
        TestCluster cluster = WithBacklog(seed: 2, messages: 3);
        ReceiveRequest keyed = Ask.Pop("orders", "key-1");

        OperationResult first = cluster.Do(1, keyed);
        OperationResult again = cluster.Do(2, keyed);

        first.Text().ShouldBe(TextOf(0));
        again.Text().ShouldBe(TextOf(0));
    }

    [Fact]
    public void Two_requests_may_wait_for_the_same_body()
    {
        TestCluster cluster = WithBacklog(seed: 3, messages: 3);
        ReceiveRequest keyed = Ask.Pop("orders", "key-1");
        PendingOperation[] pops = [.. Enumerable.Range(0, 3).Select(_ => cluster.Submit(1, keyed)), cluster.Submit(1, PopOrders)];

        cluster.Until(() => Array.TrueForAll(pops, pop => pop.HasEnded));

        pops.Select(pop => pop.Result.Text()).ShouldBe([TextOf(0), TextOf(0), TextOf(0), TextOf(1)]);
    }

    [Fact]
    public void A_message_that_cannot_be_read_in_time_returns_to_the_queue()
    {
        TestCluster cluster = WithBacklog(seed: 4, messages: 3);
        PendingOperation pop = PopWhoseBodyIsHeld(cluster);

        cluster.Until(() => pop.HasEnded, atMostTicks: 1_100);

        pop.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
        cluster[1].DiskIsHeld = false;
        cluster.Until(() => cluster[1].Replica.Stall == RaftMQ.Replica.Peers.Stall.None);
        cluster.Do(1, PopOrders).Text().ShouldBe(TextOf(0));
    }

    [Fact]
    public void A_node_that_stops_waits_until_messages_are_read()
    {
        TestCluster cluster = WithBacklog(seed: 5, messages: 3);
        PendingOperation pop = PopWhoseBodyIsHeld(cluster);

        cluster[1].Replica.HasRequestsInFlight.ShouldBeTrue();
        cluster[1].Replica.EndAllRequests();

        pop.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
    }

    [Fact]
    public void The_message_of_a_client_that_goes_while_it_is_read_returns_to_the_queue()
    {
        TestCluster cluster = WithBacklog(seed: 6, messages: 3);
        PendingOperation pop = PopWhoseBodyIsHeld(cluster);

        cluster[1].Handle(new RequestGoneInput(pop));
        cluster.Pass();
        pop.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);

        cluster[1].DiskIsHeld = false;
        cluster.Pass(5);
        cluster[1].Replica.HasRequestsInFlight.ShouldBeFalse();
        cluster.Do(2, PopOrders).Text().ShouldBe(TextOf(0));
    }

    [Fact]
    public void A_message_for_which_its_node_has_no_memory_returns_to_the_queue()
    {
        TestCluster cluster = WithBacklog(seed: 7, messages: 1);
        var pop = new PendingOperation(PopOrders with { BodyReservation = new NoMemory() });
        cluster[1].Handle(new RequestInput(pop));
        cluster.Until(() => pop.HasEnded);

        pop.Result.Outcome.ShouldBe(RequestOutcome.Overloaded);
        pop.Result.Limit.ShouldBe(NoMemory.Limit);
        cluster.Do(2, PopOrders).Text().ShouldBe(TextOf(0));
    }

    [Fact]
    public void A_message_for_which_its_node_has_no_memory_stays_for_a_repetition_with_the_same_key()
    {
        TestCluster cluster = WithBacklog(seed: 8, messages: 2);
        ReceiveRequest keyed = Ask.Pop("orders", "key");
        var pop = new PendingOperation(keyed with { BodyReservation = new NoMemory() });
        cluster[1].Handle(new RequestInput(pop));
        cluster.Until(() => pop.HasEnded);

        pop.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown, "it has taken the message");
        cluster.Do(2, keyed).Text().ShouldBe(TextOf(0));
    }

    /// <summary>Creates three nodes with messages. They keep no durable entry in memory.</summary>
    private static TestCluster WithBacklog(int seed, int messages, int loadBytes = 1 << 20)
    {
        var cluster = new TestCluster(seed, nodes: 3, options =>
            options with
            {
                BodyLoadBytes = loadBytes,
                Raft = options.Raft with { TailBytes = 0 },
            });
        cluster.StartAndElect();
        cluster.Do(1, Ask.Create("orders"));
        for (int i = 0; i < messages; i++)
        {
            cluster
                .Do(1, Ask.Publish("orders", Encoding.UTF8.GetBytes(TextOf(i))))
                .Reply.Refusal.ShouldBe(Refusal.None);
        }

        cluster.Settle();
        return cluster;
    }

    /// <summary>Starts a pop on node 1. The pop is committed and applied, but the disk has not read the body.</summary>
    private static PendingOperation PopWhoseBodyIsHeld(TestCluster cluster)
    {
        cluster[1].DiskIsHeld = true;
        PendingOperation pop = cluster.Submit(1, PopOrders);
        cluster.Until(() => pop.Stage == OperationStage.Loading);
        pop.HasEnded.ShouldBeFalse();
        return pop;
    }

    private static string TextOf(int message) => "message " + message;

    private sealed class NoMemory : IBodyReservation
    {
        public static LimitReached Limit { get; } = new(NodeLimit.ReceivedBytes, 5);

        public LimitReached? Reserve(long bytes) => Limit;
    }
}
