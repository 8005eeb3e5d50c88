using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Peers;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Replica.Tests.Batches;

/// <summary>A client that causes much work is throttled and loses nothing. Other clients overtake that client.</summary>
public sealed class SlowClientTests
{
    private const int Subscribers = 20;
    private const int ListLength = 50;

    private readonly TestCluster _cluster = new(
        seed: 8, nodes: 3, options => options with { Limits = new EngineLimits { MaxWorkPerEntry = 4_000 } });

    private readonly uint _node;
    private readonly QueueName _calm;
    private int _published;

    public SlowClientTests()
    {
        _cluster.StartAndElect();
        _node = _cluster.Follower.Id;
        _calm = QueueName.Of("calm", Do(new CreateVirtualHost(Utf8Text.Of("other"))).Declared.Id);
        Do(new DeclareQueue(_calm, QueueSettings.Default));
        Do(new DeclareQueue(QueueName.Of("calm"), QueueSettings.Default));
        for (int i = 0; i < Subscribers; i++)
        {
            Do(new DeclareQueue(QueueName.Of($"q{i}"), QueueSettings.Default));
            Do(new Bind(0, Utf8Text.Of("amq.fanout"), Utf8Text.Of($"q{i}"), default));
        }

        _cluster.Pass(2_000);
    }

    private long Stored => _cluster[_node].Replica.Machine.FindQueue(QueueName.Of("q0"))!.Ready;

    [Theory]
    [InlineData(0)]
    [InlineData(0.05)]
    public void Lists_that_are_cut_are_stored_once_and_in_order(double loss)
    {
        _cluster.Loss = loss;
        var lists = new List<PendingOperation>();
        for (int i = 0; i < 4; i++)
        {
            lists.Add(Broadcast("heavy"));
            _cluster[_node].EndTurn();
        }

        _cluster.Until(() => lists.TrueForAll(list => list.HasEnded));
        _cluster.Loss = 0;

        lists.ShouldAllBe(list => list.Result.Outcome == RequestOutcome.Replied && list.Result.Published.Count == 0);
        _cluster.Do(_node, QueueRequest.Of(new Receive(QueueName.Of("q7"), 1_000, 1_000))).Messages
            .Select(message => BitConverter.ToInt32(message.Content.Body.Span)).ShouldBe(Enumerable.Range(0, 4 * ListLength));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Another_client_overtakes_a_slow_one(bool isInSameVirtualHost)
    {
        PendingOperation[] heavy = [.. Enumerable.Range(0, 10).Select(_ => Broadcast("heavy"))];
        _cluster.Pass(2);

        PendingOperation calm = PublishTo(isInSameVirtualHost ? QueueName.Of("calm") : _calm);
        _cluster.Until(() => calm.HasEnded, atMostTicks: 3);

        heavy.ShouldAllBe(list => !list.HasEnded);
    }

    [Fact]
    public void Many_new_connections_do_not_delay_another_virtual_host()
    {
        for (int i = 0; i < 30; i++)
        {
            Broadcast($"connection {i}");
        }

        PendingOperation calm = PublishTo(_calm);
        _cluster.Until(() => calm.HasEnded, atMostTicks: 3);

        Stored.ShouldBeLessThan(ListLength);
    }

    [Fact, Slow]
    public void A_slow_client_does_not_time_out_while_its_requests_make_progress()
    {
        long startMs = _cluster.NowMs;
        PendingOperation[] heavy = [.. Enumerable.Range(0, 30).Select(_ => Broadcast("heavy"))];

        _cluster.Until(() => heavy.All(list => list.HasEnded));

        (_cluster.NowMs - startMs).ShouldBeGreaterThan(10_000);
        heavy.ShouldAllBe(list => list.Result.Outcome == RequestOutcome.Replied);
    }

    [Fact]
    public void A_list_that_is_partly_stored_ends_with_an_unknown_outcome()
    {
        PendingOperation list = Broadcast("heavy");
        _cluster.Until(() => Stored > 0);
        _cluster.Settle();

        _cluster[_node].Handle(new RequestGoneInput(list));

        Stored.ShouldBeLessThan(ListLength);
        list.Result.Outcome.ShouldBe(RequestOutcome.OutcomeUnknown);
    }

    [Fact]
    public void Only_the_sent_part_of_a_list_that_times_out_has_an_unknown_outcome()
    {
        PendingOperation known = Broadcast("heavy");
        _cluster.Until(() => known.HasEnded);
        PendingOperation list = Broadcast("heavy", wantsEachResult: true);
        _cluster.Until(() => Stored > ListLength);
        _cluster.Changes = message => message is BatchMessage ? [] : [message];

        _cluster.Until(() => list.HasEnded);

        RequestOutcome[] outcomes = [.. Enumerable.Range(0, ListLength).Select(place => list.Result.OfPublish(place).Outcome)];
        outcomes.Distinct().ShouldBe([RequestOutcome.Replied, RequestOutcome.OutcomeUnknown, RequestOutcome.Overloaded]);
        outcomes.Count(outcome => outcome == RequestOutcome.Replied).ShouldBe((int)Stored - ListLength);
        _cluster.Changes = message => [message];
        _cluster.Pass(5_000);
        outcomes.Count(outcome => outcome != RequestOutcome.Overloaded).ShouldBe((int)Stored - ListLength);
    }

    private RequestResult Do<T>(T operation)
        where T : IOperation => _cluster.Do(_node, QueueRequest.Of(operation)).Reply;

    private PendingOperation PublishTo(QueueName queue) => _cluster.Submit(
        _node,
        QueueRequest.Of(new Publish(MessageContent.For(queue, default)) { VirtualHost = queue.VirtualHost }) with
        {
            Client = new RequestClient(queue.VirtualHost, "calm"),
        });

    private PendingOperation Broadcast(string connection, bool wantsEachResult = false)
    {
        var list = new RequestList();
        for (int i = 0; i < ListLength; i++)
        {
            list.Add(new Publish(new MessageContent("amq.fanout"u8.ToArray(), default, BitConverter.GetBytes(_published++))));
        }

        return _cluster.Submit(
            _node, QueueRequest.Of(list) with { Client = new RequestClient(0, connection), WantsEachResult = wantsEachResult });
    }
}
