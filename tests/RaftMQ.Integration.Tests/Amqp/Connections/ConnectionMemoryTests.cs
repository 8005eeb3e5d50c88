using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.IO.Pipelines;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker.Cluster;
using RaftMQ.Connections.Sending;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>Clients that do not read, acknowledge or finish what they send stay within the memory for connections.</summary>
public sealed class ConnectionMemoryTests
{
    private const int FrameBytes = 131_072;
    private const int Limit = 400_000;

    [Fact]
    public async Task Unread_replies_count_with_their_objects_and_stop_the_reader()
    {
        var memory = new ByteBudget(Limit, TimeProvider.System);
        using ByteBudget.Holder account = memory.Open(1_000, new MeteredClient());
        using var outbox = new Outbox(account, 1_000, TimeProvider.System);
        int replies = 0;
        for (; outbox.WhenSpaceAsync().IsCompleted; replies++)
        {
            outbox.Send(FrameWriter.Method(1, AmqpMethod.BasicQosOk));
        }

        replies.ShouldBeInRange(1_000, Limit / 2 / 100);
        account.IsScarce.ShouldBeTrue();

        outbox.Complete();
        await outbox.RunAsync(PipeWriter.Create(Stream.Null), (_, _) => throw new NotSupportedException(), _ => { });
        memory.UsedBytes.ShouldBe(0);
    }

    [Fact]
    public async Task An_outbox_gives_way_to_other_tenants_between_its_replies()
    {
        using ByteBudget.Holder account = new ByteBudget(Limit, TimeProvider.System).Open(1_000, new MeteredClient());
        int slices = 0;
        using var outbox = new Outbox(account, 1_000, TimeProvider.System);
        outbox.Time = new TimeSlices(isHeapAlmostGone: () => ++slices < 0);
        for (int i = 0; i < 5; i++)
        {
            outbox.Send(FrameWriter.Method(1, AmqpMethod.BasicQosOk), complete: WorkForMoreThanASlice);
        }

        outbox.Complete();
        await outbox.RunAsync(PipeWriter.Create(Stream.Null), (_, _) => throw new NotSupportedException(), _ => { });

        slices.ShouldBeGreaterThanOrEqualTo(4);

        static void WorkForMoreThanASlice() => SpinWait.SpinUntil(() => false, TimeSpan.FromMilliseconds(5));
    }

    [Fact]
    public async Task Publishes_of_alternating_channels_in_one_read_are_all_confirmed()
    {
        await using TestCluster cluster = await StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(2, AmqpMethod.ChannelOpen, "");
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        frames.Add(2, AmqpMethod.ConfirmSelect, (byte)0);
        foreach (ushort channel in (ushort[])[1, 2])
        {
            frames.Add(channel, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
            frames.Content(channel, default, "one"u8, FrameBytes);
        }

        await client.SendAsync(frames.Written);

        await client.ReadAsync(AmqpMethod.BasicAck);
        await client.ReadAsync(AmqpMethod.BasicAck);
    }

    [Fact]
    public async Task A_consumer_that_does_not_read_gives_up_its_memory_and_later_gets_every_byte()
    {
        // Together the messages are more than the buffers of the operating system hold.
        const int Messages = 40;
        await using TestCluster cluster = await StartAsync(frameBytes: 8_192);
        await using IConnection publisher = await cluster.ConnectAsync();
        IChannel channel = await publisher.CreateChannelAsync(new CreateChannelOptions(true, true));
        using RawConnection slow = await ConsumeAsync(cluster, "slow"), fast = await ConsumeAsync(cluster, "fast");
        byte[] body = new byte[300_000];
        new Random(1).NextBytes(body);
        for (int i = 0; i < Messages; i++)
        {
            await channel.BasicPublishAsync("", "slow", body);
            await TestCluster.EventuallyAsync(() => cluster.MemoryBytes < Limit / 16);
        }

        await channel.BasicPublishAsync("", "fast", body);

        (await ReadBodyAsync(fast)).SequenceEqual(body).ShouldBeTrue();
        for (int i = 0; i < Messages; i++)
        {
            (await ReadBodyAsync(slow)).SequenceEqual(body).ShouldBeTrue();
        }
    }

    [Fact, Slow]
    public async Task A_client_that_collects_tags_of_deleted_queues_is_evicted_and_its_messages_return()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection innocent = await cluster.ConnectAsync();
        IChannel channel = await innocent.CreateChannelAsync();
        using RawConnection collector = await ConsumeAsync(cluster, "kept");
        await channel.BasicPublishAsync("", "kept", new byte[1]);
        await ReadBodyAsync(collector);

        // The client reads everything, so only its tags grow.
        await Should.ThrowAsync<IOException>(async () =>
        {
            for (int round = 0; round < 30; round++)
            {
                await ReceiveAndDeleteAsync(collector, $"q{round}", messages: 300);
            }
        });

        await TestCluster.EventuallyAsync(() => cluster.Clients.All.Count == 1);
        await TestCluster.EventuallyAsync(() => channel.MessageCountAsync("kept").Result == 1);
    }

