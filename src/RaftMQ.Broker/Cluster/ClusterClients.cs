namespace RaftMQ.Broker.Cluster;

/// <summary>Lists the AMQP connections, channels and consumers of all nodes in full detail, for the management API.</summary>
/// <param name="heapBytes">The memory of this process. A list may use a sixteenth, from 4 to 128 MiB.</param>
internal sealed class ClusterClients(PeerRpc peers, long heapBytes, TimeProvider clock)
{
    /// <summary>How long a node that hangs delays a list. KEDA and Telegraf give up after three seconds.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    /// <summary>After this time no node is asked for a further page.</summary>
    private static readonly TimeSpan _listTimeout = TimeSpan.FromSeconds(10);

    private readonly long _maxListBytes = Math.Clamp(heapBytes / 16, 4 << 20, 128 << 20);

    /// <summary>Limits the concurrent requests, because their replies share the links between the nodes with the log.</summary>
    private readonly FairSemaphore _turns = new(permits: 32, permitsOfUser: 16);

    /// <summary>Runs a request of a user when it is that user's turn.</summary>
    public async Task<T> InTurnAsync<T>(string user, Func<ClusterClients, Task<T>> ask, CancellationToken cancellation)
    {
        await _turns.EnterAsync(user, cancellation);
        try
        {
            return await ask(this);
        }
        finally
        {
            _turns.Leave(user);
        }
    }

    /// <param name="nodes">The nodes to ask; null for all.</param>
    public async Task<ClientList> ListAsync(ClientQuery query, IEnumerable<uint>? nodes = null)
    {
        long began = clock.GetTimestamp();
        long bytes = 0;
        ClientList[] lists = await Task.WhenAll((nodes ?? peers.Nodes).Select(ListOfAsync));
        return new([.. lists.SelectMany(list => list.Connections)], [.. lists.SelectMany(list => list.Warnings)]);

        async Task<ClientList> ListOfAsync(uint node)
        {
            List<ConnectionDetails> found = [];
            ClientPosition? next = null;
            do
            {
                if ((await peers.AskAsync(node, new() { Clients = new(query, next) }, _timeout)).Clients is not { } page)
                {
                    return new(found, [Silent(node)]);
                }

                found.AddRange(page.Connections);
                next = page.Next;
                Interlocked.Add(ref bytes, page.Bytes);
            }
            while (next is not null && Volatile.Read(ref bytes) < _maxListBytes
                && clock.GetElapsedTime(began) < _listTimeout);

            return new(found, next is null ? [] : [$"node {node} has more clients than fit into one list; ask for one vhost"]);
        }
    }

    /// <summary>Adds up the connections and channels of some virtual hosts on all nodes that respond.</summary>
    public async Task<(ClientTotals Totals, string[] Warnings)> CountAsync(uint[] virtualHosts)
    {
        (uint Node, PeerResponse Reply)[] replies = await peers.AskAllAsync(new() { Totals = virtualHosts }, _timeout);
        ClientTotals[] totals = [.. replies.Select(each => each.Reply.Totals).OfType<ClientTotals>()];
        ChurnCount[] churn =
        [
            .. totals.SelectMany(each => each.Churn).GroupBy(each => each.Figure).Select(same => new ChurnCount(
                same.Key, same.Sum(each => each.Count),
                same.Any(each => each.Rate is not null) ? Math.Round(same.Sum(each => each.Rate ?? 0), 3) : null)),
        ];
        return (
            new(totals.Sum(each => each.Connections), totals.Sum(each => each.Channels), churn),
            [.. replies.Where(each => each.Reply.Totals is null).Select(each => Silent(each.Node))]);
    }

    /// <summary>Closes the connection with a name, on whichever node it is.</summary>
    /// <exception cref="ProblemException">No node has the connection, or a node has not responded.</exception>
    public async Task CloseAsync(string name, string reason)
    {
        (uint Node, PeerResponse Reply)[] replies = await peers.AskAllAsync(new() { Close = new(name, reason) }, _timeout);
        if (replies.Any(each => each.Reply.Closed == true))
        {
            return;
        }

        (uint Node, PeerResponse Reply)[] silent = Array.FindAll(replies, each => each.Reply.Closed is null);
        string nodes = string.Join(", ", silent.Select(each => $"node {each.Node}"));
        throw new ProblemException(silent.Any(each => !each.Reply.WasNotSent)
            ? Problem.Of(Reason.OutcomeUnknown, $"no response from {nodes}", "see that all nodes run, and send it again")
            : Problem.Of(Reason.NotFound, $"no connection '{name}'" + (nodes == "" ? "" : $"; cannot connect to {nodes}")));
    }

    private static string Silent(uint node) => $"node {node} does not respond; its clients are missing";
}

/// <summary>Describes the AMQP clients of this node, on behalf of any node.</summary>
internal sealed class NodeClients(IQueueService queues, ClientDirectory clients, Sampler history, uint node)
{
    /// <summary>A page ends at this size, because it shares the link to another node with the log.</summary>
    internal const int MaxPageBytes = 256 * 1024;

    // The sizes of the records without the texts and tables that a client chooses.
    private const int ConnectionBytes = 700;
    private const int ChannelBytes = 150;
    private const int ConsumerBytes = 200;

    private static readonly Figure[] _churn =
        [Figure.ConnectionsOpened, Figure.ConnectionsClosed, Figure.ChannelsOpened, Figure.ChannelsClosed];

    private readonly LocalReads _reads = new(queues, TimeSpan.FromSeconds(0.8));

