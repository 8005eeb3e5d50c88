using RabbitMQ.Client;
using RaftMQ.Amqp.Wire;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>Queues, exchanges and bindings. The codes are those of RabbitMQ 3.10.</summary>
public sealed class DeclarationTests : ChannelTest
{
    private const string Inequivalent = "406 PRECONDITION_FAILED - inequivalent arg";

    [Fact]
    public async Task A_different_declaration_is_refused_with_the_argument_and_both_values()
    {
        await DeclareAsync("a");
        await DeclareAsync("b", ("x-queue-type", "quorum"));
        await Channel.ExchangeDeclareAsync("x", "direct", durable: true);

        (await RefusalAsync(Channel.QueueDeclareAsync("a", durable: false, exclusive: false, autoDelete: false)))
            .ShouldBe($"{Inequivalent} 'durable' for queue 'a' in vhost '/': received 'false' but current is 'true'");
        (await RefusalAsync(DeclareAsync("a", ("x-message-ttl", 5))))
            .ShouldStartWith($"{Inequivalent} 'x-message-ttl' for queue 'a' in vhost '/': received '5' but current is none");
        (await RefusalAsync(DeclareAsync("b", ("x-queue-type", "classic")))).ShouldStartWith($"{Inequivalent} 'x-queue-type'");
        (await RefusalAsync(Channel.ExchangeDeclareAsync("x", "direct", durable: false)))
            .ShouldBe($"{Inequivalent} 'durable' for exchange 'x' in vhost '/': received 'false' but current is 'true'");
        (await RefusalAsync(Channel.ExchangeDeclareAsync("x", "topic", durable: true))).ShouldStartWith($"{Inequivalent} 'type'");
    }

    [Fact]
    public async Task A_declaration_with_presets_matches_any_flags_and_arguments_of_its_type()
    {
        await Channel.QueueDeclareAsync("a", durable: false, exclusive: false, autoDelete: true);
        await DeclareAsync("b", ("x-max-length", 5));
        await DeclareAsync("c", ("x-queue-type", "quorum"));

        List<Refusal> refusals = [];
        foreach (string queue in (string[])["a", "b", "c"])
        {
            QueueRequest declare = QueueRequest.Of(new DeclareQueue(QueueName.Of(queue), QueueSettings.Default));
            refusals.Add((await Cluster.QueuesOf(1).SubmitAsync(declare, null, default)).Reply.Refusal);
        }

        refusals.ShouldBe([Refusal.None, Refusal.None, Refusal.SettingsDiffer]);
    }

    [Fact]
    public async Task Invalid_arguments_and_reserved_names_are_refused()
    {
        (string Name, object? Value)[] invalid =
        [
            ("x-queue-type", "other"), ("x-overflow", "other"), ("x-expires", 0),
            ("x-dead-letter-exchange", new string('x', 256)), ("x-dead-letter-routing-key", "alone"),
        ];
        foreach ((string Name, object? Value) argument in invalid)
        {
            (await RefusalAsync(DeclareAsync("a", argument))).ShouldMatch($"^406 .*invalid arg '{argument.Name}'");
        }

        (await RefusalAsync(DeclareAsync("a", ("x-dead-letter-exchange", 5))))
            .ShouldMatch("^406 .*invalid type 'signedint' for arg 'x-dead-letter-exchange'");
        (await RefusalAsync(DeclareAsync("amq.mine"))).ShouldStartWith("403");
        (await RefusalAsync(Channel.ExchangeDeclareAsync("", "direct"))).ShouldStartWith("403");
    }

