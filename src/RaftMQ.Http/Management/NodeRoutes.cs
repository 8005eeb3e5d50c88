using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Consensus;
using RaftMQ.Http.Overviews;
using RaftMQ.Http.Reports;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Node;
using RaftMQ.Queues;

namespace RaftMQ.Http.Management;

/// <summary>The cluster, its nodes, and health checks.</summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class NodeRoutes(ClusterState cluster)
{
    /// <summary>
    /// The version of RabbitMQ whose API this is. Clients ask for it to know what they may use.
    /// </summary>
    public const string RabbitMqVersion = "4.0.0";

    private static readonly string[] _exchangeTypes = ["direct", "fanout", "headers", "topic"];

    /// <summary>RabbitMQ's names for what all our queues can do.</summary>
    private static readonly string[] _features = ["quorum_queue", "stream_queue", "classic_mirrored_queue_version"];

    /// <summary>
    /// What these check is part of the health of the node, or cannot happen here.
    /// </summary>
    private static readonly string[] _checks =
    [
        "local-alarms", "virtual-hosts", "node-is-quorum-critical", "node-is-mirror-sync-critical",
    ];

    /// <summary>Features that RaftMQ lacks. Clients get an empty list.</summary>
    private static readonly string[] _empty =
    [
        "global-parameters", "topic-permissions", "extensions", "federation-links", "shovels",
    ];

    private HttpService Service => cluster.Service;

    /// <summary>The name of a node.</summary>
    public static string NameOf(NodeId node) => $"raftmq@{node}";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/overview", OverviewAsync).Requires(Requirement.User);
        routes.MapRead("/cluster-name", context => Answer(context, new JsonObject { ["name"] = ClusterName() }))
            .Requires(Requirement.User);
        routes.MapRead(
            "/nodes", context => ManagementAnswer.SendAsync(context, Nodes(), node => (string)node["name"]!, node => node))
            .Requires(Requirement.Monitor with { NeedsNoLeader = true });
        routes.MapRead("/nodes/{node}", GetNode).Requires(Requirement.Monitor with { NeedsNoLeader = true });
        routes.MapRead("/feature-flags", context => Answer(context, new JsonArray(
            [.. _features.Select(name => new JsonObject { ["name"] = name, ["state"] = "enabled", ["stability"] = "stable" })])))
            .Requires(Requirement.User);
        routes.MapRead("/aliveness-test/{vhost}", async context =>
        {
            await cluster.HostAsync(context);
            await CheckHealth(context);
        }).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/healthchecks/node", CheckHealth).Requires(Requirement.User with { NeedsNoLeader = true });
        routes.MapRead("/health/checks/alarms", CheckAlarmsAsync).Requires(Requirement.User with { NeedsNoLeader = true });
        routes.MapRead("/health/checks/certificate-expiration/{count}/{unit}", CheckCertificates)
            .Requires(Requirement.User with { NeedsNoLeader = true });
        foreach (string check in _checks)
        {
            routes.MapRead("/health/checks/" + check, CheckHealth).Requires(Requirement.User with { NeedsNoLeader = true });
        }

        foreach (string path in _empty)
        {
            routes.MapRead("/" + path, context => Answer(context, new JsonArray())).Requires(Requirement.User);
        }
    }

    private static Task Answer(HttpContext context, JsonNode answer, int status = StatusCodes.Status200OK)
    {
        ManagementAnswer.Write(context, answer, status);
        return Task.CompletedTask;
    }

    private Task CheckHealth(HttpContext context)
    {
        Problem? problem = Health.ReasonNotReady(
            Service.Queues.Status, Service.Options.Replica.Forward, Service.Connections.IsDraining, Environment.TickCount64);
        return problem is null ? Answer(context, new JsonObject { ["status"] = "ok" })
            : Answer(
                context,
                new JsonObject { ["status"] = "failed", ["reason"] = problem.Text },
                StatusCodes.Status503ServiceUnavailable);
    }

    /// <summary>Fails also while a virtual host gets no more of a shared limit. So it is no probe for readiness.</summary>
    private async Task CheckAlarmsAsync(HttpContext context)
    {
        (LimitUse Use, Contracts.OverviewProblem Problem)[] alarms =
            [.. (await Service.Overviews.GetAsync()).LimitsFor(context.Caller()).Where(each => each.Use.IsAlarm)];
        await (alarms.Length == 0 ? CheckHealth(context) : Answer(
            context,
            new JsonObject
            {
                ["status"] = "failed",
                ["reason"] = "There are alarms in effect in the cluster: "
                    + string.Join(". ", alarms.Select(alarm => alarm.Problem.Text)),
                ["alarms"] = new JsonArray([.. alarms.Select(alarm => new JsonObject
                {
                    ["node"] = NameOf(alarm.Use.Node is { } node ? new NodeId(node) : Service.Options.Node),
                    ["resource"] = ResourceRow.Of(alarm.Use.Resource).Name,
                    ["vhost"] = alarm.Problem.Vhost,
                    ["used"] = alarm.Use.Used,
                    ["limit"] = alarm.Use.Limit,
                })]),
            },
            StatusCodes.Status503ServiceUnavailable));
    }

    private Task CheckCertificates(HttpContext context)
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
                Contracts.Reason.BadValue, "the time is wrong", "write a number, then days, weeks, months or years"));
        }

        return Service.CertificateDaysLeft() < count * unitDays
            ? Answer(
                context,
                new JsonObject { ["status"] = "failed", ["reason"] = "a certificate expires within this time" },
                StatusCodes.Status503ServiceUnavailable)
            : Answer(context, new JsonObject { ["status"] = "ok" });
    }

    private string ClusterName() => Service.Queues.Status.Cluster is { IsSet: true } id ? id.ToString() : "";

    private async Task OverviewAsync(HttpContext context)
    {
        HashSet<uint> hosts = [.. (await cluster.HostsAsync(context)).Select(host => host.Number)];
        (QueueInfo[] all, int exchanges) = await cluster.ListAsync(context, state => (
            state.Queues().Where(queue => hosts.Contains(queue.Name.VirtualHost)).ToArray(),
            state.Exchanges().Count(exchange => hosts.Contains(exchange.VirtualHost))));
        long ready = all.Sum(queue => queue.Ready + queue.Isolated);
        long held = all.Sum(queue => queue.Held);
        IReadOnlyList<IListedClient> clients =
            [.. Service.Clients.All.Where(client => hosts.Contains(client.VirtualHost.Number))];
        ManagementAnswer.Write(context, new JsonObject
        {
            ["management_version"] = RabbitMqVersion,
            ["rabbitmq_version"] = RabbitMqVersion,
            ["product_name"] = "RaftMQ",
            ["product_version"] = Service.Version,
            ["erlang_version"] = "",
            ["cluster_name"] = ClusterName(),
            ["node"] = NameOf(Service.Options.Node),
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
                ["publish"] = all.Sum(queue => queue.Counters.Published),
                ["ack"] = all.Sum(queue => queue.Counters.Accepted),
            },
            ["queue_totals"] = new JsonObject
            {
                ["messages"] = ready + held,
                ["messages_ready"] = ready,
                ["messages_unacknowledged"] = held,
            },
            ["object_totals"] = new JsonObject
            {
                ["channels"] = clients.Sum(client => client.Channels.Count),
                ["connections"] = clients.Count,
                ["consumers"] = all.Sum(queue => queue.Subscribed),
                ["exchanges"] = exchanges + 1,
                ["queues"] = all.Length,
            },
            ["listeners"] = new JsonArray(),
            ["contexts"] = new JsonArray(),
        });
    }

    private Task GetNode(HttpContext context)
    {
        string name = context.RouteText("node");
        JsonObject node = Nodes().FirstOrDefault(node => (string)node["name"]! == name)
            ?? throw ClusterState.NotFound($"no node '{name}'; GET /api/nodes lists them");
        return Answer(context, node);
    }

    private JsonObject[] Nodes()
    {
        NodeStatus status = Service.Queues.Status;
        return [.. (status.Membership?.Members ?? []).Select(member => NodeJson(member.Node, status))];
    }

    /// <summary>A node knows only its own memory and disk. The leader knows who answers.</summary>
    private JsonObject NodeJson(NodeId node, NodeStatus status)
    {
        var json = new JsonObject
        {
            ["name"] = NameOf(node),
            ["type"] = "disc",
            ["running"] = status.Followers.FirstOrDefault(follower => follower.Node == node).SilentMs is null,
            ["partitions"] = new JsonArray(),
        };
        if (node == Service.Options.Node)
        {
            json["os_pid"] = $"{Environment.ProcessId}";
            json["uptime"] = (long)(DateTime.Now - System.Diagnostics.Process.GetCurrentProcess().StartTime).TotalMilliseconds;
            json["processors"] = Environment.ProcessorCount;
            json["mem_used"] = Environment.WorkingSet;
            json["mem_limit"] = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
            json["mem_alarm"] = false;
            json["disk_free"] = status.Gauges.FreeBytes;
            json["disk_free_alarm"] = !status.AcceptsPublishes;
            json["sockets_used"] = Service.Connections.Count + Service.Clients.All.Count;
        }

        return json;
    }
}
