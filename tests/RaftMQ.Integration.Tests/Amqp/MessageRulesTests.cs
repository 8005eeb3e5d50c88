using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Statistics;

namespace RaftMQ.Integration.Tests.Amqp;

/// <summary>Classic and quorum queues treat their messages as RabbitMQ 4.2 does.</summary>
public sealed class MessageRulesTests : ChannelTest
{
    private static readonly (string, object?) Quorum = ("x-queue-type", "quorum");
    private static readonly (string, object?) RejectPublish = ("x-overflow", "reject-publish");

    [Fact]
    public async Task A_classic_queue_delivers_a_message_again_however_often_it_is_rejected()
    {
        await FillAsync("jobs", 1);
        for (int i = 0; i < 30; i++)
        {
            await Channel.BasicRejectAsync((await GetAsync("jobs")).DeliveryTag, requeue: true);
        }

        BasicGetResult last = await GetAsync("jobs");

        (last.Redelivered, last.BasicProperties.Headers).ShouldBe((true, null));
    }

    [Fact]
    public async Task A_job_that_was_held_by_killed_workers_does_not_keep_others_from_the_next_worker()
    {
        await DeclareAsync("jobs", Quorum);
        await PublishAsync("", "jobs", "due next week");
        for (int i = 0; i < 12; i++)
        {
            await GetAsync("jobs");
            await Channel.CloseAsync();
            await OpenChannelAsync();
        }

        await ConsumeAsync("jobs", "worker");
        await WhenDeliveredAsync(1);
        await PublishAsync("", "jobs", "now");

        await WhenDeliveredAsync(2);
    }

    [Fact]
    public async Task A_nack_counts_towards_the_delivery_limit()
    {
        await DeclareAsync("dead");
        await DeclareAsync("jobs", [Quorum, ("x-delivery-limit", 2), .. DeadLettersTo("dead")]);
        await PublishAsync("", "jobs", "poison");
        var counts = new List<object?>();

        for (int i = 0; i < 3; i++)
        {
            BasicGetResult got = await GetAsync("jobs");
            counts.Add(got.BasicProperties.Headers?["x-delivery-count"]);
            await Channel.BasicNackAsync(got.DeliveryTag, multiple: true, requeue: true);
        }

        counts.ShouldBe([null, 1L, 2L]);
        TextOf(await GetAsync("dead"), "x-first-death-reason").ShouldBe("delivery_limit");
    }

    [Fact]
    public async Task Parked_messages_are_bounded_leave_space_for_healthy_ones_and_can_be_purged()
    {
        await DeclareAsync("jobs", Quorum, ("x-delivery-limit", 0), ("x-max-length", 3));
        for (int i = 0; i < 10; i++)
        {
            await PublishAsync("", "jobs", "poison");
            await Channel.BasicRejectAsync((await GetAsync("jobs")).DeliveryTag, requeue: true);
        }

        await PublishAsync("", "jobs", "1", "2", "3");

        (await Channel.MessageCountAsync("jobs")).ShouldBe(3U);
        (await InfoAsync("jobs")).Parked.ShouldBe(3);
        (await Channel.QueuePurgeAsync("jobs")).ShouldBe(6U);
    }

    [Fact]
    public async Task A_dead_letter_reaches_many_queues_although_one_of_them_is_full()
    {
        await DeclareAsync("delay", ("x-message-ttl", 0), ("x-dead-letter-exchange", "amq.fanout"));
        await SubscribeAsync("full", ("x-max-length", 0), RejectPublish);
        for (int i = 0; i < 17; i++)
        {
            await SubscribeAsync($"subscriber{i}");
        }

        await PublishAsync("", "delay", "event");

        await WhenReadyAsync("subscriber16", 1);
        (await InfoAsync("delay")).Bytes.ShouldBe(0);
    }

