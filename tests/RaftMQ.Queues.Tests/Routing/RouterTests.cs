using System.Text;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Apply;
using RaftMQ.Queues.Entries;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Messages;
using RaftMQ.Queues.Policies;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Publishes;
using RaftMQ.Queues.Results;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Tests.Settings;
using RaftMQ.Queues.VirtualHosts;

namespace RaftMQ.Queues.Tests.Routing;

/// <summary>Exchanges and bindings.</summary>
public sealed class RouterTests
{
    private readonly TestEngine _engine = new();

    public RouterTests()
    {
        _engine.Declare("a");
        _engine.Declare("b");
    }

    [Fact]
    public void A_direct_exchange_compares_routing_keys()
    {
        Exchange("x", ExchangeType.Direct);
        Bind("x", "a", "red");
        Bind("x", "b", "red");
        Bind("x", "b", "blue");

        Publish("x", "red").Published.QueueCount.ShouldBe(2);
        Publish("x", "blue").Published.QueueCount.ShouldBe(1);
        Publish("x", "green").Published.QueueCount.ShouldBe(0);
        (_engine.Queue("a").Ready, _engine.Queue("b").Ready).ShouldBe((1, 2));
    }

    [Fact]
    public void A_publish_to_several_queues_stores_one_body()
    {
        _engine.Declare("c");
        Exchange("x", ExchangeType.Fanout);
        string[] queues = ["a", "b", "c"];
        foreach (string queue in queues)
        {
            Bind("x", queue, "red");
        }

        MessageId id = Publish("x", "red").Published.Id;

        foreach (string queue in queues)
        {
            Message message = _engine.Engine.Messages(QueueName.Of(queue)).ShouldHaveSingleItem().Message;
            new MessageId(message.Entry, message.Offset).ShouldBe(id);
        }
    }

    [Fact]
    public void A_message_with_two_bindings_to_a_queue_comes_once()
    {
        Exchange("x", ExchangeType.Topic);
        Bind("x", "a", "#");
        Bind("x", "a", "*");

        Publish("x", "red").Published.QueueCount.ShouldBe(1);
    }

    [Theory]
    [InlineData("orders.*", "orders.new", true)]
    [InlineData("orders.*", "orders", false)]
    [InlineData("orders.*", "orders.new.eu", false)]
    [InlineData("orders.#", "orders", true)]
    [InlineData("orders.#", "orders.new.eu", true)]
    [InlineData("#.eu", "orders.new.eu", true)]
    [InlineData("#.eu", "eu", true)]
    [InlineData("#.new.#", "a.new.b.new.c", true)]
    [InlineData("*.*", "a", false)]
    [InlineData("#", "", true)]
    [InlineData("", "", true)]
    [InlineData("*", "", false)]
    [InlineData("a..b", "a..b", true)]
    [InlineData("a.*.b", "a..b", true)]
    public void A_topic_exchange_compares_words(string pattern, string routingKey, bool matches)
    {
        Exchange("x", ExchangeType.Topic);
        Bind("x", "a", pattern);

        Publish("x", routingKey).Published.QueueCount.ShouldBe(matches ? 1 : 0);
    }

    [Theory]
    [InlineData("all", "red", 5L, true)]
    [InlineData("all", "red", 6L, false)]
    [InlineData("any", "red", 6L, true)]
    [InlineData("any", "blue", 6L, false)]
    public void A_headers_exchange_compares_headers(string match, string colour, long size, bool matches)
    {
        Exchange("x", ExchangeType.Headers);
        var arguments = FieldTable.Of(new Dictionary<string, object?> { ["x-match"] = match, ["colour"] = "red", ["size"] = 5L });
        Do(new Bind(0, Utf8Text.Of("x"), Utf8Text.Of("a"), default) { Arguments = arguments });

        var headers = FieldTable.Of(new Dictionary<string, object?> { ["size"] = size, ["colour"] = colour, ["other"] = true });
        var content = new MessageContent(Encoding.UTF8.GetBytes("x"), default, default)
        {
            Properties = new MessageProperties { Headers = headers }.Encode(),
        };
        _engine.Do(new Publish(content)).Published.QueueCount.ShouldBe(matches ? 1 : 0);
    }

    [Fact]
    public void A_cycle_of_exchanges_does_not_route_a_message_for_ever()
    {
        Exchange("x", ExchangeType.Fanout);
        Exchange("y", ExchangeType.Direct);
        Do(new Bind(0, Utf8Text.Of("x"), Utf8Text.Of("y"), default) { ToExchange = true });
        Do(new Bind(0, Utf8Text.Of("y"), Utf8Text.Of("x"), Utf8Text.Of("red")) { ToExchange = true });
        Bind("x", "a", "");
        Bind("y", "b", "red");

        Publish("x", "red").Published.QueueCount.ShouldBe(2);
        Publish("x", "blue").Published.QueueCount.ShouldBe(1);
    }

    [Fact]
    public void A_message_that_matches_no_binding_goes_to_the_alternate_exchange()
    {
        Exchange("rest", ExchangeType.Fanout);
        Do(new DeclareExchange(
            0, Utf8Text.Of("x"), new ExchangeSettings(ExchangeType.Direct) { Alternate = Utf8Text.Of("rest") }));
        Bind("x", "a", "red");
        Bind("rest", "b", "");

        Publish("x", "red");
        Publish("x", "blue");

        (_engine.Queue("a").Ready, _engine.Queue("b").Ready).ShouldBe((1, 1));
    }

