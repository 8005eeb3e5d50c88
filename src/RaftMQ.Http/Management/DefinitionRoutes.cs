using System.Text.Json;
using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Http.Management;

/// <summary>
/// Virtual hosts, policies, queues, exchanges and bindings as one object, to take them to another
/// cluster or from RabbitMQ.
/// </summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class DefinitionRoutes(ClusterState cluster)
{
    /// <summary>So many requests are under way at a time.</summary>
    private const int AtOnce = 100;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/definitions", ExportAsync);
        routes.MapRead("/definitions/{vhost}", ExportAsync);
        routes.MapPost("/definitions", ImportAsync);
        routes.MapPost("/definitions/{vhost}", ImportAsync);
    }

    private async Task ExportAsync(HttpContext context)
    {
        VirtualHostInfo[] visible = [.. (await cluster.HostsAsync(context)).Where(host => !host.IsDeleted)];
        var hosts = visible.ToDictionary(host => host.Number, host => host.Name.ToString());
        (Policy[] policies, QueueInfo[] all, ExchangeInfo[] exchanges, BindingInfo[] bindings) = await cluster.ListAsync(
            context, state => (
                state.Policies().ToArray(), state.Queues().ToArray(), state.Exchanges().ToArray(), state.Bindings().ToArray()));
        bool isWhole = !context.Request.RouteValues.ContainsKey("vhost");
        await using Utf8JsonWriter writer = ManagementAnswer.Begin(context);
        writer.WriteStartObject();
        writer.WriteString("rabbit_version", NodeRoutes.RabbitMqVersion);
        writer.WriteString("rabbitmq_version", NodeRoutes.RabbitMqVersion);
        writer.WriteString("product_name", "RaftMQ");
        writer.WriteString("product_version", cluster.Service.Version);
        if (isWhole)
        {
            await WriteAsync("users", []);
            await WriteAsync("permissions", []);
            await WriteAsync("vhosts", hosts.Values.Select(name => new JsonObject { ["name"] = name }));
        }

        await WriteAsync("parameters", Describe(
            visible.Where(host => host.Limits.Resources.Any()), host => host.Number, LimitRoutes.ParameterOf));
        await WriteAsync("policies", Describe(policies.Where(IsKnownToRabbitMq), policy => policy.VirtualHost, QueueJson.Of));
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
            return ManagementAnswer.WriteListAsync(context, writer, items);
        }

        IEnumerable<JsonObject> Describe<T>(IEnumerable<T> items, Func<T, uint> hostOf, Func<T, string, JsonObject> describe)
        {
            foreach (T item in items.Where(item => hosts.ContainsKey(hostOf(item))))
            {
                JsonObject described = describe(item, hosts[hostOf(item)]);
                described.Remove("properties_key");
                if (!isWhole)
                {
                    described.Remove("vhost");
                }

                yield return described;
            }
        }
    }

    /// <summary>RabbitMQ refuses a policy without a setting.</summary>
    private static bool IsKnownToRabbitMq(Policy policy) =>
        QueueArguments.Write(policy.Settings.ApplyTo(QueueSettings.Default)).Any();

    private static JsonObject DescribeQueue(QueueInfo queue, string host)
    {
        JsonObject arguments = QueueJson.ArgumentsOf(queue.Declared);
        if (queue.Declared.Quorum is null && arguments.ContainsKey(QueueArguments.DeliveryLimit))
        {
            // RabbitMQ has this limit for quorum queues only.
            arguments[QueueArguments.QueueType] = "quorum";
        }

        return new JsonObject
        {
            ["name"] = queue.Name.ToString(),
            ["vhost"] = host,
            ["durable"] = queue.Declared.Durable ?? true,
            ["auto_delete"] = queue.Declared.AutoDelete,
            ["arguments"] = arguments,
        };
    }

    /// <summary>
    /// Adds everything that is not there yet. Users and their permissions are left out. If
    /// something is refused, what came before it stays, and the import can be repeated.
    /// </summary>
    private async Task ImportAsync(HttpContext context)
    {
        string? only = context.Request.RouteValues.ContainsKey("vhost") ? ExactPaths.TextOf(context, "vhost") : null;
        ManagementFields all = await ManagementFields.ReadAsync(cluster.Service, context, isImport: true);
        await ForEachAsync(only is null ? all.List("vhosts") : [], host =>
            cluster.DoAsync(context, new CreateVirtualHost(Utf8Text.Of(host.Required("name"))), host.Required("name")));
        var hosts = (await cluster.ReadAsync<VirtualHostInfo[]>(context, state => [.. state.VirtualHosts()]))
            .ToDictionary(host => host.Name.ToString(), host => host.Number);

        await ForEachAsync(all.List("parameters").Where(LimitRoutes.IsParameter), parameter =>
            cluster.DoAsync(context, new ChangeVirtualHostLimits(HostOf(parameter), LimitRoutes.ReadParameter(parameter)), ""));
        await ForEachAsync(all.List("policies"), policy =>
            PolicyRoutes.SetAsync(cluster, context, HostOf(policy), policy.Required("name"), policy));
        await ForEachAsync(all.List("queues"), queue => QueueRoutes.DeclareAsync(
            cluster, context, new QueueName(Utf8Text.Of(queue.Required("name")).Bytes, HostOf(queue)), queue));
        await ForEachAsync(all.List("exchanges"), exchange => ExchangeRoutes.DeclareAsync(
            cluster, context, HostOf(exchange), Utf8Text.Of(exchange.Required("name")), exchange));
        await ForEachAsync(all.List("bindings"), binding => BindingRoutes.AddAsync(cluster, context, new Bind(
            HostOf(binding), Utf8Text.Of(binding.Required("source")), Utf8Text.Of(binding.Required("destination")),
            Utf8Text.Of(binding.Text("routing_key") ?? ""))
        {
            ToExchange = binding.Text("destination_type") == "exchange",
            Arguments = binding.Table("arguments"),
        }));
        ManagementAnswer.Done(context);

        uint HostOf(ManagementFields item)
        {
            string name = only ?? item.Text("vhost") ?? "/";
            return hosts.TryGetValue(name, out uint number) ? number : throw ClusterState.NotFound($"no vhost '{name}'");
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