    public ClientTotals Count(uint[] virtualHosts)
    {
        HashSet<uint> hosts = [.. virtualHosts];
        Trend trend = history.View().OfNode(clients.Counts);
        return new(
            Sum(Resource.Connections), Sum(Resource.Channels),
            [.. _churn.Select(figure => new ChurnCount(figure, trend[figure], trend.RateOf(figure)))]);

        long Sum(Resource resource) =>
            clients.Counts.OfVirtualHosts(resource).Where(each => hosts.Contains(each.VirtualHost)).Sum(each => each.Used);
    }

    /// <returns>Null if the node cannot read its queues now.</returns>
    public async Task<ClientPage?> FindAsync(ClientPageQuestion question)
    {
        var page = new PageBuilder(question.Query, node);
        ClientPosition start = question.From ?? new("", 0, 0);
        HashSet<uint>? hosts = question.Query.VirtualHosts?.ToHashSet();
        foreach (IListedClient client in clients.All.Where(client => string.CompareOrdinal(client.Name, start.Connection) >= 0
            && (question.Query.Connection ?? client.Name) == client.Name && hosts?.Contains(client.VirtualHost.Id) != false))
        {
            if (!page.TryAdd(client, client.Name == start.Connection ? start : new(client.Name, 0, 0)))
            {
                break;
            }
        }

        return page.Consumers.Count == 0 || (await _reads.ReadAsync(page.AddQueueState))?.Value == true ? page.ToPage() : null;
    }

    /// <summary>Collects records until the page is full. A page has at least one record of the deepest kind.</summary>
    private sealed class PageBuilder(ClientQuery query, uint node)
    {
        private readonly List<ConnectionDetails> _connections = [];
        private ClientPosition? _next;
        private int _bytes;

        /// <summary>The queue of each consumer, and where the consumer is in the page.</summary>
        public List<(QueueName Queue, List<ConsumerDetails> List, int Index)> Consumers { get; } = [];

        public ClientPage ToPage() => new(_connections, _next, _bytes);

        /// <returns>False if the page is full.</returns>
        public bool TryAdd(IListedClient client, ClientPosition start)
        {
            if (IsFullAt(start))
            {
                return false;
            }

            ConnectionDetails connection = Describe(client);
            foreach (int number in query.Depth == ClientDepth.Connections ? []
                : client.Channels.Where(each => each >= start.Channel && (query.Channel ?? each) == each))
            {
                ClientPosition at = number == start.Channel ? start : new(client.Name, number, 0);
                if (IsFullAt(at) || !TryAddChannel(client, connection, at))
                {
                    break;
                }
            }

            if (query.Queue is null || connection.Channels.Count > 0)
            {
                _connections.Add(connection);
                _bytes += ConnectionBytes + (2 * (connection.Properties.Length + (connection.ClientName?.Length ?? 0)));
            }

            return _next is null;
        }

        /// <summary>Adds to each consumer what only its queue knows. Runs on the replica's thread.</summary>
        public bool AddQueueState(QueueEngine engine)
        {
            uint run = engine.LastRunOf(node)?.Id ?? 0;
            foreach ((QueueName queue, List<ConsumerDetails> list, int index) in Consumers)
            {
                list[index] = list[index] with
                {
                    IsSingleActive = engine.ActiveConsumerOf(queue) is { } id ? id == Holder.Of(run, list[index].Id) : null,
                    TimeoutMs = engine.FindQueue(queue)?.Settings.ConsumerTimeoutMs,
                };
            }

            return true;
        }

        private bool TryAddChannel(IListedClient client, ConnectionDetails connection, ClientPosition start)
        {
            if (client.DescribeChannel(start.Channel) is not { } channel)
            {
                return true;
            }

            foreach (ConsumerDetails consumer in query.Depth != ClientDepth.Consumers ? []
                : client.ConsumersOf(start.Channel, start.Consumer).Where(each => (query.Queue ?? each.Queue) == each.Queue))
            {
                if (IsFullAt(start with { Consumer = consumer.Id }))
                {
                    break;
                }

                Consumers.Add((QueueName.Of(consumer.Queue, client.VirtualHost.Id), channel.Consumers, channel.Consumers.Count));
                channel.Consumers.Add(consumer);
                _bytes += ConsumerBytes + (2 * (consumer.Tag.Length + consumer.Queue.Length + consumer.Arguments.Length));
            }

            if (query.Queue is null || channel.Consumers.Count > 0)
            {
                connection.Channels.Add(channel);
                _bytes += ChannelBytes;
            }

            return _next is null;
        }

        /// <summary>Whether the page is full. The next page then begins at the position.</summary>
        private bool IsFullAt(ClientPosition position)
        {
            _next = _bytes >= MaxPageBytes ? position : null;
            return _next is not null;
        }

        private ConnectionDetails Describe(IListedClient client) => new(
            node, client.Name, $"{client.VirtualHost.Name}", client.Caller.Login.User, client.Mechanism, client.IsEncrypted,
            $"{client.Local.Address}", client.Local.Port, $"{client.Remote.Address}", client.Remote.Port,
            client.ConnectedAt.ToUnixTimeMilliseconds(), client.HeartbeatSeconds, client.MaxFrameBytes, client.Channels.Count,
            query.Depth == ClientDepth.Connections ? client.Properties.Encoded : default, [])
        {
            ClientName = NodeConnections.PropertyOf(client, "connection_name"u8),
        };
    }
}
