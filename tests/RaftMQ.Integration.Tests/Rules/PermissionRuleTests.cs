using System.Text.RegularExpressions;
using CsCheck;
using RaftMQ.Amqp.Wire;
using RaftMQ.Integration.Tests.Mqtt;
using RaftMQ.Queues.Properties;
using RaftMQ.Testing.Http;
using static RaftMQ.Integration.Tests.Rules.RawChannel;

namespace RaftMQ.Integration.Tests.Rules;

/// <summary>
/// AMQP, <c>/v1</c> and the management API allow an action exactly if the table in <c>docs/operations/users.md</c> allows it.
/// The permissions change while the AMQP connection stays open. The user may do everything in another virtual host.
/// </summary>
public sealed class PermissionRuleTests
{
    private const string Password = "correct horse";

    /// <summary>The exchange with the topic permission.</summary>
    private const string Topics = "x1";

    private const string Session = "mqtt-subscription-dqos1";

    private static readonly string[] Queues = ["q1", "q2"];
    private static readonly string[] Exchanges = [Topics, "x2"];
    private static readonly string[] Names = [.. Queues, .. Exchanges, "amq.default"];
    private static readonly string[] Keys = ["red", "blue"];

    private static readonly object Definitions = new
    {
        queues = Queues.Select(name => new { name }),
        exchanges = Exchanges.Select(name => new { name, type = "topic" }),
    };

    /// <summary>A pattern matches most names, so that an action often lacks exactly one of the permissions it needs.</summary>
    private static readonly Gen<string[]> AnyNames =
        Gen.OneOf(Names).Array[0, 3].Select(forbidden => Names.Except(forbidden).ToArray());

    private static readonly Gen<Grant> AnyGrant = Gen.Select(
        AnyNames.Array[3], Gen.OneOf(Keys).Array[1, 2].Array[2], Gen.OneOf(true, true, false),
        (names, keys, hasTopics) =>
            new Grant(names[0], names[1], names[2], hasTopics ? keys[0] : null, hasTopics ? keys[1] : null));

    private static readonly Gen<Attempt> AnyAttempt = Gen.Select(
        Gen.Enum<Act>(), Gen.OneOf(Queues), Gen.OneOf<string>([Topics, .. Exchanges]), Gen.OneOf(Keys),
        (act, queue, exchange, key) => new Attempt(act, queue, exchange, key, Keys.Single(other => other != key)));

    private enum Act
    {
        DeclareQueue,
        DeclareExchange,
        DeleteQueue,
        DeleteExchange,
        BindQueue,
        BindExchange,
        PublishToQueue,
        PublishToExchange,
        PublishWithTwoKeys,
        PublishInTransaction,
        Receive,
        Consume,
        Purge,
    }

