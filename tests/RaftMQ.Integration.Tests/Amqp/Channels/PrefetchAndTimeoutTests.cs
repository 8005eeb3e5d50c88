using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Amqp.Wire;
using RaftMQ.Connections.Channels;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>How many messages a consumer may hold, and for how long.</summary>
public sealed class PrefetchAndTimeoutTests : ChannelTest
{
    private const int Published = 8;

    [Fact, Slow(Tier.Full)]
    public async Task Prefetch_zero_lets_a_consumer_of_a_classic_queue_hold_more_than_any_prefetch_count()
    {
        await FillAsync("a", 66_000);

        await ConsumeAsync("a", "a");

        await WhenDeliveredAsync(66_000);
    }

    [Fact]
    public async Task Prefetch_zero_means_2000_for_a_quorum_queue()
    {
        await DeclareAsync("a", ("x-queue-type", "quorum"));
        await ConsumeAsync("a", "a");
        for (int i = 0; i < 2_100; i++)
        {
            await Channel.BasicPublishAsync("", "a", "m"u8.ToArray());
        }

        await WhenDeliveredAsync(2_000);
        (await Channel.MessageCountAsync("a")).ShouldBe(100u);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_consumer_without_a_limit_that_does_not_read_leaves_the_messages_to_others(byte flags)
    {
        await DeclareAsync("a");
        using var silent = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "silent", flags, default(FieldTable));
        await silent.SendAsync(frames.Written);
        await silent.ReadAsync(AmqpMethod.BasicConsumeOk);

        for (int i = 0; i < 2 * ClientChannel.Window; i++)
        {
            await Channel.BasicPublishAsync("", "a", new byte[12_000]);
        }

        (await Channel.MessageCountAsync("a")).ShouldBeGreaterThanOrEqualTo(1_000u);
    }

    [Theory]
    [InlineData("classic", 1, 5)]
    [InlineData("classic", 5, 1)]
    [InlineData("classic", 1, 0)]
    [InlineData("quorum", 1, 5)]
    [InlineData("stream", 1, 5)]
    [InlineData("stream", 5, 1)]
    public async Task Each_consumer_keeps_the_prefetch_with_which_it_started(string type, ushort first, ushort second)
    {
        await StartConsumerAsync("a", type, first);
        await StartConsumerAsync("b", type, second);

        await PublishAsync("a", "b");

        await HeldShouldBeAsync(first, second == 0 ? Published : second);
        Cluster.Clients.All[0].ConsumersOf(Channel.ChannelNumber, 0).Select(each => each.Prefetch).ShouldBe([first, second]);
    }

