using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/policies</c></summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class PolicyRoutes(ClusterState cluster)
{
    private static readonly string[] _known =
    [
        "message-ttl", "expires", "max-length", "max-length-bytes", "overflow", "delivery-limit", "dead-letter-exchange",
        "dead-letter-routing-key",
    ];

    /// <summary>What these say holds for all queues here, or does not matter.</summary>
    private static readonly string[] _ignored =
    [
        "ha-mode", "ha-params", "ha-sync-mode", "ha-sync-batch-size", "ha-promote-on-shutdown", "ha-promote-on-failure",
        "queue-mode", "queue-version", "queue-master-locator", "queue-leader-locator", "max-in-memory-length",
        "max-in-memory-bytes", "dead-letter-strategy", "target-group-size",
    ];

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/policies", ListAsync);
        routes.MapRead("/policies/{vhost}", ListAsync);
        routes.MapRead("/policies/{vhost}/{policy}", GetAsync);
        routes.MapPut("/policies/{vhost}/{policy}", PutAsync);
        routes.MapDelete("/policies/{vhost}/{policy}", DeleteAsync);
    }

    /// <summary>Creates or replaces the policy that an object describes.</summary>
    public static Task SetAsync(ClusterState cluster, HttpContext context, uint host, string name, ManagementFields fields)
    {
        ManagementFields definition = fields.Object("definition");
        if (definition.Names().FirstOrDefault(key => !_known.Contains(key) && !_ignored.Contains(key)) is { } unknown)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, $"the policy {name} has {unknown}, which we do not know",
                $"the settings are {string.Join(", ", _known)}"));
        }

        var arguments = new List<KeyValuePair<string, object?>>();
        foreach (Field field in fields.Table("definition"))
        {
            arguments.Add(KeyValuePair.Create("x-" + new Utf8Text(field.Name), field.ToObject()));
        }

        QueueSettings settings = QueueArguments.Read(FieldTable.Of(arguments));
        var policy = new Policy(
            host, Utf8Text.Of(name), Utf8Text.Of(PolicyPattern.FromRegex(fields.Required("pattern"))),
            (int)Math.Clamp(fields.Number("priority") ?? 0, 0, Policy.MaxPriority), SettingChanges.To(settings));
        return cluster.DoAsync(context, new SetPolicy(policy), name);
    }

    private async Task ListAsync(HttpContext context)
    {
        var hosts = (await cluster.HostsAsync(context)).ToDictionary(host => host.Number, host => host.Name.ToString());
        Policy[] found = await cluster.ListAsync<Policy[]>(
            context, state => [.. state.Policies().Where(policy => hosts.ContainsKey(policy.VirtualHost))]);
        await ManagementAnswer.SendAsync(
            context, found, policy => policy.Name.ToString(), policy => QueueJson.Of(policy, hosts[policy.VirtualHost]));
    }

    private async Task GetAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        var name = Utf8Text.Of(ExactPaths.TextOf(context, "policy"));
        Policy policy = await cluster.ReadAsync(
            context, state => state.Policies().FirstOrDefault(policy => policy.VirtualHost == host.Number && policy.Name == name))
            ?? throw ClusterState.NotFound($"no policy '{name}'");
        ManagementAnswer.Write(context, QueueJson.Of(policy, host.Name.ToString()));
    }

    private async Task PutAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        ManagementFields fields = await ManagementFields.ReadAsync(cluster.Service, context);
        await SetAsync(cluster, context, host.Number, ExactPaths.TextOf(context, "policy"), fields);
        ManagementAnswer.Done(context, isNew: true);
    }

    private async Task DeleteAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        string name = ExactPaths.TextOf(context, "policy");
        await cluster.DoAsync(context, new DeletePolicy(host.Number, Utf8Text.Of(name)), name);
        ManagementAnswer.Done(context);
    }
}
