using System.Collections.Concurrent;
using System.Text;
using RabbitMQ.Client;
using RaftMQ.Broker;
using RaftMQ.Broker.Consumers;
using RaftMQ.Broker.Session;
using RaftMQ.Broker.Streams;
using RaftMQ.Connections;
using RaftMQ.Integration.Tests.Connections;
using RaftMQ.Queues;
using RaftMQ.Queues.Consumers;
using RaftMQ.Queues.Properties;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Broker.Consumers;

/// <summary>A subscription with credit, without a protocol. In a cluster, its node is a follower.</summary>
[InTurns]
public sealed class SubscriptionTests : IConsumer, IAsyncDisposable
{
    private readonly ConcurrentQueue<Delivery> _delivered = new();
    private Action<Delivery> _onDelivered = _ => { };
    private TestCluster _cluster = null!;
    private IConnection _publisher = null!;
    private IChannel _channel = null!;
    private BareConnection _connection = null!;
    private ConnectedSession _session = null!;
    private Settlements _settlements = null!;
    private Subscription _subscription = null!;

    private IEnumerable<long> Offsets => _delivered.Select(delivery => delivery.StreamOffset!.Value);

    public async ValueTask DisposeAsync()
    {
        await _settlements.EndStreamsAsync();
        _session.Close();
        _connection.Dispose();
        await _publisher.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    [Theory]
    [InlineData("quorum", 1)]
    [InlineData("classic", 3)]
    [InlineData("stream", 1)]
    [InlineData("stream", 3)]
    public async Task A_drain_ends_after_its_last_delivery_and_leaves_no_credit(string type, int nodes)
    {
        await StartAsync(type, nodes);
        await PublishAsync(600);

        await DrainAsync(10);
        _delivered.Count.ShouldBe(10);
        await DrainAsync(100_000);
        _delivered.Count.ShouldBe(600);

        await PublishAsync(5);
        await DrainAsync(2);
        _delivered.Count.ShouldBe(602);
    }

    [Fact]
    public async Task The_drain_of_a_filtered_stream_ends_although_no_message_matches()
    {
        await StartAsync("stream", filter: "rare");
        await PublishAsync(50);

        await DrainAsync(5);

        _delivered.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("quorum")]
    [InlineData("stream")]
    public async Task The_drain_of_a_deleted_queue_ends(string type)
    {
        await StartAsync(type);
        await _channel.QueueDeleteAsync("jobs");

        await DrainAsync(5);

        _delivered.ShouldBeEmpty();
    }

    [Fact]
    public async Task The_drain_of_an_empty_queue_is_one_request()
    {
        await StartAsync("quorum");
        int before = _cluster.Node.Submitted.Count;

        await DrainAsync(1_000);

        _cluster.Node.Submitted.Count.ShouldBe(before + 1);
    }

    [Fact]
    public async Task A_consumer_that_settles_and_grants_in_each_delivery_needs_one_entry_for_each_message()
    {
        const int Messages = 50;
        await StartAsync("quorum");
        await PublishAsync(Messages);
        ConcurrentQueue<bool> lingers = [];
        _cluster.Node.OnSubmit = request => lingers.Enqueue(request is SettleRequest { MayLinger: true });
        _onDelivered = delivery =>
        {
            _settlements.Add(_subscription.ReceiptOf(delivery), SettleOutcome.Accept);
            _subscription.Grant(1);
        };

        _subscription.Grant(1);

        // Each settlement waits for the grant behind it.
        await TestCluster.EventuallyAsync(() => lingers.Count == 1 + (2 * Messages));
        lingers.ShouldBe(Enumerable.Range(0, lingers.Count).Select(place => place % 2 == 1));
    }

    [Fact]
    public async Task A_repeated_change_of_the_credit_does_not_overwrite_a_later_grant()
    {
        await StartAsync("quorum");
        _cluster.Node.Prescribed = new OperationResult(RequestOutcome.Overloaded, null);
        Task changing = _subscription.SetPrefetchAsync(Prefetch.Credit(1)).AsTask();
        _cluster.Node.Prescribed = null;

        _subscription.Grant(2);
        await changing;
        await PublishAsync(3);

        await TestCluster.EventuallyAsync(() => _delivered.Count == 3);
    }

    [Fact]
    public async Task A_stream_delivers_unseen_messages_again_in_order_and_no_others()
    {
        await StartAsync("stream");
        await PublishAsync(5);
        _subscription.Grant(100);
        await TestCluster.EventuallyAsync(() => _delivered.Count == 5);
        await _subscription.SetPrefetchAsync(Prefetch.Credit(0));

        foreach (Delivery unseen in _delivered.Where(delivery => delivery.StreamOffset is 1 or 3 or 4))
        {
            _settlements.Add(_subscription.ReceiptOf(unseen), SettleOutcome.Unseen);
        }

        // The cursor waits at the end of the stream, and no publish wakes it.
        await DrainAsync(2);
        await PublishAsync(1);
        await DrainAsync(9);

        Offsets.ShouldBe([0, 1, 2, 3, 4, 1, 3, 4, 5]);
    }

    [Theory]
    [InlineData(SettleOutcome.Accept, true)]
    [InlineData(SettleOutcome.Skip, true)]
    [InlineData(SettleOutcome.Release, false)]
    public async Task A_flush_waits_for_returned_messages_but_not_for_settlements_that_may_linger(
        SettleOutcome outcome, bool isComplete)
    {
        await StartAsync("quorum");
        await PublishAsync(1);
        await DrainAsync(1);
        var pause = new TaskCompletionSource();
        _cluster.Node.Pause = pause.Task;

        _settlements.Add(_subscription.ReceiptOf(_delivered.Single()), outcome);
        _settlements.Send(maxLingering: 1);
        bool hasReturned = _settlements.Returned.IsCompleted;
        pause.SetResult();

        hasReturned.ShouldBe(isComplete);
    }

    [Fact]
    public async Task A_message_of_a_stream_that_returns_during_its_delivery_is_not_overtaken()
    {
        await StartAsync("stream");
        await PublishAsync(3);
        _onDelivered = delivery => _settlements.Add(
            _subscription.ReceiptOf(delivery), _delivered.Count == 2 ? SettleOutcome.Unseen : SettleOutcome.Accept);

        await DrainAsync(9);

        Offsets.ShouldBe([0, 1, 1, 2]);
    }

    [Theory]
    [InlineData(false, "first second none")]
    [InlineData(true, "none none none")]
    public async Task Each_message_gets_the_notes_of_its_settlement_unless_the_disks_are_full(bool isFull, string expected)
    {
        await StartAsync("quorum");
        await PublishAsync(3);
        await DrainAsync(3);
        _cluster.Node.Status = _cluster.Node.Status with { IsClusterFull = isFull };

        foreach ((Delivery delivery, string? note) in _delivered.Zip(["first", "second", null]))
        {
            SettleDetails? details = note is null ? null : new(DelayMs: 60_000, FieldTable.Of([new("x-error", note)]));
            _settlements.Add(_subscription.ReceiptOf(delivery), SettleOutcome.Nack, details: details);
        }

        await _subscription.SetPrefetchAsync(Prefetch.Credit(0));
        List<string> notes = [];
        while (await _channel.BasicGetAsync("jobs", autoAck: false) is { } message)
        {
            bool hasNote = message.BasicProperties.Headers!.TryGetValue("x-error", out object? note);
            notes.Add(hasNote ? Encoding.UTF8.GetString((byte[])note!) : "none");
            message.RoutingKey.ShouldBe("jobs");
        }

        string.Join(' ', notes).ShouldBe(expected);
    }

    void IConsumer.OnSubscribed()
    {
    }

    void IConsumer.Deliver(in Delivery delivery, ReadOnlyMemory<byte> payload)
    {
        _delivered.Enqueue(delivery);
        _onDelivered(delivery);
    }

    void IConsumer.OnRevoked(RaftMQ.Broker.Problems.Problem problem) => Assert.Fail(problem.Text);

    void IConsumer.OnEnded()
    {
    }

    private Task DrainAsync(int credit) => _subscription.DrainAsync(credit).WaitAsync(TestCluster.Patience);

    private Task PublishAsync(int messages) =>
        Task.WhenAll(Enumerable.Range(0, messages).Select(_ => _channel.BasicPublishAsync("", "jobs", new byte[1]).AsTask()));

    private async Task StartAsync(string type, int nodes = 1, string? filter = null)
    {
        _cluster = await Task.Run(() => TestCluster.StartAsync(nodes));
        await TestCluster.EventuallyAsync(() => _cluster.Leader is not null);
        uint leader = _cluster.Leader!.Value;
        _publisher = await _cluster.ConnectAsync(leader);
        _channel = await _publisher.CreateChannelAsync(new CreateChannelOptions(true, true));
        await _channel.QueueDeclareAsync("jobs", true, false, false, new Dictionary<string, object?> { ["x-queue-type"] = type });

        MessageBroker broker = _cluster.BrokerOf((leader % (uint)nodes) + 1);
        _connection = new BareConnection(new BareSocket(), new BareHandler(broker, new ConnectionOptions()));
        _session = await (await broker.LogInAsync(new(null), _connection)).OpenAsync(_connection, Utf8Text.Of("/"));
        _connection.TryOpen(_session).ShouldBeTrue();
        _settlements = _session.Consumers.CreateSettlements();
        _subscription = _session.Consumers.CreateSubscription(this, _settlements);
        StreamArguments arguments = StreamArguments.Read("jobs", FieldTable.Of([new("x-stream-filter", filter)]), "");
        await _subscription.StartAsync(
            QueueName.Of("jobs"), Prefetch.Credit(0), priority: 0, isExclusive: false, autoAck: false, arguments);
    }
}
