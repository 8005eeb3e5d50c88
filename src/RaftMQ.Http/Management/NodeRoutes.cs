using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Broker.Status;
using RaftMQ.Contracts;
using RaftMQ.Queues;

namespace RaftMQ.Http.Management;

/// <summary>The cluster, its nodes, and health checks.</summary>
internal sealed class NodeRoutes(HttpService service)
{
    /// <summary>The version of RabbitMQ that this API imitates. Clients choose their features by the version.</summary>
    public const string RabbitMqVersion = "4.0.0";

    private static readonly string[] _exchangeTypes = ["direct", "fanout", "headers", "topic"];

    /// <summary>The feature flags of RabbitMQ that are reported as enabled. Every queue of RaftMQ has these features.</summary>
    private static readonly string[] _features = ["quorum_queue", "stream_queue", "classic_mirrored_queue_version"];

    /// <summary>
    /// The health checks of RabbitMQ for which RaftMQ only reports whether this node is ready. The faults that these checks look
    /// for either make a node not ready, or cannot occur in RaftMQ.
    /// </summary>
    private static readonly string[] _checks =
    [
        "local-alarms", "virtual-hosts", "node-is-quorum-critical", "node-is-mirror-sync-critical",
    ];

    /// <summary>The paths of RabbitMQ features that RaftMQ lacks. Clients get an empty list.</summary>
    private static readonly string[] _empty =
    [
        "global-parameters", "extensions", "federation-links", "shovels",
    ];

    public static string NameOf(uint node) => $"raftmq@{node}";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/overview", OverviewAsync).Requires(Requirement.User);
        routes.MapRead("/cluster-name", context => RespondAsync(context, new JsonObject { ["name"] = ClusterName() }))
            .Requires(Requirement.User);
        routes.MapRead("/nodes", async context =>
            await ManagementResponse.SendAsync(context, await NodesAsync(context), node => (string)node["name"]!, node => node))
            .Requires(Requirement.Monitor with { NeedsNoLeader = true });
        routes.MapRead("/nodes/{node}", GetNodeAsync).Requires(Requirement.Monitor with { NeedsNoLeader = true });
        routes.MapRead("/feature-flags", context => RespondAsync(context, new JsonArray(
            [.. _features.Select(name => new JsonObject { ["name"] = name, ["state"] = "enabled", ["stability"] = "stable" })])))
            .Requires(Requirement.User);
        routes.MapRead("/aliveness-test/{vhost}", async context =>
        {
            await context.HostAsync();
            await CheckHealthAsync(context);
        }).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/healthchecks/node", CheckHealthAsync).Requires(Requirement.User with { NeedsNoLeader = true });
        routes.MapRead("/health/checks/alarms", CheckAlarmsAsync).Requires(Requirement.User with { NeedsNoLeader = true });
        routes.MapRead("/health/checks/certificate-expiration/{count}/{unit}", CheckCertificatesAsync)
            .Requires(Requirement.User with { NeedsNoLeader = true });
        foreach (string check in _checks)
        {
            routes.MapRead("/health/checks/" + check, CheckHealthAsync).Requires(Requirement.User with { NeedsNoLeader = true });
        }

