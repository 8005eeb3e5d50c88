using System.Collections.Concurrent;
using RabbitMQ.Client;
using RabbitMQ.Client.Events;
using RaftMQ.Amqp.Wire;
using RaftMQ.Broker.Cluster;
using RaftMQ.Queues;
using RaftMQ.Queues.VirtualHosts;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>A publisher learns that its message was refused.</summary>
public sealed class PublisherTests : ChannelTest
{
    [Fact]
    public async Task Declarations_publishes_and_acknowledgements_name_their_user_for_the_log()
    {
        await FillAsync("a", 1);
        await WhenReadyAsync("a", 1);
        await Channel.BasicAckAsync((await Channel.BasicGetAsync("a", autoAck: false))!.DeliveryTag, multiple: false);

        await TestCluster.EventuallyAsync(() => Cluster.Node.Settles == 1);
        Cluster.Node.Senders.Distinct().ShouldBe(["guest"]);
    }

    [Fact]
    public async Task A_publisher_without_confirms_is_logged_once_and_marked()
    {
        await FillAsync("a", 2);
        await WhenReadyAsync("a", 2);

        IListedClient client = Cluster.Clients.All.ShouldHaveSingleItem();
        client.PublishesWithoutConfirms.ShouldBeTrue();
        Cluster.Logs.Lines.ShouldHaveSingleItem().ShouldContain($"{client.Remote} (user guest) publishes without confirms");
    }

    [Fact]
    public async Task Confirms_transactions_and_direct_replies_cause_no_warning()
    {
        await DeclareAsync("a");
        IChannel confirming = await Connection.CreateChannelAsync(new CreateChannelOptions(true, false));
        IChannel transacting = await Connection.CreateChannelAsync();
        IChannel asking = await Connection.CreateChannelAsync();
        await transacting.TxSelectAsync();
        await asking.BasicConsumeAsync("amq.rabbitmq.reply-to", autoAck: true, new AsyncEventingBasicConsumer(asking));

        await Channel.BasicPublishAsync("", "amq.rabbitmq.reply-to.1.gone", "reply"u8.ToArray());
        foreach (IChannel channel in new[] { confirming, transacting, asking })
        {
            await channel.BasicPublishAsync("", "a", "one"u8.ToArray());
        }

        await transacting.TxCommitAsync();
        await WhenReadyAsync("a", 3);

        Cluster.Clients.All.ShouldHaveSingleItem().PublishesWithoutConfirms.ShouldBeFalse();
        Cluster.Logs.Lines.ShouldBeEmpty();
    }

    [Fact]
    public async Task The_messages_after_one_to_a_missing_exchange_are_dropped_with_the_channel()
    {
        await DeclareAsync("a");
        FrameWriter frames = RawClient.WithChannel();
        foreach (string exchange in (string[])["", "missing", ""])
        {
            frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, exchange, "a", (byte)0);
            frames.Content(1, default, "m"u8, 4_096);
        }

        (await RawClient.SendAsync(Cluster, frames.Written.ToArray())).ShouldStartWith("ChannelClose 404");

