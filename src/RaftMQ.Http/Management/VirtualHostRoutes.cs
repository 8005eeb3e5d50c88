using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Replica.Requests;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/vhosts</c>.</summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class VirtualHostRoutes(ClusterState cluster)
{
    private const string DefaultQueueType = "default_queue_type";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/vhosts", ListAsync);
        routes.MapRead("/vhosts/{vhost}", GetAsync);
        routes.MapPut("/vhosts/{vhost}", PutAsync);
        routes.MapDelete("/vhosts/{vhost}", DeleteAsync);
    }

    /// <summary>The operation for an object of a request or of a file. An export has the type in its metadata.</summary>
    public static CreateVirtualHost Read(string name, ManagementFields fields)
    {
        string? type = fields.Text(DefaultQueueType) ?? fields.Object("metadata").Text(DefaultQueueType);
        return new CreateVirtualHost(Utf8Text.Of(name))
        {
            DefaultQueueType = type is null or "undefined" ? QueueType.Native : QueueArguments.TypeOf(type, DefaultQueueType),
        };
    }

    public static JsonObject Describe(VirtualHostInfo host) => new()
    {
        ["name"] = host.Name.ToString(),
        ["description"] = "",
        ["tags"] = new JsonArray(),
        [DefaultQueueType] = QueueArguments.NameOf(host.DefaultQueueType),
        ["metadata"] = new JsonObject { [DefaultQueueType] = QueueArguments.NameOf(host.DefaultQueueType) },
        ["tracing"] = false,
    };

    private async Task ListAsync(HttpContext context) =>
        await ManagementAnswer.SendAsync(context, await cluster.HostsAsync(context), host => host.Name.ToString(), Describe);

    private async Task GetAsync(HttpContext context) =>
        ManagementAnswer.Write(context, Describe(await cluster.HostAsync(context)));

    private async Task PutAsync(HttpContext context)
    {
        string name = ExactPaths.TextOf(context, "vhost");
        ManagementFields fields = await ManagementFields.ReadAsync(cluster.Service, context);
        bool isNew = (await cluster.DoAsync(context, Read(name, fields), name)).Reply.Count > 0;
        ManagementAnswer.Done(context, isNew);
    }

    /// <summary>Deletes a virtual host with its queues, as RabbitMQ does.</summary>
    private async Task DeleteAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        if (host.Number == 0)
        {
            throw new ProblemException(Problem.Of(
                Contracts.Reason.BadValue, "the vhost / cannot be deleted", "delete its queues and exchanges one by one"));
        }

        OperationResult result = await cluster.DoAsync(context, new DeleteVirtualHost(host.Name), host.Name.ToString());
        await cluster.WhenRemovedAsync(context, result.Reply.Number);
        ManagementAnswer.Done(context);
    }
}
