using RaftMQ.Broker;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/exchanges</c></summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class ExchangeRoutes(ClusterState cluster)
{
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/exchanges", ListAsync);
        routes.MapRead("/exchanges/{vhost}", ListAsync);
        routes.MapRead("/exchanges/{vhost}/{exchange}", GetAsync);
        routes.MapPut("/exchanges/{vhost}/{exchange}", PutAsync);
        routes.MapDelete("/exchanges/{vhost}/{exchange}", DeleteAsync);
    }

    /// <summary>The exchange in the path. The default one has a name there.</summary>
    public static Utf8Text NameOf(HttpContext context, string parameter = "exchange")
    {
        string name = ExactPaths.TextOf(context, parameter);
        return Utf8Text.Of(name == QueueJson.DefaultExchange ? "" : name);
    }

    /// <summary>Creates the exchange that an object describes, or confirms its settings.</summary>
    /// <returns>Whether it is new.</returns>
    public static async Task<bool> DeclareAsync(
        ClusterState cluster, HttpContext context, uint host, Utf8Text name, ManagementFields fields, bool isImport)
    {
        ExchangeSettings settings = ExchangeArguments.Read(fields.Text("type") ?? "direct", fields.Table("arguments")) with
        {
            AutoDelete = fields.Flag("auto_delete"),
            IsInternal = fields.Flag("internal"),
            Durable = fields.OptionalFlag("durable") ?? isImport,
        };
        var declare = new DeclareExchange(host, name, settings);
        return (await cluster.DoWithExchangeAsync(context, declare, name.ToString())).Reply.Count > 0;
    }

    /// <summary>The default exchange of a virtual host.</summary>
    private static ExchangeInfo Default(uint host) => new(host, default, new ExchangeSettings(ExchangeType.Direct), 0);

    private async Task ListAsync(HttpContext context)
    {
        var hosts = (await cluster.HostsAsync(context)).ToDictionary(host => host.Number, host => host.Name.ToString());
        ExchangeInfo[] all = await cluster.ListAsync<ExchangeInfo[]>(
            context, state => [.. state.Exchanges().Where(exchange => hosts.ContainsKey(exchange.VirtualHost))]);
        await ManagementAnswer.SendAsync(
            context,
            all.Concat(hosts.Keys.Select(Default)).OrderBy(exchange => hosts[exchange.VirtualHost], StringComparer.Ordinal)
                .ThenBy(exchange => exchange.Name.ToString(), StringComparer.Ordinal),
            exchange => exchange.Name.ToString(),
            exchange => QueueJson.Of(exchange, hosts[exchange.VirtualHost]));
    }

    private async Task GetAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        Utf8Text name = NameOf(context);
        ExchangeInfo info = name.IsEmpty ? Default(host.Number)
            : await cluster.ReadAsync(context, state => state.FindExchange(host.Number, name))
                ?? throw ClusterState.NotFound($"no exchange '{name}'");
        ManagementAnswer.Write(context, ListQuery.Read(context.Request).Select(QueueJson.Of(info, host.Name.ToString())));
    }

    private async Task PutAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        ManagementFields fields = await ManagementFields.ReadAsync(cluster.Service, context);
        ManagementAnswer.Done(
            context, await DeclareAsync(cluster, context, host.Number, NameOf(context), fields, isImport: false));
    }

    private async Task DeleteAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        Utf8Text name = NameOf(context);
        var delete = new DeleteExchange(host.Number, name) { IfUnused = context.Request.Query["if-unused"] == "true" };
        await cluster.DoWithExchangeAsync(context, delete, name.ToString());
        ManagementAnswer.Done(context);
    }
}
