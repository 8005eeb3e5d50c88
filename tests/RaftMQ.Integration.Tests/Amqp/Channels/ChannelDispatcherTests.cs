using RabbitMQ.Client;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>Each channel keeps its own order, and waits for no other channel of its connection.</summary>
public sealed class ChannelDispatcherTests : ChannelTest
{
    private const int FrameBytes = 131_072;

    [Fact]
    public async Task A_channel_works_while_another_one_waits_for_a_commit()
    {
        await DeclareAsync("a");
        IChannel waiting = await Connection.CreateChannelAsync();
        TaskCompletionSource commit = await HoldAsync(() => waiting.QueueBindAsync("a", "amq.direct", "k", noWait: true));

        IChannel other = await Connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await other.BasicPublishAsync("", "a", new byte[1]).AsTask().WaitAsync(TestCluster.Patience);

        commit.SetResult();
    }

    [Fact]
    public async Task The_transactions_of_many_channels_are_committed_at_the_same_time()
    {
        await DeclareAsync("a");
        IChannel[] channels = await Task.WhenAll(Enumerable.Range(0, 32).Select(_ => Connection.CreateChannelAsync()));
        await Task.WhenAll(channels.Select(channel => channel.TxSelectAsync()));
        var commit = new TaskCompletionSource();
        Cluster.Node.Pause = commit.Task;

        Task committed = Task.WhenAll(channels.Select(async channel =>
        {
            await channel.BasicPublishAsync("", "a", new byte[1]);
            await channel.TxCommitAsync();
        }));

        await TestCluster.EventuallyAsync(() => Cluster.Node.Submitted.Count(kind => kind == OperationKind.Transaction) == 32);
        commit.SetResult();
        await committed;
    }

