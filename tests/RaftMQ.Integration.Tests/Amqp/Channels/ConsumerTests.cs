using RabbitMQ.Client;
using RabbitMQ.Client.Events;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>Which consumer gets a message, and when the message is requeued.</summary>
public sealed class ConsumerTests : ChannelTest
{
    [Fact]
    public async Task A_global_prefetch_limits_all_consumers_of_a_channel_together()
    {
        await FillAsync("a", 3);
        await FillAsync("b", 3);
        await Channel.BasicQosAsync(0, 3, global: true);
        await ConsumeAsync("a", "a");
        await ConsumeAsync("b", "b");
        await WhenDeliveredAsync(3);

        await Channel.BasicAckAsync(1, multiple: false);
        await WhenDeliveredAsync(4);
        await Channel.BasicCancelAsync("b");

        await WhenReadyAsync("b", 2);
        Delivered.ShouldBe(["a:1", "a:2", "a:3", "b:1"]);
        (await Channel.BasicGetAsync("b", autoAck: true))!.Redelivered.ShouldBeFalse();
    }

    [Fact]
    public async Task More_consumers_than_the_global_prefetch_get_all_messages_in_order()
    {
        string[] queues = ["a", "b", "c"];
        await Channel.BasicQosAsync(0, 2, global: true);
        foreach (string queue in queues)
        {
            await FillAsync(queue, 20);
            await ConsumeAsync(queue, queue);
        }

        for (int tag = 1; tag <= 60; tag++)
        {
            await WhenDeliveredAsync(tag);
            Delivered.Count.ShouldBeLessThanOrEqualTo(tag + 1);
            await Channel.BasicAckAsync((ulong)tag, multiple: false);
        }

        Delivered.OrderBy(message => message[0])
            .ShouldBe(queues.SelectMany(queue => Enumerable.Range(1, 20).Select(number => $"{queue}:{number}")));
    }

    [Fact]
    public async Task A_channel_goes_on_after_the_queue_of_its_consumer_was_deleted()
    {
        await DeclareAsync("a");
        await ConsumeAsync("a", "me");
        await Channel.QueueDeleteAsync("a");

        await Channel.BasicQosAsync(0, 1, global: false);
        await FillAsync("a", 3);
        await Channel.BasicQosAsync(0, 2, global: false);
        await ConsumeAsync("a", "me");

        await WhenDeliveredAsync(2);
        (await Channel.MessageCountAsync("a")).ShouldBe(1u);
    }

    [Fact]
    public async Task Another_run_of_a_node_repeats_neither_consumer_tags_nor_session_ids()
    {
        await using TestCluster next = await TestCluster.StartAsync();
        await using IConnection connection = await next.ConnectAsync();

        (await NewTagAsync(await connection.CreateChannelAsync())).ShouldNotBe(await NewTagAsync(Channel));
        next.Clients.All[0].Session.ShouldNotBe(Cluster.Clients.All[0].Session);

        static async Task<string> NewTagAsync(IChannel channel) => await channel.BasicConsumeAsync(
            await channel.QueueDeclareAsync(), autoAck: true, new AsyncDefaultBasicConsumer(channel));
    }

    [Fact]
    public async Task A_negative_priority_is_lower_than_none()
    {
        await DeclareAsync("a");
        await ConsumeAsync("a", "spare", ("x-priority", -1));
        await ConsumeAsync("a", "usual");

        await FillAsync("a", 2);

        await WhenDeliveredAsync(2);
        Delivered.ShouldBe(["usual:1", "usual:2"]);
    }

