namespace RaftMQ.Http.Management;

internal static class ConnectionRoutes
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder reads = routes.MapGroup("").Requires(Requirement.Monitor);
        reads.MapRead("/connections", ListConnectionsAsync);
        reads.MapRead("/vhosts/{vhost}/connections", ListConnectionsAsync);
        reads.MapRead("/connections/{connection}", GetConnectionAsync);
        reads.MapRead("/channels", ListChannelsAsync);
        reads.MapRead("/vhosts/{vhost}/channels", ListChannelsAsync);
        reads.MapRead("/connections/{connection}/channels", ListChannelsAsync);
        reads.MapRead("/connections/{connection}/sessions", ListSessionsAsync);
        reads.MapRead("/channels/{channel}", GetChannelAsync);
        routes.MapRead("/consumers", ListConsumersAsync).Requires(Requirement.User);
        routes.MapRead("/consumers/{vhost}", ListConsumersAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapDelete("/connections/{connection}", CloseAsync).Requires(Requirement.Operator);
    }

    /// <summary>The clients of the virtual host or the connection in the path; all clients if the path has neither.</summary>
    private static async Task<ClientList> FindAsync(HttpContext context, ClientDepth depth)
    {
        string? name = context.Request.RouteValues.ContainsKey("connection") ? context.RouteText("connection") : null;
        ClientList found = await context.Monitor().Clients.ListAsync(new ClientQuery(depth)
        {
            VirtualHosts = context.HasHost() ? [(await context.HostAsync()).Id] : null,
            Connection = name,
        });
        return name is null ? found
            : found.Connections.Count > 0 ? found with { Warnings = [] }
            : throw NotFound($"no connection '{name}'", found);
    }

    private static ProblemException NotFound(string what, ClientList found) =>
        ManagementPaths.NotFound(string.Join("; ", [what, .. found.Warnings]));

    private static async Task ListConnectionsAsync(HttpContext context) => await ManagementResponse.SendAsync(
        context, ClientJson.ConnectionsOf(context, await FindAsync(context, ClientDepth.Connections)), each => each.Name,
        ClientJson.Of);

    private static async Task GetConnectionAsync(HttpContext context) =>
        Write(context, ClientJson.Of((await FindAsync(context, ClientDepth.Connections)).Connections[0]));

    private static async Task ListChannelsAsync(HttpContext context) => await ManagementResponse.SendAsync(
        context, ClientJson.ChannelsOf(context, await FindAsync(context, ClientDepth.Channels)), each => each.Name,
        ClientJson.Of);

    private static async Task ListSessionsAsync(HttpContext context) => await ManagementResponse.SendAsync(
        context,
        ClientJson.ConnectionsOf(context, await FindAsync(context, ClientDepth.Links)).Where(each => each.ContainerId is not null)
            .SelectMany(each => each.Channels).GroupBy(session => session.Number),
        parts => $"{parts.Key}", ClientJson.OfSession);

    /// <summary>The name of a channel is the name of its connection, followed by its number in parentheses.</summary>
    private static async Task GetChannelAsync(HttpContext context)
    {
        string name = context.RouteText("channel");
        int open = name.LastIndexOf(" (", StringComparison.Ordinal);
        ClientList found = open >= 0 && name.EndsWith(')')
            && int.TryParse(name.AsSpan()[(open + 2)..^1], NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            ? await context.Monitor().Clients.ListAsync(
                new(ClientDepth.Consumers) { Connection = name[..open], Channel = number })
            : new([], []);
        if (ClientJson.ChannelsOf(context, found).ToArray() is not [var first, ..] parts)
        {
            throw NotFound($"no channel '{name}'", found);
        }

        JsonObject json = ClientJson.Of(first);
        json[ClientJson.ConsumerDetails] = new JsonArray();
        await ManagementResponse.SendAsync(
            context, json, ClientJson.ConsumerDetails, parts.SelectMany(part => part.Consumers).Select(ClientJson.Of));
    }

    private static async Task ListConsumersAsync(HttpContext context)
    {
        ClientList found =
            await context.Monitor().Clients.ListConsumerDetailsAsync(context.HasHost() ? (await context.HostAsync()).Id : null);

        // As in RabbitMQ, only the role monitor sees the consumers of other users in this list.
        Caller caller = context.Session().Caller;
        IEnumerable<ListedConsumerDetails> visible = ClientJson.ConsumersOf(context, found)
            .Where(each => caller.Role >= UserRole.Monitor || each.Channel.Connection.User == caller.Login.User);
        await ManagementResponse.SendAsync(context, visible, each => each.Consumer.Tag, ClientJson.Of);
    }

    private static async Task CloseAsync(HttpContext context)
    {
        string reason = $"{context.Request.Headers["X-Reason"]}" is { Length: > 0 } sent ? sent : "Closed via management plugin";
        await context.Session().Cluster.CloseConnectionAsync(context.RouteText("connection"), reason);
        ManagementResponse.Done(context);
    }

    private static void Write(HttpContext context, JsonObject json) =>
        ManagementResponse.Write(context, ListQuery.Read(context.Request).Select(json));
}
