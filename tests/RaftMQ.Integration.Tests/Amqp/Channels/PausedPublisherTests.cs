using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>A full broker pauses a publisher, and neither loses nor reorders its messages.</summary>
public sealed class PausedPublisherTests : ChannelTest
{
    private const int FrameBytes = 131_072;

    private int _blocked;
    private int _unblocked;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Small_messages_in_flight_do_not_overtake_a_large_one_that_has_no_space(bool confirms)
    {
        await DeclareAsync("a");
        await LimitAsync(EngineLimit.MaxBytes, 20_000);
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        if (confirms)
        {
            frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        }

        for (int i = 1; i <= 600; i++)
        {
            AddPublish(frames, $"{i}".PadRight(i % 200 == 3 ? 25_000 : 0));
        }

        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes > 600 * 300);
        (await Channel.MessageCountAsync("a")).ShouldBe(2u);
        await LimitAsync(EngineLimit.MaxBytes, 1_000_000);

        await ConsumeAsync("a", "");
        await WhenDeliveredAsync(600);
        Delivered.Select(each => each.Trim(' ', ':')).ShouldBe(Enumerable.Range(1, 600).Select(i => $"{i}"));
        for (ulong tag = 0; confirms && tag < 600;)
        {
            (AmqpMethod method, ReadOnlyMemory<byte> arguments) =
                await client.ReadAsync(AmqpMethod.BasicAck, AmqpMethod.BasicNack);
            method.ShouldBe(AmqpMethod.BasicAck);
            tag = new ArgumentReader(arguments).LongLong();
        }

        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes == 0);
    }

    [Fact]
    public async Task A_list_that_was_stored_in_part_goes_on_after_its_last_stored_message()
    {
        await DeclareAsync("a");
        await LimitAsync(EngineLimit.MaxMessages, 37);
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        string[] bodies = [.. Enumerable.Range(1, 100).Select(i => $"{i}")];
        Array.ForEach(bodies, body => AddPublish(frames, body));

        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes > 0);
        await LimitAsync(EngineLimit.MaxMessages, 1_000);

        await ConsumeAsync("a", "");
        await WhenDeliveredAsync(bodies.Length);
        Delivered.Select(each => each.Trim(':')).ShouldBe(bodies);
    }

    [Fact]
    public async Task A_commit_waits_for_space()
    {
        await FillAsync("a", 1);
        await WhenReadyAsync("a", 1);
        await LimitAsync(EngineLimit.MaxMessages, 1);
        CountNotices();
        await Channel.TxSelectAsync();
        await Channel.BasicPublishAsync("", "a", "two"u8.ToArray());

        Task commit = Channel.TxCommitAsync();
        await TestCluster.EventuallyAsync(() => _blocked == 1);
        commit.IsCompleted.ShouldBeFalse();
        await LimitAsync(EngineLimit.MaxMessages, 2);

        await commit;
        (await Channel.MessageCountAsync("a"), _unblocked).ShouldBe((2u, 1));
    }

    [Fact]
    public async Task A_paused_client_that_goes_returns_its_deliveries_at_once_and_loses_no_message()
    {
        await FillAsync("a", 1);
        await WhenReadyAsync("a", 1);
        await LimitAsync(EngineLimit.MaxMessages, 1);
        using (var client = new RawConnection(Cluster))
        {
            FrameWriter frames = RawClient.WithChannel();
            frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)0);
            AddPublish(frames, "2");
            frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)1, (byte)0);
            await client.SendAsync(frames.Written);
            await TestCluster.EventuallyAsync(() => Cluster.PausedBytes > 0);
        }

        await WhenReadyAsync("a", 1);
        await Channel.BasicGetAsync("a", autoAck: true);

        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes == 0);
        Encoding.UTF8.GetString((await Channel.BasicGetAsync("a", autoAck: true))!.Body.Span).ShouldBe("2");
    }

    [Fact]
    public async Task Blocked_clients_that_come_and_go_do_not_pass_the_pause_buffer()
    {
        const int Clients = 30;
        await using TestCluster cluster = await TestCluster.StartAsync(configure: node => node with { ClientBytes = 400_000 });
        await cluster.DoAsync(new DeclareQueue(QueueName.Of("a"), QueueSettings.Default));
        await cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 0)));
        FrameWriter frames = RawClient.WithChannel();
        AddPublish(frames, new string('x', 30_000));

        for (int i = 0; i < Clients; i++)
        {
            await RawClient.SendAsync(cluster, frames.Written.ToArray());

            // A connection can end before its refused message counts as paused. Two messages fill the buffer.
            await TestCluster.EventuallyAsync(() => cluster.PausedBytes >= 30_000 * Math.Min(i + 1, 2));
        }

        cluster.PausedBytes.ShouldBeInRange(30_000, 150_000);
    }

    [Fact]
    public async Task Large_transactions_of_a_virtual_host_are_submitted_one_at_a_time()
    {
        await DeclareAsync("a");
        var commit = new TaskCompletionSource();
        Cluster.Node.Pause = commit.Task;
        int Submitted() => Cluster.Node.Submitted.Count(kind => kind == OperationKind.Transaction);
        async Task CommitAsync(int bytes)
        {
            IChannel channel = await Connection.CreateChannelAsync();
            await channel.TxSelectAsync();
            await channel.BasicPublishAsync("", "a", new byte[bytes]);
            await channel.TxCommitAsync();
        }

        Task large = Task.WhenAll(CommitAsync(3_000_000), CommitAsync(3_000_000));
        await TestCluster.EventuallyAsync(() => Submitted() == 1 && Cluster.MemoryBytes > 5_900_000);
        Task small = CommitAsync(1);
        await TestCluster.EventuallyAsync(() => Submitted() >= 2);
        await Channel.MessageCountAsync("a");

        Submitted().ShouldBe(2);
        commit.SetResult();
        await Task.WhenAll(large, small);
    }

    [Fact]
    public async Task A_paused_message_that_closes_its_channel_drops_those_behind_it_without_a_confirm()
    {
        await FillAsync("a", 1);
        await Channel.ExchangeDeclareAsync("gone", "fanout");
        await Channel.QueueBindAsync("a", "gone", "");
        await LimitAsync(EngineLimit.MaxMessages, 1);
        IChannel paused = await Connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        Task first = paused.BasicPublishAsync("gone", "", new byte[1]).AsTask();
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes > 0);
        Task second = paused.BasicPublishAsync("", "a", new byte[50_000]).AsTask();
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes > 50_000);

        await Channel.ExchangeDeleteAsync("gone");
        await LimitAsync(EngineLimit.MaxMessages, 10);

        await Should.ThrowAsync<AlreadyClosedException>(first);
        await Should.ThrowAsync<AlreadyClosedException>(second);
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes == 0);
        (await Channel.MessageCountAsync("a")).ShouldBe(1u);
    }

    [Fact]
    public async Task A_long_pause_takes_bounded_memory_and_no_log_entries_and_disturbs_no_other_virtual_host()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            configure: node => node with { ClientBytes = 4_000_000, MaxRequests = 8 });
        await cluster.CreateHostAsync("other");
        await cluster.DoAsync(new DeclareQueue(QueueName.Of("a"), QueueSettings.Default));
        await cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 0)));
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel(heartbeatSeconds: 1);
        for (int i = 0; i < 200; i++)
        {
            AddPublish(frames, new string('x', 50_000));
        }

        Task sent = client.SendAsync(frames.Written).AsTask();
        await TestCluster.EventuallyAsync(() => cluster.PausedBytes > 900_000);
        await using IConnection other = await cluster.ConnectAsync(virtualHost: "other");
        IChannel channel = await other.CreateChannelAsync(new CreateChannelOptions(true, true));
        await channel.BasicPublishAsync("", (await channel.QueueDeclareAsync()).QueueName, new byte[200_000]);
        int submitted = cluster.Node.Submitted.Count;

        // Eight of the node's heartbeats are four intervals, in which the client seems silent.
        for (int heartbeats = 0; heartbeats < 8;)
        {
            byte[] frame = await cluster.Clock.AdvanceUntilAsync(client.ReadFrameAsync(), TimeSpan.FromMilliseconds(500));
            heartbeats += (FrameType)frame[0] == FrameType.Heartbeat ? 1 : 0;
        }

        (cluster.Node.Submitted.Count, cluster.PausedBytes < 1_500_000).ShouldBe((submitted, true));
        await cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 1_000)));
        await sent;
        await TestCluster.EventuallyAsync(() =>
            cluster.Node.ReadAsync(state => state.Used(0, Resource.Messages), default).AsTask().Result.Value == 200);
    }

    [Fact, Slow]
    public async Task Messages_that_began_on_many_channels_before_the_pause_do_not_pass_its_buffer()
    {
        await DeclareAsync("a");
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 0)));
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel(heartbeatSeconds: 1);
        ushort[] channels = [.. Enumerable.Range(2, 600).Select(number => (ushort)number)];
        Array.ForEach(channels, channel => frames.Add(channel, AmqpMethod.ChannelOpen, ""));
        Array.ForEach(channels, channel => frames.Add(channel, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0));
        Array.ForEach(channels, channel => frames.Content(channel, default, new byte[100_000], FrameBytes));

        Task sent = client.SendAsync(frames.Written).AsTask();
        await TestCluster.EventuallyAsync(() => Cluster.PausedBytes > 4_000_000);
        for (int heartbeats = 0; heartbeats < 2;)
        {
            byte[] frame = await Cluster.Clock.AdvanceUntilAsync(client.ReadFrameAsync(), TimeSpan.FromMilliseconds(500));
            heartbeats += (FrameType)frame[0] == FrameType.Heartbeat ? 1 : 0;
        }

        // Up to 32 MiB may have been in flight when the pause began.
        Cluster.PausedBytes.ShouldBeLessThan(55_000_000);
        await Cluster.DoAsync(new ChangeVirtualHostLimits(0, ResourceLimits.None.With(Resource.Messages, 1_000)));
        await sent;
        await WhenReadyAsync("a", channels.Length);
    }

    [Fact, Slow]
    public async Task A_node_at_its_request_limit_slows_a_publisher_down_and_keeps_its_order()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(configure: options => options with { MaxRequests = 3 });
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("a", durable: true, exclusive: false, autoDelete: false);
        bool wasBlocked = false;
        connection.ConnectionBlockedAsync += (_, _) => Task.FromResult(wasBlocked = true);

        int sent = 0;
        while (sent < 2_000)
        {
            await channel.BasicPublishAsync("", "a", Encoding.UTF8.GetBytes($"{++sent}".PadRight(2_000)));
        }

        (await channel.MessageCountAsync("a"), wasBlocked).ShouldBe(((uint)sent, false));
        var consumer = new AsyncEventingBasicConsumer(channel);
        consumer.ReceivedAsync += (_, message) =>
        {
            Delivered.Enqueue(Encoding.UTF8.GetString(message.Body.Span).Trim());
            return Task.CompletedTask;
        };
        await channel.BasicConsumeAsync("a", autoAck: false, consumer);
        await WhenDeliveredAsync(sent);
        Delivered.ShouldBe(Enumerable.Range(1, sent).Select(i => $"{i}"));
    }

    [Fact]
    public async Task Publishers_that_are_paused_again_and_again_in_a_small_window_all_finish()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(configure: options => options with { MaxRequests = 3 });
        await using IConnection connection = await cluster.ConnectAsync();
        IChannel channel = await connection.CreateChannelAsync();
        await channel.QueueDeclareAsync("a", durable: true, exclusive: false, autoDelete: false);
        await cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxMessages, 150)));
        List<IChannel> publishers = [];
        await using IConnection second = await cluster.ConnectAsync(), third = await cluster.ConnectAsync();
        foreach (IConnection each in (IConnection[])[second, second, third, third])
        {
            publishers.Add(await each.CreateChannelAsync());
        }

        uint purged = 0;

        Task publishing = Task.WhenAll(publishers.Select(async publisher =>
        {
            for (int i = 0; i < 250; i++)
            {
                await publisher.BasicPublishAsync("", "a", new byte[4_000]);
            }
        }));

        await Eventually.TrueAsync(async () => (purged += await channel.QueuePurgeAsync("a")) == 1_000, () => $"{purged} came");
        await publishing;
    }

    private static void AddPublish(FrameWriter frames, string body)
    {
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, Encoding.UTF8.GetBytes(body), FrameBytes);
    }

    private Task LimitAsync(EngineLimit limit, long value) =>
        Cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(limit, value)));

    private void CountNotices()
    {
        Connection.ConnectionBlockedAsync += (_, _) => Task.FromResult(Interlocked.Increment(ref _blocked));
        Connection.ConnectionUnblockedAsync += (_, _) => Task.FromResult(Interlocked.Increment(ref _unblocked));
    }
}