    [Fact]
    public async Task The_single_active_consumer_gets_all_messages_of_an_alternate_exchange_by_priority()
    {
        await DeclareAsync("a", ("x-single-active-consumer", true), ("x-max-priority", 5));
        await Channel.QueueBindAsync("a", "amq.fanout", "");
        await Channel.ExchangeDeclareAsync(
            "x", "direct", arguments: new Dictionary<string, object?> { ["alternate-exchange"] = "amq.fanout" });
        await Channel.BasicPublishAsync("x", "", "low"u8.ToArray());
        await Channel.BasicPublishAsync("x", "", mandatory: false, new BasicProperties { Priority = 5 }, "high"u8.ToArray());
        await Channel.BasicQosAsync(0, 1, global: false);
        await ConsumeAsync("a", "first");
        await ConsumeAsync("a", "second");

        await WhenDeliveredAsync(1);
        await Channel.BasicAckAsync(1, multiple: false);

        await WhenDeliveredAsync(2);
        Delivered.ShouldBe(["first:high", "first:low"]);
    }

    [Fact]
    public async Task The_next_single_active_consumer_gets_returned_messages_before_the_length_limit_drops_them()
    {
        await DeclareAsync("a", ("x-queue-type", "quorum"), ("x-single-active-consumer", true), ("x-max-length", 1));
        await ConsumeAsync("a", "cancelled");
        foreach (string body in (string[])["1", "2", "3"])
        {
            await Channel.BasicPublishAsync("", "a", System.Text.Encoding.UTF8.GetBytes(body));
        }

        await WhenDeliveredAsync(3);
        await Channel.BasicCancelAsync("cancelled");
        await ConsumeAsync("a", "first");
        IChannel closing = Channel;
        await OpenChannelAsync();
        await ConsumeAsync("a", "second");

        await closing.CloseAsync();

        await TestCluster.EventuallyAsync(() => Delivered.Contains("second:3"));
        Delivered.Skip(3).ShouldBe(["second:1", "second:2", "second:3"]);
    }

    [Fact]
    public async Task The_consumer_of_a_closed_channel_ends_also_if_the_node_refuses_that_at_first()
    {
        await DeclareAsync("a");
        await ConsumeAsync("a", "me");

        Cluster.Node.IsRefusing = true;
        Task closed = Channel.CloseAsync();
        await TestCluster.EventuallyAsync(() => Cluster.Node.Refused >= 2);
        Cluster.Node.IsRefusing = false;

        await closed;
        await OpenChannelAsync();
        (await Channel.ConsumerCountAsync("a")).ShouldBe(0u);
    }

    [Fact]
    public async Task The_end_of_a_channel_does_not_overtake_an_acknowledgement_that_the_node_has_refused()
    {
        await FillAsync("a", 1);
        await ConsumeAsync("a", "me");
        await WhenDeliveredAsync(1);
        Cluster.Node.IsRefusing = true;
        Cluster.Node.Submitted.Clear();

        await Channel.BasicAckAsync(1, multiple: false);
        Task closed = Channel.CloseAsync();
        await TestCluster.EventuallyAsync(() => Cluster.Node.Refused >= 4);

        Cluster.Node.Submitted.Distinct().ShouldBe([Queues.Apply.OperationKind.Settle]);
        Cluster.Node.IsRefusing = false;
        await closed;
        await TestCluster.EventuallyAsync(() => Cluster.QueuesOf(1).Status.MessageCount == 0);
    }

    [Fact]
    public async Task The_return_of_a_cancelled_consumers_message_does_not_overtake_a_refused_acknowledgement()
    {
        await FillAsync("a", 2);
        await ConsumeAsync("a", "me");
        await WhenDeliveredAsync(2);
        await Channel.BasicCancelAsync("me");
        Cluster.Node.IsRefusing = true;
        await Channel.BasicAckAsync(1, multiple: false);
        await TestCluster.EventuallyAsync(() => Cluster.Node.Refused > 0);
        Cluster.Node.IsRefusing = false;

        await Channel.CloseAsync();

        await TestCluster.EventuallyAsync(() => Cluster.QueuesOf(1).Status.MessageCount == 1);
    }

    [Fact]
    public async Task A_message_returns_if_the_transaction_that_settles_it_fails()
    {
        await FillAsync("a", 1);
        await Channel.TxSelectAsync();
        await Channel.BasicAckAsync((await Channel.BasicGetAsync("a", autoAck: false))!.DeliveryTag, multiple: false);
        await Channel.BasicPublishAsync("x", "", "one"u8.ToArray());

        string refusal = await RefusalAsync(Channel.TxCommitAsync());

        await WhenReadyAsync("a", 1);
        refusal.ShouldBe("404 NOT_FOUND - no exchange 'x' in vhost '/'");
    }

