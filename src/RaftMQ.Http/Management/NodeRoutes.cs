namespace RaftMQ.Http.Management;

internal static class NodeRoutes
{
    /// <inheritdoc cref="RabbitMqNames.Version"/>
    public const string RabbitMqVersion = RabbitMqNames.Version;

    public static string NameOf(uint node) => RabbitMqNames.OfNode(node);

    /// <summary>RabbitMQ's name for the protocol of a port.</summary>
    public static string ProtocolOf(OpenPort port) => port.Use switch
    {
        PortUse.Amqp => port.UsesTls ? "amqp/ssl" : "amqp",
        PortUse.Mqtt => port.UsesTls ? "mqtt/ssl" : "mqtt",
        PortUse.WebMqtt => port.UsesTls ? "https/web-mqtt" : "http/web-mqtt",
        PortUse.Peers => "clustering",
        PortUse.Metrics => "http/prometheus",
        _ => port.UsesTls ? "https" : "http",
    };

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/overview", OverviewAsync).Requires(Requirement.User);
        routes.MapRead("/version", context => RespondAsync(context, RabbitMqVersion)).Requires(Requirement.User);
        routes.MapRead("/cluster-name", context => RespondAsync(context, new JsonObject { ["name"] = ClusterName(context) }))
            .Requires(Requirement.User);
        routes.MapPut("/cluster-name", PutClusterNameAsync).Requires(Requirement.Admin);
        RouteGroupBuilder nodes = routes.MapGroup("/nodes").Requires(Requirement.Monitor with { NeedsNoLeader = true });
        nodes.MapRead("", ListNodesAsync);
        nodes.MapRead("/{node}", GetNodeAsync);
        nodes.MapRead("/{node}/memory", async context => ManagementResponse.Write(
            context, new JsonObject { ["memory"] = MemoryOf((await FindNodeAsync(context)).Process) }));
    }

    private static Task RespondAsync(HttpContext context, JsonNode response)
    {
        ManagementResponse.Write(context, response);
        return Task.CompletedTask;
    }

    private static string ClusterName(HttpContext context) => context.Service().Access.ClusterId ?? "";

    private static async Task OverviewAsync(HttpContext context)
    {
        var overview = new JsonObject
        {
            ["management_version"] = RabbitMqVersion,
            ["rabbitmq_version"] = RabbitMqVersion,
            ["product_name"] = "RaftMQ",
            ["product_version"] = context.Service().Version,
            ["erlang_version"] = "",
            ["cluster_name"] = ClusterName(context),
            ["node"] = NameOf(context.Service().Monitor.Node),
            ["exchange_types"] = new JsonArray(
            [
                .. ExchangeArguments.Types.Select(name =>
                    new JsonObject { ["name"] = name, ["description"] = $"AMQP {name} exchange", ["enabled"] = true }),
            ]),
        };

        // Both wait for a node that hangs, so they run at the same time.
        Task<IEnumerable<(uint Node, OpenPort Port)>> ports = context.Monitor().ListPortsAsync();
        await Task.WhenAll(StatisticsJson.AddOverviewAsync(context, overview), ports);
        overview["listeners"] = ListenersOf(await ports);
        overview["contexts"] = ContextsOf(await ports);
        ManagementResponse.Write(context, overview);
    }

    /// <summary>Accepts only the name that the cluster has, so that a tool can write back what it has read.</summary>
    private static async Task PutClusterNameAsync(HttpContext context)
    {
        if ((await ManagementBody.ReadAsync(context)).Required("name") != ClusterName(context))
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, "the name of a cluster is its id, which cannot change",
                "give the cluster a name in your monitoring tool"));
        }

        ManagementResponse.Done(context);
    }

    private static JsonArray ListenersOf(IEnumerable<(uint Node, OpenPort Port)> ports) => new(
    [
        .. ports.Select(each => new JsonObject
        {
            ["node"] = NameOf(each.Node),
            ["protocol"] = ProtocolOf(each.Port),
            ["ip_address"] = each.Port.Address,
            ["port"] = each.Port.Port,
            ["tls"] = each.Port.UsesTls,
        }),
    ]);

    /// <summary>The ports that serve the management API. As in RabbitMQ, the number of a port is a text here.</summary>
    private static JsonArray ContextsOf(IEnumerable<(uint Node, OpenPort Port)> ports) => new(
    [
        .. ports.Where(each => each.Port.Use is PortUse.Management or PortUse.Http).Select(each => new JsonObject
        {
            ["node"] = NameOf(each.Node),
            ["description"] = "RabbitMQ Management",
            ["path"] = "/",
            ["protocol"] = ProtocolOf(each.Port),
            ["ip"] = each.Port.Address,
            ["port"] = $"{each.Port.Port}",
            ["ssl_opts"] = new JsonArray(),
        }),
    ]);

    private static async Task ListNodesAsync(HttpContext context)
    {
        Task<bool> lacksMemory = LacksMemoryAsync(context);
        IReadOnlyList<NodeState> nodes = await context.Monitor().ListNodesAsync();
        bool hasAlarm = await lacksMemory;
        await ManagementResponse.SendAsync(context, nodes, node => NameOf(node.Node), node => Describe(node, hasAlarm));
    }

    private static async Task GetNodeAsync(HttpContext context)
    {
        Task<bool> lacksMemory = LacksMemoryAsync(context);
        NodeState node = await FindNodeAsync(context);
        JsonObject described = Describe(node, await lacksMemory);
        if (context.Request.Query["memory"] == "true")
        {
            described["memory"] = MemoryOf(node.Process);
        }

        ManagementResponse.Write(context, ListQuery.Read(context.Request).Select(described));
    }

    /// <summary>Whether a virtual host gets no more memory. All nodes hold the same state, so this is true of all.</summary>
    private static async Task<bool> LacksMemoryAsync(HttpContext context) =>
        (await context.Monitor().GetAlarmsAsync()).Any(alarm => alarm.Resource == ResourceRow.Of(Resource.MemoryBytes).Name);

    /// <summary>
    /// Finds the node in the path. Nagios and other tools can only ask for <c>rabbit@HOST</c>, where HOST is by default the first
    /// label of the address that they connect to. So HOST may name this machine, the host of a member, or the id of a member.
    /// </summary>
    private static async Task<NodeState> FindNodeAsync(HttpContext context)
    {
        const string Prefix = "rabbit@";
        string name = context.RouteText("node");
        IReadOnlyList<NodeState> nodes = await context.Monitor().ListNodesAsync();
        NodeState[] found = !name.StartsWith(Prefix, StringComparison.Ordinal)
            ? [.. nodes.Where(node => NameOf(node.Node) == name)]
            : IsHost(context.Request.Host.Host) || IsHost(Environment.MachineName) || IsHost("localhost")
            ? [.. nodes.Where(node => node.Node == context.Service().Monitor.Node)]
            : [.. nodes.Where(node => IsHost($"{node.Node}") || IsHost(node.Member?.Client) || IsHost(node.Member?.Peer))];
        return found is [var only] ? only : throw ManagementPaths.NotFound($"no node '{name}'; GET /api/nodes lists them");

        bool IsHost(string? address) => address?.Split(':')[0] is { } host
            && ((string[])[host, host.Split('.')[0]]).Contains(name[Prefix.Length..], StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Describes a node. A node that has not replied has no figures, as in RabbitMQ.</summary>
    private static JsonObject Describe(NodeState node, bool lacksMemory)
    {
        var json = new JsonObject
        {
            ["name"] = NameOf(node.Node),
            ["type"] = "disc",
            ["running"] = node.IsRunning,

            // In RabbitMQ, this field names nodes whose data has diverged. Raft prevents that.
            ["partitions"] = new JsonArray(),
        };
        if (node.Process is not { } process)
        {
            return json;
        }

        json["being_drained"] = process.IsStopping;
        json["os_pid"] = $"{process.Pid}";
        json["uptime"] = process.UptimeMs;
        json["processors"] = process.Processors;
        json["run_queue"] = process.WaitingWork;
        json["mem_alarm"] = lacksMemory;
        json["disk_free"] = process.DiskFreeBytes;

        // The node's reserve is not part of disk_free.
        json["disk_free_limit"] = 0;
        json["disk_free_alarm"] = process.IsDiskFull;
        Add("mem_used", "mem_limit", process.Memory);
        Add("fd_used", "fd_total", process.Files);
        Add("sockets_used", "sockets_total", process.Sockets);
        Add("proc_used", "proc_total", process.Threads);
        return json;

        void Add(string usedField, string limitField, Usage usage)
        {
            json[usedField] = usage.Used;
            if (usage.Limit is { } limit)
            {
                json[limitField] = limit;
            }
        }
    }

    /// <summary>The parts of a node's memory. RabbitMQ uses the same text for a node that does not reply.</summary>
    private static JsonNode MemoryOf(ProcessFacts? process) => process is null ? "not_available" : new JsonObject
    {
        ["queue_procs"] = process.StateBytes,
        ["other_system"] = Math.Max(0, process.Memory.Used - process.StateBytes),
        ["strategy"] = "rss",
        ["total"] = new JsonObject { ["rss"] = process.Memory.Used },
    };
}
