using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;

namespace RaftMQ.Http.Management;

/// <summary>The AMQP clients of this node, and their channels.</summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class ConnectionRoutes(ClusterState cluster)
{
    private readonly string _node = NodeRoutes.NameOf(cluster.Service.Options.Node);

    private ClientDirectory Clients => cluster.Service.Clients;

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/connections", context => ListAsync(context, Clients.All)).Requires(Requirement.Monitor);
        routes.MapRead("/vhosts/{vhost}/connections", async context =>
        {
            uint host = (await cluster.HostAsync(context)).Number;
            await ListAsync(context, Clients.All.Where(client => client.VirtualHost.Number == host));
        }).Requires(Requirement.Monitor);
        routes.MapRead("/connections/{connection}", context =>
        {
            ManagementAnswer.Write(context, Describe(Find(context)));
            return Task.CompletedTask;
        }).Requires(Requirement.Monitor);
        routes.MapDelete("/connections/{connection}", context =>
        {
            string reason = context.Request.Headers["X-Reason"].ToString();
            Find(context).Close(reason.Length > 0 ? reason : "Closed via management plugin");
            ManagementAnswer.Done(context);
            return Task.CompletedTask;
        }).Requires(Requirement.Operator with { IsAudited = true });
        routes.MapRead("/channels", context => ListChannelsAsync(context, Clients.All)).Requires(Requirement.Monitor);
        routes.MapRead("/connections/{connection}/channels", context => ListChannelsAsync(context, [Find(context)]))
            .Requires(Requirement.Monitor);
    }

    private IListedClient Find(HttpContext context)
    {
        string name = context.RouteText("connection");
        return Clients.Find(name) ?? throw ClusterState.NotFound($"no connection '{name}' on this node");
    }

    private Task ListAsync(HttpContext context, IEnumerable<IListedClient> clients) =>
        ManagementAnswer.SendAsync(context, clients, client => client.Name, Describe);

    private Task ListChannelsAsync(HttpContext context, IEnumerable<IListedClient> clients) => ManagementAnswer.SendAsync(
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