    [Fact]
    public void A_removed_binding_leads_nowhere()
    {
        Exchange("x", ExchangeType.Direct);
        Bind("x", "a", "red");
        Publish("x", "red").Published.QueueCount.ShouldBe(1);

        Do(new Bind(0, Utf8Text.Of("x"), Utf8Text.Of("a"), Utf8Text.Of("red")) { Removes = true })
            .Changed.HasEffect.ShouldBeTrue();

        Publish("x", "red").Published.QueueCount.ShouldBe(0);
    }

    [Fact]
    public void A_new_queue_does_not_have_the_bindings_of_a_deleted_one()
    {
        Exchange("x", ExchangeType.Fanout);
        Bind("x", "a", "");
        Do(new DeleteQueue(QueueName.Of("a")));
        _engine.Declare("a");

        Publish("x", "").Published.QueueCount.ShouldBe(0);
        _engine.Engine.Bindings().ShouldBeEmpty();
    }

    [Fact]
    public void An_auto_delete_exchange_is_deleted_with_its_last_binding_and_this_cascades()
    {
        Do(new DeclareExchange(0, Utf8Text.Of("x"), new ExchangeSettings(ExchangeType.Fanout) { AutoDelete = true }));
        Do(new DeclareExchange(0, Utf8Text.Of("y"), new ExchangeSettings(ExchangeType.Fanout) { AutoDelete = true }));
        Do(new Bind(0, Utf8Text.Of("x"), Utf8Text.Of("y"), default) { ToExchange = true });
        Bind("y", "a", "");

        Do(new DeleteQueue(QueueName.Of("a")));

        _engine.Engine.FindExchange(0, Utf8Text.Of("y")).ShouldBeNull();
        _engine.Engine.FindExchange(0, Utf8Text.Of("x")).ShouldBeNull();
    }

    [Fact]
    public void Predefined_exchanges_exist_and_cannot_be_deleted()
    {
        Bind("amq.topic", "a", "#");
        Publish("amq.topic", "any").Published.QueueCount.ShouldBe(1);
        _engine.Do(new DeleteExchange(0, Utf8Text.Of("amq.topic"))).Refusal.ShouldBe(Refusal.Reserved);
        _engine.Do(new DeclareExchange(0, Utf8Text.Of("amq.mine"), new ExchangeSettings(ExchangeType.Direct)))
            .Refusal.ShouldBe(Refusal.Reserved);
    }

    [Fact]
    public void Virtual_hosts_do_not_see_each_other()
    {
        uint host = Do(new CreateVirtualHost(Utf8Text.Of("other"))).Declared.Id;
        var name = new QueueName(Encoding.UTF8.GetBytes("a"), host);
        Do(new DeclareQueue(name, QueueSettings.Default));
        _engine.Do(new Publish(MessageContent.For(name, default)) { VirtualHost = host }).Published.QueueCount.ShouldBe(1);

        _engine.Queue("a").Ready.ShouldBe(0);
        _engine.Engine.FindQueue(name)!.Ready.ShouldBe(1);
        _engine.Do(new DeleteVirtualHost(Utf8Text.Of("other")) { IfEmpty = true }).Refusal.ShouldBe(Refusal.NotEmpty);
        Do(new DeleteQueue(name));
        Do(new DeleteVirtualHost(Utf8Text.Of("other")));
        _engine.Do(new DeclareQueue(name, QueueSettings.Default)).Refusal.ShouldBe(Refusal.NoSuchVirtualHost);
    }

    [Fact]
    public void A_policy_gives_settings_to_queues_whose_names_fit()
    {
        Do(new SetPolicy(Policy("all", "", 0, 5)));
        Do(new SetPolicy(Policy("special", "^a", 1, 7)));
        _engine.Declare("ab");
        _engine.Declare("own", QueueSettings.Default with { MaxFailures = 3 });
        Failures().ShouldBe([7, 5, 7, 3]);

        Do(new DeletePolicy(0, Utf8Text.Of("special")));
        Failures().ShouldBe([5, 5, 5, 3]);
        Do(new DeletePolicy(0, Utf8Text.Of("all")));
        Failures().ShouldBe([10, 10, 10, 3]);

        int[] Failures() => [.. _engine.Engine.Queues().Select(queue => queue.Settings.MaxFailures)];
    }

    private static Policy Policy(string name, string pattern, int priority, int maxFailures) =>
        Written.Policy($"max-failures={maxFailures}", pattern, priority: priority, name: name);

    private RequestResult Do<T>(in T operation)
        where T : IOperation
    {
        RequestResult result = _engine.Do(operation);
        result.Refusal.ShouldBe(Refusal.None);
        return result;
    }

    private void Exchange(string name, ExchangeType type) =>
        Do(new DeclareExchange(0, Utf8Text.Of(name), new ExchangeSettings(type)));

    private void Bind(string exchange, string queue, string routingKey) =>
        Do(new Bind(0, Utf8Text.Of(exchange), Utf8Text.Of(queue), Utf8Text.Of(routingKey)));

    private RequestResult Publish(string exchange, string routingKey) =>
        Do(new Publish(new MessageContent(Encoding.UTF8.GetBytes(exchange), Encoding.UTF8.GetBytes(routingKey), default)));
}
