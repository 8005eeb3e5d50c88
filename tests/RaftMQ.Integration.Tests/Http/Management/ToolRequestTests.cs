using System.Text.Json;
using RaftMQ.Monitoring.Status;
using RaftMQ.Queues.Limits;
using RaftMQ.Testing.Http;

namespace RaftMQ.Integration.Tests.Http.Management;

/// <summary>The requests of operators' tools, with the fields that each tool reads.</summary>
public sealed class ToolRequestTests
{
    [Theory]
    [InlineData("/api/queues/")]
    [InlineData("/api/queues/%2F")]
    public async Task Flower_shows_the_queues(string path)
    {
        await using Service service = await StartAsync();

        JsonElement queue = (await service.Get(path)).Json.EnumerateArray().Single();

        Read(queue, "name messages messages_ready messages_unacknowledged consumers").ShouldBe("jobs 1 1 0 0");
    }

    [Fact]
    public async Task Telegraf_gathers_the_overview_the_queues_and_the_exchanges()
    {
        await using Service service = await StartAsync();
        using IDisposable history = service.Monitor.StartHistory(error => Assert.Fail($"{error}"));
        await Eventually.TrueAsync(
            async () => (await service.Get("/api/queues")).Body.Contains("publish_details", StringComparison.Ordinal),
            () => "the node has no rates");

        JsonElement overview = (await service.Get("/api/overview")).Json;
        Read(overview.GetProperty("queue_totals"), "messages messages_ready messages_unacknowledged").ShouldBe("1 1 0");
        Read(overview.GetProperty("object_totals"), "channels connections consumers queues").ShouldBe("0 0 0 1");
        overview.GetProperty("object_totals").GetProperty("exchanges").GetInt32()
            .ShouldBe((await service.Get("/api/exchanges")).Json.GetArrayLength());
        Read(overview.GetProperty("message_stats"), "publish ack deliver_get").ShouldBe("1 0 0");
        overview.GetProperty("listeners").EnumerateArray().Select(each => Read(each, "protocol"))
            .ShouldBe(["amqp", "http", "clustering"]);

        JsonElement queue = (await service.Get("/api/queues")).Json[0];
        Read(queue, "name vhost node type durable auto_delete consumers messages messages_ready messages_unacknowledged")
            .ShouldBe("jobs / raftmq@1 classic True False 0 1 1 0");
        Read(queue, "message_bytes message_bytes_ready message_bytes_unacknowledged message_bytes_persistent")
            .ShouldBe("4 4 0 4");
        queue.GetProperty("memory").GetInt64().ShouldBePositive();
        Read(queue.GetProperty("message_stats"), "publish ack deliver_get").ShouldBe("1 0 0");
        foreach (string rate in "publish ack deliver deliver_get redeliver".Split(' '))
        {
            queue.GetProperty("message_stats").GetProperty(rate + "_details").GetProperty("rate").GetDouble()
                .ShouldBeGreaterThanOrEqualTo(0);
        }

        (await service.Get("/api/exchanges")).Json.EnumerateArray()
            .Select(each => Read(each, "name vhost type internal durable auto_delete"))
            .ShouldContain("amq.topic / topic False True False");
        (await service.Get("/api/federation-links")).ShouldRespond(200, "[]");
    }

    [Fact]
    public async Task Telegraf_and_Nagios_get_the_figures_of_each_node()
    {
        await using TwoNodes nodes = await TwoNodes.StartAsync();
        nodes.Leader.Login = nodes.Follower.Login = "guest:guest";
        nodes.Follower.Monitor.MaxOpenFiles = 1 << 20;
        nodes.Follower.Node.Status = nodes.Follower.Node.Status with
        {
            Gauges = nodes.Follower.Node.Status.Gauges with { FreeBytes = 777, MemoryBytes = 55 },
        };
        await nodes.Follower.Get("/api/whoami");

        JsonElement other = (await nodes.Leader.Get("/api/nodes")).Json[1];

        Read(other, "name running partitions disk_free disk_free_limit disk_free_alarm mem_alarm")
            .ShouldBe("raftmq@2 True [] 777 0 False False");
        other.GetProperty("uptime").GetInt64().ShouldBePositive();
        other.GetProperty("run_queue").GetInt64().ShouldBeGreaterThanOrEqualTo(0);
        foreach (string resource in "mem fd proc sockets".Split(' '))
        {
            // Nagios fails for a use of 0, and divides by the limit.
            long limit = other.GetProperty(resource == "mem" ? "mem_limit" : resource + "_total").GetInt64();
            other.GetProperty(resource + "_used").GetInt64().ShouldBeInRange(1, limit, resource);
        }

        JsonElement memory = (await nodes.Leader.Get("/api/nodes/raftmq@2/memory")).Json.GetProperty("memory");
        Read(memory, "queue_procs").ShouldBe("55");
        memory.GetProperty("total").GetProperty("rss").GetInt64().ShouldBe(55 + memory.GetProperty("other_system").GetInt64());
    }

    [Fact]
    public async Task Nagios_is_asked_for_its_password_in_the_realm_of_RabbitMQ()
    {
        await using Service service = await Service.StartAsync();

        (await service.Get("/api/nodes")).Header("WWW-Authenticate").ShouldBe("Basic realm=\"RabbitMQ Management\"");
    }

