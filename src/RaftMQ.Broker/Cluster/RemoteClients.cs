namespace RaftMQ.Broker.Cluster;

/// <summary>Counts and closes AMQP connections, on whichever node they are.</summary>
internal sealed class RemoteClients
{
    /// <summary>A hanging node delays the opening of a connection or a channel by this time at most.</summary>
    private static readonly TimeSpan CountTimeout = TimeSpan.FromMilliseconds(500);

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    private readonly PeerRpc _peers;
    private readonly PeerRpc.Method<ConnectionClose, CloseVerdict> _close;
    private readonly PeerRpc.Method<ReplyAddressRequest, ReplyAddressReply> _findReplyAddress;

    public RemoteClients(PeerRpc peers, ClientDirectory clients, uint self)
    {
        _peers = peers;
        _close = peers.Define<ConnectionClose, CloseVerdict>(
            "close", PeerJson.Default, async close => new CloseVerdict(await CloseHereAsync(clients, self, close)));
        _findReplyAddress = peers.Define<ReplyAddressRequest, ReplyAddressReply>(
            "reply-address", PeerJson.Default,
            request => Task.FromResult<ReplyAddressReply?>(new(ReplyAddresses.ContainsKey(request.RoutingKey))));
        PeerRpc.Method<CountRequest, CountReply> count = peers.Define<CountRequest, CountReply>(
            "count", PeerJson.Default,
            request => Task.FromResult(request.Key.User is null ? null : new CountReply(clients.Counts.OnThisNode(request.Key))));
        clients.Counts.AskOtherNodes = async key => (await count.CallAllAsync(new(key), CountTimeout))
            .Where(reply => reply.Node != self)
            .Aggregate(default(ClientUse), (sum, reply) => sum.Plus(reply.Value?.Use ?? default));
    }

    /// <summary>The set of the routing keys at which clients of this node wait for direct replies.</summary>
    public ConcurrentDictionary<string, bool> ReplyAddresses { get; } = [];

    /// <summary>The id of a connection includes its start, because the session ids of a busy node wrap around.</summary>
    public static string IdOf(uint node, uint session, long connectedMs) => $"{node}-{session}-{connectedMs}";

    /// <exception cref="ProblemException">No node has the connection, or a node that may have it has not responded.</exception>
    public async Task CloseAsync(ConnectionClose close)
    {
        // An id begins with its node. A name does not.
        bool isId = uint.TryParse(close.Id.Split('-')[0], NumberStyles.None, CultureInfo.InvariantCulture, out uint named);
        PeerReply<CloseVerdict>[] replies = await Task.WhenAll(
            _peers.Nodes.Where(node => !isId || node == named).Select(node => _close.CallAsync(node, close, CloseTimeout)));
        if (replies.Any(reply => reply.Value?.IsClosed == true))
        {
            return;
        }

        PeerReply<CloseVerdict>[] silent = Array.FindAll(replies, reply => reply.Value is null);
        string nodes = string.Join(", ", silent.Select(reply => $"node {reply.Node}"));
        if (silent.Any(reply => isId || reply.WasSent))
        {
            throw new ProblemException(
                Problem.Of(Reason.OutcomeUnknown, $"no response from {nodes}",
                    "check that all nodes are running, and send the request again"));
        }

        string channel = close.Channel is null ? "" : $", or it has no channel {close.Channel}";
        string unreached = nodes == "" ? "" : $"; cannot connect to {nodes}";
        throw new ProblemException(Problem.Of(
            Reason.NoSuchConnection, $"no connection '{close.Id}'{channel}{unreached}", Reason.NoSuchConnection.Advice));
    }

    /// <summary>Whether any node has the reply address. A node that does not respond in time is assumed to have it.</summary>
    public async Task<bool> HasReplyAddressAsync(string routingKey) => ReplyAddresses.ContainsKey(routingKey)
        || (await _findReplyAddress.CallAllAsync(new(routingKey), CountTimeout))
            .Any(reply => reply.Value?.Exists ?? reply.WasSent);

    private static IListedClient? FindById(ClientDirectory clients, uint self, string id) =>
        id.Split('-') is [_, var second, ..] && uint.TryParse(second, CultureInfo.InvariantCulture, out uint session)
        && clients.FindBySession(session) is { } found
        && (id == $"{self}-{session}" || id == IdOf(self, session, found.ConnectedAt.ToUnixTimeMilliseconds())) ? found : null;

    private static async Task<bool> CloseHereAsync(ClientDirectory clients, uint self, ConnectionClose close)
    {
        IListedClient? client = clients.Find(close.Id) ?? FindById(clients, self, close.Id);
        if (close.Channel is { } channel)
        {
            return client is not null && await client.UseChannelsAsync(channels => channels.CloseChannel(channel, close.Reason));
        }

        client?.Close(close.Reason);
        return client is not null;
    }
}

/// <summary>Asks a node to close a connection or one of its channels. The client receives the reason.</summary>
/// <param name="Id">The id of the connection, the id of its session, or its name.</param>
internal sealed record ConnectionClose(string Id, string Reason, int? Channel = null);

/// <param name="IsClosed">False if the node has no such connection or channel.</param>
internal sealed record CloseVerdict(bool IsClosed);

internal sealed record ReplyAddressRequest(string RoutingKey);

internal sealed record ReplyAddressReply(bool Exists);

internal sealed record CountRequest(ClientKey Key);

internal sealed record CountReply(ClientUse Use);
