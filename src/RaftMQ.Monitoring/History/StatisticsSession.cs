namespace RaftMQ.Monitoring.History;

/// <summary>The statistics and rates that a logged-in client can see. The counts are linearizable.</summary>
public sealed class StatisticsSession
{
    /// <summary>The largest message that is loaded from the disk only for its timestamp.</summary>
    private const int MaxHeadBytes = 256 * 1024;

    /// <summary>How many delayed and parked messages are skipped in the search for the head of a queue.</summary>
    private const int MaxSkippedMessages = 100;

    private readonly BrokerSession _session;
    private readonly NodeMonitor _monitor;

    internal StatisticsSession(BrokerSession session, NodeMonitor monitor) => (_session, _monitor) = (session, monitor);

    private CancellationToken Aborted => _session.Aborted;

    /// <summary>Runs a read of statistics, and adds the history that their rates need.</summary>
    public async Task<(T Value, HistoryView History)> WithHistoryAsync<T>(Func<Task<T>> read)
    {
        await _monitor.History.WaitForRatesAsync(Aborted);
        return (await read(), _monitor.History.View());
    }

    /// <summary>The statistics of a virtual host; null means all virtual hosts that the client may see.</summary>
    public async Task<HostTotals[]> ListHostTotalsAsync(uint? virtualHost)
    {
        if (virtualHost is { } only)
        {
            await _session.RequireVisibleAsync(only);
        }

        HostStatistics[] hosts = [];
        Dictionary<uint, (MessageCounts Queues, int Exchanges)> sums = [];
        await _session.ScanInStepsAsync(PartsOf, Add, isLarge: false);
        return
        [
            .. from host in hosts
               where virtualHost is null ? _session.Caller.MaySee(host.Id) : host.Id == virtualHost
               let sum = sums.GetValueOrDefault(host.Id)
               select new HostTotals(
                   host with { Messages = sum.Queues.Depth }, sum.Queues.Queues, sum.Exchanges + 1, sum.Queues.Consumers),
        ];

        IEnumerable<(uint Host, MessageCounts Queue, int Exchanges)> PartsOf(QueueEngine state)
        {
            hosts = [.. state.VirtualHosts().Select(host => HostStatistics.Of(state, host.Id, default))];
            return state.Counts().Select(queue => (queue.Name.VirtualHost, queue.Counts, 0))
                .Concat(state.Exchanges().Select(exchange => (exchange.VirtualHost, default(MessageCounts), 1)));
        }

        void Add((uint Host, MessageCounts Queue, int Exchanges) part)
        {
            (MessageCounts queues, int exchanges) = sums.GetValueOrDefault(part.Host);
            sums[part.Host] = (queues.Plus(part.Queue), exchanges + part.Exchanges);
        }
    }

    /// <summary>
    /// The statistics of the exchanges that clients have published to. Null means all virtual hosts that the client may see.
    /// </summary>
    public Task<ExchangeStatistics[]> ListExchangeStatisticsAsync(uint? virtualHost) =>
        _session.ListAsync(virtualHost, state => state.StatisticsOfExchanges(), exchange => exchange.VirtualHost);

    /// <summary>The statistics of an exchange; null if the exchange does not exist.</summary>
    public async Task<ExchangeStatistics?> FindExchangeStatisticsAsync(uint virtualHost, Utf8Text exchange)
    {
        await _session.RequireVisibleAsync(virtualHost);
        return await _session.ReadAsync(state => state.StatisticsOf(virtualHost, exchange));
    }

    /// <summary>
    /// The property <c>timestamp</c> of the first message of a queue that is ready or held, in seconds. Null if there is no such
    /// message, or if the message is large or cannot be read now.
    /// </summary>
    public async Task<long?> ReadHeadTimestampAsync(QueueName queue)
    {
        await _session.RequireVisibleAsync(queue.VirtualHost);
        using Reservation memory = _session.Broker.Memory.Reserve(_session.Connection.Memory, MemoryUse.Outgoing);
        ReadResult<IReadOnlyList<ReceivedMessage>> read = await BrokerSession.WithinAsync(
            memory, () => _session.Node.ReadMessagesAsync(Find, memory, ReadConsistency.Local, Aborted), Aborted);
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
}

/// <summary>The statistics of a virtual host, and the numbers of its objects.</summary>
/// <param name="Exchanges">The number of exchanges, including the default exchange.</param>
/// <param name="Consumers">The number of subscribed consumers.</param>
public sealed record HostTotals(HostStatistics Statistics, int Queues, int Exchanges, int Consumers);
