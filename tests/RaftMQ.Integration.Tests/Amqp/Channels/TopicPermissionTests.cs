using System.Text;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;
using RaftMQ.Queues.Administration;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Settings;
using RaftMQ.Queues.Users;

namespace RaftMQ.Integration.Tests.Amqp.Channels;

/// <summary>The routing keys of a user. The dot in its name must not act as a wildcard.</summary>
public sealed class TopicPermissionTests
{
    private const string User = "a.b";
    private const string Topic = "amq.topic";

    [Fact]
    public async Task Every_key_of_a_message_and_of_a_binding_must_match()
    {
        await using TestCluster cluster = await StartAsync();
        await cluster.DoAsync(new SetTopicPermission(new TopicPermission(User, 0, Topic, "^{username}$", "^news")));
        await cluster.DoAsync(new SetTopicPermission(new TopicPermission(User, 0, "amq.direct", "", "")));
        (Func<IChannel, Task> Call, string Access, string Key)[] refused =
        [
            (channel => PublishAsync(channel, Topic, "axb"), "write", "axb"),
            (channel => PublishAsync(channel, Topic, User, ("CC", "copy")), "write", "copy"),
            (channel => PublishAsync(channel, Topic, User, ("BCC", "hidden")), "write", "hidden"),
            (CommitAsync, "write", "late"),
            (channel => channel.QueueBindAsync("jobs", Topic, "#"), "read", "#"),
            (channel => channel.QueueUnbindAsync("jobs", Topic, "#"), "read", "#"),
            (channel => channel.ExchangeBindAsync("amq.fanout", Topic, "#"), "read", "#"),
        ];

        foreach ((Func<IChannel, Task> call, string access, string key) in refused)
        {
            await using IConnection connection = await cluster.LogInAsync(User);
            await using IChannel channel = await connection.CreateChannelAsync();

            // These calls are permitted, and fill the session's cache.
            await PublishAsync(channel, Topic, User, ("CC", User));
            await PublishAsync(channel, "amq.direct", "any");
            await channel.QueueBindAsync("jobs", Topic, "news.#");

            (await RefusalOfAsync(() => call(channel))).ShouldBe(
                $"403 ACCESS_REFUSED - {access} access to topic '{key}' in exchange 'amq.topic' in vhost '/' "
                + "refused for user 'a.b'");
        }
    }

    [Fact]
    public async Task A_new_topic_permission_holds_for_an_open_connection()
    {
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.LogInAsync(User);
        await using IChannel channel = await connection.CreateChannelAsync();
        await PublishAsync(channel, Topic, "k");

        await cluster.DoAsync(new SetTopicPermission(new TopicPermission(User, 0, Topic, "", "")));
        await Eventually.TrueAsync(
            () => cluster.QueuesOf(1).Status.Accounts.HasTopicPermissions(User), () => "the node has not applied the change");

        await PublishAsync(channel, Topic, "");
        (await RefusalOfAsync(() => PublishAsync(channel, Topic, "k"))).ShouldStartWith("403");
    }

    [Fact]
    public async Task A_topic_permission_holds_after_its_exchange_is_declared_again_as_a_topic_exchange()
    {
        await using TestCluster cluster = await StartAsync();
        await cluster.DoAsync(new SetTopicPermission(new TopicPermission(User, 0, "x", "^mine$", "")));
        await using IConnection connection = await cluster.LogInAsync(User);
        await using IChannel channel = await connection.CreateChannelAsync();
        await channel.ExchangeDeclareAsync("x", "direct", cancellationToken: TestContext.Current.CancellationToken);
        await PublishAsync(channel, "x", "theirs");

        await channel.ExchangeDeleteAsync("x", cancellationToken: TestContext.Current.CancellationToken);
        await channel.ExchangeDeclareAsync("x", "topic", cancellationToken: TestContext.Current.CancellationToken);

        (await RefusalOfAsync(() => PublishAsync(channel, "x", "theirs"))).ShouldStartWith("403");
    }

