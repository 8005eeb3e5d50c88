namespace RaftMQ.Monitoring.Journal;

/// <summary>Counts which service publishes where, for the map of one virtual host. All times are log times.</summary>
internal sealed class Publishers
{
    private const int WindowMs = 5_000;

    /// <summary>A publisher stays on the map for this long after its last message.</summary>
    private const int KeptMs = 10 * 60_000;

    private const int MaxCount = 1_024;

    /// <summary>Each MQTT device has its own name. So all devices count as one service, or they would fill the table.</summary>
    private static readonly Utf8Text MqttClients = Utf8Text.Of(MapGraph.MqttClients);

    private readonly Dictionary<(Utf8Text Service, QueueName Target), Flow> _flows = [];
    private long _cleanedMs;

    /// <summary>A batch mostly has many messages of one flow. To compare two names is cheaper than to hash them.</summary>
    private Flow? _last;

    /// <summary>Leaves out wills, and replies, because each client has its own reply queue.</summary>
    public void Add(in QueueEvent published, long nowMs)
    {
        if (published.IsRoutine || published.Cause == EventCause.Will)
        {
            return;
        }

        Utf8Text service = published.Sender.Client.IsEmpty ? published.Sender.User : published.Sender.Client;
        service = published.Cause == EventCause.Mqtt ? MqttClients : service;
        QueueName target = published.Subject.Utf8.IsEmpty
            ? new QueueName(published.RoutingKey.Bytes, published.Subject.VirtualHost) : published.Subject;
        if (_last is null || !_last.Service.Equals(service) || !_last.Target.Equals(target))
        {
            _last = FindOrAdd(service, target, nowMs);
        }

        _last?.Add(nowMs);
    }

    public PublisherRate[] RatesAt(long nowMs) =>
    [
        .. from flow in _flows.Values
           where nowMs - flow.Messages.LastMs < KeptMs
           let seconds = Math.Max(1_000, nowMs - flow.Messages.FirstMs) / 1_000.0
           select new PublisherRate($"{flow.Service}", flow.Target, flow.Messages.CountAt(nowMs, WindowMs) / seconds),
    ];

    /// <returns>Null if there are too many flows.</returns>
    private Flow? FindOrAdd(Utf8Text service, QueueName target, long nowMs)
    {
        if (!_flows.TryGetValue((service, target), out Flow? flow) && TryMakeSpace(nowMs))
        {
            flow = new Flow(service.Copy(), target with { Utf8 = target.Utf8.ToArray() });
            _flows.Add((flow.Service, flow.Target), flow);
        }

        return flow;
    }

    private bool TryMakeSpace(long nowMs)
    {
        if (_flows.Count >= MaxCount && nowMs - _cleanedMs >= WindowMs)
        {
            _cleanedMs = nowMs;
            foreach (Flow idle in _flows.Values.Where(flow => flow.Messages.CountAt(nowMs, WindowMs) == 0))
            {
                _flows.Remove((idle.Service, idle.Target));
            }
        }

        return _flows.Count < MaxCount;
    }

    private sealed class Flow(Utf8Text service, QueueName target)
    {
        private SlidingCount _messages;

        public Utf8Text Service => service;

        public QueueName Target => target;

        public SlidingCount Messages => _messages;

        public void Add(long nowMs) => _messages.Add(nowMs, WindowMs);
    }
}

/// <param name="Service">The name of the client, or else its user.</param>
/// <param name="Target">An exchange, or a queue that gets its messages through the default exchange.</param>
/// <param name="Rate">Messages per second.</param>
internal readonly record struct PublisherRate(string Service, QueueName Target, double Rate);
