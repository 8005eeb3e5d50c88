using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Queues;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/vhosts</c>.</summary>
internal sealed class VirtualHostRoutes(HttpService service)
{
    private const string DefaultQueueType = "default_queue_type";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/vhosts", ListAsync).Requires(Requirement.User);
        routes.MapRead("/vhosts/{vhost}", GetAsync).Requires(Requirement.SeesVirtualHost);
        routes.MapPut("/vhosts/{vhost}", PutAsync).Requires(Requirement.Admin);
        routes.MapDelete("/vhosts/{vhost}", DeleteAsync).Requires(Requirement.Admin);
    }

    /// <summary>
    /// Reads the default queue type from a request or a definitions file; null for none. An exported file has the type in the
    /// metadata of the virtual host.
    /// </summary>
    public static QueueType? ReadQueueType(ManagementFields fields)
    {
        string? type = fields.Text(DefaultQueueType) ?? fields.Object("metadata").Text(DefaultQueueType);
        return type is null or "undefined" ? null : QueueArguments.TypeOf(type, DefaultQueueType);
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
        await ManagementResponse.SendAsync(context, await context.HostsAsync(), host => host.Name.ToString(), Describe);

    private async Task GetAsync(HttpContext context) =>
        ManagementResponse.Write(context, Describe(await context.HostAsync()));

    private async Task PutAsync(HttpContext context)
    {
        string name = context.RouteText("vhost");
        ManagementFields fields = await ManagementFields.ReadAsync(service, context);
        bool isNew = await context.Session().CreateVirtualHostAsync(name, ReadQueueType(fields));
        ManagementResponse.Done(context, isNew);
    }

    /// <summary>Deletes a virtual host with its queues, as RabbitMQ does.</summary>
    private async Task DeleteAsync(HttpContext context)
    {
        VirtualHostInfo host = await context.HostAsync();
        if (host.Id == 0)
        {
            throw new ProblemException(Problem.Of(
                Contracts.Reason.BadValue, "the vhost / cannot be deleted", "delete its queues and exchanges one by one"));
        }

        await context.Session().DeleteVirtualHostAsync($"{host.Name}", ifEmpty: false);
        ManagementResponse.Done(context);
    }
}
