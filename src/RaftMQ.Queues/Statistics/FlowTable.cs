namespace RaftMQ.Queues.Statistics;

/// <summary>
/// Counts the published messages by exchange and routing key, and by publisher (src/RaftMQ.Monitoring/README.md#diagnosis). The
/// table is bounded, and is not replicated. No rule of the engine reads it. All times are log times in milliseconds.
/// </summary>
public sealed class FlowTable
{
    /// <summary>Each MQTT device has its own name. So all devices count as one service, or they would fill the table.</summary>
    public const string MqttClients = "MQTT clients";

    /// <summary>The keys and publishers of all virtual hosts. An entry has at most 600 bytes.</summary>
    private const int MaxEntries = 8_192;

    private const int SweepIntervalMs = 5_000;

    private static readonly Utf8Text MqttService = Utf8Text.Of(MqttClients);

    private readonly Dictionary<QueueName, KeyCounts> _exchanges = [];
    private readonly Dictionary<(Utf8Text Service, QueueName Target), PublisherFlow> _publishers = [];
    private readonly Dictionary<(uint VirtualHost, Utf8Text Name), PublishingService> _services = [];
    private readonly Dictionary<uint, int> _entriesOfHosts = [];
    private readonly KeyPatterns _patterns = new();
    private int _entries;
    private long _sweptMs;

    // The messages of a batch mostly have one publisher and one exchange. To compare two names is cheaper than to hash them.
    private PublisherFlow? _lastPublisher;
    private KeyCounts? _lastExchange;

    /// <summary>The routing keys that an exchange has got, at most about 100. The exchange may be deleted by now.</summary>
    public IEnumerable<KeyFlow> KeysOf(QueueName exchange) => _exchanges.GetValueOrDefault(exchange)?.Flows ?? [];

    /// <summary>The routing keys of all exchanges of a virtual host.</summary>
    public IEnumerable<KeyFlow> KeysOf(uint virtualHost) =>
        _exchanges.Values.Where(counts => counts.Exchange.VirtualHost == virtualHost).SelectMany(counts => counts.Flows);

    /// <summary>Who has published where in the last ten minutes.</summary>
    public IEnumerable<PublisherFlow> PublishersOf(uint virtualHost, long nowMs) =>
        _publishers.Values.Where(flow => flow.Target.VirtualHost == virtualHost && nowMs - flow.LastMs < Streak.MaxPauseMs);

    /// <param name="queues">The number of queues that get the message.</param>
    /// <returns>Null if the table has no room for the exchange.</returns>
    internal KeyFlow? Count(in Publish publish, in Sender sender, int queues, long nowMs)
    {
        var exchange = QueueName.OfExchange(publish.VirtualHost, new(publish.Content.Exchange));
        ReadOnlyMemory<byte> key = publish.Content.RoutingKey;

        // Generated queue names are not counted, because each client has its own reply queue.
        if (exchange.Utf8.IsEmpty && QueueName.LooksGenerated(key.Span))
        {
            return null;
        }

        bool isNamed = publish.Session == 0 && !sender.Client.IsEmpty;
        Utf8Text name = publish.Session != 0 ? MqttService : isNamed ? sender.Client : sender.User;
        QueueName target = exchange.Utf8.IsEmpty ? new(key, exchange.VirtualHost) : exchange;
        PublisherFlow? publisher = PublisherOf(name, isNamed, target, nowMs);
        publisher?.Add(nowMs);
        KeyFlow? flow = FlowOf(exchange, key, nowMs);
        flow?.Add(publisher?.Service, queues, nowMs);
        return flow;
    }

    internal void Remove(uint virtualHost) => Keep(
        publisher => publisher.Target.VirtualHost != virtualHost, flow => flow.Exchange.VirtualHost != virtualHost);

    private PublisherFlow? PublisherOf(Utf8Text name, bool isNamed, QueueName target, long nowMs)
    {
        if ((_lastPublisher is { } last && last.Service.Name == name && last.Target.Equals(target))
            || _publishers.TryGetValue((name, target), out _lastPublisher) || !TryReserve(target.VirtualHost, nowMs))
        {
            return _lastPublisher;
        }

        if (!_services.TryGetValue((target.VirtualHost, name), out PublishingService? service))
        {
            service = new PublishingService(name.Copy(), isNamed);
            _services.Add((target.VirtualHost, service.Name), service);
        }

        _lastPublisher = new PublisherFlow(service, target with { Utf8 = target.Utf8.ToArray() });
        _publishers.Add((service.Name, _lastPublisher.Target), _lastPublisher);
        return _lastPublisher;
    }

