using RaftMQ.Broker.Security;
using RaftMQ.Integration.Tests.Amqp;
using RaftMQ.Queues;
using RaftMQ.Queues.Mqtt;
using RaftMQ.Queues.State;
using RaftMQ.Queues.Users;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Broker.Security;

/// <summary>The topic permission of a device means over HTTP and AMQP what it means over MQTT.</summary>
public sealed class DeviceTopicTests
{
    private const string Own = "^of[.]{username}([.]|$)";
    private const string Sessions = "^mqtt-subscription-";

    private static readonly Utf8Text Exchange = Utf8Text.Of("amq.topic");

    [Theory]
    [InlineData(Sessions, true)]
    [InlineData("^mqtt-subscription-.*$", true)]
    [InlineData("^mqtt-subscription-(a|b)qos1", true)]
    [InlineData("^(mqtt-subscription-|mqtt-share-)", true)]
    [InlineData("^(mqtt-subscription-|orders)", false)]
    [InlineData("^mqtt-subscription-|.*", false)]
    [InlineData(".*", false)]
    [InlineData("", false)]
    public void A_device_may_configure_only_queues_of_MQTT(string configure, bool isDevice) =>
        UserRules.IsOfDevice(new Permission("d", 0, configure, "", "")).ShouldBe(isDevice);

    [Theory]
    [InlineData(Own, "of.a/b.#", true)]
    [InlineData(Own, "of.a/b.*.x", true)]
    [InlineData(Own, "of.a.b.#", false)]
    [InlineData("^news[.].*$", "news.*", true)]
    [InlineData("^news[.]", "news.#", false)]
    [InlineData("^[^.]+[.]status$", "#.status", false)]
    [InlineData("^[^.]+[.]status$", "a.status", true)]
    [InlineData("^a[.](?!secret)", "a.*", false)]
    public void A_device_binds_a_key_whose_topics_are_all_permitted(string pattern, string key, bool isPermitted) =>
        (RightsOf(pattern, Sessions).MissingToBind(0, Exchange, Utf8Text.Of(key)) is null).ShouldBe(isPermitted);

    [Fact]
    public void No_permitted_key_gives_a_device_a_topic_that_MQTT_forbids()
    {
        string[] patterns =
            [Own, "^[^.]+[.]b$", "^of[.][^.]*$", "^of[.]", "^of[.].*$", "^of(?![.]a)", @"^of\b", "b$", "^of[.].?$"];
        string[] topics = [.. KeysOf(["of", "a", "b", "a/b"], 4)];
        int permitted = 0;
        foreach (Rights device in patterns.Select(pattern => RightsOf(pattern, Sessions)))
        {
            Rights overMqtt = device with { ClientId = "id" };
            string[] forbidden = [.. topics.Where(topic => !May(overMqtt, Access.Read, topic))];
            topics.ShouldAllBe(topic => May(device, Access.Write, topic) == May(overMqtt, Access.Write, topic));
            foreach (string key in KeysOf(["of", "a", "b", "a/b", "*", "#"], 3))
            {
                if (device.MissingToBind(0, Exchange, Utf8Text.Of(key)) is null)
                {
                    permitted++;
                    forbidden.ShouldNotContain(topic => Routes(key, topic), key);
                }
            }
        }

        permitted.ShouldBeGreaterThan(100);
    }

    [Fact]
    public void The_patterns_of_other_users_keep_the_meaning_of_RabbitMQ()
    {
        May(RightsOf(Own, ".*"), Access.Write, "of.a.b.x").ShouldBeTrue();
        May(RightsOf(Own, Sessions), Access.Write, "of.a.b.x").ShouldBeFalse();
        RightsOf("^[^.]+[.]status$", ".*").MissingToBind(0, Exchange, Utf8Text.Of("#.status")).ShouldBeNull();
    }

    [Fact]
    public async Task A_publish_a_binding_and_a_tail_obey_the_levels_of_MQTT()
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await node.AddUserAsync("a.b");
        await node.PermitAsync("a.b", Sessions, ".*", ".*");
        await node.Http.Put("/api/topic-permissions/%2F/a.b/amq.topic", $$"""{"write": "{{Own}}", "read": "{{Own}}"}""");
        await node.Http.Put("/v1/queues/jobs");
        Service device = node.As("a.b");

