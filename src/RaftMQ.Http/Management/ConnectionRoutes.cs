using System.Text.Json.Nodes;
using RaftMQ.Broker;

namespace RaftMQ.Http.Management;

/// <summary>The AMQP clients of this node, and their channels.</summary>
internal sealed class ConnectionRoutes(HttpService service)
{
    private readonly string _node = NodeRoutes.NameOf(service.Monitor.Node);

    public void Map(IEndpointRouteBuilder routes)
    {
        RouteGroupBuilder reads = routes.MapGroup("").Requires(Requirement.Monitor);
        reads.MapRead("/connections", async context => await ListAsync(context, await AllAsync(context)));
        reads.MapRead("/vhosts/{vhost}/connections", async context =>
        {
            uint host = (await context.HostAsync()).Id;
            await ListAsync(context, (await AllAsync(context)).Where(client => client.VirtualHost.Id == host));
        });
        reads.MapRead(
            "/connections/{connection}", async context => ManagementResponse.Write(context, Describe(await FindAsync(context))));
        reads.MapRead("/channels", async context => await ListChannelsAsync(context, await AllAsync(context)));
        reads.MapRead(
            "/connections/{connection}/channels", async context => await ListChannelsAsync(context, [await FindAsync(context)]));
        routes.MapDelete("/connections/{connection}", CloseAsync).Requires(Requirement.Operator);
    }

    private static ValueTask<IReadOnlyList<IListedClient>> AllAsync(HttpContext context) =>
        context.Session().ListLocalClientsAsync();

    private static async Task<IListedClient> FindAsync(HttpContext context) =>
        await context.Session().FindLocalClientAsync(context.RouteText("connection")) ?? throw NotFound(context);

    private static async Task CloseAsync(HttpContext context)
    {
        string reason = $"{context.Request.Headers["X-Reason"]}" is { Length: > 0 } sent ? sent : "Closed via management plugin";
        if (!await context.Session().CloseLocalClientAsync(context.RouteText("connection"), reason))
        {
            throw NotFound(context);
        }

        ManagementResponse.Done(context);
    }

    private static ProblemException NotFound(HttpContext context) =>
        ManagementPaths.NotFound($"no connection '{context.RouteText("connection")}' on this node");

    private Task ListAsync(HttpContext context, IEnumerable<IListedClient> clients) =>
        ManagementResponse.SendAsync(context, clients, client => client.Name, Describe);

    private Task ListChannelsAsync(HttpContext context, IEnumerable<IListedClient> clients) => ManagementResponse.SendAsync(
        context,
        clients.SelectMany(client => client.Channels.Select(number => (client, number))),
        channel => $"{channel.client.Name} ({channel.number})",
        channel => Describe(channel.client, channel.number));

    private JsonObject Describe(IListedClient client)
    {
        JsonObject properties = FieldJson.ToNode(client.Properties);
        return new JsonObject
        {
            ["name"] = client.Name,
            ["user_provided_name"] = properties["connection_name"]?.DeepClone(),
            ["node"] = _node,
            ["vhost"] = client.VirtualHost.Name.ToString(),
            ["user"] = client.Caller.Login.User,
            ["auth_mechanism"] = client.Mechanism,
            ["protocol"] = "AMQP 0-9-1",
            ["type"] = "network",
            ["state"] = "running",
            ["ssl"] = client.IsEncrypted,
            ["host"] = client.Local.Address.ToString(),
            ["port"] = client.Local.Port,
            ["peer_host"] = client.Remote.Address.ToString(),
            ["peer_port"] = client.Remote.Port,
            ["connected_at"] = client.ConnectedAt.ToUnixTimeMilliseconds(),
            ["timeout"] = client.HeartbeatSeconds,
            ["frame_max"] = client.MaxFrameBytes,
            ["channels"] = client.Channels.Count,
            ["client_properties"] = properties,
        };
    }

    private JsonObject Describe(IListedClient client, int number) => new()
    {
        ["name"] = $"{client.Name} ({number})",
        ["number"] = number,
        ["node"] = _node,
        ["vhost"] = client.VirtualHost.Name.ToString(),
        ["user"] = client.Caller.Login.User,
        ["state"] = "running",
        ["connection_details"] = new JsonObject
        {
            ["name"] = client.Name,
            ["peer_host"] = client.Remote.Address.ToString(),
            ["peer_port"] = client.Remote.Port,
        },
    };
}