        foreach (string path in _empty)
        {
            routes.MapRead("/" + path, context => RespondAsync(context, new JsonArray())).Requires(Requirement.User);
        }
    }

    private static Task RespondAsync(HttpContext context, JsonNode response, int status = StatusCodes.Status200OK)
    {
        ManagementResponse.Write(context, response, status);
        return Task.CompletedTask;
    }

    private Task CheckHealthAsync(HttpContext context)
    {
        Problem? problem = service.Monitor.WhyNotReady();
        return problem is null ? RespondAsync(context, new JsonObject { ["status"] = "ok" })
            : RespondAsync(
                context,
                new JsonObject { ["status"] = "failed", ["reason"] = problem.Text },
                StatusCodes.Status503ServiceUnavailable);
    }

    /// <summary>
    /// The health check for alarms. Do not use this check as a readiness probe: it also fails while a single virtual host has
    /// used up its share of a limit.
    /// </summary>
    private async Task CheckAlarmsAsync(HttpContext context)
    {
        IReadOnlyList<LimitAlarm> alarms = await context.Session().GetAlarmsAsync();
        await (alarms.Count == 0 ? CheckHealthAsync(context) : RespondAsync(
            context,
            new JsonObject
            {
                ["status"] = "failed",
                ["reason"] = "There are alarms in effect in the cluster: "
                    + string.Join(". ", alarms.Select(alarm => alarm.Text)),
                ["alarms"] = new JsonArray([.. alarms.Select(alarm => new JsonObject
                {
                    ["node"] = NameOf(alarm.Node ?? service.Monitor.Node),
                    ["resource"] = alarm.Resource,
                    ["vhost"] = alarm.VirtualHost,
                    ["used"] = alarm.Used,
                    ["limit"] = alarm.Limit,
                })]),
            },
            StatusCodes.Status503ServiceUnavailable));
    }

    private Task CheckCertificatesAsync(HttpContext context)
    {
        int unitDays = context.RouteText("unit") switch
        {
            "days" => 1,
            "weeks" => 7,
            "months" => 30,
            "years" => 365,
            _ => 0,
        };
        if (unitDays == 0 || !ushort.TryParse(context.RouteText("count"), out ushort count))
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "the time is wrong", "write a number, then days, weeks, months or years"));
        }

        return service.Monitor.CertificateDaysLeft() < count * unitDays
            ? RespondAsync(
                context,
                new JsonObject { ["status"] = "failed", ["reason"] = "a certificate expires within this time" },
                StatusCodes.Status503ServiceUnavailable)
            : RespondAsync(context, new JsonObject { ["status"] = "ok" });
    }

    private string ClusterName() => service.Monitor.ClusterId ?? "";

    private async Task OverviewAsync(HttpContext context)
    {
        (MessageCounts counts, int exchanges, int connections, int channels) = await context.Session().GetTotalsAsync();
        ManagementResponse.Write(context, new JsonObject
        {
            ["management_version"] = RabbitMqVersion,
            ["rabbitmq_version"] = RabbitMqVersion,
            ["product_name"] = "RaftMQ",
            ["product_version"] = service.Version,
            ["erlang_version"] = "",
            ["cluster_name"] = ClusterName(),
            ["node"] = NameOf(service.Monitor.Node),
            ["rates_mode"] = "none",
            ["disable_stats"] = false,
            ["enable_queue_totals"] = false,
            ["exchange_types"] = new JsonArray(
            [
                .. _exchangeTypes.Select(name =>
                    new JsonObject { ["name"] = name, ["description"] = $"AMQP {name} exchange", ["enabled"] = true }),
            ]),
            ["message_stats"] = new JsonObject
            {
                ["publish"] = counts.Counters.Published,
                ["ack"] = counts.Counters.Accepted,
            },
            ["queue_totals"] = new JsonObject
            {
                ["messages"] = counts.Ready + counts.Held,
                ["messages_ready"] = counts.Ready,
                ["messages_unacknowledged"] = counts.Held,
            },
            ["object_totals"] = new JsonObject
            {
                ["channels"] = channels,
                ["connections"] = connections,
                ["consumers"] = counts.Consumers,
                ["exchanges"] = exchanges + 1,
                ["queues"] = counts.Queues,
            },
            ["listeners"] = new JsonArray(),
            ["contexts"] = new JsonArray(),
        });
    }

    private async Task GetNodeAsync(HttpContext context)
    {
        string name = context.RouteText("node");
        ManagementResponse.Write(context, (await NodesAsync(context)).FirstOrDefault(node => (string)node["name"]! == name)
            ?? throw ManagementPaths.NotFound($"no node '{name}'; GET /api/nodes lists them"));
    }

    private async Task<JsonObject[]> NodesAsync(HttpContext context)
    {
        NodeReport own = await context.Session().GetNodeAsync();
        return [.. (await context.Session().GetClusterAsync()).Members.Select(member => NodeJson(member, own))];
    }

    /// <summary>
    /// Describes a member as a RabbitMQ node. Memory and disk are known only for this node, and only the leader knows which
    /// members reply.
    /// </summary>
    private JsonObject NodeJson(ClusterMember member, NodeReport own)
    {
        var json = new JsonObject
        {
            ["name"] = NameOf(member.Node),
            ["type"] = "disc",
            ["running"] = member.SilentMs is null,
            ["partitions"] = new JsonArray(),
        };
        if (member.Node == own.Node)
        {
            json["os_pid"] = $"{Environment.ProcessId}";
            json["uptime"] = (long)(DateTime.Now - System.Diagnostics.Process.GetCurrentProcess().StartTime).TotalMilliseconds;
            json["processors"] = Environment.ProcessorCount;
            json["mem_used"] = Environment.WorkingSet;
            json["mem_limit"] = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
            json["mem_alarm"] = false;
            json["disk_free"] = own.DiskFreeBytes;
            json["disk_free_alarm"] = !own.AcceptsPublishes;
            json["sockets_used"] = service.Connections.Count + service.Monitor.AmqpConnections;
        }

        return json;
    }
}
