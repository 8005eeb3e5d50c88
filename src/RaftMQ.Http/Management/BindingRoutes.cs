using System.Net;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/bindings</c>, and the bindings of a queue or an exchange.</summary>
internal static class BindingRoutes
{
    private const string Between = "/bindings/{vhost}/e/{source}/{kind}/{target}";

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/bindings", context => ListAsync(context, all => all)).Requires(Requirement.User);
        routes.MapRead("/bindings/{vhost}", context => ListAsync(context, all => all)).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/queues/{vhost}/{queue}/bindings", async context =>
        {
            QueueName name = await context.QueueAsync();
            await ListAsync(context, all => all with { Target = (new Utf8Text(name.Utf8), IsExchange: false) });
        }).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/exchanges/{vhost}/{exchange}/bindings/source", context =>
        {
            Utf8Text name = ExchangeRoutes.NameOf(context);
            return ListAsync(context, all => all with { Source = name });
        }).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/exchanges/{vhost}/{exchange}/bindings/destination", context =>
        {
            Utf8Text name = ExchangeRoutes.NameOf(context);
            return ListAsync(context, all => all with { Target = (name, IsExchange: true) });
        }).Requires(Requirement.SeesVirtualHost);
        routes.MapRead(Between, context => ListAsync(context, all => QueryOf(context, all.VirtualHost)))
            .Requires(Requirement.SeesVirtualHost);
        routes.MapPost(Between, PostAsync).Requires(Requirement.UsesVirtualHost);
        routes.MapRead(Between + "/{key}", GetAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapDelete(Between + "/{key}", DeleteAsync).Requires(Requirement.UsesVirtualHost);
    }

    /// <summary>Whether the path names an exchange as the target, and not a queue.</summary>
    private static bool IsToExchange(HttpContext context) => context.Request.RouteValues["kind"] switch
    {
        "e" => true,
        "q" => false,
        var kind => throw ManagementPaths.NotFound($"\"{kind}\" is neither e (for an exchange) nor q (for a queue)"),
    };

    private static BindingQuery QueryOf(HttpContext context, uint host) => new(host)
    {
        Source = ExchangeRoutes.NameOf(context, "source"),
        Target = (Utf8Text.Of(context.RouteText("target")), IsToExchange(context)),
    };

    /// <param name="narrow">Gets the query for the whole virtual host of the path.</param>
    private static async Task ListAsync(HttpContext context, Func<BindingQuery, BindingQuery> narrow)
    {
        ExchangeSession exchanges = context.Session().Exchanges;
        IEnumerable<(BindingInfo Item, string Host)> found = await context.ListByHostAsync(
            host => host is null ? exchanges.ListAllBindingsAsync()
                : exchanges.ListBindingsAsync(narrow(new BindingQuery(host.Value)), includeImplicit: true),
            binding => binding.VirtualHost);
        await ManagementResponse.SendAsync(
            context, found, each => $"{each.Item.Target}", each => QueueJson.Of(each.Item, each.Host));
    }

    private static async Task PostAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        ManagementFields fields = await ManagementBody.ReadAsync(context);
        string key = fields.Text("routing_key") ?? "";
        string target = context.RouteText("target");
        var bind = new Binding(host.Id, ExchangeRoutes.NameOf(context, "source"), Utf8Text.Of(target), Utf8Text.Of(key))
        {
            ToExchange = IsToExchange(context),
            Arguments = fields.Table("arguments"),
        };
        bind = BindingArguments.Normalize(bind);
        uint id = (await context.Session().Exchanges.BindAsync(bind)).Id;
        var added = new BindingInfo(id, host.Id, bind.Exchange, bind.Target, bind.ToExchange, bind.RoutingKey, bind.Arguments);

        // As in RabbitMQ, the binding's key is percent-encoded a second time for the Location header.
        context.Response.Headers.Location = $"{Uri.EscapeDataString(target)}/{Uri.EscapeDataString(QueueJson.KeyOf(added))}";
        ManagementResponse.Done(context, isNew: true);
    }

    private static async Task GetAsync(HttpContext context)
    {
        BindingInfo binding = await FindByKeyAsync(context);
        ManagementResponse.Write(context, QueueJson.Of(binding, context.RouteText("vhost")));
    }

    private static async Task DeleteAsync(HttpContext context)
    {
        await context.Session().Exchanges.UnbindAsync(Binding.Of(await FindByKeyAsync(context)));
        ManagementResponse.Done(context);
    }

    /// <summary>
    /// Finds the binding that the key in the path identifies. The key is percent-encoded itself. Most clients encode it again for
    /// the path, but some do not, so the decoded key matches, too.
    /// </summary>
    private static async Task<BindingInfo> FindByKeyAsync(HttpContext context)
    {
        string key = context.RouteText("key");
        BindingQuery between = QueryOf(context, (await context.HostAsync()).Id);
        BindingQuery named = key.Split('~') is [_, var number] && uint.TryParse(number, CultureInfo.InvariantCulture, out uint id)
            ? between with { Id = id }
            : between with { PlainKey = Utf8Text.Of(key == "~" ? "" : WebUtility.UrlDecode(key)) };
        ExchangeSession exchanges = context.Session().Exchanges;
        if (await exchanges.FindBindingAsync(named) is { } found && QueueJson.KeyOf(found) == key)
        {
            return found;
        }

        // A decoded key is ambiguous, so no index can find it.
        return await exchanges.FindBindingAsync(between, binding => Uri.UnescapeDataString(QueueJson.KeyOf(binding)) == key
                || (binding.Arguments.IsEmpty && binding.RoutingKey.ToString() == key))
            ?? throw ManagementPaths.NotFound("no such binding");
    }
}
