namespace RaftMQ.Broker;

// Statistics and clients of the whole cluster.
public sealed partial class BrokerSession
{
    /// <summary>The largest message that is loaded from the disk only for its timestamp.</summary>
    private const int MaxHeadBytes = 256 * 1024;

    /// <summary>How many delayed and parked messages are skipped in the search for the head of a queue.</summary>
    private const int MaxSkippedMessages = 100;

    /// <summary>A queue with more consumers than this counts as a large response.</summary>
    private const int FewConsumers = 100;

    /// <summary>Runs a read of statistics, and adds the history that their rates need.</summary>
    /// <param name="read">Calls one method of this session that returns statistics.</param>
    public async Task<(T Value, HistoryView History)> WithHistoryAsync<T>(Func<BrokerSession, Task<T>> read)
    {
        await _broker.History.WaitForRatesAsync(Aborted);
        return (await read(this), _broker.History.View());
    }

    /// <summary>Says what a queue is doing, and names the consumers that it waits for.</summary>
    /// <exception cref="ProblemException">The queue does not exist.</exception>
    public async Task<(QueueInfo Queue, QueueDiagnosis Diagnosis)> DiagnoseAsync(QueueName queue)
    {
        await RequireVisibleAsync(queue.VirtualHost);
        await _broker.History.WaitForRatesAsync(Aborted);
        QueueCondition condition = await ReadAsync(state => ConditionOf(state, queue))
            ?? throw new ProblemException(Outcomes.NoSuchQueue($"{queue}"));
        return (condition.Info, condition.Diagnose(
            condition.WaitsForConsumers ? (await ListNamedConsumersAsync(queue, FewConsumers)).Items : []));
    }

    /// <summary>Says what the queues of one page are doing, without asking other nodes. Leaves out deleted queues.</summary>
    public async Task<IEnumerable<(QueueInfo Queue, QueueDiagnosis Diagnosis)>> DiagnoseAsync(IEnumerable<QueueName> queues)
    {
        QueueName[] visible = [.. queues.Where(queue => Caller.MaySee(queue.VirtualHost))];
        await _broker.History.WaitForRatesAsync(Aborted);
        QueueCondition?[] found = await ScanAsync(state => Array.ConvertAll(visible, queue => ConditionOf(state, queue)));
        return found.OfType<QueueCondition>().Select(condition => (condition.Info, condition.Diagnose([])));
    }

    /// <summary>Lists the consumers of a queue, and asks their nodes for <see cref="ListedConsumer.Client"/>.</summary>
    public async Task<ListPage<ListedConsumer>> ListNamedConsumersAsync(QueueName queue, int limit)
    {
        ListPage<ListedConsumer> page = await ListConsumersAsync(queue, limit);
        ClientList clients = await FindQueueAsync(queue) is { } found ? await ListConsumerDetailsAsync(found) : new([], []);
        ILookup<(uint, uint), string> names = (
            from client in clients.Connections
            from consumer in client.Channels.SelectMany(channel => channel.Consumers)
            select (client.Node, consumer.Id, Name: $"{client.ClientName ?? consumer.Tag} at {client.Name.Split(" -> ")[0]}"))
            .ToLookup(each => (each.Node, each.Id), each => each.Name);
        return new(
            [.. page.Items.Select(each => each with { Client = names[(each.Node, (uint)each.Consumer.Id)].FirstOrDefault() })],
            page.Total);
    }

    /// <summary>The statistics of a virtual host; null means all virtual hosts that the client may see.</summary>
    public Task<HostTotals[]> ListHostTotalsAsync(uint? virtualHost) =>
        ListAsync(virtualHost, HostTotals.Of, host => host.Statistics.Id, isLarge: false);

    /// <summary>
    /// The statistics of the exchanges that clients have published to. Null means all virtual hosts that the client may see.
    /// </summary>
    public Task<ExchangeStatistics[]> ListExchangeStatisticsAsync(uint? virtualHost) =>
        ListAsync(virtualHost, state => state.StatisticsOfExchanges(), exchange => exchange.VirtualHost);

    /// <summary>The statistics of an exchange; null if the exchange does not exist.</summary>
    public async Task<ExchangeStatistics?> FindExchangeStatisticsAsync(uint virtualHost, Utf8Text exchange)
    {
        await RequireVisibleAsync(virtualHost);
        return await ReadAsync(state => state.StatisticsOf(virtualHost, exchange));
    }

    /// <summary>
    /// The property <c>timestamp</c> of the first message of a queue that is ready or held, in seconds. Null if there is no such
    /// message, or if the message is large or cannot be read now.
    /// </summary>
    public async Task<long?> ReadHeadTimestampAsync(QueueName queue)
    {
        await RequireVisibleAsync(queue.VirtualHost);
        ReadResult<IReadOnlyList<ReceivedMessage>> read = await Node.ReadMessagesAsync(Find, isLocal: true, Aborted);
        return read.Value is [var head] && MessageProperties.TryRead(head.Content.Properties, out MessageProperties properties)
            ? properties.TimestampSeconds
            : null;

        Delivery[] Find(QueueEngine state) =>
        [
            .. state.Messages(queue).Take(MaxSkippedMessages)
                .Where(stored => stored.Holder == 0 || !Holder.IsQueue(stored.Holder)).Take(1)
                .Where(stored => stored.Message.Length <= MaxHeadBytes)
                .Select(stored => new Delivery(stored.Holder, state.FindQueue(queue)!.Id, stored.Position, stored.Message)),
        ];
    }