        foreach ((string key, string topic, bool isOwn) in new[] { ("of.a/b", "of/a.b", true), ("of.a.b", "of/a/b", false) })
        {
            Reply[] replies =
            [
                await device.Post("/v1/exchanges/amq.topic/bindings", $$"""{"queue": "jobs", "routingKey": "{{key}}.#"}"""),
                await device.Post("/v1/exchanges/amq.topic/messages", $$"""{"body": "m", "routingKey": "{{key}}.x"}"""),
                await device.Get($"/v1/exchanges/amq.topic/tail?topic={topic}/%23"),
            ];
            replies.ShouldAllBe(reply => isOwn ? reply.Status < 300 : reply.Status == 403);
        }
    }

    [Theory]
    [InlineData("mqtt-subscription-x")]
    [InlineData("mqtt-subscription-xqos1")]
    [InlineData("mqtt-share-x")]
    public async Task A_device_neither_declares_nor_reads_an_ordinary_queue_with_a_name_of_MQTT(string queue)
    {
        await using SecuredService node = await SecuredService.StartAsync();
        await node.AddUserAsync("d");
        await node.PermitAsync("d", "^mqtt-", ".*", ".*");
        await node.AddUserAsync("app");
        await node.PermitAsync("app", ".*", ".*", ".*");
        string path = $"/v1/queues/{queue}";

        (await node.As("d").Put(path)).Status.ShouldBe(403);

        (await node.As("app").Put(path)).Status.ShouldBe(201);
        await node.As("app").Post($"{path}/messages", """{"body": "m"}""");
        foreach (string user in (string[])["d", "app"])
        {
            Reply[] replies = [await node.As(user).Get($"{path}/messages"), await node.As(user).Post($"{path}/receive", "{}")];
            replies.Select(reply => reply.Status).ShouldAllBe(status => status == (user == "d" ? 403 : 200));
        }
    }

    [Fact]
    public async Task A_device_neither_empties_nor_fills_an_ordinary_queue_with_a_name_of_MQTT()
    {
        const string Foreign = "/v1/queues/mqtt-other";
        await using SecuredService node = await SecuredService.StartAsync();
        await node.AddUserAsync("d");
        await node.PermitAsync("d", ".*", ".*", ".*");
        Service device = node.As("d");
        foreach (string path in (string[])[Foreign, "/v1/queues/own"])
        {
            await device.Put(path);
            await device.Post($"{path}/messages", """{"body": "purged"}""");
            await device.Post($"{path}/purge");
            await device.Post($"{path}/messages", """{"body": "ready"}""");
        }

        string foreign = await HandleInAsync(Foreign), own = await HandleInAsync("/v1/queues/own");
        await node.PermitAsync("d", "^mqtt-", "^(mqtt-|own$)", ".*");
        device = node.As("d");

        Reply[] refused =
        [
            await device.Post($"{Foreign}/purge"),
            await device.Post($"{Foreign}/redrive"),
            await device.Post($"{Foreign}/pause"),
            await device.Post($"{Foreign}/read"),
            await device.Post($"{Foreign}/messages/{foreign}/move", """{"queue": "own"}"""),
            await device.Post($"/v1/queues/own/messages/{own}/move", """{"queue": "mqtt-other"}"""),
            await device.Post("/v1/trash/2/restore?to=mqtt-other"),
            await device.Delete($"{Foreign}/messages/{foreign}"),
            await device.Delete(Foreign),
        ];

        refused.Select(reply => reply.Status).ShouldBe(Enumerable.Repeat(403, refused.Length));
        refused.ShouldAllBe(reply => reply.Detail.Contains("is a device"));
        (await device.Post("/v1/trash/1/restore?to=own")).Status.ShouldBe(404);
        (await device.Post("/v1/trash/2/restore")).Status.ShouldBe(200);

        async Task<string> HandleInAsync(string path) =>
            (await device.Get($"{path}/messages")).Json.GetProperty("messages")[0].GetProperty("handle").GetString()!;
    }

    [Fact]
    public async Task A_device_may_look_at_its_own_session_and_purge_it_and_delete_it()
    {
        const string Path = "/v1/queues/mqtt-subscription-xqos1";
        await using SecuredService node = await SecuredService.StartAsync();
        foreach (string user in (string[])["d", "other"])
        {
            await node.AddUserAsync(user);
            await node.PermitAsync(user, "^mqtt-", "^mqtt-", "^mqtt-");
        }

        await node.Http.Cluster.DoAsync(
            new ClaimQueue(MqttQueues.SessionOf("x", 0), Session: 900, Consumer: 901, Prefetch: 0) { User = User.TagOf("d") });

        foreach (string user in (string[])["other", "d"])
        {
            Service device = node.As(user);
            Reply[] replies =
                [await device.Get($"{Path}/messages"), await device.Post($"{Path}/purge"), await device.Delete(Path)];
            replies.Select(reply => reply.Status).ShouldAllBe(status => status == (user == "d" ? 200 : 403));
        }
    }

    private static bool May(Rights rights, Access access, string key) =>
        rights.MissingTopic(access, 0, Exchange, Utf8Text.Of(key)) is null;

    private static bool Routes(string key, string topic) =>
        RaftMQ.Monitoring.Tails.TailFilter.MatchesPattern(Utf8Text.Of(key).Bytes.Span, Utf8Text.Of(topic).Bytes.Span);

    private static IEnumerable<string> KeysOf(string[] words, int maxWords) => maxWords == 1 ? words
        : words.Concat(KeysOf(words, maxWords - 1).SelectMany(_ => words, (start, word) => $"{start}.{word}"));

    private static Rights RightsOf(string pattern, string configure)
    {
        var user = new User("a.b", UserRole.None, "");
        Accounts accounts = Accounts.Empty.With(user).With(new Permission(user.Name, 0, configure, ".*", ".*"))
            .With(new TopicPermission(user.Name, 0, "amq.topic", pattern, pattern));
        return new Rights(user.Name, user.Role, accounts, user);
    }
}
