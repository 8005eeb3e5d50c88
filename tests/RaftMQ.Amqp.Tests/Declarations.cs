using RabbitMQ.Client;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Amqp.Tests;

/// <summary>Queues, exchanges and bindings. The codes are those of RabbitMQ 3.10.</summary>
public sealed class Declarations : ChannelTest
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
    public async Task Declarations_of_other_protocols_fit_any_durability_and_type()
    {
        await DeclareAsync("of-amqp", ("x-queue-type", "quorum"));
        foreach (string queue in (string[])["of-amqp", "of-http"])
        {
            QueueRequest declare = QueueRequest.Of(new DeclareQueue(QueueName.Of(queue), QueueSettings.Default));
            (await Cluster.Queues.SubmitAsync(declare, default)).Reply.Number.ShouldNotBe(0u);
        }

        await DeclareAsync("of-http", ("x-queue-type", "classic"));
        await Channel.QueueDeclareAsync("of-http", durable: false, exclusive: false, autoDelete: false);
    }

    [Fact]
    public async Task Invalid_arguments_and_reserved_names_are_refused()
    {
        (string Name, object? Value)[] invalid =
        [
            ("x-queue-type", "other"), ("x-overflow", "other"), ("x-expires", 0), ("x-dead-letter-exchange", 5),
            ("x-dead-letter-exchange", new string('x', 256)), ("x-dead-letter-routing-key", "alone"),
        ];
        foreach ((string Name, object? Value) argument in invalid)
        {
            (await RefusalAsync(DeclareAsync("a", argument))).ShouldMatch($"^406 .*invalid arg '{argument.Name}'");
        }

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

    [Fact]
    public async Task A_passive_declaration_delays_the_expiry_of_a_queue()
    {
        long ExpiryMs() => Cluster.Queues.ReadAsync(state => state.NextAdvanceMs, default).AsTask().Result.Value;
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
        var arguments = new Dictionary<string, object?> { ["x"] = new string('x', Bind.MostArgumentBytes) };
        await DeclareAsync("a");

        (await RefusalAsync(Channel.QueueBindAsync("a", "amq.match", "", arguments))).ShouldStartWith("406");
    }
}