    /// <summary>The AMQP connections of all nodes, with their channels and consumers. Needs the role monitor.</summary>
    public async Task<ClientList> ListClientsAsync(ClientQuery query)
    {
        await Caller.RequireAsync(UserRole.Monitor, Aborted);
        await _connection.ReserveResponseAsync();
        return await AskNodesAsync(all => all.ListAsync(query));
    }

    /// <summary>The AMQP consumers of a virtual host on all nodes; null means all visible virtual hosts.</summary>
    public async Task<ClientList> ListConsumerDetailsAsync(uint? virtualHost)
    {
        uint[] hosts = await ListAsync(virtualHost, state => state.VirtualHosts().Select(host => host.Id), id => id);
        return await AskNodesAsync(all => all.ListAsync(new ClientQuery(ClientDepth.Consumers) { VirtualHosts = hosts }));
    }

    /// <summary>
    /// The AMQP consumers of a queue. Only the nodes that have such consumers are asked, so another node that hangs causes no
    /// delay.
    /// </summary>
    public async Task<ClientList> ListConsumerDetailsAsync(QueueInfo queue)
    {
        await RequireVisibleAsync(queue.Name.VirtualHost);
        uint[] nodes = queue.Subscribed == 0 ? []
            : queue.Consumers > FewConsumers ? await ScanAsync(NodesOf)
            : await ReadAsync(NodesOf);
        var query = new ClientQuery(ClientDepth.Consumers) { VirtualHosts = [queue.Name.VirtualHost], Queue = $"{queue.Name}" };
        return nodes is [] ? new([], []) : await AskNodesAsync(all => all.ListAsync(query, nodes));

        uint[] NodesOf(QueueEngine state) =>
        [
            .. state.ConsumersOf(queue.Name).Where(consumer => consumer.IsSubscribed)
                .Select(consumer => Holder.RunOf(consumer.Id)).Distinct()
                .Select(state.FindRun).OfType<RunInfo>().Select(run => run.Node).Order(),
        ];
    }

    /// <summary>
    /// Counts the AMQP connections and channels on all nodes. Includes only the virtual hosts that the client may see, and the
    /// churn only for the role monitor.
    /// </summary>
    /// <returns>The totals, and a text for each node that is missing from them.</returns>
    public async Task<(ClientTotals Totals, string[] Warnings)> CountClientsAsync(IEnumerable<uint> virtualHosts)
    {
        (ClientTotals totals, string[] warnings) =
            await AskNodesAsync(all => all.CountAsync([.. virtualHosts.Where(Caller.MaySee)]));
        return (Caller.Role >= UserRole.Monitor ? totals : totals with { Churn = [] }, warnings);
    }

    /// <summary>Closes the AMQP connection with a name, on any node. Needs the role operator.</summary>
    /// <param name="name">See <see cref="IListedClient.Name"/>.</param>
    /// <param name="reason">The text that the client of the closed connection receives.</param>
    public Task CloseClientAsync(string name, string reason) => AuditAsync(UserRole.Operator, async () =>
    {
        await _broker.AllClients.CloseAsync(name, reason);
        return Done;
    });

    private QueueCondition? ConditionOf(QueueEngine state, QueueName queue) =>
        state.FindQueue(queue) is { } info ? QueueCondition.Of(state, info, _broker.History.View(), NowMsOf(state)) : null;

    private Task<T> AskNodesAsync<T>(Func<ClusterClients, Task<T>> ask) =>
        _broker.AllClients.InTurnAsync(Caller.Login.User, ask, Aborted);
}

/// <summary>The statistics of a virtual host, and the numbers of its objects.</summary>
/// <param name="Exchanges">The number of exchanges, including the default exchange.</param>
/// <param name="Consumers">The number of subscribed consumers.</param>
public sealed record HostTotals(HostStatistics Statistics, int Queues, int Exchanges, int Consumers)
{
    internal static IEnumerable<HostTotals> Of(QueueEngine state)
    {
        var sums = new Dictionary<uint, MessageCounts>();
        foreach ((QueueName name, MessageCounts counts) in state.Counts())
        {
            sums[name.VirtualHost] = sums.GetValueOrDefault(name.VirtualHost).Plus(counts);
        }

        var exchanges = state.Exchanges().CountBy(exchange => exchange.VirtualHost).ToDictionary();
        return
            from host in state.VirtualHosts()
            let sum = sums.GetValueOrDefault(host.Id)
            select new HostTotals(
                HostStatistics.Of(state, host.Id, sum.Depth), sum.Queues,
                exchanges.GetValueOrDefault(host.Id) + 1, sum.Consumers);
    }
}