    [Fact]
    public async Task All_APIs_allow_and_refuse_the_same_actions()
    {
        await using Service service = await FreshHost.StartBrokerAsync();
        Gen<Input> inputs = Gen.Select(
            Gen.Bool, AnyGrant.Array[2], AnyAttempt.Array[1, 12],
            (hasTags, grants, attempts) => new Input(hasTags, grants, attempts));

        await inputs.CheckAsync(Effort.Of(quick: 7, gate: 10, full: 100), async input =>
        {
            service.Login = FreshHost.Guest;
            await using FreshHost host = await FreshHost.CreateAsync(service, Definitions);
            string user = host.Name.Replace('+', '-');
            await host.PutAsync(
                input.HasTags ? $"/api/users/{user}" : $"/v1/users/{user}",
                new { password = Password, tags = input.HasTags ? "management" : null });
            await host.PutAsync($"/api/permissions/%2F/{user}", new { configure = ".*", write = ".*", read = ".*" });
            await host.PutAsync($"/api/permissions/~/{user}", new { configure = "", write = "", read = "" });
            using RawChannel channel = await host.ConnectAsync(user, Password);
            foreach (Grant grant in input.Grants)
            {
                // A topic permission is refused while the user has a binding that it forbids.
                await host.SendAsync(HttpMethod.Delete, $"/api/exchanges/~/{Topics}");
                await host.PostAsync("/api/definitions/~", Definitions);
                await GrantAsync(host, user, grant);
                foreach (Attempt attempt in input.Attempts)
                {
                    service.Login = $"{user}:{Password}";
                    bool isAllowed = IsAllowed(attempt, grant, input.HasTags);
                    (await IsAllowedByAmqpAsync(channel, attempt)).ShouldBe(isAllowed, $"AMQP: {attempt} with {grant}");
                    foreach ((HttpMethod method, string path, object? body) in RequestsOf(attempt))
                    {
                        Reply reply = await host.TryAsync(method, path, body);
                        bool lacksTag = !input.HasTags && path.StartsWith("/api/", StringComparison.Ordinal);
                        (reply.Status == 401).ShouldBe(lacksTag, $"{method} {path}: {reply.Body}");
                        (reply.Status == 403).ShouldBe(!isAllowed && !lacksTag, $"{method} {path}: {reply.Body} with {grant}");
                    }

                    service.Login = FreshHost.Guest;
                    if (attempt.Act is Act.DeleteQueue or Act.DeleteExchange)
                    {
                        await host.PostAsync("/api/definitions/~", Definitions);
                    }
                }
            }
        });
    }

    [Fact]
    public async Task MQTT_allows_what_AMQP_needs_for_the_same_effect()
    {
        await using Service service = await FreshHost.StartBrokerAsync();
        Gen<string[]> someNames = Gen.OneOf(Session, "amq.topic", "other").Array[0, 1]
            .Select(forbidden => ((string[])[Session, "amq.topic"]).Except(forbidden).ToArray());
        Gen<Grant> grants = Gen.Select(
            someNames.Array[2], Gen.OneOf(Keys).Array[1, 2].Array[2],
            (names, keys) => new Grant([Session], names[0], names[1], keys[0], keys[1]));

        int cases = Effort.Of(quick: 4, gate: 8, full: 100);
        await Gen.Select(Gen.Bool, Gen.Int[0, 2], grants.Array[2]).CheckAsync(cases, async input =>
        {
            (bool isV5, int qos, Grant[] all) = input;
            await using FreshHost host = await FreshHost.CreateAsync(service);
            string user = host.Name.Replace('+', '-');
            await host.PutAsync($"/v1/users/{user}", new { password = Password });
            var connect = new MqttConnect(isV5, "d") { User = $"{host.Name}:{user}", Password = Password, IsLasting = true };
            foreach ((Grant grant, string key) in all.SelectMany(_ => Keys, (grant, key) => (grant, key)))
            {
                await GrantAsync(host, user, grant, "amq.topic");
                bool mayWrite = grant.Write.Contains("amq.topic") && grant.WriteKeys!.Contains(key);
                bool mayRead = grant.Read.Length == 2 && grant.Write.Contains(Session) && grant.ReadKeys!.Contains(key);
                using RawMqttClient? withWill = await RawMqttClient.TryConnectAsync(
                    service.Cluster, connect with { Will = (key, "gone", false) });
                using RawMqttClient device = await RawMqttClient.ConnectAsync(service.Cluster, connect);

                (withWill is not null).ShouldBe(mayWrite, $"a will for {key} with {grant}");
                (await device.TrySubscribeAsync(key, qos)).ShouldBe(mayRead, $"a subscription to {key} with {grant}");
                (await device.TryPublishAsync(key, "m", qos)).ShouldBe(mayWrite, $"a message for {key} with {grant}");
            }
        });
    }

