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
    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/vhosts", ListAsync);
        routes.MapRead("/vhosts/{vhost}", GetAsync);
        routes.MapPut("/vhosts/{vhost}", PutAsync);
        routes.MapDelete("/vhosts/{vhost}", DeleteAsync);
    }

    private static JsonObject Describe(VirtualHostInfo host) => new()
    {
        ["name"] = host.Name.ToString(),
        ["description"] = "",
        ["tags"] = new JsonArray(),
        ["tracing"] = false,
    };

    private async Task ListAsync(HttpContext context) =>
        await ManagementAnswer.SendAsync(context, await cluster.HostsAsync(context), host => host.Name.ToString(), Describe);

    private async Task GetAsync(HttpContext context) =>
        ManagementAnswer.Write(context, Describe(await cluster.HostAsync(context)));

    private async Task PutAsync(HttpContext context)
    {
        string name = ExactPaths.TextOf(context, "vhost");
        bool isNew = (await cluster.DoAsync(context, new CreateVirtualHost(Utf8Text.Of(name)), name)).Reply.Count > 0;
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
