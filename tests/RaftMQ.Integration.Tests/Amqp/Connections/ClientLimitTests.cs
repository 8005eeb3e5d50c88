using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using RaftMQ.Amqp.Channels;
using RaftMQ.Amqp.Wire;
using RaftMQ.Connections.Sending;
using RaftMQ.Queues.Limits;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp.Connections;

/// <summary>No client can use unlimited time, memory or stack.</summary>
public sealed class ClientLimitTests
{
    private const int FrameBytes = 131_072;

    [Fact]
    public async Task A_deeply_nested_header_does_not_overflow_the_stack_of_the_engine()
    {
        byte[] lists = new byte[125_000];
        for (int at = 0; at < lists.Length; at += 5)
        {
            lists[at] = (byte)'A';
            BinaryPrimitives.WriteInt32BigEndian(lists.AsSpan(at + 1), lists.Length - at - 5);
        }

        var headers = new FieldTable((byte[])[1, (byte)'h', .. lists]);
        object? value = new Field(default, 'A', lists).ToObject();
        int levels = 0;
        for (; value is List<object?> list; levels++)
        {
            value = list.FirstOrDefault();
        }

        levels.ShouldBe(32, "the size of the stack depends on the machine");
        await using TestCluster cluster = await TestCluster.StartAsync();
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        frames.Add(1, AmqpMethod.QueueBind, (ushort)0, "a", "amq.match", "", (byte)0, FieldTable.Of([new("h", 1L)]));
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "amq.match", "", (byte)0);
        frames.Content(1, new MessageProperties { Headers = headers }.Encode(), default, FrameBytes);
        frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)0);

        (await RawClient.SendAsync(cluster, frames.Written.ToArray())).ShouldBe("BasicGetEmpty");
    }

    [Fact]
    public async Task A_client_that_sends_nothing_is_disconnected()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);

        await cluster.Clock.AdvanceUntilAsync(client.WhenClosedAsync(), TimeSpan.FromSeconds(1));
    }

    [Fact]
    public async Task A_client_that_ignores_the_close_of_the_server_is_disconnected()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var client = new RawConnection(cluster);
        await client.SendAsync(RawClient.WithChannel().Written);
        await client.ReadAsync(AmqpMethod.ChannelOpenOk);

        cluster.Clients.All[0].Close("by an operator");

        await cluster.Clock.AdvanceUntilAsync(client.WhenClosedAsync(), TimeSpan.FromSeconds(1));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    [InlineData(1_500)]
    public async Task A_client_may_take_any_time_for_a_publish_while_nobody_needs_its_memory(int contentBytes)
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        using var slow = new RawConnection(cluster);
        var content = new FrameWriter();
        content.Content(1, default, new byte[2_000], 1_000);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.ConfirmSelect, (byte)0);
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        await slow.SendAsync((byte[])[.. frames.Written.Span, .. content.Written.Span[..contentBytes]]);
        await slow.ReadAsync(AmqpMethod.ConfirmSelectOk);

        await cluster.Clock.AdvanceUntilAsync(() => cluster.Clock.Ahead.TotalMinutes >= 10, TimeSpan.FromSeconds(30));
        await slow.SendAsync(content.Written[contentBytes..]);

        await slow.ReadAsync(AmqpMethod.BasicAck);
    }

    [Fact]
    public async Task Silence_closes_a_connection_but_not_while_the_node_waits_for_the_cluster()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        var pause = new TaskCompletionSource();
        cluster.Node.Pause = pause.Task;
        using var waiting = new RawConnection(cluster);
        using var silent = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel(heartbeatSeconds: 1);
        await silent.SendAsync(frames.Written);
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        await waiting.SendAsync(frames.Written);
        await waiting.ReadAsync(AmqpMethod.ChannelOpenOk);

        for (int heartbeats = 0; heartbeats < 7; heartbeats++)
        {
            await cluster.Clock.AdvanceUntilAsync(waiting.ReadFrameAsync(), TimeSpan.FromMilliseconds(500));
        }

        pause.SetResult();
        await waiting.ReadAsync(AmqpMethod.QueueDeclareOk);
        await cluster.Clock.AdvanceUntilAsync(silent.WhenClosedAsync(), TimeSpan.FromMilliseconds(500));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Unfinished_messages_of_all_channels_share_a_limit_and_free_it_again(bool isTransaction)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            configure: node => node with { ClientBytes = 100_000 }, limits: options => options with { ConnectionBytes = 10_000 });

        (await SendOnChannelsAsync(300)).ShouldBe((AmqpMethod.ConnectionClose, 506));
        (await SendOnChannelsAsync(30)).Method.ShouldBe(AmqpMethod.ConnectionCloseOk);

        Task<(AmqpMethod Method, int Code)> SendOnChannelsAsync(int count)
        {
            FrameWriter frames = RawClient.WithChannel();
            for (ushort channel = 2; channel < 2 + count; channel++)
            {
                frames.Add(channel, AmqpMethod.ChannelOpen, "");
                frames.Add(channel, AmqpMethod.TxSelect);
                frames.Add(channel, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
                var content = new FrameWriter();
                content.Content(channel, default, new byte[isTransaction ? 1_000 : 1_001], 1_000 + Frame.OverheadBytes);
                frames.Bytes(content.Written.Span[..^(isTransaction ? 0 : 1 + Frame.OverheadBytes)]);
            }

            return RawConnection.SendAndCloseAsync(cluster, frames);
        }
    }

    [Fact]
    public async Task The_node_forgets_the_reply_address_of_a_lost_connection()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "amq.rabbitmq.reply-to", "me", (byte)2, default(FieldTable));

        await RawClient.SendAsync(cluster, frames.Written.ToArray());

        cluster.Node.EndedReplies.ShouldBe(1);
    }

    [Fact]
    public void Small_messages_for_a_stalled_consumer_keep_few_log_entries_in_memory()
    {
        using ByteBudget.Holder memory = new ByteBudget(int.MaxValue, TimeProvider.System).Open(0, new MeteredClient());
        using var outbox = new Outbox(memory, 1_000, TimeProvider.System);
        WeakReference[] entries = [.. Enumerable.Range(0, 100).Select(_ => SendPartOfLargeEntry(outbox))];

        GC.Collect();

        entries.Count(entry => entry.IsAlive).ShouldBeLessThan(20);
        GC.KeepAlive(outbox);
    }

    [Fact]
    public async Task Unacknowledged_gets_count_towards_the_limit_of_consumers()
    {
        await using TestCluster cluster = await TestCluster.StartAsync();
        await cluster.DoAsync(new ChangeLimits(new LimitChanges().Set(EngineLimit.MaxConsumers, 1)));
        using var client = new RawConnection(cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "a", (byte)0, default(FieldTable));
        for (int i = 0; i < 3; i++)
        {
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
            frames.Content(1, default, default, FrameBytes);
        }

        (await GetAsync()).ShouldBe(AmqpMethod.BasicGetOk);
        frames.Add(1, AmqpMethod.BasicAck, 1UL, (byte)0);
        (await GetAsync()).ShouldBe(AmqpMethod.BasicGetOk);
        (await GetAsync()).ShouldBe(AmqpMethod.ChannelClose);

        async Task<AmqpMethod> GetAsync()
        {
            frames.Add(1, AmqpMethod.BasicGet, (ushort)0, "a", (byte)0);
            await client.SendAsync(frames.Written);
            frames.Clear();
            return (await client.ReadAsync(AmqpMethod.BasicGetOk, AmqpMethod.ChannelClose)).Method;
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference SendPartOfLargeEntry(Outbox outbox)
    {
        byte[] entry = new byte[256 * 1024];
        outbox.Send(new ConsumerMessage(null!, default), entry.AsMemory(0, 100));
        return new WeakReference(entry);
    }
}