    private static bool IsAllowed(Attempt attempt, Grant grant, bool hasTags)
    {
        (Act act, string queue, string exchange, string key, string secondKey) = attempt;
        bool mayPublishToQueue = grant.Write.Contains("amq.default") || (!hasTags && grant.Write.Contains(queue));
        bool mayBindFrom = grant.Read.Contains(exchange) && (exchange != Topics || grant.ReadKeys?.Contains(key) != false);
        return act switch
        {
            Act.DeclareQueue or Act.DeleteQueue => grant.Configure.Contains(queue),
            Act.DeclareExchange or Act.DeleteExchange => grant.Configure.Contains(exchange),
            Act.BindQueue => mayBindFrom && grant.Write.Contains(queue),
            Act.BindExchange => mayBindFrom && grant.Write.Contains(attempt.OtherExchange),
            Act.PublishToQueue => mayPublishToQueue,
            Act.PublishToExchange => MayPublish(key),
            Act.PublishWithTwoKeys => MayPublish(key) && MayPublish(secondKey),
            Act.PublishInTransaction => MayPublish(key) && mayPublishToQueue,
            _ => grant.Read.Contains(queue),
        };

        bool MayPublish(string each) =>
            grant.Write.Contains(exchange) && (exchange != Topics || grant.WriteKeys?.Contains(each) != false);
    }

    private static async Task GrantAsync(FreshHost host, string user, Grant grant, string exchange = Topics)
    {
        await host.PutAsync(
            $"/api/permissions/~/{user}",
            new { configure = PatternOf(grant.Configure), write = PatternOf(grant.Write), read = PatternOf(grant.Read) });
        string topics = $"/api/topic-permissions/~/{user}";
        await (grant is { WriteKeys: { } write, ReadKeys: { } read }
            ? (Task)host.PutAsync(topics, new { exchange, write = PatternOf(write), read = PatternOf(read) })
            : host.TryAsync(HttpMethod.Delete, topics));

        static string PatternOf(string[] names) => string.Join('|', names.Select(name => $"^{Regex.Escape(name)}$"));
    }

    private static async Task<bool> IsAllowedByAmqpAsync(RawChannel channel, Attempt attempt)
    {
        (Act act, string queue, string exchange, string key, string secondKey) = attempt;
        (byte none, byte durable, FieldTable table) = (Bits(false), Bits(false, true), default);
        ServerMethod reply = await (act switch
        {
            Act.DeclareQueue => channel.TryAsync(AmqpMethod.QueueDeclare, Ticket, queue, durable, table),
            Act.DeclareExchange => channel.TryAsync(AmqpMethod.ExchangeDeclare, Ticket, exchange, "topic", durable, table),
            Act.DeleteQueue => channel.TryAsync(AmqpMethod.QueueDelete, Ticket, queue, none),
            Act.DeleteExchange => channel.TryAsync(AmqpMethod.ExchangeDelete, Ticket, exchange, none),
            Act.BindQueue => channel.TryAsync(AmqpMethod.QueueBind, Ticket, queue, exchange, key, none, table),
            Act.BindExchange =>
                channel.TryAsync(AmqpMethod.ExchangeBind, Ticket, attempt.OtherExchange, exchange, key, none, table),
            Act.Receive => channel.TryAsync(AmqpMethod.BasicGet, Ticket, queue, Bits(true)),
            Act.Consume => channel.TryAsync(AmqpMethod.BasicConsume, Ticket, queue, "", none, table),
            Act.Purge => channel.TryAsync(AmqpMethod.QueuePurge, Ticket, queue, none),
            _ => PublishAsync(),
        });
        await channel.ReopenAsync();
        reply.CloseCode.ShouldBeOneOf(0, 403);
        return reply.CloseCode == 0;

        async Task<ServerMethod> PublishAsync()
        {
            await (act == Act.PublishInTransaction ? channel.CallAsync(AmqpMethod.TxSelect) : Task.CompletedTask);
            if (act != Act.PublishToQueue)
            {
                channel.Publish(exchange, key, "m");
            }

            if (act == Act.PublishWithTwoKeys)
            {
                channel.Publish(exchange, key, "m", headers: new() { ["CC"] = new List<object?> { secondKey } });
            }
            else if (act != Act.PublishToExchange)
            {
                channel.Publish("", queue, "m");
            }

            return await (act == Act.PublishInTransaction ? channel.TryAsync(AmqpMethod.TxCommit) : channel.SyncAsync());
        }
    }

