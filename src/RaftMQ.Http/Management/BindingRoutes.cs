using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/bindings</c>, and the bindings of a queue or an exchange.</summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class BindingRoutes(ClusterState cluster)
{
    private const string Between = "/bindings/{vhost}/e/{source}/{kind}/{target}";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/bindings", context => ListAsync(context, _ => true));
        routes.MapRead("/bindings/{vhost}", context => ListAsync(context, _ => true));
        routes.MapRead("/queues/{vhost}/{queue}/bindings", async context =>
        {
            QueueName name = await QueueRoutes.NameAsync(cluster, context);
            await ListAsync(context, binding => !binding.ToExchange && binding.Target.Bytes.Span.SequenceEqual(name.Utf8.Span));
        });
        routes.MapRead("/exchanges/{vhost}/{exchange}/bindings/source", context =>
        {
            Utf8Text name = ExchangeRoutes.NameOf(context);
            return ListAsync(context, binding => binding.Exchange == name);
        });
        routes.MapRead("/exchanges/{vhost}/{exchange}/bindings/destination", context =>
        {
            Utf8Text name = ExchangeRoutes.NameOf(context);
            return ListAsync(context, binding => binding.ToExchange && binding.Target == name);
        });
        routes.MapRead(Between, context => ListAsync(context, FilterOf(context)));
        routes.MapPost(Between, PostAsync);
        routes.MapRead(Between + "/{key}", GetAsync);
        routes.MapDelete(Between + "/{key}", DeleteAsync);
    }

    /// <summary>Adds a binding.</summary>
    /// <returns>Whether it is new.</returns>
    public static async Task<bool> AddAsync(ClusterState cluster, HttpContext context, Bind bind)
    {
        bind = BindingArguments.Normalize(bind);
        if (BindingArguments.HasInvalidMatch(bind)
            && await cluster.ReadAsync(context, state => BindingArguments.IsRefused(state, bind)))
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, BindingArguments.InvalidMatch));
        }

        return (await cluster.DoAsync(context, bind, bind.Target.ToString())).Reply.Count > 0;
    }

    /// <summary>Each queue is also bound to the default exchange by its name.</summary>
    private static IEnumerable<BindingInfo> All(QueueEngine state) => state.QueueNames().Select(ByName).Concat(state.Bindings());

    private static BindingInfo ByName(QueueName queue)
    {
        var name = new Utf8Text(queue.Utf8);
        return new BindingInfo(0, queue.VirtualHost, default, name, ToExchange: false, name, default);
    }

    /// <summary>Whether the path names an exchange as the target, and not a queue.</summary>
    private static bool IsToExchange(HttpContext context) => context.Request.RouteValues["kind"] switch
    {
        "e" => true,
        "q" => false,
        var kind => throw ClusterState.NotFound($"\"{kind}\" is neither e (for an exchange) nor q (for a queue)"),
    };

    private static Func<BindingInfo, bool> FilterOf(HttpContext context)
    {
        Utf8Text source = ExchangeRoutes.NameOf(context, "source");
        var target = Utf8Text.Of(ExactPaths.TextOf(context, "target"));
        bool toExchange = IsToExchange(context);
        return binding => binding.Exchange == source && binding.Target == target && binding.ToExchange == toExchange;
    }

    private async Task ListAsync(HttpContext context, Func<BindingInfo, bool> isWanted)
    {
        var hosts = (await cluster.HostsAsync(context)).ToDictionary(host => host.Number, host => host.Name.ToString());
        BindingInfo[] found = await cluster.ListAsync<BindingInfo[]>(
            context, state => [.. All(state).Where(binding => hosts.ContainsKey(binding.VirtualHost) && isWanted(binding))]);
        await ManagementAnswer.SendAsync(
            context, found, binding => binding.Target.ToString(), binding => QueueJson.Of(binding, hosts[binding.VirtualHost]));
    }

    private async Task PostAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        ManagementFields fields = await ManagementFields.ReadAsync(cluster.Service, context);
        string key = fields.Text("routing_key") ?? "";
        string target = ExactPaths.TextOf(context, "target");
        var bind = new Bind(host.Number, ExchangeRoutes.NameOf(context, "source"), Utf8Text.Of(target), Utf8Text.Of(key))
        {
            ToExchange = IsToExchange(context),
            Arguments = fields.Table("arguments"),
        };
        bind = BindingArguments.Normalize(bind);
        await AddAsync(cluster, context, bind);
        BindingInfo added = await FindAsync(context, binding => binding.RoutingKey == bind.RoutingKey
            && binding.Arguments.Encoded.Span.SequenceEqual(bind.Arguments.Encoded.Span));

        // As in RabbitMQ, the key is encoded once more.
        context.Response.Headers.Location = $"{Uri.EscapeDataString(target)}/{Uri.EscapeDataString(QueueJson.KeyOf(added))}";
        ManagementAnswer.Done(context, isNew: true);
    }

    private async Task GetAsync(HttpContext context)
    {
        BindingInfo binding = await FindByKeyAsync(context);

        // The arguments may have 100 KB as JSON.
        await cluster.Service.Lists.EnterAsync(context);
        await JsonAnswer.SendAsync(
            context, 0, ManagementAnswer.Encode(QueueJson.Of(binding, ExactPaths.TextOf(context, "vhost"))).ToArray());
    }

    private async Task DeleteAsync(HttpContext context)
    {
        BindingInfo binding = await FindByKeyAsync(context);
        var remove = new Bind(binding.VirtualHost, binding.Exchange, binding.Target, binding.RoutingKey)
        {
            ToExchange = binding.ToExchange,
            Arguments = binding.Arguments,
            Removes = true,
        };
        await cluster.DoAsync(context, remove, binding.Target.ToString());
        ManagementAnswer.Done(context);
    }

    /// <summary>Clients encode the key once or twice.</summary>
    private Task<BindingInfo> FindByKeyAsync(HttpContext context)
    {
        string key = ExactPaths.TextOf(context, "key");
        return FindAsync(context, binding =>
            QueueJson.KeyOf(binding) == key || (binding.Arguments.IsEmpty && binding.RoutingKey.ToString() == key));
    }

    private async Task<BindingInfo> FindAsync(HttpContext context, Func<BindingInfo, bool> isWanted)
    {
        uint host = (await cluster.HostAsync(context)).Number;
        Func<BindingInfo, bool> isBetween = FilterOf(context);
        return await cluster.SearchAsync(context, state => All(state).FirstOrDefault(
            binding => binding.VirtualHost == host && isBetween(binding) && isWanted(binding)))
            ?? throw ClusterState.NotFound("no such binding");
    }
}