    [Fact]
    public async Task Partial_frames_are_evicted_and_another_virtual_host_keeps_its_own()
    {
        await using TestCluster cluster = await StartAsync();
        await cluster.CreateHostAsync("other");
        using RawConnection other = await SendPartialFrameAsync(cluster, "other", 20_000, missingBytes: 1);
        RawConnection[] greedy = await Task.WhenAll(
            Enumerable.Range(0, 6).Select(_ => SendPartialFrameAsync(cluster, "/", 70_000, missingBytes: 10_000)));

        // The node evicts only while a connection waits for memory, and a connection waits only when more bytes arrive.
        await Eventually.TrueAsync(
            async () =>
            {
                Task sent = Task.WhenAll(greedy.Select(async client => await client.SendAsync(new byte[1])));
                await sent.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                cluster.Clock.Advance(TimeSpan.FromMilliseconds(100));
                return cluster.Clients.All.Count <= 4 && cluster.MemoryBytes <= Limit;
            },
            () => $"{cluster.Clients.All.Count} connections hold {cluster.MemoryBytes} bytes");

        await other.SendAsync(new[] { Frame.End });
        await other.ReadAsync(AmqpMethod.BasicAck);
        Array.ForEach(greedy, client => client.Dispose());
        await TestCluster.EventuallyAsync(() => cluster.MemoryBytes == 0);
    }

    [Fact]
    public async Task Large_messages_of_many_publishers_wait_for_each_other()
    {
        const int Publishers = 8;
        await using TestCluster cluster = await TestCluster.StartAsync(
            configure: node => node with { ClientBytes = 4_000_000 },
            limits: options => options with { ConnectionBytes = 10_000, MaxFrameBytes = 8_192 });
        RawConnection[] clients = [.. Enumerable.Range(0, Publishers).Select(_ => new RawConnection(cluster))];
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, new byte[800_000], 8_192);

        // Together the bodies are larger than the budget. None is complete until all publishers have begun.
        Task[] begun = [.. clients.Select(client => client.SendAsync(frames.Written[..^1]).AsTask())];
        await TestCluster.EventuallyAsync(() => cluster.Clients.All.Count == Publishers && cluster.MemoryBytes >= 1_600_000);

