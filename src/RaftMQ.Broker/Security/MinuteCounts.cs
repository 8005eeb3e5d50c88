namespace RaftMQ.Broker.Security;

/// <summary>Counts events by key, and resets all counts a minute after the first event. The caller must hold a lock.</summary>
internal sealed class MinuteCounts<TKey>(TimeProvider clock)
    where TKey : notnull
{
    private static readonly TimeSpan _minute = TimeSpan.FromMinutes(1);

    private readonly Dictionary<TKey, int> _counts = [];
    private long _began;

    /// <summary>How many keys have a count.</summary>
    public int Keys => _counts.Count;

    /// <summary>The seconds until the counts are reset, rounded up.</summary>
    public int RestSeconds => (int)Math.Ceiling((_minute - clock.GetElapsedTime(_began)).TotalSeconds);

    public int this[TKey key] => _counts.GetValueOrDefault(key);

    public void Add(TKey key) => _counts[key] = this[key] + 1;

    /// <summary>Resets the counts if the minute is over. Call this before any other member.</summary>
    public void Update()
    {
        if (_counts.Count == 0 || clock.GetElapsedTime(_began) >= _minute)
        {
            _counts.Clear();
            _began = clock.GetTimestamp();
        }
    }
}