    private static (HttpMethod Method, string Path, object? Body)[] RequestsOf(Attempt attempt)
    {
        (Act act, string queue, string exchange, string key, string secondKey) = attempt;
        (HttpMethod put, HttpMethod post, HttpMethod delete) = (HttpMethod.Put, HttpMethod.Post, HttpMethod.Delete);
        (string v1Queue, string apiQueue) = ($"/v1/queues/{queue}", $"/api/queues/~/{queue}");
        (string v1Exchange, string apiExchange) = ($"/v1/exchanges/{exchange}", $"/api/exchanges/~/{exchange}");
        var message = new { routingKey = key, body = "m" };
        return act switch
        {
            Act.DeclareQueue =>
            [
                (put, v1Queue, null), (HttpMethod.Patch, v1Queue, new { maxMessages = 99 }),
                (put, apiQueue, new { durable = true }),
            ],
            Act.DeclareExchange => [(put, v1Exchange, new { type = "topic" }), (put, apiExchange, new { type = "topic" })],
            Act.DeleteQueue => [(delete, v1Queue, null), (delete, apiQueue, null)],
            Act.DeleteExchange => [(delete, v1Exchange, null), (delete, apiExchange, null)],
            Act.BindQueue =>
            [
                (post, $"{v1Exchange}/bindings", new { queue, routingKey = key }),
                (post, $"/api/bindings/~/e/{exchange}/q/{queue}", new { routing_key = key }),
            ],
            Act.BindExchange =>
            [
                (post, $"{v1Exchange}/bindings", new { toExchange = attempt.OtherExchange, routingKey = key }),
                (post, $"/api/bindings/~/e/{exchange}/e/{attempt.OtherExchange}", new { routing_key = key }),
            ],
            Act.PublishToQueue =>
            [
                (post, $"{v1Queue}/messages", new { body = "m" }),
                (post, "/api/exchanges/~/amq.default/publish", Payload(queue)),
            ],
            Act.PublishToExchange => [(post, $"{v1Exchange}/messages", message), (post, $"{apiExchange}/publish", Payload(key))],
            Act.PublishWithTwoKeys =>
            [
                (post, $"{v1Exchange}/messages", new { messages = new[] { message, message with { routingKey = secondKey } } }),
                (post, $"{apiExchange}/publish", Payload(key, new { BCC = new[] { secondKey } })),
            ],
            Act.PublishInTransaction =>
            [
                (post, "/v1/transactions",
                    new { publish = new object[] { new { exchange, routingKey = key, body = "m" }, new { queue, body = "m" } } }),
            ],
            Act.Receive => [(post, $"{v1Queue}/receive", null), (post, $"{apiQueue}/get", new { count = 1 })],
            Act.Consume =>
                [(HttpMethod.Get, $"{v1Queue}/messages", null), (HttpMethod.Get, $"{v1Queue}/messages?search=m", null)],
            _ => [(post, $"{v1Queue}/purge", null), (post, $"{v1Queue}/redrive", null), (delete, $"{apiQueue}/contents", null)],
        };

        static object Payload(string routingKey, object? headers = null) =>
            new { routing_key = routingKey, payload = "m", properties = new { headers } };
    }

    /// <param name="HasTags">Whether the user comes from the management API, and so follows the rules of RabbitMQ.</param>
    /// <param name="Grants">All attempts are made with each of these permissions.</param>
    private sealed record Input(bool HasTags, Grant[] Grants, Attempt[] Attempts) : RandomInput;

    /// <summary>The names that each pattern matches. The keys are those of the topic permission; null for none.</summary>
    private sealed record Grant(string[] Configure, string[] Write, string[] Read, string[]? WriteKeys, string[]? ReadKeys)
        : RandomInput;

    private sealed record Attempt(Act Act, string Queue, string Exchange, string Key, string SecondKey)
    {
        internal string OtherExchange => Exchanges.Single(other => other != Exchange);
    }
}
