using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Requests;
using RaftMQ.Http.Routing;
using RaftMQ.Queues;
using RaftMQ.Queues.Operations;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Endpoints;

/// <summary>The limits of a virtual host and of a user, and their usage (<c>docs/reference/virtual-hosts.md</c>).</summary>
/// <param name="service">The node.</param>
internal sealed class LimitEndpoints(HttpService service)
{
    private const string Example = """{"maxConnections": 100}""";

    private readonly ClusterState _cluster = new(service);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/v1/vhosts/{vhost}/limits", ShowHostAsync);
        routes.MapPatch("/v1/vhosts/{vhost}/limits", async context =>
        {
            ResourceLimits changes = await ReadAsync(context, ResourceRow.OfVirtualHost);
            await _cluster.DoAsync(context, new ChangeVirtualHostLimits((await HostAsync(context)).Number, changes), "");
            await ShowHostAsync(context);
        });
        routes.MapRead("/v1/users/{user}/limits", ShowUserAsync);
        routes.MapPatch("/v1/users/{user}/limits", async context =>
        {
            string name = ExactPaths.UserOf(context);
            var set = new SetUser(name, UserCondition.IfExists) { Limits = await ReadAsync(context, ResourceRow.OfUser) };
            await _cluster.ChangeUserAsync(context, set, name);
            await ShowUserAsync(context);
        });
    }

    private async Task ShowHostAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        VirtualHostInfo host = await HostAsync(context);
        Line[] lines = await _cluster.ReadAsync<Line[]>(context, state =>
        [
            .. from row in ResourceRow.OfEngine
               let used = state.Used(host.Number, row.Resource)
               select new Line(row, used, SharedLimit.ShareOf(state.Limits[row.ClusterLimit], state.Used(row.Resource) - used)),
        ]);
        ClientUse clients = await service.Clients.Counts.InClusterAsync(new ClientKey(Resource.Connections, host.Number, ""));
        Line connections = new(ResourceRow.Of(Resource.Connections), clients.OfVirtualHost, null);
        await SendAsync(context, "vhost", host.Name.ToString(), host.Limits, [.. lines, connections]);
    }

    private async Task ShowUserAsync(HttpContext context)
    {
        QueryFields.Read(context.Request);
        string name = ExactPaths.UserOf(context);
        Accounts accounts = await service.Access.ReadAccountsAsync(context.RequestAborted);
        User user = accounts.FindUser(name) ?? throw new ProblemException(Outcomes.NoSuchUser(name));
        Line[] lines = await Task.WhenAll(ResourceRow.OfUser.Select(async row =>
            new Line(row, (await service.Clients.Counts.InClusterAsync(new ClientKey(row.Resource, 0, name))).OfUser, null)));
        await SendAsync(context, "user", name, user.Limits, lines);
    }

    private async Task<VirtualHostInfo> HostAsync(HttpContext context)
    {
        string name = ExactPaths.TextOf(context, VirtualHost.Parameter);
        return await _cluster.ReadAsync(context, state => state.FindVirtualHost(Utf8Text.Of(name)))
            ?? throw new ProblemException(Outcomes.NoSuchVirtualHost(name));
    }

    private async Task<ResourceLimits> ReadAsync(HttpContext context, IReadOnlyList<ResourceRow> rows)
    {
        QueryFields.Read(context.Request);
        JsonFields fields = await service.ReadJsonAsync(context.Request, Example, [.. rows.Select(row => row.LimitName)]);
        ResourceLimits changes = rows.Where(row => fields.Has(row.LimitName)).Aggregate(
            ResourceLimits.None, (all, row) => all.With(row.Resource, fields.Number(row.LimitName, ResourceLimits.Range)));
        return changes.Resources.Any() ? changes
            : throw new ProblemException(Problem.Of(Reason.MissingField, "the body names no limit", $"send {Example}"));
    }

    private static Task SendAsync(HttpContext context, string kind, string name, ResourceLimits limits, Line[] lines) =>
        JsonAnswer.SendAsync(context, 0, writer =>
        {
            writer.WriteString(kind, name);
            writer.WriteStartArray("limits");
            foreach (Line line in lines)
            {
                writer.WriteStartObject();
                writer.WriteString("name", line.Row.LimitName);
                writer.WriteNumber("used", line.Used);
                Write(writer, "limit", limits[line.Row.Resource]);
                Write(writer, "share", line.Share);
                writer.WriteEndObject();
            }

            writer.WriteEndArray();
        });

    private static void Write(Utf8JsonWriter writer, string name, long? value)
    {
        if (value is { } number)
        {
            writer.WriteNumber(name, number);
        }
        else
        {
            writer.WriteNull(name);
        }
    }

    /// <param name="Row">The resource.</param>
    /// <param name="Used">How much is in use.</param>
    /// <param name="Share">The most that the cluster's limit allows now; null if the cluster has none.</param>
    private readonly record struct Line(ResourceRow Row, long Used, long? Share);
}