    [Fact]
    public async Task The_binding_cleaner_of_Spring_Cloud_Stream_removes_a_stream()
    {
        await using Service service = await StartAsync();
        const string Exchange = "/api/exchanges/%2F/binder.a.0";
        await service.Put(Exchange, """{"type":"topic"}""");
        await service.Post("/api/bindings/%2F/e/binder.a.0/q/jobs", """{"routing_key":"#"}""");

        Read((await service.Get("/api/queues/%2F/")).Json[0], "name consumers").ShouldBe("jobs 0");
        (await service.Get("/api/exchanges/%2F/")).Json.EnumerateArray().Select(each => Read(each, "name"))
            .ShouldContain("binder.a.0");
        Read((await service.Get(Exchange + "/bindings/source")).Json[0], "destination_type destination").ShouldBe("queue jobs");
        (await service.Get(Exchange + "/bindings/destination")).ShouldRespond(200, "[]");
        (await service.Delete("/api/queues/%2F/jobs")).Status.ShouldBe(204);
        (await service.Delete(Exchange)).Status.ShouldBe(204);
    }

    [Fact]
    public async Task Every_list_may_have_a_slash_at_the_end()
    {
        await using Service service = await StartAsync();
        IEnumerable<string> paths = Routes.Management.Where(route => route.Method == "GET")
            .Select(route => route.Path.Replace("{vhost}", "%2F", StringComparison.Ordinal))
            .Where(path => !path.Contains('{') && !path.Contains("health", StringComparison.Ordinal))
            .Where(path => !path.Contains("aliveness", StringComparison.Ordinal));

        foreach (string path in paths)
        {
            (await service.Get(path + "/")).Status.ShouldBe(200, path);
        }
    }

    [Fact]
    public async Task Parameters_are_the_limits_and_the_operator_policies()
    {
        await using Service service = await StartAsync();
        await service.Put("/api/vhost-limits/%2F/max-queues", """{"value":9}""");
        await service.Put("/api/operator-policies/%2F/cap", """{"pattern":"a","definition":{"max-length":1}}""");
        await service.Put("/api/policies/%2F/own", """{"pattern":"a","definition":{"max-length":1}}""");

        (await service.Get("/api/parameters")).Json.EnumerateArray().Select(each => Read(each, "component vhost name"))
            .ShouldBe(["vhost-limits / limits", "operator_policy / cap"]);
        Read((await service.Get("/api/parameters/vhost-limits/%2F/limits")).Json, "value").ShouldBe("""{"max-queues":9}""");
        (await service.Get("/api/parameters/shovel/%2F")).ShouldRespond(200, "[]");
        (await service.Delete("/api/parameters/operator_policy/%2F/cap")).Body.ShouldContain("/api/operator-policies");
    }

    [Theory]
    [InlineData("PUT", "queues/%2F/new", """{"durable":"yes"}""", 400, "true or false")]
    [InlineData("PUT", "queues/%2F/new", "[1]", 400, "not a JSON object")]
    [InlineData("POST", "queues/%2F/jobs/get", """{"encoding":"hex"}""", 400, "auto or base64")]
    [InlineData("POST", "exchanges/%2F//publish", """{"payload":"1","payload_encoding":"hex"}""", 400, "string or base64")]
    [InlineData("POST", "exchanges/%2F//publish", """{"payload":"1","properties":{"priority":300}}""", 400, "0 to 255")]
    [InlineData("PUT", "cluster-name", """{"name":"shop"}""", 400, "cannot change")]
    [InlineData("PUT", "global-parameters/a", """{"value":1}""", 400, "not supported")]
    [InlineData("PUT", "feature-flags/khepri_db/enable", "{}", 400, "unsupported")]
    [InlineData("POST", "queues/%2F/jobs", "{}", 405, "method_not_allowed")]
    [InlineData("GET", "shovels/none", null, 404, "no vhost")]
    public async Task What_cannot_be_executed_is_refused(string method, string path, string? body, int status, string reason)
    {
        await using Service service = await StartAsync();

        Reply reply = await service.Send(
            new HttpMethod(method), "/api/" + path, body, cancellation: TestContext.Current.CancellationToken);

        reply.Status.ShouldBe(status);
        reply.Body.ShouldContain(reason);
    }

    [Fact]
    public async Task An_old_client_removes_a_message_with_the_flag_requeue()
    {
        await using Service service = await StartAsync();

        await service.Post("/api/queues/%2F/jobs/get", """{"count":1,"requeue":false}""");

        Read((await service.Get("/api/queues/%2F/jobs")).Json, "messages").ShouldBe("0");
    }

    [Fact]
    public async Task The_root_of_the_management_port_leads_to_the_console()
    {
        await using Service service = await StartAsync();
        (await service.Get("/")).Status.ShouldBe(404);

        service.Monitor.Ports = [new(PortUse.Management, "::", service.Address.Port, false)];

        Reply reply = await service.Get("/");
        (reply.Status, reply.Header("Location")).ShouldBe((302, "/console"));
    }

    private static string Read(JsonElement item, string fields) =>
        string.Join(' ', fields.Split(' ').Select(field => item.GetProperty(field).ToString()));

    /// <summary>Starts a node with one message in the queue <c>jobs</c>.</summary>
    private static async Task<Service> StartAsync()
    {
        Service service = await Service.StartAsync(new EngineLimits());
        service.Login = "guest:guest";
        service.Monitor.Ports =
            [new(PortUse.Amqp, "::", 1, false), new(PortUse.Management, "::", 2, false), new(PortUse.Peers, "::", 3, false)];
        await service.Put("/api/queues/%2F/jobs", """{"durable":true}""");
        await service.Post("/api/exchanges/%2F//publish", """{"routing_key":"jobs","payload":"4711"}""");
        return service;
    }
}
