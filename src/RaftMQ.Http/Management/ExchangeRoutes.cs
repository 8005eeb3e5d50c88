namespace RaftMQ.Http.Management;

internal static class ExchangeRoutes
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/exchanges", ListAsync).Requires(Requirement.User);
        routes.MapRead("/exchanges/{vhost}", ListAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/exchanges/{vhost}/{exchange}", GetAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapPut("/exchanges/{vhost}/{exchange}", PutAsync).Requires(Requirement.UsesVirtualHost);
        routes.MapDelete("/exchanges/{vhost}/{exchange}", DeleteAsync).Requires(Requirement.UsesVirtualHost);
    }

    /// <summary>
    /// Returns the name of the exchange in the path. In a path, <c>amq.default</c> stands for the default exchange.
    /// </summary>
    public static Utf8Text NameOf(HttpContext context, string parameter = "exchange")
    {
        string name = context.RouteText(parameter);
        return Utf8Text.Of(name == QueueJson.DefaultExchange ? "" : name);
    }

    private static ExchangeInfo Default(uint host) => new(host, default, new ExchangeSettings(ExchangeType.Direct), 0);

    private static JsonObject Describe(ExchangeInfo exchange, string host)
    {
        JsonObject described = QueueJson.Of(exchange, host);
        if (exchange.Settings.IsDelayed || exchange.Messages > 0)
        {
            described["messages_delayed"] = exchange.Messages;
        }

        return described;
    }

    private static async Task ListAsync(HttpContext context)
    {
        var hosts = (await context.HostsAsync()).ToDictionary(host => host.Id, host => host.Name.ToString());
        uint? only = context.HasHost() ? hosts.Keys.Single() : null;
        ExchangeInfo[] found = await context.Session().Exchanges.ListAsync(only);
        Func<JsonObject, ExchangeInfo, JsonObject> addStatistics =
            await StatisticsJson.ReadExchangesAsync(context, session => session.ListExchangeStatisticsAsync(only));
        IEnumerable<ExchangeInfo> all = found.Where(exchange => hosts.ContainsKey(exchange.VirtualHost));
        await ManagementResponse.SendAsync(
            context,
            all.Concat(hosts.Keys.Select(Default)).OrderBy(exchange => hosts[exchange.VirtualHost], StringComparer.Ordinal)
                .ThenBy(exchange => exchange.Name.Bytes, ListQuery.ByBytes),
            exchange => exchange.Name.ToString(),
            exchange => addStatistics(Describe(exchange, hosts[exchange.VirtualHost]), exchange));
    }

    private static async Task GetAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        Utf8Text name = NameOf(context);
        ExchangeInfo info = name.IsEmpty ? Default(host.Id)
            : await context.Session().Exchanges.FindAsync(host.Id, name)
                ?? throw ManagementPaths.NotFound($"no exchange '{name}'");
        Func<JsonObject, ExchangeInfo, JsonObject> addStatistics = await StatisticsJson.ReadExchangesAsync(
            context, async session => await session.FindExchangeStatisticsAsync(host.Id, name) is { } found ? [found] : []);
        JsonObject described = addStatistics(Describe(info, host.Name.ToString()), info);
        ManagementResponse.Write(context, ListQuery.Read(context.Request).Select(described));
    }

    private static async Task PutAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        ManagementFields fields = await ManagementBody.ReadAsync(context);
        bool isNew = await context.Session().Exchanges.DeclareAsync(
            host, NameOf(context), fields.Text("type") ?? "direct", fields.Table("arguments"),
            (fields.Flag("durable"), fields.Flag("auto_delete"), fields.Flag("internal")));
        ManagementResponse.Done(context, isNew);
    }

    private static async Task DeleteAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        bool ifUnused = context.Request.Query["if-unused"] == "true";
        await context.Session().Exchanges.DeleteAsync(host.Id, NameOf(context), ifUnused);
        ManagementResponse.Done(context);
    }
}
