namespace RaftMQ.Transport.Links;

/// <summary>
/// Exponential backoff for reconnecting. The wait after a failure starts at 20 ms and doubles up to 500 ms. Up to a quarter is
/// added as random jitter, so that nodes that started together do not connect at the same moment. After a lost connection the
/// first retry is immediate, but at most once per second. Otherwise two nodes that keep closing each other's connections would
/// use all CPU time.
/// </summary>
internal sealed class Backoff(PeerTimeouts timeouts)
{
    private static readonly TimeSpan ImmediateAtMostEvery = TimeSpan.FromSeconds(1);

    private TimeSpan _next = timeouts.FirstRedial;
    private long _lastImmediate;

    public TimeSpan AfterFailure()
    {
        TimeSpan wait = _next * (1 + (Random.Shared.NextDouble() / 4));
        _next = _next * 2 < timeouts.LongestRedial ? _next * 2 : timeouts.LongestRedial;
        return wait;
    }

    public TimeSpan AfterLoss()
    {
        if (_lastImmediate != 0 && timeouts.Clock.GetElapsedTime(_lastImmediate) < ImmediateAtMostEvery)
        {
            return AfterFailure();
        }

        _lastImmediate = timeouts.Clock.GetTimestamp();
        return TimeSpan.Zero;
    }

    /// <summary>Returns to the shortest wait. Call this after a successful attempt.</summary>
    public void Reset() => _next = timeouts.FirstRedial;
}
