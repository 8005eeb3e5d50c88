using RabbitMQ.Client;
using RaftMQ.Queues;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Users;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>
/// What a declaration may contain, and when a redeclaration is equivalent. The codes are those of RabbitMQ 4.2.5.
/// </summary>
public sealed class DeclarationRulesTests : ChannelTest
{
    private static readonly Dictionary<string, object?> Quorum = new() { ["x-queue-type"] = "quorum" };

    [Theory]
    [InlineData("a", false, false, false, "non-durable")]
    [InlineData("a", true, true, false, "exclusive-owner")]
    [InlineData("a", true, false, true, "auto-delete")]
    [InlineData("", true, false, false, "server-named")]
    public async Task A_quorum_queue_refuses_flags_of_temporary_queues(
        string name, bool durable, bool exclusive, bool autoDelete, string reason) =>
        (await RefusalAsync(Channel.QueueDeclareAsync(name, durable, exclusive, autoDelete, Quorum))).ShouldMatch(
            $"^406.*{reason}");

    [Fact]
    public async Task An_argument_of_the_other_type_is_refused_only_for_a_new_queue()
    {
        (await RefusalAsync(DeclareAsync("a", ("x-delivery-limit", 3)))).ShouldMatch("^406 .*invalid arg 'x-delivery-limit'");

        await DeclareAsync("a");
        await DeclareAsync("a", ("x-delivery-limit", 3), ("x-queue-type", "classic"));
    }

    [Fact]
    public async Task A_missing_type_means_the_default_type_of_the_virtual_host()
    {
        await DeclareAsync("a", ("x-queue-type", "quorum"));
        (await RefusalAsync(DeclareAsync("a"))).ShouldMatch("^406 .*'x-queue-type'.*received 'classic' but current is 'quorum'");

        await Cluster.DoAsync(new CreateVirtualHost(Utf8Text.Of("/")) { DefaultQueueType = QueueType.Quorum });

        await DeclareAsync("a");
        await DeclareAsync("a", ("x-queue-type", "undefined"));
        await Channel.QueueDeclareAsync();
    }

    [Fact]
    public async Task Whole_numbers_are_compared_by_value()
    {
        await DeclareAsync("a", ("x-max-length", (short)5));

        await DeclareAsync("a", ("x-max-length", 5L));
        (await RefusalAsync(DeclareAsync("a", ("x-max-length", "5")))).ShouldStartWith("406");
    }

    [Fact]
    public async Task A_declaration_is_never_compared_with_presets_or_overrides()
    {
        await Cluster.DoAsync(new DeclareQueue(QueueName.Of("a"), QueueSettings.Default with { MaxMessages = 5 }));

        await DeclareAsync("a");
        (await RefusalAsync(DeclareAsync("a", ("x-max-length", 5)))).ShouldContain("received '5' but current is none");
        (await RefusalAsync(DeclareAsync("a", ("x-queue-type", "quorum")))).ShouldContain("but current is 'classic'");
    }

    [Fact]
    public async Task Predefined_exchanges_are_durable_and_their_names_are_reserved()
    {
        await Channel.ExchangeDeclareAsync("amq.direct", "direct", durable: true);

        (await RefusalAsync(Channel.ExchangeDeclareAsync("amq.direct", "direct", durable: false))).ShouldStartWith("406");
        (await RefusalAsync(Channel.ExchangeDeleteAsync("amq.none"))).ShouldStartWith("403");
        (await RefusalAsync(Channel.ExchangeDeclarePassiveAsync(""))).ShouldStartWith("403");
    }

    [Fact]
    public async Task Only_a_new_binding_of_a_headers_exchange_needs_a_valid_match()
    {
        var arguments = new Dictionary<string, object?> { ["x-match"] = "some" };
        await DeclareAsync("a");

        await Channel.QueueBindAsync("a", "amq.direct", "", arguments);
        await Channel.QueueUnbindAsync("a", "amq.headers", "", arguments);
        (await RefusalAsync(Channel.QueueBindAsync("a", "amq.headers", "", arguments))).ShouldStartWith("406");
        (await RefusalAsync(Channel.QueueBindAsync("none", "amq.headers", "", arguments))).ShouldStartWith("404");
    }

    [Fact]
    public async Task Line_breaks_are_removed_from_names()
    {
        (await Channel.QueueDeclareAsync("a\r\n")).QueueName.ShouldBe("a");
        await Channel.ExchangeDeclareAsync("x\n", "fanout");

        await Channel.QueueBindAsync("a\n", "\nx", "");
        await Channel.BasicPublishAsync("x", "", default);

        await WhenReadyAsync("a", 1);
    }

    [Fact]
    public async Task The_permission_for_a_dead_letter_or_alternate_exchange_is_needed_only_at_first()
    {
        var ofQueue = new Dictionary<string, object?> { ["x-dead-letter-exchange"] = "secret" };
        var ofExchange = new Dictionary<string, object?> { ["alternate-exchange"] = "secret" };
        await Channel.QueueDeclareAsync("old", true, false, false, ofQueue);
        await Channel.ExchangeDeclareAsync("old", "direct", arguments: ofExchange);
        await Cluster.AddUserAsync("app", configure: ".*", write: "", read: "");
        await using IConnection connection = await Cluster.LogInAsync("app");
        (IChannel first, IChannel second) = (await connection.CreateChannelAsync(), await connection.CreateChannelAsync());

        await first.QueueDeclareAsync("old", true, false, false, ofQueue);
        await first.ExchangeDeclareAsync("old", "direct", arguments: ofExchange);

        (await RefusalAsync(first.QueueDeclareAsync("new", true, false, false, ofQueue))).ShouldStartWith("403");
        (await RefusalAsync(second.ExchangeDeclareAsync("new", "direct", arguments: ofExchange))).ShouldStartWith("403");
    }

    [Fact]
    public async Task An_impersonator_may_publish_as_another_user()
    {
        await DeclareAsync("a");
        await Cluster.AddUserAsync("app", ".*", ".*", ".*");
        await Cluster.DoAsync(new SetUser("app") { Tags = "impersonator" });
        await using IConnection connection = await Cluster.LogInAsync("app");
        IChannel channel = await connection.CreateChannelAsync(new CreateChannelOptions(true, true));

        await channel.BasicPublishAsync("", "a", false, new BasicProperties { UserId = "other" }, default);

        (await Channel.BasicGetAsync("a", autoAck: true))!.BasicProperties.UserId.ShouldBe("other");
    }

    [Fact]
    public async Task A_program_may_use_the_name_of_an_own_argument_as_it_does_with_RabbitMQ()
    {
        await DeclareAsync("a", ("x-retry-delay", "5s"));
        await DeclareAsync("a", ("x-retry-delay", 5_000));
        await DeclareAsync("a");

        Channel.IsOpen.ShouldBeTrue();
    }

    [Fact]
    public async Task A_queue_with_a_deduplication_window_stores_one_message_for_each_id()
    {
        await DeclareAsync("a", ("x-deduplication-window", 600_000));
        IChannel channel = await Connection.CreateChannelAsync(new CreateChannelOptions(true, true));

        foreach (object id in (object[])["one", "one", 2, 2, new string('x', 300), new string('x', 300), new string('x', 301)])
        {
            var properties =
                new BasicProperties { Headers = new Dictionary<string, object?> { ["x-deduplication-header"] = id } };
            await channel.BasicPublishAsync("", "a", false, properties, default);
        }

        (await channel.MessageCountAsync("a")).ShouldBe(4u);
    }
}