    [Fact]
    public async Task Only_the_owner_may_declare_an_exclusive_queue_passively()
    {
        await using IConnection owner = await Cluster.ConnectAsync();
        IChannel owning = await owner.CreateChannelAsync();
        string queue = await owning.QueueDeclareAsync();

        await owning.QueueDeclarePassiveAsync(queue);
        (await RefusalAsync(Channel.QueueDeclarePassiveAsync(queue))).ShouldStartWith("405");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_queue_whose_owner_is_alive_at_this_node_is_refused_after_one_retry(bool isOwner)
    {
        await using IConnection other = await Cluster.ConnectAsync();
        await (isOwner ? Channel : await other.CreateChannelAsync()).QueueDeclareAsync("lock");
        Cluster.Node.Submitted.Clear();

        (await RefusalAsync(DeclareAsync("lock"))).ShouldStartWith("405");

        // The owner may still look busy at the first refusal. The whole wait would have up to 40 retries.
        Cluster.Node.Submitted.Count(kind => kind == OperationKind.DeclareQueue).ShouldBeInRange(2, 4);
    }

    [Fact]
    public async Task A_declaration_waits_for_the_end_of_an_owner_whose_socket_is_closed()
    {
        var mayEnd = new TaskCompletionSource();
        using (var owner = new RawConnection(Cluster))
        {
            const byte Exclusive = 4;
            FrameWriter frames = RawClient.WithChannel();
            frames.Add(1, AmqpMethod.QueueDeclare, (ushort)0, "lock", Exclusive, 0u);
            await owner.SendAsync(frames.Written);
            await owner.ReadAsync(AmqpMethod.QueueDeclareOk);
            Cluster.Node.Submitted.Clear();
            Cluster.Node.Pause = mayEnd.Task;
        }

        await TestCluster.EventuallyAsync(() => Cluster.Node.Submitted.Contains(OperationKind.EndSession));
        Cluster.Node.Pause = Task.CompletedTask;
        int declarations = 0;
        Cluster.Node.OnSubmit = _ =>
        {
            if (Interlocked.Increment(ref declarations) == 4)
            {
                mayEnd.SetResult();
            }
        };

        await Channel.QueueDeclareAsync("lock");

        declarations.ShouldBeGreaterThanOrEqualTo(4);
    }

    [Fact]
    public async Task A_passive_declaration_delays_the_expiry_of_a_queue()
    {
        long ExpiryMs() => Cluster.Node.ReadAsync(state => state.NextAdvanceMs, default).AsTask().Result.Value;
        await DeclareAsync("a", ("x-expires", 600_000));
        long first = ExpiryMs();

        await TestCluster.EventuallyAsync(() => Channel.QueueDeclarePassiveAsync("a").Result is not null && ExpiryMs() > first);
    }

    [Fact]
    public async Task Binding_names_what_is_missing_and_unbinding_ignores_it()
    {
        await DeclareAsync("a");

        await Channel.QueueUnbindAsync("none", "amq.direct", "key");
        await Channel.ExchangeUnbindAsync("none", "none", "key");
        (await RefusalAsync(Channel.QueueBindAsync("a", "x", ""))).ShouldBe("404 NOT_FOUND - no exchange 'x' in vhost '/'");
        (await RefusalAsync(Channel.QueueBindAsync("b", "amq.topic", ""))).ShouldBe("404 NOT_FOUND - no queue 'b' in vhost '/'");
    }

    [Fact]
    public async Task The_order_of_the_arguments_of_a_binding_does_not_matter()
    {
        var properties = new BasicProperties { Headers = new Dictionary<string, object?> { ["x"] = 1, ["y"] = 2 } };
        await DeclareAsync("a");
        await Channel.QueueBindAsync("a", "amq.match", "", properties.Headers);
        await Channel.BasicPublishAsync("amq.match", "", mandatory: false, properties, default);

        await Channel.QueueUnbindAsync("a", "amq.match", "", properties.Headers.Reverse().ToDictionary());
        await Channel.BasicPublishAsync("amq.match", "", mandatory: false, properties, default);

        (await Channel.MessageCountAsync("a")).ShouldBe(1u);
    }

    [Fact]
    public async Task Too_large_arguments_of_a_binding_close_only_the_channel()
    {
        var arguments = new Dictionary<string, object?> { ["x"] = new string('x', Bind.MaxArgumentBytes) };
        await DeclareAsync("a");

        (await RefusalAsync(Channel.QueueBindAsync("a", "amq.match", "", arguments))).ShouldStartWith("406");
    }

    [Fact]
    public async Task A_conditional_delete_is_refused_for_what_is_used_or_not_empty()
    {
        await FillAsync("a", 1);
        await Channel.ExchangeDeclareAsync("x", "direct");
        await Channel.QueueBindAsync("a", "x", "");

        (await RefusalAsync(Channel.ExchangeDeleteAsync("x", ifUnused: true))).ShouldMatch("^406 .* in use$");
        (await RefusalAsync(Channel.QueueDeleteAsync("a", ifUnused: false, ifEmpty: true))).ShouldMatch("^406 .* not empty$");
        await ConsumeAsync("a", "me");
        (await RefusalAsync(Channel.QueueDeleteAsync("a", ifUnused: true, ifEmpty: false))).ShouldMatch("^406 .* in use$");
    }

    [Fact]
    public async Task An_auto_delete_queue_that_was_declared_again_survives_the_reset_of_the_old_connection()
    {
        Cluster.FreezeLogTime();
        await Channel.QueueDeclareAsync("events", exclusive: false);
        using var old = new RawConnection(Cluster);
        FrameWriter frames = RawClient.WithChannel();
        frames.Add(1, AmqpMethod.BasicConsume, (ushort)0, "events", "old", (byte)0, 0u);
        await old.SendAsync(frames.Written);
        await old.ReadAsync(AmqpMethod.BasicConsumeOk);
        await Channel.QueueDeclareAsync("events", exclusive: false);

        old.Reset();

        await TestCluster.EventuallyAsync(() => Channel.ConsumerCountAsync("events").Result == 0);
        await ConsumeAsync("events", "new");
    }

    [Fact]
    public async Task An_auto_delete_queue_is_deleted_after_its_last_consumer()
    {
        await Channel.QueueDeclareAsync("a", durable: false, exclusive: false, autoDelete: true);
        await ConsumeAsync("a", "me");

        await Channel.BasicCancelAsync("me");

        await TestCluster.EventuallyAsync(() =>
            Cluster.Node.ReadAsync(state => state.FindQueue(QueueName.Of("a")), default).AsTask().Result.Value is null);
    }

    [Fact]
    public async Task A_queue_with_a_limit_of_bytes_drops_its_oldest_message()
    {
        await DeclareAsync("a", ("x-max-length-bytes", 250), ("x-overflow", "drop-head"));

        for (int bytes = 101; bytes <= 103; bytes++)
        {
            await Channel.BasicPublishAsync("", "a", new byte[bytes]);
        }

        await WhenReadyAsync("a", 2);
        (await Channel.BasicGetAsync("a", autoAck: true))!.Body.Length.ShouldBe(102);
    }

    [Theory]
    [InlineData("all", 1u)]
    [InlineData("any", 2u)]
    public async Task A_headers_exchange_routes_by_all_or_any_of_the_headers(string match, uint routed)
    {
        await DeclareAsync("a");
        await Channel.ExchangeDeclareAsync("x", "headers");
        await Channel.QueueBindAsync("a", "x", "", new Dictionary<string, object?> { ["x-match"] = match, ["p"] = 1, ["q"] = 1 });

        for (int i = 0; i < 3; i++)
        {
            // Both headers match, then one, then none.
            var headers = new Dictionary<string, object?> { ["p"] = i == 0 ? 1 : 0, ["q"] = i <= 1 ? 1 : 0 };
            var properties = new BasicProperties { Headers = headers };
            await Channel.BasicPublishAsync("x", "", mandatory: false, properties, default);
        }

        (await Channel.MessageCountAsync("a")).ShouldBe(routed);
    }
}