    [Theory]
    [InlineData("classic")]
    [InlineData("quorum")]
    public async Task Celery_raises_and_lowers_a_prefetch_that_its_running_consumers_share(string type)
    {
        await Channel.BasicQosAsync(0, 1, global: true);
        await StartConsumerAsync("a", type, prefetch: null);
        await StartConsumerAsync("b", type, prefetch: null);
        await PublishAsync("a", "b");
        await HeldShouldBeAsync(1, 0);

        await Channel.BasicQosAsync(0, 4, global: true);
        await HeldShouldBeAsync(2, 2);

        await Channel.BasicQosAsync(0, 1, global: true);
        await Channel.BasicAckAsync(4, multiple: true);
        await HeldShouldBeAsync(3, 2);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_channel_at_its_global_prefetch_leaves_the_other_messages_in_their_queues(bool isSetFirst)
    {
        await DeclareAsync("a");
        await DeclareAsync("b");
        await Channel.BasicQosAsync(0, (ushort)(isSetFirst ? 2 : 0), global: true);
        await ConsumeAsync("a", "a");
        await ConsumeAsync("b", "b");
        await Channel.BasicQosAsync(0, 2, global: true);

        await PublishAsync("a", "b");

        await HeldShouldBeAsync(2, 0);
        (await Channel.MessageCountAsync("b")).ShouldBe((uint)Published);
        await Channel.BasicQosAsync(0, 0, global: true);
        await HeldShouldBeAsync(Published, Published);
    }

    [Theory]
    [InlineData("quorum")]
    [InlineData("stream")]
    public async Task A_global_prefetch_limits_only_the_running_consumers_of_classic_queues(string type)
    {
        await StartConsumerAsync("a", type, 5);
        await StartConsumerAsync("b", "classic", 5);
        await Channel.BasicQosAsync(0, 2, global: true);

        await PublishAsync("a", "b");

        await HeldShouldBeAsync(5, 2);
    }

    [Fact]
    public async Task A_new_global_prefetch_counts_the_messages_of_a_cancelled_consumer()
    {
        await FillAsync("a", 2);
        await FillAsync("b", 5);
        await ConsumeAsync("a", "a");
        await WhenDeliveredAsync(2);
        await Channel.BasicCancelAsync("a");

        await Channel.BasicQosAsync(0, 3, global: true);
        await ConsumeAsync("b", "b");

        await WhenDeliveredAsync(3);
        (await Channel.MessageCountAsync("b")).ShouldBe(4U);
        await Channel.BasicAckAsync(2, multiple: true);
        await WhenDeliveredAsync(5);
        (await Channel.MessageCountAsync("b")).ShouldBe(2U);
    }

    [Fact]
    public async Task A_prefetch_for_each_consumer_removes_the_global_one()
    {
        await FillAsync("a", 3);
        await Channel.BasicQosAsync(0, 1, global: true);
        await Channel.BasicQosAsync(0, 2, global: false);

        await ConsumeAsync("a", "a");

        (await Channel.MessageCountAsync("a")).ShouldBe(1u);
    }

    [Fact]
    public async Task A_message_of_basic_get_does_not_count_towards_the_global_prefetch()
    {
        await FillAsync("a", 2);
        await Channel.BasicQosAsync(0, 1, global: true);
        await Channel.BasicGetAsync("a", autoAck: false);

        await ConsumeAsync("a", "a");

        await WhenDeliveredAsync(1);
    }

    [Fact]
    public async Task The_global_prefetch_holds_until_the_commit_and_also_stops_a_consumer_without_acknowledgements()
    {
        await FillAsync("a", 1);
        await FillAsync("b", 1);
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)1, (byte)1);
        frames.Add(1, AmqpMethod.TxSelect);
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "a", (byte)0, default(FieldTable));
        (await SendAsync(AmqpMethod.BasicDeliver)).ShouldBe(AmqpMethod.BasicDeliver);
        await WhenReadyAsync("b", 1);

        frames.Add(1, AmqpMethod.BasicAck, 1UL, (byte)0);
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "b", "b", (byte)2, default(FieldTable));
        frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "b", (byte)1, default(FieldTable));
        (await SendAsync(AmqpMethod.QueueDeclareOk)).ShouldBe(AmqpMethod.QueueDeclareOk);
        frames.Add(1, AmqpMethod.TxCommit);
        (await SendAsync(AmqpMethod.BasicDeliver)).ShouldBe(AmqpMethod.BasicDeliver);

        async Task<AmqpMethod> SendAsync(AmqpMethod reply)
        {
            await client.SendAsync(frames.Written);
            frames.Clear();
            return (await client.ReadAsync(reply, AmqpMethod.BasicDeliver)).Method;
        }
    }

    [Fact]
    public async Task The_deliveries_of_a_higher_shared_prefetch_follow_the_reply()
    {
        await FillAsync("a", 2);
        await WhenReadyAsync("a", 2);
        using var client = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)1, (byte)1);
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "a", "a", (byte)0, default(FieldTable));
        await client.SendAsync(frames.Written);
        await client.ReadAsync(AmqpMethod.BasicDeliver);
        frames.Clear();

        frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)2, (byte)1);
        await client.SendAsync(frames.Written);

        (await client.ReadAsync(AmqpMethod.BasicQosOk, AmqpMethod.BasicDeliver)).Method.ShouldBe(AmqpMethod.BasicQosOk);
        await client.ReadAsync(AmqpMethod.BasicDeliver);
    }

    [Fact]
    public async Task The_count_of_a_repeated_declaration_shows_the_delivery_that_an_earlier_acknowledgement_has_caused()
    {
        const int Messages = 50;
        await FillAsync("a", Messages);
        await Channel.BasicQosAsync(0, 1, global: false);
        await ConsumeAsync("a", "a");

        for (int tag = 1; tag < Messages; tag++)
        {
            await WhenDeliveredAsync(tag);
            await Channel.BasicAckAsync((ulong)tag, multiple: false);
            (await Channel.QueueDeclareAsync("a", true, false, false)).MessageCount.ShouldBe((uint)(Messages - tag - 1));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_message_that_is_not_acknowledged_in_time_closes_its_channel_and_goes_to_another_consumer(bool byGet)
    {
        await FillAsync("patient", 1);
        await DeclareAsync("a", ("x-consumer-timeout", 60_000));
        await Channel.BasicPublishAsync("", "a", "job"u8.ToArray());
        await WhenReadyAsync("a", 1);
        await Channel.BasicGetAsync("patient", autoAck: false);
        IChannel hung = await Connection.CreateChannelAsync();
        await (byGet ? hung.BasicGetAsync("a", false)
            : (Task)hung.BasicConsumeAsync("a", false, new AsyncEventingBasicConsumer(hung)));


        await Cluster.Clock.AdvanceUntilAsync(() => hung.IsClosed, TimeSpan.FromSeconds(2));
        await ConsumeAsync("a", "standby");
        await WhenDeliveredAsync(1);
        (hung.CloseReason!.ReplyCode, Cluster.Clock.Ahead.TotalSeconds > 30).ShouldBe(((ushort)406, true));
        hung.CloseReason!.ReplyText.ShouldContain("timed out. Timeout value used: 60000 ms");
        Channel.IsOpen.ShouldBeTrue();
    }

    [Fact]
    public async Task A_later_delivery_does_not_restart_the_timeout_of_an_earlier_one()
    {
        await DeclareAsync("a", ("x-consumer-timeout", 600_000));
        await ConsumeAsync("a", "hung");

        for (int delivered = 1; delivered <= 2; delivered++)
        {
            await Channel.BasicPublishAsync("", "a", "job"u8.ToArray());
            await WhenDeliveredAsync(delivered);
            Cluster.Clock.Advance(TimeSpan.FromSeconds(400));
        }

        await TestCluster.EventuallyAsync(() => Channel.IsClosed);
        Channel.CloseReason!.ReplyText.ShouldContain("timed out");
    }

    [Fact]
    public async Task An_acknowledgement_that_is_not_committed_does_not_stop_the_timeout()
    {
        await DeclareAsync("a", ("x-consumer-timeout", 600_000));
        await ConsumeAsync("a", "hung");
        await Channel.BasicPublishAsync("", "a", "job"u8.ToArray());
        await WhenDeliveredAsync(1);
        await Channel.TxSelectAsync();
        await Channel.BasicAckAsync(1, multiple: false);
        await Channel.BasicQosAsync(0, 1, global: false);

        Cluster.Clock.Advance(TimeSpan.FromSeconds(601));

        await TestCluster.EventuallyAsync(() => Channel.IsClosed);
        Channel.CloseReason!.ReplyText.ShouldContain("timed out");
    }

    private async Task StartConsumerAsync(string queue, string type, ushort? prefetch)
    {
        await DeclareAsync(queue, ("x-queue-type", type));
        await (prefetch is { } count ? Channel.BasicQosAsync(0, count, global: false) : Task.CompletedTask);
        await ConsumeAsync(queue, queue);
    }

    private async Task PublishAsync(params string[] queues)
    {
        foreach (string queue in queues.SelectMany(queue => Enumerable.Repeat(queue, Published)))
        {
            await Channel.BasicPublishAsync("", queue, "m"u8.ToArray());
        }
    }

    /// <summary>Checks how many messages the consumers of the queues a and b hold.</summary>
    private async Task HeldShouldBeAsync(int ofA, int ofB)
    {
        await WhenDeliveredAsync(ofA + ofB);

        // A round trip through the log, after which a surplus message would have arrived.
        await DeclareAsync($"round trip {Guid.NewGuid()}");
        (Delivered.Count(each => each[0] == 'a'), Delivered.Count(each => each[0] == 'b')).ShouldBe((ofA, ofB));
    }
}