    [Fact]
    public async Task The_frames_behind_a_waiting_method_take_bounded_memory_and_keep_their_order()
    {
        const int Messages = 4_000;
        await DeclareAsync("a");
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueBind, (ushort)0, "a", "amq.direct", "k", (byte)1, default(FieldTable));
        TaskCompletionSource commit = await HoldAsync(() => client.SendAsync(frames.Written).AsTask());
        frames = new FrameWriter();
        for (int i = 0; i < Messages; i++)
        {
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "amq.direct", "k", (byte)0);
            frames.Content(1, default, System.Text.Encoding.UTF8.GetBytes($"{i}".PadRight(i % 1_000)), FrameBytes);
        }

        Task sent = client.SendAsync(frames.Written).AsTask();
        await TestCluster.EventuallyAsync(() => Cluster.MemoryBytes > 950_000);
        await Channel.MessageCountAsync("a");
        Cluster.MemoryBytes.ShouldBeLessThan(1_300_000);
        commit.SetResult();
        await sent;

        await ConsumeAsync("a", "");
        await WhenDeliveredAsync(Messages);
        Delivered.Select(each => each.Trim(' ', ':')).ShouldBe(Enumerable.Range(0, Messages).Select(i => $"{i}"));
    }

    [Fact]
    public async Task A_client_at_its_limit_closes_and_opens_the_same_channel_without_waiting()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(limits: options => options with { MaxChannels = 1 });
        FrameWriter frames = RawClient.WithChannel();
        for (int i = 0; i < 20; i++)
        {
            frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, $"q{i}", (byte)2, default(FieldTable));
            frames.Add(1, AmqpMethod.ChannelClose, (ushort)200, "", 0u);
            frames.Add(1, AmqpMethod.ChannelOpen, "");
        }

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldBe("ChannelOpenOk");
        (await cluster.Node.ReadAsync(state => state.Used(0, Resource.Queues), default)).Value.ShouldBe(20);
    }

    [Fact]
    public async Task An_operator_closes_a_busy_channel_after_its_current_method()
    {
        await DeclareAsync("a");
        TaskCompletionSource commit = await HoldAsync(() => Channel.QueueBindAsync("a", "amq.direct", "k", noWait: true));

        Cluster.Clients.All.Single().CloseChannel(Channel.ChannelNumber, "by an operator").ShouldBeTrue();
        await Connection.CreateChannelAsync();
        commit.SetResult();

        await TestCluster.EventuallyAsync(() => Channel.CloseReason is { ReplyCode: 406 });
    }

    [Fact]
    public async Task A_waiting_channel_does_not_hold_back_a_connection_error()
    {
        await DeclareAsync("a");
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueBind, (ushort)0, "a", "amq.direct", "k", (byte)1, default(FieldTable));
        frames.Add(2, AmqpMethod.TxSelect);
        TaskCompletionSource commit = await HoldAsync(() => client.SendAsync(frames.Written).AsTask());

        await Cluster.Clock.AdvanceUntilAsync(client.ReadAsync(AmqpMethod.ConnectionClose), TimeSpan.FromMilliseconds(500));

        commit.SetResult();
    }

    [Fact]
    public async Task A_publish_does_not_wait_until_the_client_has_read_an_earlier_get()
    {
        await FillAsync("a", 1);
        await WhenReadyAsync("a", 1);
        var load = new TaskCompletionSource();
        Cluster.Node.BeforeLoad = () => load.Task;
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)0);
        await client.SendAsync(frames.Written);
        await WhenReadyAsync("a", 0);

        frames.Clear();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, "m"u8, FrameBytes);
        frames.Add(1, AmqpMethod.BasicCancel, "none", (byte)0);
        await client.SendAsync(frames.Written);

        await WhenReadyAsync("a", 1);
        load.SetResult();
    }

    [Fact]
    public async Task A_method_waits_while_the_node_is_overloaded()
    {
        Cluster.Node.Prescribed = new Replica.Requests.OperationResult(Replica.Requests.RequestOutcome.Overloaded, null);

        Task declared = DeclareAsync("a");

        await Cluster.Clock.AdvanceUntilAsync(() => Cluster.Clock.Ahead.TotalSeconds >= 2, TimeSpan.FromMilliseconds(100));
        Cluster.Node.Prescribed = null;
        await Cluster.Clock.AdvanceUntilAsync(declared, TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public async Task A_confirm_has_the_flag_multiple_only_if_it_covers_several_messages()
    {
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        ulong confirmed = 0, published = 0;
        foreach (int count in (int[])[1, 3, 1, 50])
        {
            for (int i = 0; i < count; i++, published++)
            {
                frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
                frames.Content(1, default, "m"u8, FrameBytes);
            }

            await client.SendAsync(frames.Written);
            frames.Clear();
            while (confirmed < published)
            {
                var confirm = new ArgumentReader((await client.ReadAsync(AmqpMethod.BasicAck)).Arguments);
                ulong tag = confirm.LongLong();
                (confirm.Octet() == 1).ShouldBe(tag > confirmed + 1);
                confirmed = tag;
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_message_with_no_ack_that_the_client_has_read_does_not_return_at_a_close(bool isOfConnection)
    {
        // Together the messages are more than the buffers of the operating system hold.
        const int Messages = 400;
        await DeclareAsync("a");
        for (int i = 0; i < Messages; i++)
        {
            await Channel.BasicPublishAsync("", "a", new byte[30_000]);
        }

        await WhenReadyAsync("a", Messages);
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "tag", (byte)2, default(FieldTable));
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicDeliver);

        frames.Clear();
        frames.Add(
            isOfConnection ? default : (ushort)1, isOfConnection ? AmqpMethod.ConnectionClose : AmqpMethod.ChannelClose,
            (ushort)200, "", 0u);
        await client.SendAsync(frames.Written);
        await TestCluster.EventuallyAsync(() => Channel.ConsumerCountAsync("a").Result == 0);
        int read = 1;
        AmqpMethod[] awaited = [AmqpMethod.BasicDeliver, AmqpMethod.ChannelCloseOk, AmqpMethod.ConnectionCloseOk];
        while ((await client.ReadAsync(awaited)).Method == AmqpMethod.BasicDeliver)
        {
            read++;
        }

        await WhenReadyAsync("a", Messages - read);
    }

    [Fact]
    public async Task A_get_before_a_channel_error_has_its_reply_and_its_effect()
    {
        await FillAsync("a", 1);
        await WhenReadyAsync("a", 1);
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)1);
        frames.Add(1, AmqpMethod.BasicAck, 9_999UL, (byte)0);

        await client.SendAsync(frames.Written);

        (await client.ReadAsync(AmqpMethod.BasicGetOk, AmqpMethod.ChannelClose)).Method.ShouldBe(AmqpMethod.BasicGetOk);
        await client.ReadAsync(AmqpMethod.ChannelClose);
        await TestCluster.EventuallyAsync(() => Cluster.QueuesOf(1).Status.MessageCount == 0);
    }

    [Fact]
    public async Task Later_frames_do_not_change_the_messages_of_an_open_transaction()
    {
        byte[][] bodies = [.. Enumerable.Range(1, 20).Select(number => Enumerable.Repeat((byte)number, 100).ToArray())];
        await DeclareAsync("a");
        await Channel.TxSelectAsync();
        foreach (byte[] body in bodies)
        {
            await Channel.BasicPublishAsync("", "a", body);

            // After a round trip, the node reads into the same buffer again.
            await Channel.QueueDeclarePassiveAsync("a");
        }

        await Channel.TxCommitAsync();

        foreach (byte[] body in bodies)
        {
            (await Channel.BasicGetAsync("a", autoAck: true)).ShouldNotBeNull().Body.ToArray().ShouldBe(body);
        }
    }

    [Fact, Slow]
    public async Task A_transaction_of_acknowledgements_may_be_larger_than_a_log_entry()
    {
        const int Messages = 25_000;
        await FillAsync("a", Messages);
        await Channel.TxSelectAsync();
        await ConsumeAsync("a", "");
        await WhenDeliveredAsync(Messages);

        await Channel.BasicAckAsync(Messages, multiple: true);
        await Channel.TxCommitAsync();

        (await Cluster.Node.ReadAsync(state => state.Used(0, Resource.Messages), default)).Value.ShouldBe(0);
    }

    /// <summary>Sends a method, and lets its request wait until the returned source is completed.</summary>
    private async Task<TaskCompletionSource> HoldAsync(Func<Task> sendBind)
    {
        var commit = new TaskCompletionSource();
        Cluster.Node.Pause = commit.Task;
        await sendBind();
        await TestCluster.EventuallyAsync(() => Cluster.Node.Submitted.Contains(OperationKind.Bind));
        Cluster.Node.Pause = Task.CompletedTask;
        return commit;
    }
}
