using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Results;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/queues</c></summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class QueueRoutes(ClusterState cluster)
{
    private readonly string _node = NodeRoutes.NameOf(cluster.Service.Options.Node);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/queues", ListAsync);
        routes.MapRead("/queues/{vhost}", ListAsync);
        routes.MapRead("/queues/{vhost}/{queue}", GetAsync);
        routes.MapPut("/queues/{vhost}/{queue}", PutAsync);
        routes.MapDelete("/queues/{vhost}/{queue}", DeleteAsync);
        routes.MapDelete("/queues/{vhost}/{queue}/contents", PurgeAsync);
    }

    /// <summary>The queue in the path.</summary>
    public static async Task<QueueName> NameAsync(ClusterState cluster, HttpContext context) =>
        new(Utf8Text.Of(ExactPaths.TextOf(context, "queue")).Bytes, (await cluster.HostAsync(context)).Number);

    /// <summary>Creates the queue that an object describes, or confirms its settings.</summary>
    /// <returns>Whether it is new.</returns>
    public static async Task<bool> DeclareAsync(
        ClusterState cluster, HttpContext context, QueueName name, ManagementFields fields)
    {
        QueueSettings settings = QueueArguments.ReadDeclaration(fields.Table("arguments")) with
        {
            AutoDelete = fields.Flag("auto_delete"),
            Durable = fields.OptionalFlag("durable"),
        };
        return (await cluster.DoAsync(context, new DeclareQueue(name, settings), name.ToString(), InWordsOfRabbitMq))
            .Reply.Count > 0;

        Problem? InWordsOfRabbitMq(RequestResult reply) => Outcomes.QueueLimitText(reply, $"{name}", NameOfHost()) is { } text
            ? Problem.Of(Contracts.Reason.LimitReached, text)
            : null;

        string NameOfHost() =>
            cluster.Service.Queues.Status.VirtualHosts.FirstOrDefault(host => host.Number == name.VirtualHost).Name.ToString();
    }

    /// <summary>Deletes the messages of a queue that nobody holds.</summary>
    private async Task PurgeAsync(HttpContext context)
    {
        QueueName name = await NameAsync(cluster, context);
        RequestResult last = default;
        do
        {
            var purge = new PurgeQueue(name) { Number = last.Number, Below = last.ContinueBelow };
            last = (await cluster.DoAsync(context, purge, name.ToString())).Reply;
        }
        while (last.ContinueBelow != 0);
        ManagementAnswer.Done(context);
    }

    private async Task ListAsync(HttpContext context)
    {
        var hosts = (await cluster.HostsAsync(context)).ToDictionary(host => host.Number, host => host.Name.ToString());
        QueueInfo[] all = await cluster.ListAsync<QueueInfo[]>(
            context, state => [.. state.Queues().Where(queue => hosts.ContainsKey(queue.Name.VirtualHost))]);
        await ManagementAnswer.SendAsync(
            context,
            all.OrderBy(queue => hosts[queue.Name.VirtualHost], StringComparer.Ordinal)
                .ThenBy(queue => queue.Name.ToString(), StringComparer.Ordinal),
            queue => queue.Name.ToString(),
            queue => QueueJson.Of(queue, hosts[queue.Name.VirtualHost], _node));
    }

    private async Task GetAsync(HttpContext context)
    {
        QueueName name = await NameAsync(cluster, context);
        QueueInfo info = await cluster.ReadAsync(context, state => state.FindQueue(name))
            ?? throw ClusterState.NotFound($"no queue '{name}'");
        JsonObject answer = QueueJson.Of(info, ExactPaths.TextOf(context, "vhost"), _node);
        ManagementAnswer.Write(context, ListQuery.Read(context.Request).Select(answer));
    }

    private async Task PutAsync(HttpContext context)
    {
        QueueName name = await NameAsync(cluster, context);
        ManagementFields fields = await ManagementFields.ReadAsync(cluster.Service, context);
        ManagementAnswer.Done(context, await DeclareAsync(cluster, context, name, fields));
    }

    private async Task DeleteAsync(HttpContext context)
    {
        QueueName name = await NameAsync(cluster, context);
        var delete = new DeleteQueue(name)
        {
            IfEmpty = context.Request.Query["if-empty"] == "true",
            IfUnused = context.Request.Query["if-unused"] == "true",
        };
        await cluster.DoAsync(context, delete, name.ToString());
        ManagementAnswer.Done(context);
    }
}