    [Fact]
    public async Task A_dead_letter_that_is_published_again_counts_anew_and_has_no_expiration()
    {
        await DeclareAsync("dead");
        await DeclareAsync("a", ("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", "dead"));
        var properties = new BasicProperties { Expiration = "600000", MessageId = "7" };
        for (int round = 1; round <= 2; round++)
        {
            await Channel.BasicPublishAsync("", "a", mandatory: false, properties, default);
            await Channel.BasicRejectAsync((await Channel.BasicGetAsync("a", autoAck: false))!.DeliveryTag, requeue: false);
            await WhenReadyAsync("dead", 1);
            properties = new BasicProperties((await Channel.BasicGetAsync("dead", autoAck: true))!.BasicProperties);

            var death = (Dictionary<string, object>)((List<object>)properties.Headers!["x-death"]!).ShouldHaveSingleItem();
            (death["count"], properties.Expiration, properties.MessageId).ShouldBe((1L, null, "7"));
            death.ContainsKey("original-expiration").ShouldBe(round == 1);
        }
    }

    [Fact]
    public async Task Acknowledgements_that_alternate_between_queues_become_one_request_for_each_queue()
    {
        await FillAsync("a", 2);
        await FillAsync("b", 2);
        foreach (string queue in (string[])["a", "b", "a", "b"])
        {
            (await Channel.BasicGetAsync(queue, autoAck: false)).ShouldNotBeNull();
        }

        await Channel.BasicAckAsync(4, multiple: true);

        await TestCluster.EventuallyAsync(() =>
            Cluster.Node.ReadAsync(state => state.MessageCount == 0, default).AsTask().Result.Value);
        Cluster.Node.Settles.ShouldBe(2);
    }

    [Fact]
    public async Task An_exclusive_consumer_keeps_other_consumers_out()
    {
        await DeclareAsync("a");
        var only = new AsyncEventingBasicConsumer(Channel);
        await Channel.BasicConsumeAsync("a", autoAck: false, "only", noLocal: false, exclusive: true, arguments: null, only);

        (await RefusalAsync(ConsumeAsync("a", "other"))).ShouldMatch("^403 .* in exclusive use$");
    }

    [Fact]
    public async Task The_server_cancels_a_consumer_whose_queue_is_deleted()
    {
        await DeclareAsync("a");
        var consumer = new AsyncEventingBasicConsumer(Channel);
        await Channel.BasicConsumeAsync("a", autoAck: false, consumer);
        await TestCluster.EventuallyAsync(() => consumer.IsRunning);

        await Channel.QueueDeleteAsync("a");

        await TestCluster.EventuallyAsync(() => !consumer.IsRunning);
        Channel.IsOpen.ShouldBeTrue();
    }

    [Fact]
    public async Task A_message_counts_its_returns_and_becomes_a_dead_letter_above_the_delivery_limit()
    {
        await DeclareAsync("dead");
        await DeclareAsync(
            "a", ("x-queue-type", "quorum"), ("x-delivery-limit", 1), ("x-dead-letter-exchange", ""),
            ("x-dead-letter-routing-key", "dead"));
        await Channel.BasicPublishAsync("", "a", "one"u8.ToArray());

        await Channel.BasicRejectAsync((await Channel.BasicGetAsync("a", autoAck: false))!.DeliveryTag, requeue: true);
        await WhenReadyAsync("a", 1);
        BasicGetResult again = (await Channel.BasicGetAsync("a", autoAck: false))!;
        await Channel.BasicRejectAsync(again.DeliveryTag, requeue: true);

        again.BasicProperties.Headers!["x-delivery-count"].ShouldBe(1L);
        await WhenReadyAsync("dead", 1);
    }
}