    [Theory]
    [InlineData("PUT queues/%2F/q", """{"durable":true,"arguments":{"x-dead-letter-exchange":"TARGET"}}""")]
    [InlineData("PUT exchanges/%2F/x", """{"type":"direct","arguments":{"alternate-exchange":"TARGET"}}""")]
    [InlineData("POST bindings/%2F/e/amq.fanout/e/TARGET", "{}")]
    [InlineData("PUT policies/%2F/p", """{"pattern":"^q","definition":{"dead-letter-exchange":"TARGET"}}""")]
    [InlineData("PUT policies/%2F/p", """{"pattern":"^x","definition":{"alternate-exchange":"TARGET"}}""")]
    public async Task A_user_with_some_topics_cannot_forward_messages_to_all_topics_of_MQTT(string request, string json)
    {
        await using TestCluster cluster = await StartAsync();
        await cluster.DoAsync(new SetUser(User) { Role = UserRole.Operator });
        await cluster.DoAsync(new DeclareExchange(0, Queues.Utf8Text.Of("other"), new(Queues.Exchanges.ExchangeType.Topic)));
        await cluster.DoAsync(new SetTopicPermission(new TopicPermission(User, 0, "other", "^mine$", "")));
        await cluster.DoAsync(new SetTopicPermission(new TopicPermission(User, 0, Topic, "^mine$", "")));
        using var http = new HttpClient { BaseAddress = new Uri(cluster.Urls[0], "api/") };
        http.DefaultRequestHeaders.Authorization =
            new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{User}:{SecuredCluster.Password}")));

        (await RefusalAsync(Topic)).ShouldNotBeNull().ShouldContain("could forward messages to any topic");
        (await RefusalAsync("other")).ShouldBeNull();

        async Task<string?> RefusalAsync(string target)
        {
            string[] parts = request.Replace("TARGET", target).Split(' ');
            using var message = new HttpRequestMessage(new HttpMethod(parts[0]), parts[1]);
            message.Content = new StringContent(json.Replace("TARGET", target), Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await http.SendAsync(message);
            return response.IsSuccessStatusCode ? null : await response.Content.ReadAsStringAsync();
        }
    }

    [Fact]
    public async Task Only_a_pattern_that_matches_all_topics_allows_any_route_to_the_topics_of_MQTT()
    {
        string[] all = [".*", "^.*$", ".+", "^.+$", "^(.*)$", "(.+)", "^.*", ".*$"];
        string[] some = ["", "^$", "^.$", "^.?$", "a.*", "^(a.*)$", "^(?!secret).*", @"\.*$a", ".*\n"];
        await using TestCluster cluster = await StartAsync();
        await using IConnection connection = await cluster.LogInAsync(User);
        var allowed = new List<string>();

        foreach (string pattern in all.Concat(some))
        {
            await cluster.DoAsync(new SetTopicPermission(new TopicPermission(User, 0, Topic, pattern, ".*")));
            await using IChannel channel = await connection.CreateChannelAsync();
            Exception? refusal = await Record.ExceptionAsync(() => channel.ExchangeBindAsync(Topic, "amq.fanout", ""));
            refusal?.Message.ShouldContain("could forward messages to any topic");
            allowed.AddRange(refusal is null ? [pattern] : []);
        }

        allowed.ShouldBe(all);
    }

    [Fact]
    public async Task Dead_letters_for_the_topics_of_MQTT_need_a_permitted_routing_key()
    {
        await using TestCluster cluster = await StartAsync();
        await cluster.DoAsync(new SetTopicPermission(new TopicPermission(User, 0, Topic, ".*", "")));
        await DeclareAsync("unrestricted", null);
        await cluster.DoAsync(new SetTopicPermission(new TopicPermission(User, 0, Topic, "^mine$", "")));

        await DeclareAsync("permitted", "mine");
        (await RefusalOfAsync(() => DeclareAsync("refused", "theirs"))).ShouldContain("write access to topic 'theirs'");

        async Task DeclareAsync(string queue, string? key)
        {
            var arguments = new Dictionary<string, object?> { ["x-dead-letter-exchange"] = Topic };
            if (key is not null)
            {
                arguments["x-dead-letter-routing-key"] = key;
            }

            await using IConnection connection = await cluster.LogInAsync(User);
            await using IChannel channel = await connection.CreateChannelAsync();
            await channel.QueueDeclareAsync(queue, durable: true, exclusive: false, autoDelete: false, arguments);
        }
    }

    private static async Task<TestCluster> StartAsync()
    {
        TestCluster cluster = await SecuredCluster.StartAsync();
        await cluster.DoAsync(new DeclareQueue(Queues.QueueName.Of("jobs"), QueueSettings.Default));
        await cluster.AddUserAsync(User, ".*", ".*", ".*");
        return cluster;
    }

    private static async Task<string> RefusalOfAsync(Func<Task> call) =>
        (await Record.ExceptionAsync(call)).ShouldBeAssignableTo<OperationInterruptedException>()!.ShutdownReason is { } reason
            ? $"{reason.ReplyCode} {reason.ReplyText}"
            : "";

    private static async Task PublishAsync(
        IChannel channel, string exchange, string key, (string Header, string Key)? more = null)
    {
        var properties = new BasicProperties
        {
            Headers = more is var (header, extra) ? new Dictionary<string, object?> { [header] = new[] { extra } } : null,
        };
        await channel.BasicPublishAsync(exchange, key, mandatory: false, properties, "m"u8.ToArray());
        await channel.QueueDeclarePassiveAsync("jobs");
    }

    private static async Task CommitAsync(IChannel channel)
    {
        await channel.TxSelectAsync();
        await channel.BasicPublishAsync(Topic, "late", "m"u8.ToArray());
        await channel.TxCommitAsync();
    }
}
