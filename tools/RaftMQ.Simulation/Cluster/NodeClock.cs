namespace RaftMQ.Simulation.Cluster;

/// <summary>
/// The two clocks of a machine. The monotonic clock has its own rate and continues while a process is paused. The wall clock has
/// an offset from the true time, drifts and jumps.
/// </summary>
internal sealed class NodeClock(RandomSource random)
{
    private const long EpochMs = 1_700_000_000_000;
    private const long Million = 1_000_000;

    private readonly long _baseUs = random.Between(1, 1_000) * Million;

    /// <summary>The speed of the monotonic clock: the microseconds by which the clock advances in one simulated second.</summary>
    public long RatePerMillion { get; set; } = Million;

    /// <summary>The current error of the wall clock.</summary>
    public long WallOffsetMs { get; set; }

    /// <summary>The drift of the wall clock, in parts per million.</summary>
    public long WallDriftPerMillion { get; set; }

    /// <summary>The maximum random error that is added to or subtracted from each reading of the wall clock.</summary>
    public long WallNoiseMs { get; set; }

    public long MonotonicMs(long now) => (_baseUs + (now * RatePerMillion / Million)) / 1_000;

    /// <summary>The first simulated time at which the monotonic clock shows this value.</summary>
    public long WhenMonotonic(long ms) => (((ms * 1_000) - _baseUs) * Million / RatePerMillion) + 1;

    public long WallMs(long now) =>
        EpochMs + (now / 1_000) + WallOffsetMs + (now / 1_000 * WallDriftPerMillion / Million)
        + (WallNoiseMs > 0 ? random.Between(-WallNoiseMs, WallNoiseMs) : 0);
}
