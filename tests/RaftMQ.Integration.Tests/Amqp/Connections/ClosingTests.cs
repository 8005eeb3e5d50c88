using System.Collections.Concurrent;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>The end of channels and connections.</summary>
public sealed class ClosingTests
{
    private const int Messages = 500;

    [Fact]
    public async Task Nothing_comes_on_a_channel_after_it_is_closed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        Publish(frames);
        frames.Add(1, AmqpMethod.ChannelClose, (ushort)200, "", 0u);

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldBe("ChannelCloseOk");
    }

    [Fact]
    public async Task A_client_may_still_send_when_it_has_closed_the_connection()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(0, AmqpMethod.ConnectionClose, (ushort)200, "", 0u);
        Publish(frames);

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldBe("ConnectionCloseOk");
    }

    [Theory]
    [InlineData("an operator")]
    [InlineData("a refused method")]
    [InlineData("a frame that is too large")]
    [InlineData("a missing virtual host")]
    [InlineData("a stop during the handshake")]
    [InlineData("an operator while the cluster hangs")]
    [InlineData("a cut-off while a method waits")]
    public async Task The_node_closes_the_socket_when_the_client_has_replied_to_its_close(string cause)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            limits: options => options with { LeaveMs = int.MaxValue, HandshakeMs = int.MaxValue });
        var pause = new TaskCompletionSource();
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel(virtualHost: cause == "a missing virtual host" ? "missing" : "/");
        await client.SendAsync(frames.Written[..(cause == "a stop during the handshake" ? 8 : frames.Count)]);
        frames.Clear();
        switch (cause)
        {
            case "a refused method":
                frames.Add(1, AmqpMethod.BasicQos, 1u, (ushort)0, (byte)0);
                break;
            case "a frame that is too large":
                frames.Add(1, AmqpMethod.BasicQos, new byte[200_000]);
                break;
            case "a stop during the handshake":
                await client.ReadAsync(AmqpMethod.ConnectionStart);
                await cluster.StopListeningAsync(1, TimeSpan.Zero);
                break;
            case "an operator" or "an operator while the cluster hangs":
                await client.ReadAsync(AmqpMethod.ChannelOpenOk);
                cluster.Node.Pause = cause == "an operator" ? Task.CompletedTask : pause.Task;
                cluster.Clients.All[0].Close(cause);
                break;
            case "a cut-off while a method waits":
                await client.ReadAsync(AmqpMethod.ChannelOpenOk);
                cluster.Node.Pause = pause.Task;
                frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "b", (byte)0, default(FieldTable));
                await client.SendAsync(frames.Written);
                frames.Clear();
                await TestCluster.EventuallyAsync(() => cluster.Node.Submitted.Contains(OperationKind.DeclareQueue));
                cluster.Node.Status.Permit!.End();
                break;
        }

        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.ConnectionClose);
        ReadOnlyMemory<byte> closeOk = FrameWriter.Method(0, AmqpMethod.ConnectionCloseOk);
        await client.SendAsync(closeOk[..5]);
        await client.SendAsync(closeOk[5..]);

        await client.WhenClosedAsync();
        pause.SetResult();
    }

    [Fact]
    public async Task A_node_that_stops_asks_its_clients_to_leave()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        var told = new List<TaskCompletionSource<ushort>>();
        var connections = new List<IConnection>();
        for (int i = 0; i < 3; i++)
        {
            IConnection connection = await cluster.ConnectAsync();
            var reason = new TaskCompletionSource<ushort>();
            connection.ConnectionShutdownAsync += (_, shutdown) =>
            {
                reason.TrySetResult(shutdown.ReplyCode);
                return Task.CompletedTask;
            };
            connections.Add(connection);
            told.Add(reason);
        }

        await cluster.StopListeningAsync(1, TimeSpan.FromMilliseconds(50));

        (await Task.WhenAll(told.Select(reason => reason.Task.WaitAsync(TestCluster.Patience)))).ShouldBe([320, 320, 320]);
        foreach (IConnection connection in connections)
        {
            await connection.DisposeAsync();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_node_that_stops_waits_a_limited_time_for_pending_confirms(bool isStoredInTime)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            limits: options => options with { LastConfirmsMs = isStoredInTime ? 60_000 : 50 });
        var pause = new TaskCompletionSource();
        cluster.Node.Pause = pause.Task;
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, "one"u8, 131_072);
        frames.Add(2, AmqpMethod.ChannelOpen, "");
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.ConfirmSelectOk);
        await client.ReadAsync(AmqpMethod.ChannelOpenOk);

        await cluster.StopListeningAsync(1, TimeSpan.Zero);
        if (isStoredInTime)
        {
            pause.SetResult();
            (await client.ReadAsync(AmqpMethod.BasicAck, AmqpMethod.ConnectionClose)).Method.ShouldBe(AmqpMethod.BasicAck);
        }

        (await client.ReadAsync(AmqpMethod.BasicAck, AmqpMethod.ConnectionClose)).Method.ShouldBe(AmqpMethod.ConnectionClose);
        pause.TrySetResult();
    }

    [Fact]
    public async Task A_node_that_stops_tells_a_client_without_confirms_at_once()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            limits: options => options with { LastConfirmsMs = int.MaxValue });
        var pause = new TaskCompletionSource();
        cluster.Node.Pause = pause.Task;
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, "one"u8, 131_072);
        frames.Add(2, AmqpMethod.ChannelOpen, "");
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.ChannelOpenOk);
        await client.ReadAsync(AmqpMethod.ChannelOpenOk);

        await cluster.StopListeningAsync(1, TimeSpan.Zero);

        await client.ReadAsync(AmqpMethod.ConnectionClose);
        pause.SetResult();
    }

    [Fact]
    public async Task Both_sides_may_close_a_channel_at_the_same_time()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ChannelClose, (ushort)200, "", 0u);
        frames.Add(1, AmqpMethod.ChannelCloseOk);
        frames.Add(0, AmqpMethod.ConnectionClose, (ushort)200, "", 0u);

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldBe("ConnectionCloseOk");
    }

    [Fact]
    public async Task Messages_of_a_client_return_also_if_the_node_could_not_end_its_session_at_first()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection other = await cluster.ConnectAsync();
        await using IChannel channel = await other.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        await channel.BasicPublishAsync("", "orders", "one"u8.ToArray());
        IConnection gone = await cluster.ConnectAsync();
        IChannel getting = await gone.CreateChannelAsync();
        (await getting.BasicGetAsync("orders", autoAck: false)).ShouldNotBeNull();

        cluster.Node.IsRefusing = true;
        await gone.DisposeAsync();
        await TestCluster.EventuallyAsync(() => cluster.Node.Refused > 0);
        cluster.Node.IsRefusing = false;

        await TestCluster.EventuallyAsync(() => channel.BasicGetAsync("orders", autoAck: true).Result is not null);
    }

    [Fact]
    public async Task A_node_that_was_taken_for_dead_disconnects_owners_of_queues_and_messages_but_no_publishers()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(nodes: 3);
        uint follower = cluster.Nodes.First(node => node != cluster.Leader);
        await using IConnection publisher = await cluster.ConnectAsync(follower);
        await using IConnection owner = await cluster.ConnectAsync(follower);
        await using IConnection holder = await cluster.ConnectAsync(follower);
        IChannel publishing = await publisher.CreateChannelAsync(new CreateChannelOptions(true, true));
        await publishing.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        await publishing.BasicPublishAsync("", "orders", "one"u8.ToArray());
        await (await owner.CreateChannelAsync()).QueueDeclareAsync("mine", durable: false, exclusive: true, autoDelete: false);
        (await (await holder.CreateChannelAsync()).BasicGetAsync("orders", autoAck: false)).ShouldNotBeNull();

        await cluster.EndRunOfAsync(follower);

        await TestCluster.EventuallyAsync(() => owner.CloseReason?.ReplyCode == 320 && holder.CloseReason?.ReplyCode == 320);
        await publishing.BasicPublishAsync("", "orders", "two"u8.ToArray());
        (await publishing.MessageCountAsync("orders")).ShouldBe(2u);
    }

    [Fact]
    public async Task A_lost_connection_counts_no_failure_for_messages_that_were_not_sent()
    {
        // Far more than the buffers of a socket hold.
        const int Count = 100;
        byte[] body = new byte[300_000];
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection other = await cluster.ConnectAsync();
        await using IChannel channel = await other.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        for (int i = 0; i < Count; i++)
        {
            await channel.BasicPublishAsync("", "orders", body);
        }

        using (var lost = new RawConnection(cluster))
        {
            FrameWriter frames = RawClient.WithChannel();
            frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "orders", "tag", (byte)0, default(FieldTable));
            await lost.SendAsync(frames.Written);
            await lost.ReadAsync(AmqpMethod.BasicDeliver);
        }

        await TestCluster.EventuallyAsync(() => channel.MessageCountAsync("orders").Result == Count);
        var hasFailed = new List<bool>();
        while (await channel.BasicGetAsync("orders", autoAck: true) is { } message)
        {
            hasFailed.Add(message.Redelivered);
        }

        hasFailed[0].ShouldBeTrue();
        hasFailed[(Count / 2)..].ShouldAllBe(failed => !failed);
    }

    [Fact]
    public async Task A_lost_connection_returns_unsent_messages_also_if_another_connection_ends_first()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection staying = await cluster.ConnectAsync();
        await using IChannel channel = await staying.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.QueueDeclareAsync("orders", durable: true, exclusive: false, autoDelete: false);
        var pause = new TaskCompletionSource();
        using (var lost = new RawConnection(cluster))
        {
            FrameWriter frames = RawClient.WithChannel();
            frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "orders", "tag", (byte)0, default(FieldTable));
            await lost.SendAsync(frames.Written);
            await lost.ReadAsync(AmqpMethod.BasicConsumeOk);

            // The session of the lost connection cannot end before this publish has a result.
            cluster.Node.Pause = pause.Task;
            frames.Clear();
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "nowhere", (byte)0);
            frames.Content(1, default, "one"u8, 131_072);
            await lost.SendAsync(frames.Written);
            await TestCluster.EventuallyAsync(() => cluster.Node.Submitted.Contains(OperationKind.Publish));
            cluster.Node.Pause = Task.CompletedTask;
        }

        await TestCluster.EventuallyAsync(() => cluster.Clients.All.Count == 1);
        await using (IConnection other = await cluster.ConnectAsync())
        {
            await other.CloseAsync();
        }

        await channel.BasicPublishAsync("", "orders", "two"u8.ToArray());
        pause.SetResult();

        await TestCluster.EventuallyAsync(() => channel.MessageCountAsync("orders").Result == 1);
        (await channel.BasicGetAsync("orders", autoAck: true))!.Redelivered.ShouldBeFalse();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_acknowledgement_does_not_overtake_the_publishes_before_it(bool isFollowedByMethod)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(configure: options => options with { MaxRequests = 3 });
        using var worker = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, "input"u8, 131_072);
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)0);
        await worker.SendAsync(frames.Written);
        await worker.ReadAsync(AmqpMethod.BasicGetOk);
        cluster.Node.Submitted.Clear();

        // The second list of publishes waits until the first list has its result.
        frames.Clear();
        foreach (int bytes in (int[])[20_000, 20_000])
        {
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
            frames.Content(1, default, new byte[isFollowedByMethod ? 1 : bytes], 131_072);
        }

        frames.Add(1, AmqpMethod.BasicAck, 1UL, (byte)0);
        if (isFollowedByMethod)
        {
            frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)1, (byte)0);
        }

        await worker.SendAsync(frames.Written);

        QueueInfo Queue() => cluster.Node.ReadAsync(state => state.Queues().Single(), default).AsTask().Result.Value!;
        await TestCluster.EventuallyAsync(() => Queue().Counters is { Published: 3, Accepted: 1 });
        cluster.Node.Submitted.Last().ShouldBe(OperationKind.Settle);
    }

    [Fact]
    public async Task After_a_lost_connection_the_next_active_consumer_gets_all_in_order_and_only_sent_messages_have_failed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await using IConnection other = await cluster.ConnectAsync();
        await using IChannel channel = await other.CreateChannelAsync(new CreateChannelOptions(true, true));
        var single = new Dictionary<string, object?> { ["x-single-active-consumer"] = true };
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)1, (byte)1);
        foreach (string queue in (string[])["a", "b"])
        {
            await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, single);
            await channel.BasicPublishAsync("", queue, new byte[] { 1 });
            await channel.BasicPublishAsync("", queue, new byte[] { 2 });
            frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, queue, queue, (byte)0, default(FieldTable));
        }

        var received = new ConcurrentQueue<string>();
        var next = new AsyncEventingBasicConsumer(channel);
        next.ReceivedAsync += (_, message) =>
        {
            received.Enqueue($"{message.RoutingKey}{message.Body.Span[0]}{(message.Redelivered ? " again" : "")}");
            return Task.CompletedTask;
        };
        using (var lost = new RawConnection(cluster))
        {
            // The global prefetch is 1. So a1 is sent, and b1 waits on the node.
            await lost.SendAsync(frames.Written);
            await lost.ReadAsync(AmqpMethod.BasicDeliver);
            await lost.ReadAsync(AmqpMethod.BasicConsumeOk);
            await channel.BasicConsumeAsync("a", autoAck: true, next);
            await channel.BasicConsumeAsync("b", autoAck: true, next);
        }

        await TestCluster.EventuallyAsync(() => received.Count == 4);
        received.OrderBy(message => message[0]).ShouldBe(["a1 again", "a2", "b1", "b2"]);
    }

    [Fact]
    public async Task After_the_close_of_the_server_neither_a_publish_nor_an_acknowledgement_counts()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, "one"u8, 131_072);
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)0);
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicGetOk);
        cluster.Clients.All[0].Close("by an operator");
        await client.ReadAsync(AmqpMethod.ConnectionClose);

        frames.Clear();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, "two"u8, 131_072);
        frames.Add(1, AmqpMethod.BasicAck, 1UL, (byte)0);
        frames.Add(0, AmqpMethod.ConnectionCloseOk);
        await client.SendAsync(frames.Written);

        QueueInfo Queue() => cluster.Node.ReadAsync(state => state.Queues().Single(), default).AsTask().Result.Value!;
        await TestCluster.EventuallyAsync(() => Queue().Held == 0);
        (Queue().Counters.Published, Queue().Counters.Accepted).ShouldBe((1, 0));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_close_does_not_overtake_an_acknowledgement_whose_first_attempt_fails_late(bool isOfChannel)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using RawConnection client = await ReceiveAsync(cluster, messages: 1);
        var pause = new TaskCompletionSource();
        cluster.Node.Pause = pause.Task;
        var frames = new FrameWriter();
        frames.Add(1, AmqpMethod.BasicAck, 1UL, (byte)0);
        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(() => cluster.Node.Settles == 1);

        cluster.Node.Pause = Task.CompletedTask;
        frames.Clear();
        (ushort channel, AmqpMethod close) =
            isOfChannel ? ((ushort)1, AmqpMethod.ChannelClose) : (default, AmqpMethod.ConnectionClose);
        frames.Add(channel, close, (ushort)200, "", 0u);
        await client.SendAsync(frames.Written);
        await using (IConnection other = await cluster.ConnectAsync())
        {
            // Meanwhile the node has had time to execute the close.
            await (await other.CreateChannelAsync()).QueueDeclareAsync("b", true, false, false);
            cluster.Node.IsRefusing = true;
            pause.SetResult();
            await TestCluster.EventuallyAsync(() => cluster.Node.Refused > 0);
            cluster.Node.IsRefusing = false;
            await other.CloseAsync();
        }

        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.MessageCount == 0);
    }

    [Fact]
    public async Task The_close_of_a_client_that_holds_nothing_needs_no_log_entry()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, "one"u8, 131_072);

        (await RawConnection.SendAndCloseAsync(cluster, frames)).Method.ShouldBe(AmqpMethod.ConnectionCloseOk);

        cluster.Node.Submitted.Last().ShouldBe(OperationKind.Publish);
    }

    [Fact]
    public async Task The_end_of_a_session_waits_behind_the_settlements_that_are_repeated()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using RawConnection client = await ReceiveAsync(cluster, messages: 3);
        cluster.Node.IsRefusing = true;
        var frames = new FrameWriter();
        frames.Add(1, AmqpMethod.BasicAck, 1UL, (byte)0);
        frames.Add(1, AmqpMethod.BasicReject, 2UL, (byte)0);
        frames.Add(1, AmqpMethod.BasicAck, 3UL, (byte)0);
        frames.Add(0, AmqpMethod.ConnectionClose, (ushort)200, "", 0u);
        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(() => cluster.Node.Refused > 1);
        cluster.Node.Submitted.ShouldNotContain(OperationKind.EndSession);

        cluster.Node.IsRefusing = false;

        await client.ReadAsync(AmqpMethod.ConnectionCloseOk);
        await TestCluster.EventuallyAsync(() => cluster.Node.Submitted.Contains(OperationKind.EndSession));
        cluster.Node.Submitted.Last().ShouldBe(OperationKind.EndSession);
        await TestCluster.EventuallyAsync(() => cluster.QueuesOf(1).Status.MessageCount == 0);
    }

    [Fact]
    public async Task A_close_waits_only_for_a_limited_time_for_the_reply_to_a_get()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        var load = new TaskCompletionSource();
        cluster.Node.BeforeLoad = () => load.Task;
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, "one"u8, 131_072);
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)1);
        frames.Add(0, AmqpMethod.ConnectionClose, (ushort)200, "", 0u);
        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(() => cluster.Node.Submitted.Contains(OperationKind.Receive));

        await cluster.Clock.AdvanceUntilAsync(client.WhenClosedAsync(), TimeSpan.FromSeconds(1));

        await TestCluster.EventuallyAsync(() => cluster.Node.Submitted.Contains(OperationKind.EndSession));
        load.SetResult();
    }

    /// <summary>Returns a client whose consumer has received some messages.</summary>
    private static async Task<RawConnection> ReceiveAsync(TestCluster cluster, int messages)
    {
        var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)2, default(FieldTable));
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "tag", (byte)0, default(FieldTable));
        for (int i = 0; i < messages; i++)
        {
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
            frames.Content(1, default, "one"u8, 131_072);
        }

        await client.SendAsync(frames.Written);
        for (int i = 0; i < messages; i++)
        {
            await client.ReadAsync(AmqpMethod.BasicDeliver);
        }

        return client;
    }

    private static void Publish(FrameWriter frames)
    {
        for (int i = 0; i < Messages; i++)
        {
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "nowhere", (byte)0);
            frames.Content(1, default, new byte[1_000], 131_072);
        }
    }
}
