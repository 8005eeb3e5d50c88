using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Policies;
using RaftMQ.Http.Queues;
using RaftMQ.Queues;

namespace RaftMQ.Http.Management;

/// <summary>
/// Exports and imports virtual hosts, policies, queues, exchanges and bindings as one object, to move them to another cluster or
/// from RabbitMQ.
/// </summary>
internal sealed class DefinitionRoutes(HttpService service)
{
    /// <summary>
    /// The field of an export that holds the exact <c>/v1</c> form of a queue or a policy. RabbitMQ ignores the field.
    /// </summary>
    public const string NativeField = "raftmq_native";

    /// <summary>
    /// The list in an export for <c>/v1</c> policies whose settings have no key in RabbitMQ. RabbitMQ would refuse these policies
    /// in its own list, but ignores this list.
    /// </summary>
    private const string NativePolicies = "raftmq_policies";

    /// <summary>The maximum number of requests that an import executes concurrently.</summary>
    private const int AtOnce = 100;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/definitions", ExportAsync).Requires(Requirement.Monitor);
        routes.MapRead("/definitions/{vhost}", ExportAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapPost("/definitions", ImportAsync).Requires(Requirement.Admin);
        routes.MapPost("/definitions/{vhost}", ImportAsync).Requires(Requirement.Admin);
    }

    private async Task ExportAsync(HttpContext context)
    {
        bool isWhole = !context.HasHost();
        (VirtualHostInfo[] visible, Policy[] policies, QueueInfo[] all, ExchangeInfo[] exchanges, BindingInfo[] bindings) =
            await context.Session().ExportDefinitionsAsync(isWhole ? null : (await context.HostAsync()).Id);
        var hosts = visible.ToDictionary(host => host.Id, host => host.Name.ToString());
        await using Utf8JsonWriter writer = ManagementResponse.Begin(context);
        writer.WriteStartObject();
        writer.WriteString("rabbit_version", NodeRoutes.RabbitMqVersion);
        writer.WriteString("rabbitmq_version", NodeRoutes.RabbitMqVersion);
        writer.WriteString("product_name", "RaftMQ");
        writer.WriteString("product_version", service.Version);
        if (isWhole)
        {
            await WriteAsync("users", []);
            await WriteAsync("permissions", []);
            await WriteAsync("vhosts", visible.Select(VirtualHostRoutes.Describe));
        }

        await WriteAsync("parameters", [
            .. Describe(visible.Where(host => host.Limits.Resources.Any()), host => host.Id, LimitRoutes.ParameterOf),
            .. Describe(policies.Where(policy => policy.IsOperator), policy => policy.VirtualHost, PolicyRoutes.ParameterOf)]);

        ILookup<bool, Policy> byEmpty = policies.Where(each => !each.IsOperator).ToLookup(each => each.Definition.IsEmpty);
        await WriteAsync("policies", Describe(byEmpty[false], policy => policy.VirtualHost, DescribePolicy));
        await WriteAsync(NativePolicies, Describe(byEmpty[true], policy => policy.VirtualHost, DescribePolicy));
        await WriteAsync(
            "queues", Describe(all.Where(queue => queue.Owner == 0), queue => queue.Name.VirtualHost, DescribeQueue));
        await WriteAsync("exchanges", Describe(
            exchanges.Where(exchange => !exchange.Name.Bytes.Span.StartsWith("amq."u8)),
            exchange => exchange.VirtualHost,
            QueueJson.Of));
        await WriteAsync("bindings", Describe(bindings, binding => binding.VirtualHost, QueueJson.Of));
        writer.WriteEndObject();

        Task WriteAsync(string name, IEnumerable<JsonObject> items)
        {
            writer.WritePropertyName(name);
            return ManagementResponse.WriteListAsync(context, writer, items);
        }

        IEnumerable<JsonObject> Describe<T>(IEnumerable<T> items, Func<T, uint> hostOf, Func<T, string, JsonObject> describe)
        {
            foreach (T item in items)
            {
                JsonObject described = describe(item, hosts[hostOf(item)]);
                described.Remove("properties_key");
                described.Remove("policy");
                if (!isWhole)
                {
                    described.Remove("vhost");
                }

                yield return described;
            }
        }
    }

    private static JsonObject DescribePolicy(Policy policy, string host)
    {
        JsonObject described = PolicyRoutes.Describe(policy, host);
        if (policy.Kind == PolicyKind.Native)
        {
            JsonObject native = ObjectOf(PolicyEndpoints.ResponseOf(policy));
            native.Remove("policy");
            described[NativeField] = native;
        }

        return described;
    }

    private static JsonObject ObjectOf<T>(T value) => JsonSerializer.SerializeToNode(value, HttpJson.TypeOf<T>())!.AsObject();

