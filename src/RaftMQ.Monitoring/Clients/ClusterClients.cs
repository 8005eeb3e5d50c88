namespace RaftMQ.Monitoring.Clients;

/// <summary>Lists the AMQP connections, channels and consumers of all nodes.</summary>
internal sealed class ClusterClients(MessageBroker broker, NodeClients own)
{
    /// <summary>How long a node that hangs delays a list. KEDA and Telegraf give up after three seconds.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>After this time no node is asked for a further page.</summary>
    private static readonly TimeSpan ListTimeout = TimeSpan.FromSeconds(10);

    private readonly long _maxListBytes = Math.Clamp(broker.Configuration.Replica.Heap.Bytes / 16, 4 << 20, 128 << 20);

    private readonly PeerRpc.Method<ClientPageRequest, ClientPage> _page =
        broker.Peers.Define<ClientPageRequest, ClientPage>("clients", MonitoringJson.Default, own.FindAsync);

    private readonly PeerRpc.Method<uint[], ClientTotals> _totals = broker.Peers.Define<uint[], ClientTotals>(
        "totals", MonitoringJson.Default, hosts => Task.FromResult<ClientTotals?>(own.Count(hosts)));

    private readonly ClusterErrors _errors = new(broker);

    /// <summary>Limits the concurrent requests, because their replies share the links between the nodes with the log.</summary>
    private readonly FairSemaphore _turns = new(permits: 32, permitsOfUser: 16);

    /// <summary>Runs a request of a user when it is that user's turn.</summary>
    public async Task<T> InTurnAsync<T>(string user, Func<ClusterClients, Task<T>> ask, CancellationToken cancellation)
    {
        using IDisposable turn = await _turns.TakeAsync(user, cancellation);
        return await ask(this);
    }

    /// <param name="payer">The client that pays for the memory of the list.</param>
    /// <param name="nodes">The nodes to ask; null for all.</param>
    public async Task<ClientList> ListAsync(ClientQuery query, IClientConnection payer, IEnumerable<uint>? nodes = null)
    {
        long began = broker.Clock.GetTimestamp();
        long bytes = 0;
        ClientList[] lists = await Task.WhenAll((nodes ?? broker.Peers.Nodes).Select(ListOfAsync));
        return new([.. lists.SelectMany(list => list.Connections)], [.. lists.SelectMany(list => list.Warnings)])
        {
            Total = lists.Sum(list => list.Total),
            Unreachable = [.. lists.SelectMany(list => list.Unreachable)],
        };

        async Task<ClientList> ListOfAsync(uint node)
        {
            List<ConnectionDetails> found = [];
            var request = new ClientPageRequest(query, From: null);
            int? total = null;
            while ((await _page.CallAsync(node, request, Timeout)).Value is { } page)
            {
                payer.PayForResponse(page.Bytes);
                found.AddRange(page.Connections);
                total ??= page.Total;
                request = new(query, page.Next, Rank: found.Count);
                if (page.Next is null || found.Count >= query.Limit)
                {
                    return new(found, []) { Total = total.Value };
                }

                if (query.Limit is null && (Interlocked.Add(ref bytes, page.Bytes) >= _maxListBytes
                    || broker.Clock.GetElapsedTime(began) >= ListTimeout))
                {
                    return new(found, [$"node {node} has more clients than fit into one list; ask for one vhost"]);
                }
            }

            return new(found, [Silent(node)]) { Total = found.Count, Unreachable = [node] };
        }
    }

    /// <inheritdoc cref="ClusterErrors.ListAsync"/>
    public Task<ClientErrorList> ListErrorsAsync(Caller caller, string? search) => _errors.ListAsync(caller, search, Timeout);

    /// <summary>Adds up the connections and channels of some virtual hosts on all nodes that respond.</summary>
    public async Task<(ClientTotals Totals, string[] Warnings)> CountAsync(uint[] virtualHosts)
    {
        PeerReply<ClientTotals>[] replies = await _totals.CallAllAsync(virtualHosts, Timeout);
        ClientTotals[] totals = [.. replies.Select(each => each.Value).OfType<ClientTotals>()];
        ChurnCount[] churn =
        [
            .. totals.SelectMany(each => each.Churn).GroupBy(each => each.Figure).Select(same => new ChurnCount(
                same.Key, same.Sum(each => each.Count),
                same.Any(each => each.Rate is not null) ? Math.Round(same.Sum(each => each.Rate ?? 0), 3) : null)),
        ];
        return (
            new(totals.Sum(each => each.Connections), totals.Sum(each => each.Channels), churn),
            [.. replies.Where(each => each.Value is null).Select(each => Silent(each.Node))]);
    }

    private static string Silent(uint node) => $"node {node} does not respond; its clients are not listed";
}