    [Theory]
    [InlineData("all", "tenant", "a")]
    [InlineData("all-with-x", "x-first-death-reason", "expired")]
    public async Task A_headers_exchange_routes_a_dead_letter_by_its_headers(string match, string header, string value)
    {
        await DeclareAsync("delay", ("x-message-ttl", 0), ("x-dead-letter-exchange", "amq.headers"));
        foreach ((string queue, string wanted) in new[] { ("wrong", "other"), ("right", value) })
        {
            await DeclareAsync(queue);
            await Channel.QueueBindAsync(queue, "amq.headers", "", Table(("x-match", match), (header, wanted)));
        }

        await PublishAsync("", "delay", new BasicProperties { Headers = Table(("tenant", "a")) });

        await WhenReadyAsync("right", 1);
        (await Channel.MessageCountAsync("wrong")).ShouldBe(0U);
    }

    [Theory, Slow]
    [InlineData("delete")]
    [InlineData("close")]
    public async Task A_rejected_message_is_routed_by_its_headers_although_its_queue_goes_at_once(string end)
    {
        await DeclareAsync("failed");
        await Channel.QueueBindAsync("failed", "amq.headers", "", Table(("tenant", "a")));
        await using IConnection worker = await Cluster.ConnectAsync();
        IChannel channel = await worker.CreateChannelAsync();
        await channel.QueueDeclareAsync("own", arguments: Table(("x-dead-letter-exchange", "amq.headers")));
        var properties = new BasicProperties { Headers = Table(("tenant", "a")) };
        ulong last = 0;
        for (int i = 0; i < 300; i++)
        {
            await channel.BasicPublishAsync("", "own", mandatory: false, properties, "job"u8.ToArray());
            last = (await channel.BasicGetAsync("own", autoAck: false))!.DeliveryTag;
        }

        await channel.BasicNackAsync(last, multiple: true, requeue: false);
        await (end == "delete" ? channel.QueueDeleteAsync("own") : worker.CloseAsync());

        await WhenReadyAsync("failed", 300);
    }

    [Theory]
    [InlineData("http")]
    [InlineData("close")]
    public async Task A_message_over_the_limit_is_routed_by_its_headers_although_its_queue_goes_at_once(string end)
    {
        // So many dead letters need several log entries.
        const int Messages = 3_000;
        await DeclareAsync("failed");
        await Channel.QueueBindAsync("failed", "amq.headers", "", Table(("tenant", "a")));
        await using IConnection worker = await Cluster.ConnectAsync();
        IChannel channel = await worker.CreateChannelAsync();
        await channel.QueueDeclareAsync(
            "own", exclusive: end == "close", arguments: Table(("x-max-length", 0), ("x-dead-letter-exchange", "amq.headers")));
        using var http = new HttpClient { BaseAddress = Cluster.Urls[0] };
        (await http.GetAsync("/v1/queues/failed")).EnsureSuccessStatusCode();
        var properties = new BasicProperties { Headers = Table(("tenant", "a")) };
        await channel.TxSelectAsync();
        for (int i = 0; i < Messages; i++)
        {
            await channel.BasicPublishAsync("", "own", mandatory: false, properties, "job"u8.ToArray());
        }

        await channel.TxCommitAsync();
        await (end == "http" ? http.DeleteAsync("/v1/queues/own") : worker.CloseAsync());

        await WhenReadyAsync("failed", Messages);
        (await RefusalAsync(Channel.QueueDeclarePassiveAsync("own"))).ShouldStartWith("404");
    }

    [Fact]
    public async Task Dead_letters_without_a_route_do_not_pile_up()
    {
        await DeclareAsync("bounded", ("x-max-length", 2), ("x-dead-letter-exchange", "amq.fanout"));

        await PublishAsync("", "bounded", "1", "2", "3", "4", "5");

        (await Channel.MessageCountAsync("bounded")).ShouldBe(2U);
        (await InfoAsync("bounded")).Counters[Departure.OverLimit].ShouldBe(3);
    }