        await cluster.Clock.AdvanceUntilAsync(
            Task.WhenAll(clients.Select(async (client, i) =>
            {
                await begun[i];
                await client.SendAsync(new[] { Frame.End });
                return await client.ReadAsync(AmqpMethod.BasicAck);
            })),
            TimeSpan.FromMilliseconds(10));
        Array.ForEach(clients, client => client.Dispose());
    }

    [Fact]
    public async Task An_announced_body_takes_no_memory()
    {
        await using TestCluster cluster = await StartAsync();
        using RawConnection silent = await BeginUploadAsync(cluster, sentBytes: 0);

        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.BasicPublishAsync("", "a", new byte[Limit]);

        await TestCluster.EventuallyAsync(() => cluster.MemoryBytes == 0);
        cluster.ClientErrors.Lines.ShouldBeEmpty();
    }

    /// <param name="count">The frames in half a second. With the larger number, the node never waits for the client.</param>
    [Theory, Slow]
    [InlineData((byte)FrameType.Heartbeat, 0, 0, 0)]
    [InlineData((byte)FrameType.Heartbeat, 0, 0, 10_000)]
    [InlineData((byte)FrameType.Heartbeat, 0, 0, 100_000)]
    [InlineData((byte)FrameType.Body, 1, 0, 100_000)]
    [InlineData((byte)FrameType.Body, 1, 1, 200)]
    public async Task A_stalled_upload_gives_way_to_a_waiting_one_also_if_it_sends_nearly_empty_frames(
        byte type, byte channelNumber, byte payloadBytes, int count)
    {
        await using TestCluster cluster = await StartAsync(frameBytes: 8_192);
        using RawConnection stalled = await BeginUploadAsync(cluster, sentBytes: Limit);
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        byte[] frame = [type, 0, channelNumber, 0, 0, 0, payloadBytes, .. new byte[payloadBytes], Frame.End];
        byte[] flood = [.. Enumerable.Repeat(frame, count).SelectMany(bytes => bytes)];

        Task published = channel.BasicPublishAsync("", "a", new byte[300_000]).AsTask();
        await cluster.Clock.AdvanceUntilAsync(
            () => cluster.ClientErrors.Lines.Any(line => line.Contains("506 RESOURCE_ERROR"))
                || !stalled.SendAsync(flood).AsTask().Wait(TestCluster.Patience),
            TimeSpan.FromMilliseconds(500));

        await published.WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public async Task An_upload_of_10_kB_a_second_stays_while_another_one_is_blocked_and_small_messages_pass()
    {
        const int Megabyte = 1_000_000, RestBytes = 600_000;
        await using TestCluster cluster = await TestCluster.StartAsync(configure: node => node with { ClientBytes = Megabyte });
        using RawConnection slow = await BeginUploadAsync(cluster, sentBytes: Megabyte, RestBytes);
        await using IConnection large = await cluster.ConnectAsync(), small = await cluster.ConnectAsync();
        var notices = new ConcurrentQueue<string>();
        large.ConnectionBlockedAsync += async (_, blocked) => notices.Enqueue(await Task.FromResult(blocked.Reason));
        large.ConnectionUnblockedAsync += async (_, _) => notices.Enqueue(await Task.FromResult("unblocked"));
        var confirming = new CreateChannelOptions(true, true);
        IChannel smallChannel = await small.CreateChannelAsync(confirming);
        Task blockedPublish = (await large.CreateChannelAsync(confirming)).BasicPublishAsync("", "a", new byte[Megabyte])
            .AsTask();
        await TestCluster.EventuallyAsync(() => !notices.IsEmpty);

        var frames = new FrameWriter();
        frames.Body(1, new byte[10_000], 0, 10_000, 8_192);
        for (int sent = 0; sent < RestBytes; sent += 10_000)
        {
            blockedPublish.IsCompleted.ShouldBeFalse();
            await smallChannel.BasicPublishAsync("", "a", new byte[40_000]);
            await slow.SendAsync(frames.Written);
            cluster.Clock.Advance(TimeSpan.FromSeconds(1));
        }

        await slow.ReadAsync(AmqpMethod.BasicAck);
        await blockedPublish.WaitAsync(TestCluster.Patience);
        notices.First().ShouldStartWith("low on memory for incoming messages");
        notices.Last().ShouldBe("unblocked");
    }

    [Fact]
    public async Task Transactions_that_exceed_the_memory_together_are_all_committed()
    {
        await using TestCluster cluster = await StartAsync(frameBytes: 8_192);

        await Task.WhenAll(Enumerable.Range(0, 12).Select(async _ =>
        {
            await using IConnection connection = await cluster.ConnectAsync();
            IChannel channel = await connection.CreateChannelAsync();
            await channel.QueueDeclareAsync("a", true, false, false);
            await channel.TxSelectAsync();
            for (int i = 0; i < 10; i++)
            {
                await channel.BasicPublishAsync("", "a", new byte[30_000]);
            }

            await channel.TxCommitAsync();
        }));

        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.MessageCount == 120);
    }

    [Fact]
    public async Task A_consumer_without_a_prefetch_fills_the_table_that_has_made_memory_scarce()
    {
        // The table grows to 17,519 places of 60 bytes, which is more than half of the share.
        const int Messages = 13_000;
        await using TestCluster cluster = await TestCluster.StartAsync(configure: node => node with { ClientBytes = 2_000_000 });
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("a", true, false, false);
        for (int i = 0; i < Messages; i++)
        {
            await channel.BasicPublishAsync("", "a", new byte[1]);
        }

        await channel.BasicConsumeAsync("a", autoAck: false, new AsyncEventingBasicConsumer(channel));

        await TestCluster.EventuallyAsync(() => cluster.Clients.All.Single().DescribeChannel(1)!.Unsettled == Messages);
        cluster.MemoryBytes.ShouldBeGreaterThan(900_000);
    }

    [Fact]
    public async Task A_get_waits_while_the_node_is_overloaded()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("a", true, false, false);
        await channel.BasicPublishAsync("", "a", new byte[1]);
        cluster.Node.Prescribed = new Replica.Requests.OperationResult(Replica.Requests.RequestOutcome.Overloaded, null);

        Task<BasicGetResult?> get = channel.BasicGetAsync("a", autoAck: true);

        await cluster.Clock.AdvanceUntilAsync(() => cluster.Node.Refused >= 3, TimeSpan.FromMilliseconds(100));
        cluster.Node.Prescribed = null;
        (await cluster.Clock.AdvanceUntilAsync(get, TimeSpan.FromMilliseconds(100))).ShouldNotBeNull();
    }

    [Fact]
    public async Task Empty_messages_of_transactions_count()
    {
        await using TestCluster cluster = await StartAsync();
        FrameWriter frames = RawClient.WithChannel();
        for (ushort channel = 2; channel < 10; channel++)
        {
            frames.Add(channel, AmqpMethod.ChannelOpen, "");
            frames.Add(channel, AmqpMethod.TxSelect);
            for (int i = 0; i < 500; i++)
            {
                frames.Add(channel, AmqpMethod.BasicPublish, (ushort)0, "", "", (byte)0);
                frames.Content(channel, default, default, FrameBytes);
            }
        }

        (await RawConnection.SendAndCloseAsync(cluster, frames)).ShouldBe((AmqpMethod.ConnectionClose, 506));
    }

    [Fact]
    public async Task Cancelled_named_readers_count_until_their_channel_ends()
    {
        const int Readers = 20;
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("s", true, false, false, new Dictionary<string, object?> { ["x-queue-type"] = "stream" });
        await channel.BasicPublishAsync("", "s", new byte[1]);
        await channel.BasicQosAsync(0, 1, global: false);
        Dictionary<string, object?> named =
            new() { ["x-stream-offset"] = "first", ["x-stream-automatic-offset-tracking"] = true };
        for (int i = 0; i < Readers; i++)
        {
            await ConsumeOneAsync(channel, "s", $"reader{i}", named);
            await channel.BasicCancelAsync($"reader{i}");
        }

        cluster.MemoryBytes.ShouldBeGreaterThan(Readers * 1_000);
        await channel.CloseAsync();
        await TestCluster.EventuallyAsync(() => cluster.MemoryBytes == 0);
    }

    [Fact]
    public async Task The_cached_permissions_of_a_publisher_count()
    {
        const int Keys = 250;
        await using TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.AddUserAsync("app", configure: "", write: "^amq", read: "");
        await using IConnection connection = await cluster.LogInAsync("app");
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));

        for (int i = 0; i < Keys; i++)
        {
            await channel.BasicPublishAsync("", $"amq{i}".PadRight(255, 'q'), new byte[1]);
        }

        cluster.MemoryBytes.ShouldBeGreaterThan(Keys * 50);
    }

    [Fact]
    public async Task Settlements_stay_in_the_socket_while_earlier_ones_are_retried()
    {
        const int Messages = 200;
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("a", true, false, false);
        for (int i = 0; i < Messages; i++)
        {
            await channel.BasicPublishAsync("", "a", new byte[1]);
        }

        await channel.BasicConsumeAsync("a", autoAck: false, new AsyncEventingBasicConsumer(channel));
        int Unacked() => cluster.Clients.All.Single().DescribeChannel(1)!.Unsettled;
        await TestCluster.EventuallyAsync(() => Unacked() == Messages);

        cluster.Node.IsRefusing = true;
        for (ulong tag = 1; tag <= Messages; tag++)
        {
            await (tag % 2 == 0 ? channel.BasicAckAsync(tag, multiple: false) : channel.BasicRejectAsync(tag, requeue: false));
        }

        await cluster.Clock.AdvanceUntilAsync(() => cluster.Node.Refused > Messages, TimeSpan.FromMilliseconds(100));
        Unacked().ShouldBeGreaterThan(Messages * 3 / 4);
        cluster.Node.IsRefusing = false;
        await cluster.Clock.AdvanceUntilAsync(() => cluster.QueuesOf(1).Status.MessageCount == 0, TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public async Task A_closed_connection_keeps_no_channels_while_its_socket_stays_open()
    {
        await using TestCluster cluster = await StartAsync();
        using var client = new RawConnection(cluster);
        await client.SendAsync(RawClient.WithChannel().Written);
        await client.ReadAsync(AmqpMethod.ChannelOpenOk);
        IListedClient listed = cluster.Clients.All.Single();

        var close = new FrameWriter();
        close.Add(0, AmqpMethod.ConnectionClose, (ushort)200, "", (ushort)0, (ushort)0);
        await client.SendAsync(close.Written);
        await client.ReadAsync(AmqpMethod.ConnectionCloseOk);

        listed.ChannelNumbers().ShouldBeEmpty();
    }

    [Fact]
    public async Task Under_pressure_publishers_wait_and_consumers_go_on()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection publisher = await cluster.ConnectAsync();
        IChannel channel = await publisher.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("a", true, false, false);
        await channel.BasicPublishAsync("", "a", new byte[50_000]);
        var blocked = new TaskCompletionSource<string>();
        publisher.ConnectionBlockedAsync += (_, reason) => Task.FromResult(blocked.TrySetResult(reason.Reason));

        cluster.BrokerOf(1).Memory.IsUnderPressure = true;
        Task published = channel.BasicPublishAsync("", "a", new byte[1]).AsTask();

        (await blocked.Task.WaitAsync(TestCluster.Patience)).ShouldStartWith("low on memory");
        await using IConnection consumer = await cluster.ConnectAsync();
        IChannel consuming = await consumer.CreateChannelAsync();
        await consuming.BasicAckAsync(await ConsumeOneAsync(consuming, "a", "c"), multiple: false);
        (await consuming.QueueDeleteAsync("a"), published.IsCompleted).ShouldBe((0u, false));
        cluster.BrokerOf(1).Memory.IsUnderPressure = false;
        await published.WaitAsync(TestCluster.Patience);
    }

    [Fact]
    public async Task Under_pressure_a_worker_that_publishes_before_it_acknowledges_drains_its_queue()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection worker = await cluster.ConnectAsync();
        IChannel channel = await worker.CreateChannelAsync();
        await channel.QueueDeclareAsync("a", true, false, false);
        await channel.BasicPublishAsync("", "a", new byte[1]);
        ulong tag = await ConsumeOneAsync(channel, "a", "c");

        cluster.BrokerOf(1).Memory.IsUnderPressure = true;
        await channel.BasicPublishAsync("", "results", new byte[1]);
        await channel.BasicAckAsync(tag, multiple: false);

        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.MessageCount == 0);
    }

    [Fact]
    public async Task The_connection_with_the_most_channels_is_shed_and_is_told_why()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection small = await cluster.ConnectAsync(), large = await cluster.ConnectAsync();
        await large.CreateChannelAsync();

        cluster.BrokerOf(1).Memory.EndLargestHolders(1).Closed.ShouldBe(1);

        await TestCluster.EventuallyAsync(() => large.CloseReason is not null);
        $"{large.CloseReason!.ReplyCode} {large.CloseReason.ReplyText}".ShouldMatch("^506 .*low on memory");
        await small.CreateChannelAsync();
    }

    /// <summary>Sends the first part of a message, and waits until the node has read that part.</summary>
    private static async Task<RawConnection> BeginUploadAsync(TestCluster cluster, int sentBytes, int restBytes = 1_000_000)
    {
        var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.ContentHeader(1, [0, 0], sentBytes + restBytes);
        frames.Body(1, new byte[sentBytes], 0, sentBytes, 8_192);
        frames.Add(2, AmqpMethod.ChannelOpen, "");
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.ChannelOpenOk);
        await client.ReadAsync(AmqpMethod.ChannelOpenOk);
        await TestCluster.EventuallyAsync(() => cluster.BrokerOf(1).Memory.BytesOf(MemoryUse.Incoming) >= sentBytes);
        return client;
    }

    /// <returns>The tag of the first delivery.</returns>
    private static async Task<ulong> ConsumeOneAsync(
        IChannel channel, string queue, string tag, Dictionary<string, object?>? arguments = null)
    {
        var delivered = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, delivery) => Task.FromResult(delivered.TrySetResult(delivery.DeliveryTag));
        await channel.BasicConsumeAsync(queue, autoAck: false, tag, arguments, consumer);
        return await delivered.Task.WaitAsync(TestCluster.Patience);
    }

    private static Task<TestCluster> StartAsync(int frameBytes = FrameBytes) => TestCluster.StartAsync(
        configure: node => node with { ClientBytes = Limit },
        limits: options => options with { ConnectionBytes = 10_000, MaxFrameBytes = frameBytes });

    private static void AddConsumer(FrameWriter frames, string queue)
    {
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, queue, (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, queue, queue, (byte)0, default(FieldTable));
    }

    private static async Task<RawConnection> ConsumeAsync(TestCluster cluster, string queue)
    {
        var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        AddConsumer(frames, queue);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicConsumeOk);
        return client;
    }

    private static async Task ReceiveAndDeleteAsync(RawConnection client, string queue, int messages)
    {
        var frames = new FrameWriter();
        AddConsumer(frames, queue);
        for (int i = 0; i < messages; i++)
        {
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", queue, (byte)0);
            frames.Content(1, default, default, FrameBytes);
        }

        await client.SendAsync(frames.Written);
        for (int i = 0; i < messages; i++)
        {
            await client.ReadAsync(AmqpMethod.BasicDeliver);
        }

        frames.Clear();
        frames.Add(1, AmqpMethod.QueueDelete, (ushort)0, queue, (byte)0);
        await client.SendAsync(frames.Written);
    }

    private static async Task<RawConnection> SendPartialFrameAsync(
        TestCluster cluster, string virtualHost, int bytes, int missingBytes)
    {
        var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel(virtualHost: virtualHost);
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.ConfirmSelectOk);
        frames.Clear();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, new byte[bytes], FrameBytes);
        await client.SendAsync(frames.Written[..^missingBytes]);
        return client;
    }

    private static async Task<byte[]> ReadBodyAsync(RawConnection client)
    {
        await client.ReadAsync(AmqpMethod.BasicDeliver);
        long bytes = BinaryPrimitives.ReadInt64BigEndian((await client.ReadFrameAsync()).AsSpan(Frame.HeaderBytes + 4));
        var body = new List<byte>();
        while (body.Count < bytes)
        {
            byte[] frame = await client.ReadFrameAsync();
            (frame[0], frame[^1]).ShouldBe(((byte)FrameType.Body, Frame.End));
            body.AddRange(frame[Frame.HeaderBytes..^1]);
        }

        return [.. body];
    }
}
