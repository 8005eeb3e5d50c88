using System.Net;
using System.Text.Json;
using RaftMQ.Embedded;
using RaftMQ.Integration.Tests.Embedded;

namespace RaftMQ.Integration.Tests.Monitoring;

/// <summary>How the lists of the APIs and the metrics show MQTT.</summary>
public sealed class MqttListTests : MqttScene
{
    protected override EmbeddedBrokerOptions Options => new() { Configure = plan => plan with { MetricsEnabled = true } };

    [Fact]
    public async Task The_definitions_have_no_queue_or_binding_of_MQTT()
    {
        await FurnishAsync();
        await Broker.Client.CreateQueueAsync("orders");

        Texts(await GetAsync("/api/definitions", "queues"), "name").ShouldBe(["orders"]);
        (await GetAsync("/api/definitions", "bindings")).GetArrayLength().ShouldBe(0);
    }

    [Fact]
    public async Task The_metrics_count_sessions_but_have_no_series_for_one()
    {
        await FurnishAsync();

        string[] totals = (await Http.GetStringAsync("/metrics")).Split('\n');
        string ofQueues = await Http.GetStringAsync("/metrics?queue=*");

        totals.ShouldContain("raftmq_mqtt_sessions{state=\"online\"} 1");
        totals.ShouldContain("raftmq_mqtt_sessions{state=\"offline\"} 1");
        totals.ShouldContain("raftmq_mqtt_retained_messages 2");
        totals.ShouldContain("raftmq_connections{network_protocol_name=\"mqtt\"} 1");
        totals.ShouldContain("raftmq_queues 4");
        ofQueues.ShouldContain("mqtt-retained");
        ofQueues.ShouldNotContain("mqtt-subscription");
    }

    [Fact]
    public async Task A_connection_shows_its_version_its_keep_alive_and_its_will()
    {
        await FurnishAsync();

        JsonElement connection = (await GetAsync("/v1/connections?search=MQTT", "connections"))[0];

        $"{connection.GetProperty("mqtt")}".ShouldBe(
            """{"clientId":"sensor","version":"3.1.1","queue":"mqtt-subscription-sensorqos1","keepAliveSeconds":240,"""
            + """ "cleanStart":false,"sessionExpiryMs":315359999999,""".TrimStart()
            + """ "will":{"topic":"status/sensor","qos":1,"retain":true,"delaySeconds":0}}""".TrimStart());
        Texts(await SendAsync("GET /api/connections"), "protocol").ShouldBe(["MQTT 3.1.1"]);
        string name = Uri.EscapeDataString($"{connection.GetProperty("name")}");
        foreach (string list in (string[])["channels", "consumers", $"connections/{name}/channels"])
        {
            (await SendAsync($"GET /api/{list}")).GetArrayLength().ShouldBe(0);
        }
    }

    [Fact]
    public async Task The_list_of_queues_folds_the_sessions_or_lists_only_them()
    {
        await FurnishAsync();

        JsonElement folded = await SendAsync("GET /v1/queues?sessions=fold");

        Texts(folded.GetProperty("queues"), "role").ShouldBe(["retained", "shared-subscription"]);
        $"{folded.GetProperty("sessions")}".ShouldStartWith("""{"online":1,"offline":1,"warnings":0,"ready":2,"unacked":0,""");
        Texts(await GetAsync("/v1/queues?sessions=only", "queues"), "queue").ShouldBe([Lamp, "mqtt-subscription-sensorqos1"]);
        (await GetAsync("/v1/queues", "total")).GetInt32().ShouldBe(4);
    }

    [Fact]
    public async Task A_session_shows_its_filters_and_since_when_it_is_offline_and_can_be_deleted()
    {
        await FurnishAsync();
        long leftMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await Broker.AdvanceTimeAsync(TimeSpan.FromHours(1));

        JsonElement session = await GetAsync($"/v1/queues/{Lamp}", "session");

        Texts(session.GetProperty("filters"), "filter").ShouldBe(["home/+/light", "$share/workers/jobs/#"]);
        session.GetProperty("offlineSinceMs").GetInt64().ShouldBeInRange(leftMs - 600_000, leftMs + 600_000);
        await SendAsync($"DELETE /v1/queues/{Lamp}");
        (await ConnectAsync("lamp")).IsResumed.ShouldBeFalse();
    }

    [Theory]
    [InlineData(Lamp, "the session of an MQTT client")]
    [InlineData("mqtt-share-workers%2Fjobs%2F%23", "a shared subscription of MQTT")]
    [InlineData("mqtt-retained", "the retained messages of MQTT")]
    public async Task A_locked_queue_of_MQTT_says_what_it_is(string queue, string text)
    {
        await FurnishAsync();

        JsonElement problem = await SendAsync($"POST /v1/queues/{queue}/receive", refusal: HttpStatusCode.Conflict);

        $"{problem.GetProperty("code")}".ShouldBe("queue-locked");
        $"{problem.GetProperty("detail")}".ShouldContain(text);
    }

    [Fact]
    public async Task Retained_messages_are_found_by_a_filter_page_by_page_and_deleted()
    {
        (await GetAsync("/v1/retained", "messages")).GetArrayLength().ShouldBe(0);
        await FurnishAsync();

        JsonElement first = await SendAsync("GET /v1/retained?limit=1");
        JsonElement second = await SendAsync($"GET /v1/retained?limit=1&from={first.GetProperty("next")}");

        Texts(first.GetProperty("messages"), "body").ShouldBe(["off"]);
        Texts(second.GetProperty("messages"), "topic").ShouldBe(["home/v1.0/heat"]);
        second.TryGetProperty("next", out _).ShouldBeFalse();
        JsonElement found = await GetAsync("/v1/retained?filter=home/%2B/heat", "messages");
        await SendAsync($"DELETE /v1/queues/mqtt-retained/messages/{Texts(found, "handle").Single()}");
        Texts(await GetAsync("/v1/retained", "messages"), "topic").ShouldBe(["home/hall/light"]);
        await SendAsync("GET /v1/retained?filter=home/%23/heat", refusal: HttpStatusCode.BadRequest);
    }

    [Theory]
    [InlineData("/v1/connections")]
    [InlineData("/api/connections")]
    public async Task Only_an_administrator_sees_the_topic_of_a_will(string path)
    {
        await FurnishAsync();
        await SendAsync("PUT /v1/users/ada", new { password = "correct horse", role = "operator" });
        $"{await SendAsync($"GET {path}")}".ShouldContain("status/sensor");
        Http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("ada:correct horse"u8));

        string list = await Http.GetStringAsync(path);

        list.ShouldContain("sensor");
        list.ShouldNotContain("status/sensor");
    }

    [Fact]
    public async Task Only_an_administrator_finds_retained_messages()
    {
        await FurnishAsync();
        await SendAsync("PUT /v1/users/ada", new { password = "correct horse", role = "operator" });
        await SendAsync("PUT /v1/users/ada/permissions/%2F", new { configure = ".*", write = ".*", read = ".*" });
        Http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("ada:correct horse"u8));

        (await Http.GetAsync($"/v1/queues/{Lamp}")).StatusCode.ShouldBe(HttpStatusCode.OK);
        (await Http.GetAsync("/v1/retained")).StatusCode.ShouldBe(HttpStatusCode.Forbidden);
    }
}
