using Microsoft.Extensions.Logging;

namespace RaftMQ.Broker.Problems;

/// <summary>
/// Knows why this node blocks publishers, or refuses requests for lack of a resource. All protocols report here, whatever the
/// resource is. So no such state can be missing in the log, the overview and the metrics. Thread-safe.
/// </summary>
public sealed partial class Backpressure(ILogger logger, TimeProvider clock)
{
    /// <summary>
    /// Backpressure is reported after this time, because shorter backpressure is normal under load. Refusals count as one period
    /// of backpressure while the gaps between them are shorter than this time.
    /// </summary>
    private const int LastingMs = 10_000;
    private const int BetweenLinesMs = 60_000;

    private readonly Lock _gate = new();
    private readonly Dictionary<PublishPause, (Shortage Shortage, long SinceMs)> _blocked = [];
    private readonly Dictionary<string, (long SinceMs, long LastMs)> _refusals = [];
    private readonly Dictionary<string, long> _loggedMs = [];

    /// <summary>The connections whose publishes are blocked now.</summary>
    public int BlockedConnections
    {
        get
        {
            lock (_gate)
            {
                return _blocked.Count;
            }
        }
    }

    /// <summary>Records a refused request or connection. Only refusals for lack of capacity or space count.</summary>
    public void OnRefused(Reason reason)
    {
        if (reason != Reason.Overloaded && reason.Status != (int)HttpStatusCode.InsufficientStorage)
        {
            return;
        }

        string text = $"refuses requests with the code {reason.Token}";
        lock (_gate)
        {
            long nowMs = clock.NowMs();
            bool goesOn = _refusals.TryGetValue(text, out (long SinceMs, long LastMs) known) && nowMs - known.LastMs < LastingMs;
            _refusals[text] = (goesOn ? known.SinceMs : nowMs, nowMs);
            TryLog(text);
        }
    }

    internal void OnBlocked(PublishPause connection, Shortage shortage)
    {
        lock (_gate)
        {
            // The first shortage of a connection is kept, unless it would hide an outage.
            if (!_blocked.TryGetValue(connection, out (Shortage Shortage, long) first)
                || (shortage.IsOutage && !first.Shortage.IsOutage))
            {
                _blocked[connection] = (shortage, clock.NowMs());
                TryLog(TextOfBlock(shortage));
            }
        }
    }

    internal void OnUnblocked(PublishPause connection)
    {
        lock (_gate)
        {
            _blocked.Remove(connection);
        }
    }

    /// <summary>The backpressure that has lasted for ten seconds, and still lasts.</summary>
    internal LastingBackpressure[] Lasting()
    {
        long nowMs = clock.NowMs();
        lock (_gate)
        {
            return
            [
                .. from shortage in _blocked.Values.Where(block => nowMs - block.SinceMs >= LastingMs)
                       .Select(block => block.Shortage).Distinct()
                   select new LastingBackpressure(TextOfBlock(shortage), shortage.IsOutage),
                .. from refusal in _refusals
                   where nowMs - refusal.Value.LastMs < LastingMs && refusal.Value.LastMs - refusal.Value.SinceMs >= LastingMs
                   select new LastingBackpressure(refusal.Key, IsOutage: false),
            ];
        }
    }

    private static string TextOfBlock(Shortage shortage) => $"blocks publishers, because it is low on {shortage.Text}";

    [LoggerMessage(EventName = "Backpressure", Level = LogLevel.Warning, Message = "this node {Text}; raftmq top shows more")]
    private static partial void Log(ILogger logger, string text);

    private void TryLog(string text)
    {
        if (!_loggedMs.TryGetValue(text, out long lastMs) || clock.NowMs() - lastMs >= BetweenLinesMs)
        {
            _loggedMs[text] = clock.NowMs();
            Log(logger, text);
        }
    }
}

/// <param name="Text">What the node does and why, without a subject.</param>
/// <param name="IsOutage">
/// Whether publishers stand still, although no operator has asked for that with a limit of their virtual host. Refusals are no
/// outage by themselves, because a single client can cause them.
/// </param>
public sealed record LastingBackpressure(string Text, bool IsOutage);