    private static JsonObject DescribeQueue(QueueInfo queue, string host)
    {
        JsonObject arguments = FieldJson.ToNode(queue.Declaration.CurrentArguments);
        var described = new JsonObject
        {
            ["name"] = queue.Name.ToString(),
            ["vhost"] = host,
            ["durable"] = queue.Declaration.Durable ?? true,
            ["auto_delete"] = queue.Declared.AutoDelete,
            ["arguments"] = arguments,
        };
        if (queue.Declaration.Type == QueueType.Native)
        {
            described[NativeField] = ObjectOf(SettingValues.Of(queue.Declaration.Settings, queue.Declaration.Sets));
            if (arguments.ContainsKey("x-delivery-limit") || arguments.ContainsKey("x-dead-letter-strategy"))
            {
                // Export the queue as a quorum queue, because RabbitMQ allows these two arguments only for quorum queues.
                arguments[QueueDeclaration.TypeArgument] = "quorum";
            }
        }

        return described;
    }

    /// <summary>
    /// Imports definitions: adds everything that does not exist yet, except users and their permissions. If an item is refused,
    /// the items before it stay, and the import can be repeated.
    /// </summary>
    private async Task ImportAsync(HttpContext context)
    {
        string? only = context.HasHost() ? context.RouteText("vhost") : null;
        ManagementFields all = await ManagementFields.ReadAsync(service, context, isImport: true);
        WarnOfSkipped(context, all, isWhole: only is null);
        BrokerSession session = context.Session();
        await ForEachAsync(only is null ? all.List("vhosts") : [], host =>
            session.CreateVirtualHostAsync(host.Required("name"), VirtualHostRoutes.ReadQueueType(host)));
        var hosts = (await session.ListVirtualHostsAsync(isForResponse: false))
            .ToDictionary(each => $"{each.Host.Name}", each => each.Host);

        await ForEachAsync(all.List("parameters").Where(LimitRoutes.IsParameter), parameter =>
            session.ChangeVirtualHostLimitsAsync(HostOf(parameter), LimitRoutes.ReadParameter(parameter)));
        await ForEachAsync(all.List("parameters").Where(each => each.Text("component") == PolicyRoutes.OperatorComponent), each =>
            new PolicyRoutes(service, isOperator: true)
                .SetAsync(context, HostOf(each), each.Required("name"), each.Object("value"), isImport: true));

        // Import the highest priority first, so that a policy of lower priority never applies to a queue temporarily.
        IEnumerable<ManagementFields> policies =
            all.List("policies").Concat(all.List(NativePolicies)).OrderByDescending(policy => policy.Number("priority") ?? 0);
        await ForEachAsync(policies, policy => SetPolicyAsync(context, HostOf(policy), policy.Required("name"), policy));
        await ForEachAsync(all.List("queues"), queue =>
            QueueRoutes.DeclareAsync(context, InfoOf(queue), queue.Required("name"), queue, isImport: true));
        await ForEachAsync(all.List("exchanges"), exchange => ExchangeRoutes.DeclareAsync(
            context, HostOf(exchange), Utf8Text.Of(exchange.Required("name")), exchange, isImport: true));
        await ForEachAsync(all.List("bindings"), binding => session.BindAsync(BindingArguments.Normalize(new Binding(
            HostOf(binding), Utf8Text.Of(binding.Required("source")), Utf8Text.Of(binding.Required("destination")),
            Utf8Text.Of(binding.Text("routing_key") ?? ""))
        {
            ToExchange = binding.Text("destination_type") == "exchange",
            Arguments = binding.Table("arguments"),
        })));
        ManagementResponse.Done(context);

        uint HostOf(ManagementFields item) => InfoOf(item).Id;

        VirtualHostInfo InfoOf(ManagementFields item)
        {
            string name = only ?? item.Text("vhost") ?? "/";
            return hosts.TryGetValue(name, out VirtualHostInfo host) ? host
                : throw ManagementPaths.NotFound($"no vhost '{name}'");
        }
    }

    private Task SetPolicyAsync(HttpContext context, uint host, string name, ManagementFields policy) =>
        policy.NativeObject<SetPolicyRequest>(NativeField) is { } native
            ? context.Session().SetPolicyAsync(PolicyEndpoints.PolicyOf(host, name, native))
            : new PolicyRoutes(service, isOperator: false).SetAsync(context, host, name, policy, isImport: true);

    private static void WarnOfSkipped(HttpContext context, ManagementFields all, bool isWhole)
    {
        string[] skipped =
        [
            .. all.NamesOfLists().Where(name => !isWhole || name != "vhosts")
                .Except(["parameters", "policies", NativePolicies, "queues", "exchanges", "bindings"]),
            .. all.List("parameters").Where(each => !LimitRoutes.IsParameter(each)).Select(each => each.Text("component"))
                .Except([PolicyRoutes.OperatorComponent]).Select(component => $"parameters of '{component}'"),
        ];
        if (skipped.Length > 0)
        {
            ManagementResponse.Warn(context, $"not imported: {string.Join(", ", skipped)}");
        }
    }

    private static async Task ForEachAsync(IEnumerable<ManagementFields> items, Func<ManagementFields, Task> add)
    {
        foreach (ManagementFields[] some in items.Chunk(AtOnce))
        {
            await Task.WhenAll(some.Select(add));
        }
    }
}
