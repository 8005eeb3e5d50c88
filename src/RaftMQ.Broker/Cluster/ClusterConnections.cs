namespace RaftMQ.Broker.Cluster;

/// <summary>Lists and closes the AMQP connections of all nodes.</summary>
internal sealed class ClusterConnections(IQueueService queues, PeerRpc peers)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Allows only two requests for a connection list at a time, because their replies are large and share the peer links with
    /// Raft.
    /// </summary>
    private readonly SemaphoreSlim _lists = new(2);

    public async Task<ConnectionList> ListAsync(string search, int offset, int limit, CancellationToken cancellation)
    {
        try
        {
            using var timer = new CancellationTokenSource(_timeout, queues.Clock);
            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timer.Token);
            await _lists.WaitAsync(waiting.Token);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new ProblemException(new Problem(Reason.Overloaded, "this node lists connections for other clients"));
        }

        try
        {
            var question = new PeerQuestion { Connections = new ConnectionSearch(search, offset + limit) };
            (uint Node, PeerResponse Reply)[] replies = await peers.AskAllAsync(question, _timeout);
            ConnectionPage[] pages = [.. replies.Select(each => each.Reply.Connections).OfType<ConnectionPage>()];
            return new ConnectionList(
                [.. pages.SelectMany(page => page.Connections).Skip(offset).Take(limit)], pages.Sum(page => page.Total),
                [.. replies.Where(each => each.Reply.Connections is null).Select(each => each.Node)]);
        }
        finally
        {
            _lists.Release();
        }
    }

    public async Task CloseAsync(ConnectionClose close)
    {
        uint? node = MemberOf(close.Id);
        bool? isClosed = node is null ? false : (await peers.AskAsync(node.Value, new() { Close = close }, _timeout)).Closed;
        Problem? problem = isClosed switch
        {
            true => null,
            null => Problem.Of(Reason.OutcomeUnknown, $"node {node} does not respond", "see that it runs, and send it again"),
            false when close.Channel is null => new Problem(Reason.NoSuchConnection),
            false => Problem.Of(
                Reason.NoSuchConnection, $"the connection does not exist, or has no channel {close.Channel}",
                "GET /v1/connections lists the channels"),
        };
        if (problem is not null)
        {
            throw new ProblemException(problem);
        }
    }

    /// <summary>The node id at the start of a connection id; null if that node is not a member.</summary>
    private uint? MemberOf(string id) =>
        uint.TryParse(id.Split('-')[0], NumberStyles.None, CultureInfo.InvariantCulture, out uint node) && node > 0
            && queues.Status.Membership?.Find(new NodeId(node)) is not null ? node : null;
}

/// <summary>Lists and closes the AMQP connections of this node, on behalf of any node.</summary>
internal sealed class NodeConnections(IQueueService queues, ClientDirectory clients, uint node)
{
    // These limits truncate the channel list and the names in the report of a connection. Clients choose the number of channels
    // and the names, and a reply must fit into one peer message.
    private const int MaxChannels = 100;
    private const int MaxCharacters = 200;

    private readonly LocalReads _reads = new(queues, TimeSpan.FromSeconds(1.5));

    /// <summary>Finds the first connections of this node that match a search.</summary>
    /// <returns>Null if the node cannot read its consumers now.</returns>
    public async Task<ConnectionPage?> FindAsync(ConnectionSearch search)
    {
        IListedClient[] found = [.. clients.All.Where(client => search.Text.Length == 0 || Matches(client, search.Text))];
        IListedClient[] page = [.. found.Take(Math.Min(search.Limit, ConnectionList.MaxListed))];
        ReadResult<(int, int)[]>? read =
            await _reads.ReadAsync<(int, int)[]>(engine => [.. page.Select(client => UseOf(client, engine))]);
        return read?.Value is { } uses ? new ConnectionPage([.. page.Zip(uses, Describe)], found.Length) : null;
    }

    /// <returns>False if there is no such connection or channel.</returns>
    public bool Close(ConnectionClose close)
    {
        IListedClient? client = clients.Find(close.Id)
            ?? clients.All.FirstOrDefault(each => IdOf(each) == close.Id || SessionOf(each) == close.Id);
        if (close.Channel is { } channel)
        {
            return client?.CloseChannel(channel, close.Reason) ?? false;
        }

        client?.Close(close.Reason);
        return client is not null;
    }

    /// <summary>
    /// The id of a connection. It includes the time of connecting, because the session ids of a busy node wrap around.
    /// </summary>
    private string IdOf(IListedClient client) => $"{SessionOf(client)}-{client.ConnectedAt.ToUnixTimeMilliseconds()}";

    private string SessionOf(IListedClient client) => $"{node}-{client.Session}";

    private bool Matches(IListedClient client, string text)
    {
        string?[] fields =
        [
            IdOf(client), client.Name, client.Caller.Login.User, client.VirtualHost.Name.ToString(),
            PropertyOf(client, "connection_name"u8),
        ];
        return fields.Any(each => each?.Contains(text, StringComparison.Ordinal) == true);
    }

    private (int Consumers, int Held) UseOf(IListedClient client, QueueEngine engine)
    {
        ConsumerInfo[] consumers = [.. engine.ConsumersOfSession(Holder.Of(engine.LastRunOf(node)?.Id ?? 0, client.Session))];
        return (consumers.Count(consumer => consumer.IsSubscribed), consumers.Sum(consumer => consumer.Held));
    }

    private ConnectionReport Describe(IListedClient client, (int Consumers, int Held) use)
    {
        IReadOnlyList<int> channels = client.Channels;
        return new ConnectionReport(
            IdOf(client), SessionOf(client), node, client.Name, PropertyOf(client, "connection_name"u8),
            PropertyOf(client, "product"u8), client.Caller.Login.User, client.VirtualHost.Name.ToString(), client.IsEncrypted,
            client.ConnectedAt.ToUnixTimeMilliseconds(), channels.Count, [.. channels.Take(MaxChannels)], use.Consumers,
            use.Held, client.PublishesWithoutConfirms);
    }

    internal static string? PropertyOf(IListedClient client, ReadOnlySpan<byte> name)
    {
        foreach (Field field in client.Properties)
        {
            if (field.Name.Span.SequenceEqual(name))
            {
                object? value = field.ToObject();
                string? text = value is byte[] bytes ? Convert.ToBase64String(bytes) : value as string;
                return text is null ? null : string.Concat(text.EnumerateRunes().Take(MaxCharacters));
            }
        }

        return null;
    }
}

/// <summary>Asks for the first connections of a node whose id, names, user or virtual host contain a text.</summary>
internal sealed record ConnectionSearch(string Text, int Limit);

/// <summary>The first connections that match a search, and the number of all matches.</summary>
internal sealed record ConnectionPage(ConnectionReport[] Connections, int Total);

/// <summary>Asks a node to close a connection or one of its channels. The client receives the reason.</summary>
/// <param name="Id">The id of the connection, the id of its session, or its name.</param>
internal sealed record ConnectionClose(string Id, string Reason, int? Channel = null);
