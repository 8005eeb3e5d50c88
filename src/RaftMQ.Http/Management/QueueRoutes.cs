using System.Text.Json.Nodes;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Results;

namespace RaftMQ.Http.Management;

/// <summary><c>/api/queues</c></summary>
/// <param name="cluster">The replicated state.</param>
internal sealed class QueueRoutes(ClusterState cluster)
{
    private static readonly HashSet<string> _argumentsWithEffect =
        [QueueDeclaration.TypeArgument, .. SettingTable.Rows.SelectMany(row => row.Keys).Select(key => key.Argument)];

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
        ClusterState cluster, HttpContext context, VirtualHostInfo host, string queue, ManagementFields fields, bool isImport)
    {
        var name = new QueueName(Utf8Text.Of(queue).Bytes, host.Number);
        DeclareQueue declare = QueueArguments.Read(
            name, fields.Table("arguments"), (fields.OptionalFlag("durable") ?? isImport, fields.Flag("auto_delete"), 0),
            host.DefaultQueueType, out string? fault);
        if (isImport && fields.NativeObject(DefinitionRoutes.NativeField, QueueFields.Names) is { } settings)
        {
            declare = new DeclareQueue(name, QueueDeclaration.Of(QueueFields.Read(settings)));
        }

        try
        {
            bool isNew = (await cluster.DoAsync(context, declare, queue, InWordsOfRabbitMq)).Reply.Count > 0;
            List<Field> arguments = [.. declare.Declaration.Arguments];
            if (arguments.Select(field => $"{new Utf8Text(field.Name)}").Except(_argumentsWithEffect).ToArray() is [_, ..] idle)
            {
                ManagementAnswer.Warn(context, $"queue '{queue}': no effect: {string.Join(", ", idle)}");
            }

            return isNew;
        }
        catch (ProblemException refused) when (refused.Problem.Reason == Reason.SettingsDiffer)
        {
            QueueInfo? found = await cluster.ReadAsync(context, state => state.FindQueue(name));
            string? difference = found is null ? null : QueueArguments.Inequivalence(found, declare.Declaration, $"{host.Name}");
            throw difference is null ? refused : new ProblemException(Problem.Of(Reason.BadValue, difference));
        }

        Problem? InWordsOfRabbitMq(RequestResult reply) =>
            reply.Refusal == Refusal.NoSuchQueue ? Problem.Of(Reason.BadValue, fault!)
            : Outcomes.QueueLimitText(reply, queue, $"{host.Name}") is { } text ? Problem.Of(Reason.LimitReached, text)
            : null;
    }

    /// <summary>The policies of a queue. Call it while the state is read.</summary>
    private static (Policy?, Policy?) PoliciesOf(QueueEngine state, QueueInfo queue) => (
        queue.Policy is { } name ? state.FindPolicy(queue.Name.VirtualHost, name) : null,
        queue.OperatorPolicy is { } other ? state.FindPolicy(queue.Name.VirtualHost, other, isOperator: true) : null);

    /// <summary>Deletes the messages of a queue that nobody holds.</summary>
    private async Task PurgeAsync(HttpContext context)
    {
        QueueName name = await NameAsync(cluster, context);
        RequestResult last = default;
        do
        {
            var purge = new PurgeQueue(name) { Number = last.Number, Below = last.ContinueBelow, IncludesParked = true };
            last = (await cluster.DoAsync(context, purge, name.ToString())).Reply;
        }
        while (last.ContinueBelow != 0);
        ManagementAnswer.Done(context);
    }

    private async Task ListAsync(HttpContext context)
    {
        var hosts = (await cluster.HostsAsync(context)).ToDictionary(host => host.Number, host => host.Name.ToString());
        (QueueInfo[] all, Policy[] policies) = await cluster.ListAsync(context, state => (
            state.Queues().Where(queue => hosts.ContainsKey(queue.Name.VirtualHost)).ToArray(), state.Policies().ToArray()));
        var byName = policies.ToDictionary(policy => (policy.VirtualHost, (Utf8Text?)policy.Name, policy.IsOperator));
        await ManagementAnswer.SendAsync(
            context,
            all.OrderBy(queue => hosts[queue.Name.VirtualHost], StringComparer.Ordinal)
                .ThenBy(queue => queue.Name.ToString(), StringComparer.Ordinal),
            queue => queue.Name.ToString(),
            queue => QueueJson.Of(queue, hosts[queue.Name.VirtualHost], _node, (
                byName.GetValueOrDefault((queue.Name.VirtualHost, queue.Policy, false)),
                byName.GetValueOrDefault((queue.Name.VirtualHost, queue.OperatorPolicy, true)))));
    }

    private async Task GetAsync(HttpContext context)
    {
        QueueName name = await NameAsync(cluster, context);
        (QueueInfo? info, (Policy?, Policy?) policies) = await cluster.ReadAsync<(QueueInfo?, (Policy?, Policy?))>(
            context, state => state.FindQueue(name) is { } queue ? (queue, PoliciesOf(state, queue)) : default);
        JsonObject answer = QueueJson.Of(
            info ?? throw ClusterState.NotFound($"no queue '{name}'"), ExactPaths.TextOf(context, "vhost"), _node, policies);
        ManagementAnswer.Write(context, ListQuery.Read(context.Request).Select(answer));
    }

    private async Task PutAsync(HttpContext context)
    {
        VirtualHostInfo host = await cluster.HostAsync(context);
        string name = ExactPaths.TextOf(context, "queue");
        if (name.StartsWith("amq.", StringComparison.Ordinal))
        {
            throw new ProblemException(Problem.Of(Reason.BadValue, $"queue name '{name}' contains reserved prefix 'amq.*'"));
        }

        ManagementFields fields = await ManagementFields.ReadAsync(cluster.Service, context);
        ManagementAnswer.Done(context, await DeclareAsync(cluster, context, host, name, fields, isImport: false));
    }

    private async Task DeleteAsync(HttpContext context)
    {
        QueueName name = await NameAsync(cluster, context);
        var delete = new DeleteQueue(name)
        {
            IfEmpty = context.Request.Query["if-empty"] == "true",
            IfUnused = context.Request.Query["if-unused"] == "true",
            IgnoresDelivered = true,
        };
        await cluster.DoAsync(context, delete, name.ToString());
        ManagementAnswer.Done(context);
    }
}
