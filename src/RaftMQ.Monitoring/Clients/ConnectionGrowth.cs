using System.Net;

namespace RaftMQ.Monitoring.Clients;

/// <summary>A service whose connections to one node, or whose channels on one connection, only grow.</summary>
/// <param name="SinceMs">When the count was <paramref name="FirstCount"/>, in milliseconds since 1970.</param>
internal sealed record GrowingService(
    uint VirtualHost, string User, string Who, int FirstCount, int Count, long SinceMs, bool CountsChannels);

/// <summary>
/// Counts the connections of each service once a minute, and the channels of its largest connection. A service is a user at an
/// address, with a connection name apart from its digits. Devices are left out, because a fleet behind one proxy also grows.
/// Thread-safe.
/// </summary>
internal sealed class ConnectionGrowth(ClientDirectory clients, TimeProvider clock)
{
    /// <summary>A pool fills at once, so its connections rise in fewer samples.</summary>
    private const int MinRises = 5;

    private const int MinGrowth = 100;
    private const int MaxReported = 10;

    /// <summary>A fall by more than this share of the peak shows that the service closes its connections.</summary>
    private const double Noise = 0.1;

    private readonly Lock _gate = new();
    private Dictionary<Service, Growth> _services = [];
    private GrowingService[] _growing = [];
    private long? _sampledMs;

    public GrowingService[] Find()
    {
        lock (_gate)
        {
            long nowMs = clock.NowMs();
            if (_sampledMs is null || nowMs - _sampledMs >= RuleTable.MinuteMs)
            {
                _sampledMs = nowMs;
                Sample(nowMs);
            }

            return _growing;
        }
    }

    private static Service ServiceOf(IListedClient client) => new(
        client.VirtualHost.Id, client.Caller.Login.User, client.Remote.Address,
        string.Concat(client.Label?.Name.Where(character => !char.IsAsciiDigit(character)) ?? ""));

    private static (Service Key, int Count)[] CountsOf(IGrouping<Service, IListedClient> connections) =>
    [
        (connections.Key, connections.Count()),
        (connections.Key with { CountsChannels = true }, connections.Max(client => client.OpenChannels)),
    ];

    private Growth Next(Growth? before, int count, long nowMs)
    {
        if (before is null || count < before.Peak * (1 - Noise))
        {
            return new Growth(count, clock.GetUtcNow().ToUnixTimeMilliseconds(), Peak: count, Rises: 0, nowMs);
        }

        return count > before.Peak ? before with { Peak = count, Rises = before.Rises + 1, RoseMs = nowMs } : before;
    }

    private void Sample(long nowMs)
    {
        _services = clients.All.Where(client => client.Protocol != "mqtt").GroupBy(ServiceOf).SelectMany(CountsOf)
            .ToDictionary(each => each.Key, each => Next(_services.GetValueOrDefault(each.Key), each.Count, nowMs));
        IEnumerable<GrowingService> growing =
            from each in _services
            let growth = each.Value
            where growth.Rises >= MinRises && growth.Peak - growth.First >= MinGrowth && nowMs - growth.RoseMs < Streak.MaxPauseMs
            orderby growth.Peak descending
            select new GrowingService(
                each.Key.VirtualHost, each.Key.User, each.Key.Who, growth.First, growth.Peak, growth.SinceMs,
                each.Key.CountsChannels);
        _growing = [.. growing.Take(MaxReported)];
    }

    private sealed record Service(uint VirtualHost, string User, IPAddress Address, string Name)
    {
        public bool CountsChannels { get; init; }

        public string Who => EventText.Who(new Sender(Utf8Text.Of(User), Utf8Text.Of(Name), Utf8Text.Of($"{Address}")));
    }

    /// <param name="SinceMs">In milliseconds since 1970.</param>
    /// <param name="RoseMs">On the monotonic clock.</param>
    private sealed record Growth(int First, long SinceMs, int Peak, int Rises, long RoseMs);
}
