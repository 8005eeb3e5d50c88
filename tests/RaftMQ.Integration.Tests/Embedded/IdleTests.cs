using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Cli.Testing;
using RaftMQ.Client;
using RaftMQ.Embedded;
using RaftMQ.Embedded.Idle;
using RaftMQ.Queues;

namespace RaftMQ.Integration.Tests.Embedded;

/// <summary>An advance of time never overtakes work in progress, and never gives up silently.</summary>
public sealed class IdleTests
{
    private static readonly TimeSpan TenMinutes = TimeSpan.FromMinutes(10);

    /// <summary>The test writes the frames itself, because the client library sends them later, on another thread.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task An_advance_does_not_overtake_publishes_without_confirms(int nodes)
    {
        await using EmbeddedBroker broker = await StartAsync(nodes);
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await connection.CreateChannelAsync();
        using TcpClient publisher = await OpenChannelAsync(broker.AmqpUri);
        for (int round = 0; round < 10; round++)
        {
            await channel.DeclareAsync($"q{round}", new() { ["x-message-ttl"] = 600_000 });
            byte[] publish =
            [
                .. Frame(1, 1, [0, 60, 0, 40, 0, 0, 0, 2, .. Encoding.ASCII.GetBytes($"q{round}"), 0]),
                .. Frame(2, 1, [0, 60, .. new byte[12]]),
            ];
            await publisher.GetStream().WriteAsync(Enumerable.Repeat(publish, 500).SelectMany(bytes => bytes).ToArray());

            await broker.AdvanceTimeAsync(TenMinutes);

            (await broker.Client.GetQueueAsync($"q{round}")).Expired.ShouldBe(500);
        }
    }

    [Fact]
    public async Task Bytes_count_from_their_arrival_at_the_socket_until_the_reader_waits_again()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using TcpClient server = await listener.AcceptTcpClientAsync();
        var input = new WatchedInput(server.Client, null, PipeReader.Create(server.GetStream()));
        input.IsBusy.ShouldBeFalse();

        await client.GetStream().WriteAsync("abc"u8.ToArray());
        await Eventually.TrueAsync(() => server.Available == 3, () => "the bytes do not arrive");
        input.IsBusy.ShouldBeTrue();
        input.AdvanceTo((await input.ReadAsync()).Buffer.End);
        input.IsBusy.ShouldBeTrue();
        Task waiting = input.ReadAsync().AsTask();
        input.IsBusy.ShouldBeFalse();