    [Fact]
    public async Task At_least_once_retries_only_the_full_queue_and_a_letter_without_a_route_stops_no_other()
    {
        await DeclareAsync(
            "delay", Quorum, RejectPublish, ("x-message-ttl", 0), ("x-dead-letter-exchange", "amq.direct"),
            ("x-dead-letter-strategy", "at-least-once"));
        await DeclareAsync("healthy");
        await DeclareAsync("narrow", ("x-max-length", 1), RejectPublish);
        await Channel.QueueBindAsync("healthy", "amq.direct", "routed");
        await Channel.QueueBindAsync("narrow", "amq.direct", "routed");
        await Channel.QueueBindAsync("delay", "amq.fanout", "");

        await PublishAsync("amq.fanout", "late", "0");
        await PublishAsync("amq.fanout", "routed", "1", "2");
        await WhenReadyAsync("healthy", 2);
        (await BodiesAsync("narrow", 2)).ShouldBe(["1", "2"]);
        await Channel.QueueBindAsync("healthy", "amq.direct", "late");

        (await BodiesAsync("healthy", 3)).ShouldBe(["1", "2", "0"]);
        (await InfoAsync("delay")).Bytes.ShouldBe(0);
    }

    [Fact]
    public async Task The_first_and_last_death_are_right_after_a_round_and_the_priority_survives()
    {
        await DeclareAsync("work", [("x-max-priority", 9), .. DeadLettersTo("wait")]);
        await DeclareAsync("wait", DeadLettersTo("work"));
        await Channel.QueueBindAsync("work", "amq.fanout", "");
        await PublishAsync("amq.fanout", "", new BasicProperties { Priority = 7, Expiration = "600000" });
        foreach (string queue in new[] { "work", "wait", "work" })
        {
            await Channel.BasicRejectAsync((await GetAsync(queue)).DeliveryTag, requeue: false);
        }

        BasicGetResult letter = await GetAsync("wait");
        await PublishAsync("", "work", new BasicProperties { Priority = 3 });
        await Channel.BasicRejectAsync(letter.DeliveryTag, requeue: false);

        (TextOf(letter, "x-first-death-queue"), TextOf(letter, "x-first-death-exchange")).ShouldBe(("work", "amq.fanout"));
        (TextOf(letter, "x-last-death-queue"), TextOf(letter, "x-last-death-exchange")).ShouldBe(("work", ""));
        letter.BasicProperties.Expiration.ShouldBeNull();
        await WhenReadyAsync("work", 2);
        (await GetAsync("work")).BasicProperties.Priority.ShouldBe((byte)7);
    }

    [Theory]
    [InlineData("x-max-length", "reject-publish", true)]
    [InlineData("x-max-length-bytes", "reject-publish", true)]
    [InlineData("x-max-length-bytes", "drop-head", false)]
    public async Task A_full_queue_takes_nothing_from_its_neighbours(string limit, string overflow, bool isRefused)
    {
        Channel = await Connection.CreateChannelAsync(new CreateChannelOptions(true, true));
        await SubscribeAsync("abandoned", (limit, 0), ("x-overflow", overflow));
        await SubscribeAsync("healthy");

        Exception? nack = await Record.ExceptionAsync(() => PublishAsync("amq.fanout", "", "event"));

        (nack is PublishException).ShouldBe(isRefused);
        (await Channel.MessageCountAsync("healthy"), await Channel.MessageCountAsync("abandoned")).ShouldBe((1U, 0U));
    }

    [Fact]
    public async Task The_limit_of_bytes_counts_bodies_and_a_refused_message_can_become_a_dead_letter()
    {
        await DeclareAsync("dead");
        await DeclareAsync("small", [("x-max-length-bytes", 4), ("x-overflow", "reject-publish-dlx"), .. DeadLettersTo("dead")]);

        await PublishAsync("", "small", "12", "34", "5");

        (await BodiesAsync("small", 2)).ShouldBe(["12", "34"]);
        TextOf(await GetAsync("dead"), "x-first-death-reason").ShouldBe("maxlen");
    }

    [Fact]
    public async Task A_message_that_expires_at_once_pushes_no_older_one_out()
    {
        await DeclareAsync("short", ("x-max-length", 1));
        await PublishAsync("", "short", "older");
        await WhenReadyAsync("short", 1);
        await Cluster.DoAsync(new ChangeQueue(QueueName.Of("short"), new SettingChanges().Set(QueueSetting.TimeToLiveMs, 0)));

        await PublishAsync("", "short", "at once or never");

        (await BodiesAsync("short", 1)).ShouldBe(["older"]);
    }

