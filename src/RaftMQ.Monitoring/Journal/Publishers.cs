namespace RaftMQ.Monitoring.Journal;

/// <summary>Counts which service publishes where, for the map of one virtual host. All times are log times.</summary>
internal sealed class Publishers
{
    private const int WindowMs = 5_000;

    /// <summary>A publisher stays on the map for this long after its last message.</summary>
    private const int KeptMs = 10 * 60_000;

    private const int MaxCount = 1_024;

    private readonly Dictionary<(Utf8Text Service, QueueName Target), SlidingCount> _counts = [];
    private long _cleanedMs;

    /// <summary>Leaves out replies, because each client has its own reply queue.</summary>
    public void Add(in QueueEvent published, long nowMs)
    {
        if (published.IsRoutine)
        {
            return;
        }

        Utf8Text service = published.Sender.Client.IsEmpty ? published.Sender.User : published.Sender.Client;
        QueueName target = published.Subject.Utf8.IsEmpty
            ? new QueueName(published.RoutingKey.Bytes, published.Subject.VirtualHost) : published.Subject;
        ref SlidingCount count = ref CollectionsMarshal.GetValueRefOrNullRef(_counts, (service, target));
        if (Unsafe.IsNullRef(ref count))
        {
            if (!TryMakeSpace(nowMs))
            {
                return;
            }

            target = target with { Utf8 = target.Utf8.ToArray() };
            count = ref CollectionsMarshal.GetValueRefOrAddDefault(_counts, (service.Copy(), target), out _);
        }

        count.Add(nowMs, WindowMs);
    }

    public PublisherRate[] RatesAt(long nowMs) =>
    [
        .. from each in _counts
           where nowMs - each.Value.LastMs < KeptMs
           let seconds = Math.Max(1_000, nowMs - each.Value.FirstMs) / 1_000.0
           select new PublisherRate($"{each.Key.Service}", each.Key.Target, each.Value.CountAt(nowMs, WindowMs) / seconds),
    ];

    private bool TryMakeSpace(long nowMs)
    {
        if (_counts.Count >= MaxCount && nowMs - _cleanedMs >= WindowMs)
        {
            _cleanedMs = nowMs;
            foreach (((Utf8Text, QueueName) key, _) in _counts.Where(each => each.Value.CountAt(nowMs, WindowMs) == 0))
            {
                _counts.Remove(key);
            }
        }

        return _counts.Count < MaxCount;
    }
}

/// <param name="Service">The name of the client, or else its user.</param>
/// <param name="Target">An exchange, or a queue that gets its messages through the default exchange.</param>
/// <param name="Rate">Messages per second.</param>
internal readonly record struct PublisherRate(string Service, QueueName Target, double Rate);