        client.Close();
        await waiting;
        input.IsBusy.ShouldBeTrue("the end of the connection is work, too");
    }

    [Fact]
    public async Task An_advance_waits_for_a_running_handler_and_does_not_end_its_lease()
    {
        await using EmbeddedBroker broker = await StartAsync(1);
        await broker.Client.CreateQueueAsync("jobs");
        await broker.Client.PublishAsync("jobs", "one");
        ReceivedMessage message = (await broker.Client.ReceiveAsync("jobs", visibilityTimeout: TenMinutes / 2)).Single();

        Task advancing = broker.AdvanceTimeAsync(TenMinutes);
        for (int work = 0; work < 200; work++)
        {
            (await broker.Client.GetQueueAsync("jobs")).Unacked.ShouldBe(1);
        }

        advancing.IsCompleted.ShouldBeFalse();
        (await broker.Client.AcceptAsync(message)).ShouldBeTrue();
        await advancing;
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task One_advance_covers_exactly_the_retries_of_its_time(int nodes)
    {
        await using EmbeddedBroker broker = await StartAsync(nodes);
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await connection.ConfirmingChannelAsync();
        await channel.DeclareAsync("jobs", DeadLettersTo("retry"));
        await channel.DeclareAsync("retry", new(DeadLettersTo("jobs")) { ["x-message-ttl"] = 600_000 });
        int attempts = 0;
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += async (_, delivery) =>
        {
            await channel.MessageCountAsync("jobs");
            Interlocked.Increment(ref attempts);
            await channel.BasicRejectAsync(delivery.DeliveryTag, requeue: false);
        };
        await channel.BasicConsumeAsync("jobs", autoAck: false, consumer);
        await channel.PublishAsync("jobs", "never works");

        await broker.WaitUntilIdleAsync();
        attempts.ShouldBe(1);
        await broker.AdvanceTimeAsync(4 * TenMinutes);
        attempts.ShouldBe(5);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task The_wait_ends_when_the_consumer_of_a_stream_has_published_its_results(int nodes)
    {
        await using EmbeddedBroker broker = await StartAsync(nodes);
        await using IConnection connection = await Clients.ConnectAsync(broker.Nodes[^1].AmqpUri);
        IChannel publisher = await connection.ConfirmingChannelAsync();
        IChannel worker = await connection.CreateChannelAsync();
        await publisher.DeclareAsync("log", new() { ["x-queue-type"] = "stream" });
        await publisher.DeclareAsync("results");
        var consumer = new AsyncEventingBasicConsumer(worker);
        consumer.ReceivedAsync += async (_, delivery) =>
        {
            await worker.PublishAsync("results", "done");
            await worker.BasicAckAsync(delivery.DeliveryTag, multiple: false);
        };
        await worker.BasicQosAsync(0, prefetchCount: 1, global: false);
        await worker.BasicConsumeAsync("log", autoAck: false, consumer);
        await Task.WhenAll(Enumerable.Range(0, 300).Select(i => publisher.PublishAsync("log", $"{i}").AsTask()));

        await broker.WaitUntilIdleAsync();

        (await broker.Client.GetQueueAsync("results")).Ready.ShouldBe(300);
    }

    [Fact]
    public async Task Requests_that_only_wait_do_not_keep_the_broker_busy()
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { IdleTimeout = TimeSpan.FromSeconds(30) });
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await connection.CreateChannelAsync();
        await channel.DeclareAsync("jobs");
        await channel.DeclareAsync("log", new() { ["x-queue-type"] = "stream" });
        using var http = new HttpClient { BaseAddress = broker.HttpUri };
        using Stream events = await http.GetStreamAsync("/v1/events");
        using HttpContent keyed = Waiting();
        keyed.Headers.Add("Idempotency-Key", "k");
        Task[] polls =
        [
            http.PostAsync("/v1/queues/jobs/receive", Waiting()), http.PostAsync("/v1/queues/jobs/receive", keyed),
            http.PostAsync("/v1/queues/log/read", Waiting()),
        ];
        await Eventually.TrueAsync(() => broker.Leader.Host!.Node.RequestsInFlight.Count >= 2, () => "no poll arrives");

        await broker.AdvanceTimeAsync(TenMinutes);

        polls.ShouldAllBe(poll => !poll.IsCompleted);

        static StringContent Waiting() => new("""{"waitMs":60000}""", Encoding.UTF8, "application/json");
    }

    /// <summary>The publisher fills all buffers: those of the node, of the sockets, and of the load balancer.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_blocked_publisher_does_not_stop_an_advance_that_does_not_wait_for_consumers(int nodes)
    {
        await using EmbeddedBroker broker = await StartAsync(nodes);
        await broker.Client.CreateQueueAsync("q");
        await broker.Client.CreateQueueAsync("later");
        await broker.PublishAsync("later", "due", TenMinutes);
        using var http = new HttpClient { BaseAddress = broker.HttpUri };
        (await http.PatchAsJsonAsync("/v1/vhosts/%2F/limits", new { maxMessages = 1 })).EnsureSuccessStatusCode();
        using TcpClient publisher = await OpenChannelAsync(broker.AmqpUri);
        byte[] publish =
        [
            .. Frame(1, 1, [0, 60, 0, 40, 0, 0, 0, 1, (byte)'q', 0]),
            .. Frame(2, 1, [0, 60, .. new byte[9], 250, 0, 0]),
            .. Frame(3, 1, new byte[250]),
        ];
        byte[] flood = new byte[200_000 * publish.Length];
        for (int offset = 0; offset < flood.Length; offset += publish.Length)
        {
            publish.CopyTo(flood, offset);
        }

        Task sending = publisher.GetStream().WriteAsync(flood).AsTask();
        await Eventually.TrueAsync(() => broker.Leader.Host!.Broker.Backpressure.BlockedConnections == 1, () => "no block");

        await broker.AdvanceTimeAsync(TenMinutes, waitForConsumers: false);

        (await broker.Client.GetQueueAsync("later")).Ready.ShouldBe(1);
        sending.IsCompleted.ShouldBeFalse();
    }

    [Fact]
    public async Task An_advance_waits_for_the_next_long_poll_of_a_consumer()
    {
        await using EmbeddedBroker broker = await StartAsync(1);
        await broker.Client.CreateQueueAsync("jobs");
        await broker.Client.ReceiveAsync("jobs", wait: TimeSpan.FromMilliseconds(1));
        await broker.Client.PublishAsync("jobs", "one");
        long began = TimeProvider.System.GetTimestamp();

        await broker.WaitUntilIdleAsync();

        TimeProvider.System.GetElapsedTime(began).TotalSeconds.ShouldBeGreaterThanOrEqualTo(2, "the consumer may come back");
    }

    [Fact]
    public async Task Only_the_most_recently_polled_queues_are_remembered()
    {
        await using EmbeddedBroker broker = await StartAsync(1);
        QueueName[] queues = [.. Enumerable.Range(0, IdleWait.MaxExpectedQueues + 1).Select(i => QueueName.Of($"q{i}", 1))];

        Array.ForEach(queues, queue => broker.Idle.OnLongPoll(queue));

        HashSet<QueueName> expected = [.. broker.Idle.Expected];
        expected.Count.ShouldBeLessThanOrEqualTo(IdleWait.MaxExpectedQueues);
        expected.IsSupersetOf(queues[^1_000..]).ShouldBeTrue();
    }

    [Theory]
    [InlineData("classic", "the client lazy-worker has not acked or rejected the message")]
    [InlineData("stream", "the client lazy-worker (127.0.0.1:")]
    [InlineData("over HTTP", "the client curl has not acked or rejected the message")]
    public async Task A_client_that_does_not_settle_is_named_and_time_stands_still(string kind, string named)
    {
        await using EmbeddedBroker broker = await EmbeddedBroker.StartAsync(new() { IdleTimeout = TimeSpan.FromSeconds(1) });
        await using IConnection connection =
            await new ConnectionFactory { Uri = broker.AmqpUri }.CreateConnectionAsync("lazy-worker");
        IChannel channel = await connection.ConfirmingChannelAsync();
        await channel.DeclareAsync("jobs", new() { ["x-queue-type"] = kind == "stream" ? kind : "classic" });
        await broker.Client.CreateQueueAsync("later");
        await broker.PublishAsync("later", "due", TenMinutes);
        await HoldAMessageAsync(broker, channel, overHttp: kind == "over HTTP");

        TimeoutException failure = await Should.ThrowAsync<TimeoutException>(broker.AdvanceTimeAsync(TenMinutes));

        failure.Message.ShouldContain(named);
        failure.Message.ShouldContain("waitForConsumers");
        (await broker.Client.GetQueueAsync("later")).Delayed.ShouldBe(1);
    }

    [Fact, Slow(Tier.Full)]
    public async Task The_wait_outlasts_the_unacked_messages_of_a_node_that_is_cut_off()
    {
        await using EmbeddedBroker broker =
            await EmbeddedBroker.StartAsync(new() { Nodes = 3, IdleTimeout = TimeSpan.FromSeconds(3) });
        EmbeddedNode lost = broker.Nodes.First(node => node != broker.Leader);
        await using IConnection connection = await Clients.ConnectAsync(lost.AmqpUri);
        IChannel channel = await connection.ConfirmingChannelAsync();
        await channel.DeclareAsync("jobs");
        await channel.PublishAsync("jobs", "held");
        (await channel.BasicGetAsync("jobs", autoAck: false)).ShouldNotBeNull();
        await lost.CutOffAsync();

        await broker.WaitUntilIdleAsync();

        (await broker.ReadAsync(state => state.Totals(), default)).Ready.ShouldBe(1);
    }

    [Fact, Slow(Tier.Full)]
    public async Task An_advance_that_waits_for_no_consumers_still_outlasts_those_of_a_lost_node()
    {
        await using EmbeddedBroker broker = await StartAsync(3);
        EmbeddedNode lost = broker.Nodes.First(node => node != broker.Leader);
        await using IConnection connection = await Clients.ConnectAsync(lost.AmqpUri);
        IChannel channel = await connection.ConfirmingChannelAsync();
        await channel.DeclareAsync("jobs");
        await channel.BasicConsumeAsync("jobs", autoAck: false, new AsyncDefaultBasicConsumer(channel));
        await lost.CutOffAsync();

        await broker.AdvanceTimeAsync(TimeSpan.FromMilliseconds(1), waitForConsumers: false);

        (await broker.ReadAsync(state => state.Totals(), default)).Consumers.ShouldBe(0);
    }

    [Fact, Slow(Tier.Full)]
    public async Task An_advance_waits_longer_for_a_long_poll_while_a_node_is_cut_off()
    {
        await using EmbeddedBroker broker = await StartAsync(3);
        await broker.Client.CreateQueueAsync("jobs");
        await broker.Client.ReceiveAsync("jobs", wait: TimeSpan.FromMilliseconds(1));
        await broker.Client.PublishAsync("jobs", "one");
        await broker.Nodes.First(node => node != broker.Leader).CutOffAsync();
        long began = TimeProvider.System.GetTimestamp();

        await broker.WaitUntilIdleAsync();

        TimeProvider.System.GetElapsedTime(began).TotalSeconds.ShouldBeGreaterThanOrEqualTo(8, "the consumer may come back");
    }

    [Fact, Slow]
    public async Task An_advance_waits_for_a_consumer_that_has_lost_its_node()
    {
        await using EmbeddedBroker broker =
            await EmbeddedBroker.StartAsync(new() { Nodes = 3, IdleTimeout = TimeSpan.FromSeconds(6) });
        await broker.Client.CreateQueueAsync("jobs");
        await using IConnection doomed = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await doomed.CreateChannelAsync();
        await channel.BasicConsumeAsync("jobs", autoAck: false, new AsyncEventingBasicConsumer(channel));
        await broker.Leader.RestartAsync();
        await broker.Client.PublishAsync("jobs", "one");
        long began = TimeProvider.System.GetTimestamp();

        await broker.WaitUntilIdleAsync();

        TimeProvider.System.GetElapsedTime(began).TotalSeconds.ShouldBeGreaterThanOrEqualTo(8, "the consumer may come back");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_reset_leaves_only_the_addresses_and_the_incidents(int nodes)
    {
        await using EmbeddedBroker broker = await StartAsync(nodes);
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await connection.ConfirmingChannelAsync();
        await channel.DeclareAsync("jobs");
        await channel.PublishAsync("jbos", "lost");
        await Should.ThrowAsync<Exception>(channel.QueueDeclarePassiveAsync("missing"));
        await broker.AdvanceTimeAsync(TimeSpan.FromDays(9));
        await Task.WhenAll(broker.Nodes.Select(node => node.KillAsync()));

        await broker.ResetAsync();

        broker.Nodes.ShouldAllBe(node => node.IsRunning);
        (await Should.ThrowAsync<RaftMQException>(broker.Client.GetQueueAsync("jobs"))).Code.ShouldBe("no-such-queue");
        broker.Clock.GetUtcNow().ShouldBe(DateTimeOffset.UtcNow, tolerance: TimeSpan.FromDays(1));
        Incidents incidents = await broker.ReadIncidentsAsync();
        incidents.Errors.ShouldHaveSingleItem().Code.ShouldBe(404);
        incidents.Drops.ShouldHaveSingleItem().Drop.RoutingKey.ShouldBe("jbos");
    }

    /// <summary>The journal lists 200 drops of a virtual host, and the report keeps 100 of them.</summary>
    [Fact]
    public async Task The_report_counts_the_drops_that_it_does_not_list()
    {
        await using EmbeddedBroker broker = await StartAsync(1);
        await using IConnection connection = await Clients.ConnectAsync(broker.AmqpUri);
        IChannel channel = await connection.ConfirmingChannelAsync();
        for (int i = 0; i < 230; i++)
        {
            await channel.ExchangeDeclareAsync($"unbound{i}", ExchangeType.Direct);
            await channel.BasicPublishAsync($"unbound{i}", "key", new byte[1]);
        }

        Incidents incidents = await broker.ReadIncidentsAsync();

        incidents.Drops.Length.ShouldBe(100);
        TestCommand.TextOf(incidents).ShouldEndWith("drops that are not listed: 130");
    }

    private static Task<EmbeddedBroker> StartAsync(int nodes) =>
        EmbeddedBroker.StartAsync(new() { Nodes = nodes, IdleTimeout = Eventually.Patience });

    private static Dictionary<string, object?> DeadLettersTo(string queue) =>
        new() { ["x-dead-letter-exchange"] = "", ["x-dead-letter-routing-key"] = queue };

    private static async Task HoldAMessageAsync(EmbeddedBroker broker, IChannel channel, bool overHttp)
    {
        await channel.PublishAsync("jobs", "held");
        if (overHttp)
        {
            using var http = new HttpClient { BaseAddress = broker.HttpUri };
            http.DefaultRequestHeaders.Add("User-Agent", "curl");
            using var lease = new StringContent("""{"visibilityTimeoutMs":300000}""", Encoding.UTF8, "application/json");
            (await http.PostAsync("/v1/queues/jobs/receive", lease)).EnsureSuccessStatusCode();
            return;
        }

        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, _) => Task.FromResult(received.TrySetResult());
        await channel.BasicQosAsync(0, prefetchCount: 1, global: false);
        await channel.BasicConsumeAsync("jobs", autoAck: false, consumer);
        await channel.PublishAsync("jobs", "for a stream, which is read from its end");
        await received.Task.WaitAsync(Eventually.Patience);
    }

    /// <summary>Sends a whole handshake at once, and opens channel 1.</summary>
    private static async Task<TcpClient> OpenChannelAsync(Uri address)
    {
        var client = new TcpClient { NoDelay = true };
        await client.ConnectAsync(address.Host, address.Port);
        await client.GetStream().WriteAsync((byte[])
        [
            .. "AMQP\0\0\t\u0001"u8,
            .. Frame(1, 0, [0, 10, 0, 11, 0, 0, 0, 0, 5, .. "PLAIN"u8, 0, 0, 0, 12, .. "\0guest\0guest"u8, 5, .. "en_US"u8]),
            .. Frame(1, 0, [0, 10, 0, 31, 0, 10, 0, 2, 0, 0, 0, 0]),
            .. Frame(1, 0, [0, 10, 0, 40, 1, (byte)'/', 0, 0]),
            .. Frame(1, 1, [0, 20, 0, 10, 0]),
        ]);
        await Eventually.TrueAsync(() => client.Available > 0, () => "the node does not accept the connection");
        return client;
    }

    private static byte[] Frame(byte type, byte channel, byte[] payload) =>
        [type, 0, channel, 0, 0, 0, (byte)payload.Length, .. payload, 0xCE];
}
