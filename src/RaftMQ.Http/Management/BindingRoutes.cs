namespace RaftMQ.Http.Management;

/// <summary><c>/api/bindings</c>, and the bindings of a queue or an exchange.</summary>
internal static class BindingRoutes
{
    private const string Between = "/bindings/{vhost}/e/{source}/{kind}/{target}";

    public static void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/bindings", context => ListAsync(context, _ => true)).Requires(Requirement.User);
        routes.MapRead("/bindings/{vhost}", context => ListAsync(context, _ => true)).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/queues/{vhost}/{queue}/bindings", async context =>
        {
            QueueName name = await context.QueueAsync();
            await ListAsync(context, binding => !binding.ToExchange && binding.Target.Bytes.Span.SequenceEqual(name.Utf8.Span));
        }).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/exchanges/{vhost}/{exchange}/bindings/source", context =>
        {
            Utf8Text name = ExchangeRoutes.NameOf(context);
            return ListAsync(context, binding => binding.Exchange == name);
        }).Requires(Requirement.SeesVirtualHost);
        routes.MapRead("/exchanges/{vhost}/{exchange}/bindings/destination", context =>
        {
            Utf8Text name = ExchangeRoutes.NameOf(context);
            return ListAsync(context, binding => binding.ToExchange && binding.Target == name);
        }).Requires(Requirement.SeesVirtualHost);
        routes.MapRead(Between, context => ListAsync(context, FilterOf(context))).Requires(Requirement.SeesVirtualHost);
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

    private static Func<BindingInfo, bool> FilterOf(HttpContext context)
    {
        Utf8Text source = ExchangeRoutes.NameOf(context, "source");
        var target = Utf8Text.Of(context.RouteText("target"));
        bool toExchange = IsToExchange(context);
        return binding => binding.Exchange == source && binding.Target == target && binding.ToExchange == toExchange;
    }

    private static async Task ListAsync(HttpContext context, Func<BindingInfo, bool> isWanted)
    {
        IEnumerable<(BindingInfo Item, string Host)> found = await context.ListByHostAsync(
            host => context.Session().Exchanges.ListBindingsAsync(host, isWanted, includeImplicit: true),
            binding => binding.VirtualHost);
        await ManagementResponse.SendAsync(
            context, found, each => $"{each.Item.Target}", each => QueueJson.Of(each.Item, each.Host));
    }

    private static async Task PostAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        ManagementFields fields = await ManagementFields.ReadAsync(context);
        string key = fields.Text("routing_key") ?? "";
        string target = context.RouteText("target");
        var bind = new Binding(host.Id, ExchangeRoutes.NameOf(context, "source"), Utf8Text.Of(target), Utf8Text.Of(key))
        {
            ToExchange = IsToExchange(context),
            Arguments = fields.Table("arguments"),
        };
        bind = BindingArguments.Normalize(bind);
        await context.Session().Exchanges.BindAsync(bind);
        BindingInfo added = await FindAsync(context, binding => binding.RoutingKey == bind.RoutingKey
            && binding.Arguments.Encoded.Span.SequenceEqual(bind.Arguments.Encoded.Span)) ?? throw NoSuchBinding();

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
        return await FindAsync(context, binding => QueueJson.KeyOf(binding) == key)
            ?? await FindAsync(context, binding => Uri.UnescapeDataString(QueueJson.KeyOf(binding)) == key
                || (binding.Arguments.IsEmpty && binding.RoutingKey.ToString() == key))
            ?? throw NoSuchBinding();
    }

    private static ProblemException NoSuchBinding() => ManagementPaths.NotFound("no such binding");

    private static async Task<BindingInfo?> FindAsync(HttpContext context, Func<BindingInfo, bool> isWanted)
    {
        uint host = (await context.HostAsync()).Id;
        Func<BindingInfo, bool> isBetween = FilterOf(context);
        return await context.Session().Exchanges.FindBindingAsync(host, binding => isBetween(binding) && isWanted(binding));
    }
}
