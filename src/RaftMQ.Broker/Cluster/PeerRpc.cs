using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace RaftMQ.Broker.Cluster;

/// <summary>
/// Queries other nodes for their local state, and responds to their queries. This lets every node report on the whole cluster.
/// The node that sends a query checks the permissions of its client.
/// </summary>
public sealed class PeerRpc
{
    /// <summary>
    /// The timeout for asking other nodes for their client counts. A hanging node delays the opening of a connection or a channel
    /// by this time at most.
    /// </summary>
    private static readonly TimeSpan _countTimeout = TimeSpan.FromMilliseconds(500);

    private readonly IQueueService _queues;
    private readonly NodeMonitor _monitor;
    private readonly ClientDirectory _clients;
    private readonly NodeConnections _connections;
    private readonly NodeClients _details;
    private Ask _ask = (_, _, _) => Task.FromResult<ReadOnlyMemory<byte>?>(null);

    internal PeerRpc(IQueueService queues, NodeMonitor monitor, ClientDirectory clients, Sampler history)
    {
        (_queues, _monitor, _clients) = (queues, monitor, clients);
        _connections = new NodeConnections(queues, clients, monitor.Node);
        _details = new NodeClients(queues, clients, history, monitor.Node);
    }

    /// <inheritdoc cref="Node.PeerRpcChannel.AskAsync"/>
    public delegate Task<ReadOnlyMemory<byte>?> Ask(NodeId node, ReadOnlyMemory<byte> question, TimeSpan timeout);

    /// <summary>This node and all members, ordered by id.</summary>
    internal IEnumerable<uint> Nodes =>
        (_queues.Status.Membership?.Members ?? []).Select(member => member.Node.Value).Append(_monitor.Node).Distinct().Order();

    /// <summary>Sets the function that sends questions to other nodes. Call this once the node has started.</summary>
    public void Connect(Ask ask) => (_ask, _clients.Counts.AskOtherNodes) = (ask, CountOnOthersAsync);

    /// <summary>Replies to another node. A question that is invalid or unknown gets an empty reply.</summary>
    public async Task<byte[]> RespondAsync(ReadOnlyMemory<byte> question)
    {
        PeerResponse reply = Parse(question, PeerJson.Default.PeerQuestion) is { } known ? await ReplyAsync(known) : new();
        return JsonSerializer.SerializeToUtf8Bytes(reply, PeerJson.Default.PeerResponse);
    }

    /// <summary>Asks one node, which may be this node.</summary>
    internal async Task<PeerResponse> AskAsync(uint node, PeerQuestion question, TimeSpan timeout)
    {
        if (node == _monitor.Node)
        {
            return await ReplyAsync(question);
        }

        byte[] json = JsonSerializer.SerializeToUtf8Bytes(question, PeerJson.Default.PeerQuestion);
        return await _ask(new NodeId(node), json, timeout) is { } reply
            ? Parse(reply, PeerJson.Default.PeerResponse) ?? new()
            : new PeerResponse { WasNotSent = true };
    }

    /// <summary>Asks this node and all members in parallel. The replies are ordered by node id.</summary>
    internal Task<(uint Node, PeerResponse Reply)[]> AskAllAsync(PeerQuestion question, TimeSpan timeout) =>
        Task.WhenAll(Nodes.Select(async node => (node, await AskAsync(node, question, timeout))));

    private async Task<ClientUse> CountOnOthersAsync(ClientKey key) =>
        (await AskAllAsync(new PeerQuestion { Count = key }, _countTimeout)).Where(each => each.Node != _monitor.Node)
            .Aggregate(default(ClientUse), (sum, each) => sum.Plus(each.Reply.Count ?? default));

    private async Task<PeerResponse> ReplyAsync(PeerQuestion question) => question switch
    {
        { Facts: true } => new() { Facts = _monitor.Facts() },
        { Process: true } => new() { Facts = _monitor.Facts(), Process = _monitor.MeasureProcess() },
        { Connections: { } search } => new() { Connections = await _connections.FindAsync(search) },
        { Clients: { } page } => new() { Clients = await _details.FindAsync(page) },
        { Totals: { } hosts } => new() { Totals = _details.Count(hosts) },
        { Count: { User: not null } key } => new() { Count = _clients.Counts.OnThisNode(key) },
        { Close: { } close } => new() { Closed = _connections.Close(close) },
        { Change: { } forwarded } when forwarded.ToChange() is { } change =>
            new() { Change = ChangeVerdict.Of(await _queues.ChangeAsync(change, CancellationToken.None)) },
        _ => new(),
    };

    private static T? Parse<T>(ReadOnlyMemory<byte> json, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return json.IsEmpty ? null : JsonSerializer.Deserialize(json.Span, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <summary>A query from one node to another. Exactly one property is set.</summary>
internal sealed record PeerQuestion
{
    /// <summary>Asks for <see cref="NodeFacts"/>.</summary>
    public bool? Facts { get; init; }

    /// <summary>Asks for <see cref="NodeFacts"/> and <see cref="ProcessFacts"/>.</summary>
    public bool? Process { get; init; }

    public ConnectionSearch? Connections { get; init; }

    public ClientPageQuestion? Clients { get; init; }

    /// <summary>Asks for the <see cref="ClientTotals"/> of the virtual hosts with these ids.</summary>
    public uint[]? Totals { get; init; }

    /// <summary>Asks how many connections or channels a user and a virtual host have.</summary>
    public ClientKey? Count { get; init; }

    public ConnectionClose? Close { get; init; }

    public ForwardedChange? Change { get; init; }
}

/// <summary>The reply to a question. All properties are null if the node has not replied, or cannot read the question.</summary>
internal sealed record PeerResponse
{
    public NodeFacts? Facts { get; init; }

    public ProcessFacts? Process { get; init; }

    public ConnectionPage? Connections { get; init; }

    public ClientPage? Clients { get; init; }

    public ClientTotals? Totals { get; init; }

    public ClientUse? Count { get; init; }

    /// <summary>Whether the connection or the channel was closed; false if it did not exist.</summary>
    public bool? Closed { get; init; }

    public ChangeVerdict? Change { get; init; }

    /// <summary>Whether the question was never sent to the other node. The question then had no effect.</summary>
    [JsonIgnore]
    public bool WasNotSent { get; init; }
}

/// <summary>
/// Source-generated JSON for questions and replies. A new field needs a default value, because older nodes do not send it.
/// </summary>
[JsonSerializable(typeof(PeerQuestion))]
[JsonSerializable(typeof(PeerResponse))]
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
internal sealed partial class PeerJson : JsonSerializerContext;
