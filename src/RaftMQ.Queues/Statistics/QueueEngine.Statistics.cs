namespace RaftMQ.Queues;

// Reads for statistics and diagnoses. The types are in Statistics.cs and QueueView.cs.
public sealed partial class QueueEngine
{
    /// <summary>
    /// The log index after which the counters that are not replicated began at 0: the index of the snapshot that this engine was
    /// restored from, or 0. Two readings of such a counter can be compared only if this value is the same.
    /// </summary>
    public ulong CountedSince { get; private set; }

    /// <summary>Another object after the whole state was replaced. An enumeration of the earlier state must then end.</summary>
    public object StateIdentity => _state;

    /// <summary>Whether a <see cref="Capture"/> is still open, so that the engine copies the pages that it changes.</summary>
    public bool HasOpenCapture => _state.Memory.Versions.IsOpen;

    /// <summary>How many publishes reached no queue and went back to their publishers. Not replicated.</summary>
    public long Returned => _state.Returned;

    /// <summary>The statistics of the queue with this id, or null if the queue does not exist.</summary>
    public QueueStatistics? StatisticsOf(uint queue) => _state.Queues.Find(queue)?.ToStatistics(CountedSince);

    /// <summary>The layers of a queue. For a missing queue, returns the layers that this declaration would give it.</summary>
    public SettingLayers LayersOf(QueueName name, QueueDeclaration declaration)
    {
        long steps = 0;
        return _state.Queues.Find(name)?.Layers ?? _state.Policies.Apply(name, new SettingLayers(declaration), ref steps);
    }

    /// <summary>The statistics of each of the <see cref="Queues"/>.</summary>
    public IEnumerable<QueueStatistics> StatisticsOfQueues() => VisibleQueues().Select(queue => queue.ToStatistics(CountedSince));

    /// <summary>The statistics of an exchange, or null if the exchange does not exist.</summary>
    /// <param name="exchange">Empty for the default exchange.</param>
    public ExchangeStatistics? StatisticsOf(uint virtualHost, Utf8Text exchange)
    {
        if (exchange.IsEmpty)
        {
            return _state.VirtualHosts.Find(virtualHost) is { } host ? StatisticsOfDefault(host) : null;
        }

        return _state.Topology.Find(virtualHost, exchange) is { } found ? StatisticsOf(found) : null;
    }

    /// <summary>The statistics of the exchanges that clients have published to. Enumerates like <see cref="Queues"/>.</summary>
    public IEnumerable<ExchangeStatistics> StatisticsOfExchanges() =>
        _state.VirtualHosts.States.ToArray().Where(host => host.DefaultExchange.Published > 0).Select(StatisticsOfDefault).Concat(
            _state.Topology.Exchanges.ToArray().Where(exchange => exchange is { IsDeleted: false, Counters.Published: > 0 })
                .Select(StatisticsOf));

    /// <summary>The counters of a virtual host; all 0 if there is no such virtual host.</summary>
    public HostCounters CountersOf(uint virtualHost) => _state.VirtualHosts.Find(virtualHost)?.Counters ?? default;

    /// <summary>
    /// The id of the only consumer that a queue serves, or 0 if no consumer is subscribed. Null unless the queue has a single
    /// active consumer.
    /// </summary>
    public ulong? ActiveConsumerOf(QueueName name) =>
        _state.Queues.Find(name) is { Settings.SingleActiveConsumer: true } queue ? queue.Active?.Id ?? 0 : null;

    /// <summary>What was published since this node loaded its state. Empty if nobody wants the events of the engine.</summary>
    public FlowTable Flows => _state.Events.Flows;

    /// <summary>Null if the queue does not exist.</summary>
    public QueueView? ViewOf(QueueName queue) => _state.Queues.Find(queue) is { } found ? new QueueView(found, _state) : null;

    /// <summary>The view of an exchange, even if the exchange does not exist.</summary>
    public ExchangeView ViewOf(uint virtualHost, Utf8Text exchange) => new(QueueName.OfExchange(virtualHost, exchange), _state);

    /// <summary>
    /// The queues that exist now, also those of delayed exchanges. Entries may be applied while you enumerate, and no queue is
    /// left out. So check <see cref="QueueView.IsVisible"/>.
    /// </summary>
    public IEnumerable<QueueView> QueueViews() => _state.Queues.InOrder.ToArray().Select(queue => new QueueView(queue, _state));

    /// <summary>The queues of a virtual host by id, from an id on. Entries may be applied while you enumerate.</summary>
    public IEnumerable<QueueView> QueueViews(uint virtualHost, uint fromId) =>
        _state.Queues.Of(virtualHost, fromId).Select(queue => new QueueView(queue, _state));

    /// <summary>The queues with <see cref="QueueView.AwaitsFirstMessage"/>, from an index. Apply no entry meanwhile.</summary>
    public IEnumerable<QueueName> QueuesAwaitingFirstMessage(uint virtualHost) =>
        _state.Queues.AwaitingFirstMessage(virtualHost).Select(queue => queue.Name);

    /// <summary>The virtual hosts that have <see cref="QueuesAwaitingFirstMessage"/>. Apply no entry meanwhile.</summary>
    public IEnumerable<uint> HostsAwaitingFirstMessage() => _state.Queues.HostsAwaitingFirstMessage();

    /// <summary>
    /// The exchanges that have delayed messages, or have dropped a message without a route. These may be deleted exchanges, and
    /// default exchanges. Entries may be applied while you enumerate.
    /// </summary>
    public IEnumerable<ExchangeView> ExchangeViews() => _state.Queues.InOrder.ToArray()
        .Where(queue => queue.IsDelayQueue).Select(queue => queue.Name)
        .Union(_state.Topology.Exchanges.ToArray().Where(each => each is { IsDeleted: false, Counters.Unroutable: > 0 })
            .Select(each => each.DelayQueue))
        .Concat(_state.VirtualHosts.States.ToArray().Where(host => host.DefaultExchange.Unroutable > 0)
            .Select(host => QueueName.OfExchange(host.Id, default)))
        .Where(name => _state.VirtualHosts.All.Find(name.VirtualHost) is not null)
        .Select(name => new ExchangeView(name, _state));

    private ExchangeStatistics StatisticsOf(Exchange exchange) =>
        new(exchange.Id, exchange.VirtualHost, exchange.Name, exchange.Counters, CountedSince);

    private ExchangeStatistics StatisticsOfDefault(VirtualHostState host) =>
        new(0, host.Id, default, host.DefaultExchange, CountedSince);
}