    private KeyFlow? FlowOf(QueueName exchange, ReadOnlyMemory<byte> routingKey, long nowMs)
    {
        KeyCounts? counts =
            _lastExchange?.Exchange.Equals(exchange) == true ? _lastExchange : _exchanges.GetValueOrDefault(exchange);
        _lastExchange = counts;
        Utf8Text key = _patterns.WithoutIds(routingKey);
        if (counts?.Find(key, _patterns) is { } known)
        {
            return known;
        }

        if (counts is { IsFull: true })
        {
            int before = counts.Count;
            KeyFlow? shared = counts.MakeRoomFor(key, _patterns, nowMs);
            CountEntries(exchange.VirtualHost, counts.Count - before);
            if (shared is not null)
            {
                return shared;
            }
        }

        if (!TryReserve(exchange.VirtualHost, nowMs))
        {
            return null;
        }

        // A sweep may have removed the exchange.
        if (!_exchanges.TryGetValue(exchange, out counts))
        {
            counts = new KeyCounts(exchange with { Utf8 = exchange.Utf8.ToArray() });
            _exchanges.Add(counts.Exchange, counts);
        }

        return counts.Add(key, nowMs);
    }

    /// <summary>
    /// Reserves one entry. A virtual host gets it only while it has fewer entries than are still free, so it cannot fill the
    /// table.
    /// </summary>
    private bool TryReserve(uint virtualHost, long nowMs)
    {
        if (!HasRoom(virtualHost) && nowMs - _sweptMs >= SweepIntervalMs)
        {
            Sweep(nowMs);
        }

        bool hasRoom = HasRoom(virtualHost);
        CountEntries(virtualHost, hasRoom ? 1 : 0);
        return hasRoom;
    }

    private bool HasRoom(uint virtualHost) => _entriesOfHosts.GetValueOrDefault(virtualHost) < MaxEntries - _entries;

    private void Sweep(long nowMs)
    {
        _sweptMs = nowMs;
        Keep(publisher => publisher.RateAt(nowMs) > 0, flow => flow.IsWorthKeeping(nowMs));
    }

    private void CountEntries(uint virtualHost, int entries)
    {
        _entriesOfHosts[virtualHost] = _entriesOfHosts.GetValueOrDefault(virtualHost) + entries;
        _entries += entries;
    }

    private void Keep(Predicate<PublisherFlow> keepsPublisher, Predicate<KeyFlow> keepsKey)
    {
        (_lastPublisher, _lastExchange, _entries) = (null, null, 0);
        _entriesOfHosts.Clear();
        _services.Clear();
        foreach (PublisherFlow publisher in _publishers.Values)
        {
            if (keepsPublisher(publisher))
            {
                _services[(publisher.Target.VirtualHost, publisher.Service.Name)] = publisher.Service;
                CountEntries(publisher.Target.VirtualHost, 1);
            }
            else
            {
                _publishers.Remove((publisher.Service.Name, publisher.Target));
            }
        }

        foreach (KeyCounts counts in _exchanges.Values)
        {
            counts.Keep(keepsKey);
            CountEntries(counts.Exchange.VirtualHost, counts.Count);
            if (counts.Count == 0)
            {
                _exchanges.Remove(counts.Exchange);
            }
        }
    }
}

/// <summary>The clients of one virtual host that have the same name.</summary>
/// <param name="name">The name that the clients have given themselves, or else the name of their user.</param>
public sealed class PublishingService(Utf8Text name, bool isNamed)
{
    public Utf8Text Name => name;

    /// <summary>False if the name may stand for several programs, because it is that of a user.</summary>
    public bool IsNamed => isNamed;

    /// <summary>When the service has last published, to any exchange.</summary>
    public long LastMs { get; internal set; }

    /// <summary>The last routing key whose first message has come from this service.</summary>
    public KeyFlow? Newest { get; internal set; }
}

/// <param name="target">An exchange, or a queue that gets its messages through the default exchange.</param>
public sealed class PublisherFlow(PublishingService service, QueueName target)
{
    private const int WindowMs = 5_000;

    private SlidingCount _messages;

    public PublishingService Service => service;

    public QueueName Target => target;

    internal long LastMs => _messages.LastMs;

    /// <summary>Messages per second, in the last five to ten seconds.</summary>
    public double RateAt(long nowMs) => _messages.CountAt(nowMs, WindowMs) * 1_000.0 / Math.Max(1_000, nowMs - _messages.FirstMs);

    internal void Add(long nowMs)
    {
        _messages.Add(nowMs, WindowMs);
        service.LastMs = nowMs;
    }
}
