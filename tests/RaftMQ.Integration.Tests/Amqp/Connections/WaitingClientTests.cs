using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>Exactly the time in which the node waits for a client counts against that client.</summary>
public sealed class WaitingClientTests
{
    private const int ClientBytes = 2_000_000;
    private const int FrameBytes = 131_072;

    private static readonly OperationResult Overloaded = new(RequestOutcome.Overloaded, null);

    [Fact]
    public async Task A_pause_of_the_node_does_not_count_against_a_handshake_but_silence_does()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using RawConnection client = new(cluster), silent = new(cluster);
        ReadOnlyMemory<byte> handshake = RawClient.WithChannel().Written;
        foreach (RawConnection connection in new[] { client, silent })
        {
            await connection.SendAsync(handshake[..8]);
            await connection.ReadAsync(AmqpMethod.ConnectionStart);
        }

        // The timers that the pause has made due fire while another client connects.
        cluster.Clock.Advance(TimeSpan.FromMinutes(1));
        await using IConnection other = await cluster.ConnectAsync();
        await other.CreateChannelAsync();
        await client.SendAsync(handshake[8..]);

        await client.ReadAsync(AmqpMethod.ChannelOpenOk);
        await cluster.Clock.AdvanceUntilAsync(silent.WhenClosedAsync(), TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task A_publisher_that_waits_for_space_is_not_stalled()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await OpenWithMessagesAsync(connection, 1);
        await LimitMessagesAsync(cluster, 1);
        Task published = channel.BasicPublishAsync("", "a", new byte[ClientBytes / 3]).AsTask();
        await TestCluster.EventuallyAsync(() => cluster.PausedBytes > 0);

        await LetOthersWaitForMemoryAsync(cluster);

        await LimitMessagesAsync(cluster, 2);
        await cluster.Clock.AdvanceUntilAsync(published, TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public async Task A_paused_publish_is_no_excuse_for_a_stalled_upload()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await OpenWithMessagesAsync(connection, 1);
        await LimitMessagesAsync(cluster, 1);
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        AddEmptyMessages(frames, channel: 1, 1);
        frames.Add(2, AmqpMethod.ChannelOpen, "");
        frames.Add(2, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.ContentHeader(2, [0, 0], ClientBytes);
        frames.Body(2, new byte[ClientBytes / 2], 0, ClientBytes / 2, FrameBytes);
        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(
            () => cluster.PausedBytes > 0 && cluster.BrokerOf(1).Memory.BytesOf(MemoryUse.Incoming) >= ClientBytes / 2);

        await LetOthersWaitForMemoryAsync(cluster);

        new ArgumentReader((await client.ReadAsync(AmqpMethod.ConnectionClose)).Arguments).Short().ShouldBe((ushort)506);
    }

    [Fact]
    public async Task A_consumer_that_is_silent_until_its_checkpoint_is_not_stalled()
    {
        // The table of delivery tags takes half of the memory.
        const int Messages = 13_000;
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await OpenWithMessagesAsync(connection, Messages);
        await channel.BasicConsumeAsync("a", autoAck: false, new AsyncEventingBasicConsumer(channel));
        await TestCluster.EventuallyAsync(() => cluster.Clients.All.Single().DescribeChannel(1)!.Unsettled == Messages);

        await LetOthersWaitForMemoryAsync(cluster);

        await channel.BasicAckAsync(Messages, multiple: true);
        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.MessageCount == 0);
    }

    [Fact]
    public async Task A_client_that_reads_a_large_reply_slowly_misses_no_heartbeats()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel(heartbeatSeconds: 1);
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "nowhere", (byte)1);
        frames.Content(1, default, new byte[16_000_000], FrameBytes);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicReturn);

        byte[] heartbeat = [(byte)FrameType.Heartbeat, 0, 0, 0, 0, 0, 0, Frame.End];
        for (int tick = 0; tick < 15; tick++)
        {
            await client.SendAsync(heartbeat);
            await client.ReadAsync(new byte[1_000_000], TestContext.Current.CancellationToken);
            cluster.Clock.Advance(TimeSpan.FromMilliseconds(500));
        }

        cluster.ClientErrors.Lines.ShouldNotContain(line => line.Contains("missed heartbeats"));
    }

    [Fact]
    public async Task Short_pauses_of_a_connection_do_not_restart_its_consumer_timeouts()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel hung = await OpenWithMessagesAsync(connection, 1, new() { ["x-consumer-timeout"] = 60_000 });
        IChannel other = await connection.CreateChannelAsync();
        await hung.BasicGetAsync("a", autoAck: false);

        for (int pauses = 0; !hung.IsClosed; pauses++)
        {
            pauses.ShouldBeLessThan(20);
            cluster.Clock.Advance(TimeSpan.FromSeconds(10));
            await RetryOnceAsync(cluster, () => other.QueueDeclareAsync($"q{pauses}", true, false, false));
        }

        hung.CloseReason!.ReplyText.ShouldContain("timed out");
    }

    [Fact]
    public async Task A_commit_of_acknowledgements_does_not_wait_for_the_space_that_it_frees()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        await OpenWithMessagesAsync(connection, 1);
        await LimitMessagesAsync(cluster, 1);
        IChannel channel = await connection.CreateChannelAsync();
        await channel.TxSelectAsync();
        await channel.BasicAckAsync((await channel.BasicGetAsync("a", autoAck: false))!.DeliveryTag, multiple: false);

        await RetryOnceAsync(cluster, () => channel.TxCommitAsync());

        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.MessageCount == 0);
    }

    [Fact, Slow]
    public async Task A_transaction_that_collects_acknowledgements_without_end_is_closed()
    {
        const int Messages = 2_000;
        await using TestCluster cluster = await StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.TxSelect);
        frames.Add(2, AmqpMethod.ChannelOpen, "");
        frames.Add(2, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.QueueDeclareOk);
        frames.Clear();
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "a", (byte)0, default(FieldTable));

        for (int delivered = 0; ; delivered++)
        {
            delivered.ShouldBeLessThan(30 * Messages);
            if (delivered % Messages == 0)
            {
                frames.Add(1, AmqpMethod.BasicAck, 0UL, (byte)1);
                AddEmptyMessages(frames, channel: 2, Messages);
                await client.SendAsync(frames.Written);
                frames.Clear();
            }

            if (await client.ReadAsync(AmqpMethod.BasicDeliver, AmqpMethod.ConnectionClose)
                is (AmqpMethod.ConnectionClose, var reason))
            {
                new ArgumentReader(reason).Short().ShouldBe((ushort)506);
                return;
            }
        }
    }

    [Fact]
    public async Task A_large_upload_counts_as_large_although_another_channel_publishes_meanwhile()
    {
        await using TestCluster cluster = await StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(2, AmqpMethod.ChannelOpen, "");
        frames.Add(2, AmqpMethod.ConfirmSelect, (byte)0);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.ConfirmSelectOk);
        frames.Clear();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.ContentHeader(1, [0, 0], 2 * ClientBytes);
        AddEmptyMessages(frames, channel: 2, 1);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicAck);
        frames.Clear();

        frames.Body(1, new byte[200_000], 0, 200_000, 8_192);
        await client.SendAsync(frames.Written);

        using ByteBudget.Holder neighbour = cluster.BrokerOf(1).Memory.Open(0, new MeteredClient());
        neighbour.TryJoin(new Tenant(VirtualHost: 0));
        await TestCluster.EventuallyAsync(() => neighbour.IsScarce);
    }

    private static Task<TestCluster> StartAsync() =>
        TestCluster.StartAsync(configure: node => node with { ClientBytes = ClientBytes });

    private static Task LimitMessagesAsync(TestCluster cluster, int messages) =>
        cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessages, messages)));

    private static void AddEmptyMessages(FrameWriter frames, ushort channel, int count)
    {
        for (int i = 0; i < count; i++)
        {
            frames.Add(channel, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
            frames.Content(channel, default, default, FrameBytes);
        }
    }

    private static async Task<IChannel> OpenWithMessagesAsync(
        IConnection connection, int messages, Dictionary<string, object?>? arguments = null)
    {
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("a", true, false, false, arguments);
        await Task.WhenAll(Enumerable.Range(0, messages).Select(_ => channel.BasicPublishAsync("", "a", new byte[1]).AsTask()));
        return channel;
    }

    /// <summary>Refuses the first attempt of a method, so that its channel pauses for a moment.</summary>
    private static async Task RetryOnceAsync(TestCluster cluster, Func<Task> method)
    {
        int refusals = cluster.Node.Refused;
        cluster.Node.ReadsSucceed = true;
        cluster.Node.Prescribed = Overloaded;
        Task replied = method();
        await TestCluster.EventuallyAsync(() => cluster.Node.Refused > refusals);
        cluster.Node.Prescribed = null;
        await cluster.Clock.AdvanceUntilAsync(replied, TimeSpan.FromMilliseconds(100));
    }

    /// <summary>Lets a list wait for memory, until the budget has evicted a client that is known to be stalled.</summary>
    private static async Task LetOthersWaitForMemoryAsync(TestCluster cluster)
    {
        ByteBudget budget = cluster.BrokerOf(1).Memory;
        for (int evictions = 0; evictions < 2; evictions++)
        {
            using ByteBudget.Holder stalled = budget.Open(0, new MeteredClient { WaitsForClient = true });
            using ByteBudget.Holder waiting = budget.Open(0, new MeteredClient());
            using Reservation unread = stalled.Reserve(MemoryUse.Outgoing), wanted = waiting.Reserve(MemoryUse.Outgoing);
            unread.TryAdd(ClientBytes).ShouldBeTrue();
            await cluster.Clock.AdvanceUntilAsync(wanted.AddAsync(ClientBytes, default), TimeSpan.FromMilliseconds(500));
        }
    }
}