    [Fact]
    public async Task Only_a_delaying_exchange_delays_and_delayed_messages_push_no_ready_ones_out()
    {
        await Channel.ExchangeDeclareAsync("later", "x-delayed-message", arguments: Table(("x-delayed-type", "fanout")));
        await SubscribeAsync("short", ("x-max-length", 1));
        await Channel.QueueBindAsync("short", "later", "");
        var delayed = new BasicProperties { Headers = Table(("x-delay", 600_000)) };

        await PublishAsync("amq.fanout", "", delayed);
        await PublishAsync("later", "", delayed);
        await PublishAsync("later", "", delayed);

        BasicGetResult ready = await GetAsync("short");
        (ready.Exchange, ready.BasicProperties.Headers!["x-delay"]).ShouldBe(("amq.fanout", 600_000));
        (await InfoAsync("short")).Delayed.ShouldBe(0);
    }

    [Theory]
    [InlineData("x-max-priority", 100, new byte[] { 20, 50, 255, 90 }, new byte[] { 255, 90, 50, 20 })]
    [InlineData("x-queue-type", "quorum", new byte[] { 1, 3, 5, 31, 9, 200, 30 }, new byte[] { 31, 200, 30, 9, 5, 3, 1 })]
    public async Task Priorities_decide_the_order(string argument, object value, byte[] published, byte[] expected)
    {
        await DeclareAsync("jobs", (argument, value));
        foreach (byte priority in published)
        {
            await PublishAsync("", "jobs", new BasicProperties { Priority = priority });
        }

        foreach (byte priority in expected)
        {
            (await GetAsync("jobs")).BasicProperties.Priority.ShouldBe(priority);
        }
    }

    [Fact]
    public async Task CC_and_BCC_are_routing_keys_also_of_a_dead_letter_and_nobody_sees_BCC()
    {
        await DeclareAsync("to", ("x-dead-letter-exchange", "amq.direct"));
        await DeclareAsync("cc");
        await DeclareAsync("bcc");
        await Channel.QueueBindAsync("bcc", "amq.direct", "bcc");

        await PublishAsync("", "to", new BasicProperties { Headers = Table(("CC", List("cc")), ("BCC", List("bcc"))) });
        await Channel.BasicRejectAsync((await GetAsync("to")).DeliveryTag, requeue: false);

        BasicGetResult copy = await GetAsync("cc");
        (copy.RoutingKey, copy.BasicProperties.Headers!.Keys.Single()).ShouldBe(("to", "CC"));
        await WhenReadyAsync("bcc", 2);
        await GetAsync("bcc");
        var deaths = (List<object>)(await GetAsync("bcc")).BasicProperties.Headers!["x-death"]!;
        var keys = (List<object>)((Dictionary<string, object>)deaths.Single())["routing-keys"];
        keys.Select(key => Encoding.UTF8.GetString((byte[])key)).ShouldBe(["to", "cc"]);

        static List<object> List(string key) => [key];
    }

    [Fact]
    public async Task A_queue_with_only_unacknowledged_messages_is_empty_and_a_transaction_may_settle_them_later()
    {
        await FillAsync("jobs", 1);
        ulong tag = (await GetAsync("jobs")).DeliveryTag;

        (await Channel.QueueDeleteAsync("jobs", ifUnused: false, ifEmpty: true)).ShouldBe(0U);

        await Channel.TxSelectAsync();
        await Channel.BasicAckAsync(tag, multiple: false);
        await Channel.TxCommitAsync();
    }

    [Fact]
    public async Task A_quorum_queue_counts_the_rejections_of_a_dead_letter_in_earlier_quorum_queues()
    {
        await DeclareAsync("work", [Quorum, .. DeadLettersTo("wait")]);
        await DeclareAsync("wait", DeadLettersTo("work"));
        await PublishAsync("", "work", "job");
        List<(bool, object?)> seen = [];

        foreach (string queue in (string[])["work", "wait", "work", "wait", "work"])
        {
            BasicGetResult job = await GetAsync(queue);
            seen.Add((job.Redelivered, job.BasicProperties.Headers?.AsReadOnly().GetValueOrDefault("x-delivery-count")));
            await Channel.BasicRejectAsync(job.DeliveryTag, requeue: false);
        }

        seen.ShouldBe([(false, null), (false, null), (true, 1L), (false, null), (true, 2L)]);
    }

