using System.Globalization;
using System.Text;
using System.Text.Json;
using RaftMQ.Broker;
using RaftMQ.Consensus;
using RaftMQ.Contracts;
using RaftMQ.Http.Answers;
using RaftMQ.Http.Fields;
using RaftMQ.Http.Peers;
using RaftMQ.Http.Routing;

namespace RaftMQ.Http.Endpoints;

/// <summary>Lists and closes the AMQP connections of all nodes.</summary>
/// <param name="service">The node.</param>
internal sealed class ConnectionEndpoints(HttpService service)
{
    private const int UsualLimit = 100;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    /// <summary>The answers are large, and share the links between the nodes with Raft.</summary>
    private readonly SemaphoreSlim _listings = new(2);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapRead("/v1/connections", ListAsync).Requires(Requirement.Monitor);
        routes.MapDelete("/v1/connections/{connection}", context => CloseAsync(context, channel: null))
            .Requires(Requirement.Operator with { IsAudited = true });
        routes.MapDelete("/v1/connections/{connection}/channels/{channel}", context => CloseAsync(context, ChannelOf(context)))
            .Requires(Requirement.Operator with { IsAudited = true });
    }

    private async Task ListAsync(HttpContext context)
    {
        var query = QueryFields.Read(context.Request, "search", "offset", "limit");
        int limit = (int)(query.Number("limit", 1, NodeConnections.MaxListed) ?? UsualLimit);
        int offset = (int)(query.Number("offset", 0, NodeConnections.MaxListed - limit) ?? 0);
        var search = new ConnectionSearch(Encoding.UTF8.GetString(query.Text("search") ?? []), offset + limit);
        (uint Node, PeerAnswer Answer)[] answers = await FindAsync(search, context.RequestAborted);
        ConnectionPage[] pages = [.. answers.Select(each => each.Answer.Connections).OfType<ConnectionPage>()];
        await JsonAnswer.SendAsync(context, 0, writer =>
        {
            ConnectionReport[] shown = [.. pages.SelectMany(page => page.Connections).Skip(offset).Take(limit)];
            writer.WritePropertyName("connections");
            JsonSerializer.Serialize(writer, shown, PeerJson.Default.ConnectionReportArray);
            writer.WriteNumber("total", pages.Sum(page => page.Total));
            writer.WriteStartArray("unreachable");
            foreach ((uint node, _) in answers.Where(each => each.Answer.Connections is null))
            {
                writer.WriteNumberValue(node);
            }

            writer.WriteEndArray();
        });
    }

    private async Task<(uint Node, PeerAnswer Answer)[]> FindAsync(ConnectionSearch search, CancellationToken clientGone)
    {
        if (!await _listings.WaitAsync(_timeout, clientGone))
        {
            throw new ProblemException(new Problem(Reason.Overloaded, "this node lists connections for other clients"));
        }

        try
        {
            return await service.Peers.AskAllAsync(new PeerQuestion { Connections = search }, _timeout);
        }
        finally
        {
            _listings.Release();
        }
    }

    private async Task CloseAsync(HttpContext context, int? channel)
    {
        string id = context.RouteText("connection");
        byte[]? reason = QueryFields.Read(context.Request, "reason").Text("reason");
        var close = new ConnectionClose(id, reason is null ? "closed by an operator" : Encoding.UTF8.GetString(reason), channel);
        bool? isClosed = NodeOf(id) is { } node
            ? (await service.Peers.AskAsync(node, new PeerQuestion { Close = close }, _timeout)).Closed : false;
        if (isClosed != true)
        {
            throw new ProblemException(isClosed is null
                ? Problem.Of(Reason.OutcomeUnknown, $"node {NodeOf(id)} does not answer", "see that it runs, and send it again")
                : channel is null ? new Problem(Reason.NoSuchConnection)
                : Problem.Of(
                    Reason.NoSuchConnection, $"the connection does not exist, or has no channel {channel}",
                    "GET /v1/connections lists the channels"));
        }

        JsonAnswer.Write(context.Response, StatusCodes.Status200OK, "{}"u8);
    }

    private static int ChannelOf(HttpContext context) =>
        ushort.TryParse(context.RouteText("channel"), NumberStyles.None, CultureInfo.InvariantCulture, out ushort number)
            ? number
            : throw new ProblemException(
                Problem.Of(Reason.BadValue, "the channel is not a number up to 65535", "GET /v1/connections lists the channels"));

    /// <summary>The member that an id begins with; null if there is none.</summary>
    private NodeId? NodeOf(string id) =>
        uint.TryParse(id.Split('-')[0], NumberStyles.None, CultureInfo.InvariantCulture, out uint number) && number > 0
            && service.Queues.Status.Membership?.Find(new NodeId(number)) is not null ? new NodeId(number) : null;
}