        (await Channel.MessageCountAsync("a")).ShouldBe(1u);
    }

    [Theory]
    [InlineData(0, "BasicQosOk")]
    [InlineData(1, "ConnectionClose 501")]
    public async Task A_frame_may_exceed_the_agreed_size_by_its_overhead(int excess, string last)
    {
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        frames.Content(1, default, new byte[131_072 + excess], 200_000);
        frames.Add(1, AmqpMethod.BasicQos, 0u, (ushort)1, (byte)0);

        (await RawClient.SendAsync(Cluster, frames.Written.ToArray())).ShouldStartWith(last);
    }

    [Theory]
    [InlineData(0, 9, "ConnectionClose 501")]
    [InlineData(8, 61, "ConnectionClose 505")]
    public async Task A_content_header_of_another_frame_type_or_class_closes_the_connection(int at, byte value, string last)
    {
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicPublish, (ushort)0, "", "a", (byte)0);
        int header = frames.Count;
        frames.Content(1, default, "m"u8, 4_096);
        byte[] bytes = frames.Written.ToArray();
        bytes[header + at] = value;

        (await RawClient.SendAsync(Cluster, bytes)).ShouldStartWith(last);
    }

    [Fact]
    public async Task Declarations_and_bindings_leave_out_the_line_breaks_of_names()
    {
        await DeclareAsync("a\r\n");
        await Channel.ExchangeDeclareAsync("x\n", "fanout");
        await Channel.QueueBindAsync("\na", "\nx", "");

        await Channel.BasicPublishAsync("x", "", "m"u8.ToArray());

        (await Channel.MessageCountAsync("a")).ShouldBe(1u);
    }

    [Fact]
    public async Task A_passive_declaration_says_whether_a_client_still_waits_for_its_direct_reply()
    {
        await DeclareAsync("a");
        IChannel asking = await Connection.CreateChannelAsync();
        await asking.BasicConsumeAsync("amq.rabbitmq.reply-to", autoAck: true, new AsyncEventingBasicConsumer(asking));
        await asking.BasicPublishAsync("", "a", false, new BasicProperties { ReplyTo = "amq.rabbitmq.reply-to" }, default);
        await WhenReadyAsync("a", 1);
        string replyTo = (await Channel.BasicGetAsync("a", autoAck: true))!.BasicProperties.ReplyTo!;

        (await Channel.ConsumerCountAsync(replyTo)).ShouldBe(1u);
        await asking.CloseAsync();

        (await RefusalAsync(Channel.QueueDeclarePassiveAsync(replyTo))).ShouldStartWith("404");
    }

    [Fact]
    public async Task Direct_replies_hide_BCC_and_their_tags_rise_with_those_of_consumers()
    {
        await DeclareAsync("a");
        var got = new ConcurrentQueue<(ulong Tag, bool HasBcc)>();
        await using IConnection client = await Cluster.ConnectAsync();
        IChannel asking = await client.CreateChannelAsync();
        var consumer = new AsyncEventingBasicConsumer(asking);
        consumer.ReceivedAsync += (_, message) =>
        {
            got.Enqueue((message.DeliveryTag, message.BasicProperties.Headers?.ContainsKey("BCC") == true));
            return Task.CompletedTask;
        };
        await asking.BasicConsumeAsync("amq.rabbitmq.reply-to", autoAck: true, consumer);
        await asking.BasicPublishAsync("", "a", false, new BasicProperties { ReplyTo = "amq.rabbitmq.reply-to" }, default);
        await WhenReadyAsync("a", 1);
        string replyTo = (await Channel.BasicGetAsync("a", autoAck: true))!.BasicProperties.ReplyTo!;
        var hidden = new BasicProperties { Headers = new Dictionary<string, object?> { ["BCC"] = new List<object> { "b" } } };
        await Channel.QueueDeclareAsync("s", true, false, false, new Dictionary<string, object?> { ["x-queue-type"] = "stream" });
        await Channel.BasicPublishAsync("", "s", new byte[1]);
        await WhenReadyAsync("s", 1);

        // The reply enters the outbox while an earlier delivery waits there. The first read finds it, and a later one loads it.
        (var loaded, int reads) = (new TaskCompletionSource(), 0);
        Cluster.Node.BeforeLoad = () => Interlocked.Increment(ref reads) == 1 ? Task.CompletedTask : loaded.Task;
        await asking.BasicQosAsync(0, 1, global: false);
        await asking.BasicConsumeAsync("s", false, "", new Dictionary<string, object?> { ["x-stream-offset"] = 0 }, consumer);
        await TestCluster.EventuallyAsync(() => reads > 1);
        await Channel.BasicPublishAsync("", replyTo, false, hidden, default);
        await Channel.MessageCountAsync("a");
        loaded.SetResult();

        await TestCluster.EventuallyAsync(() => got.Count == 2);
        got.ShouldBe([(1ul, false), (2ul, false)]);
    }

    [Fact]
    public async Task A_publisher_whose_loop_fails_frees_its_lists_and_lets_its_connection_end()
    {
        await FillAsync("a", 1);
        await WhenReadyAsync("a", 1);
        await using IConnection failing = await Cluster.ConnectAsync();
        IChannel channel = await failing.CreateChannelAsync();
        await channel.BasicGetAsync("a", autoAck: false);
        var results = new TaskCompletionSource();
        int before = Cluster.Node.Submitted.Count;
        Cluster.Node.Pause = results.Task;
        for (int i = 0; i < 3; i++)
        {
            await channel.BasicPublishAsync("", "a", new byte[40_000]);
        }

        await TestCluster.EventuallyAsync(() => Cluster.Node.Submitted.Count == before + 3);
        Cluster.Node.Pause = Task.CompletedTask;
        results.SetException(new InvalidOperationException("a bug in a publish"));

        await TestCluster.EventuallyAsync(() => failing.CloseReason is { ReplyCode: 541 });
        await WhenReadyAsync("a", 1);
        await TestCluster.EventuallyAsync(() => Cluster.Node.RequestsInFlight == (0, 0));
    }

    [Fact]
    public async Task A_message_in_the_name_of_another_user_is_refused()
    {
        await Channel.BasicPublishAsync("", "a", mandatory: false, new BasicProperties { UserId = "admin" }, default);

        await TestCluster.EventuallyAsync(() => Channel.CloseReason is { ReplyCode: 406, ClassId: 60, MethodId: 40 });
    }

    [Fact]
    public async Task A_publisher_with_confirms_is_disconnected_after_its_virtual_host_was_deleted()
    {
        await Cluster.CreateHostAsync("test");
        await using IConnection connection = await Cluster.ConnectAsync(virtualHost: "test");
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, false));
        await Cluster.QueuesOf(1).SubmitAsync(QueueRequest.Of(new DeleteVirtualHost(Utf8Text.Of("test"))), null, default);

        await channel.BasicPublishAsync("", "a", "one"u8.ToArray());

        await TestCluster.EventuallyAsync(() => connection.CloseReason?.ReplyCode == 320);
    }
}