    [Fact]
    public async Task A_classic_queue_applies_its_limit_to_returned_messages_before_it_delivers_them_again()
    {
        await DeclareAsync("latest", ("x-max-length", 1));
        await ConsumeAsync("latest", "c");
        await PublishAsync("", "latest", "1", "2", "3");
        await WhenDeliveredAsync(3);

        await Channel.BasicNackAsync(3, multiple: true, requeue: true);

        await WhenDeliveredAsync(4);
        Delivered.ShouldBe(["c:1", "c:2", "c:3", "c:3"]);
    }

    [Fact]
    public async Task The_messages_of_all_consumers_of_a_closed_channel_return_in_their_order()
    {
        await FillAsync("jobs", 1);
        await GetAsync("jobs");
        await ConsumeAsync("jobs", "a");
        await ConsumeAsync("jobs", "b");
        await PublishAsync("", "jobs", "2", "3", "4", "5");
        await WhenDeliveredAsync(4);
        IChannel closing = Channel;
        await OpenChannelAsync();
        await ConsumeAsync("jobs", "next");

        await closing.CloseAsync();

        await WhenDeliveredAsync(9);
        Delivered.Skip(4).ShouldBe(["next:1", "next:2", "next:3", "next:4", "next:5"]);
    }

    [Fact]
    public async Task A_small_queue_with_a_free_consumer_refuses_none_of_the_letters_that_die_together()
    {
        await DeclareAsync("failed", ("x-max-length", 1), RejectPublish);
        await DeclareAsync("jobs", DeadLettersTo("failed"));
        await PublishAsync("", "jobs", "1", "2", "3");
        await BodiesAsync("jobs", 3);
        await ConsumeAsync("failed", "c");

        await Channel.BasicNackAsync(3, multiple: true, requeue: false);

        await WhenDeliveredAsync(3);
        Delivered.ShouldBe(["c:1", "c:2", "c:3"]);
    }

    private static (string, object?)[] DeadLettersTo(string queue) =>
        [("x-dead-letter-exchange", ""), ("x-dead-letter-routing-key", queue)];

    private static Dictionary<string, object?> Table(params (string Name, object? Value)[] fields) => fields.ToDictionary();

    private static string TextOf(BasicGetResult message, string header) =>
        Encoding.UTF8.GetString((byte[])message.BasicProperties.Headers![header]!);

    private async Task SubscribeAsync(string queue, params (string Name, object? Value)[] arguments)
    {
        await DeclareAsync(queue, arguments);
        await Channel.QueueBindAsync(queue, "amq.fanout", "");
    }

    private async Task PublishAsync(string exchange, string routingKey, params string[] bodies)
    {
        foreach (string body in bodies)
        {
            await Channel.BasicPublishAsync(exchange, routingKey, Encoding.UTF8.GetBytes(body));
        }
    }

    private async Task PublishAsync(string exchange, string routingKey, BasicProperties properties) =>
        await Channel.BasicPublishAsync(exchange, routingKey, mandatory: false, properties, "body"u8.ToArray());

    private async Task<BasicGetResult> GetAsync(string queue)
    {
        BasicGetResult? got = null;
        await TestCluster.EventuallyAsync(() => (got = Channel.BasicGetAsync(queue, autoAck: false).Result) is not null);
        return got!;
    }

    private async Task<List<string>> BodiesAsync(string queue, int count)
    {
        var bodies = new List<string>();
        while (bodies.Count < count)
        {
            bodies.Add(Encoding.UTF8.GetString((await GetAsync(queue)).Body.Span));
        }

        return bodies;
    }

    private async Task<QueueInfo> InfoAsync(string queue) =>
        (await Cluster.Node.ReadAsync(state => state.FindQueue(QueueName.Of(queue)), CancellationToken.None)).Value!;
}
