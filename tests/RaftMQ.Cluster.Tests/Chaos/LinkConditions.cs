namespace RaftMQ.Cluster.Tests.Chaos;

/// <summary>The conditions of a link.</summary>
/// <param name="Delay">The delay of all data.</param>
/// <param name="Jitter">The largest additional delay of a single chunk.</param>
/// <param name="Loss">
/// The fraction of lost chunks. TCP retransmits a lost chunk, and later chunks wait for it. So a loss is simulated as a pause of
/// one retransmission timeout, which doubles with each loss in a row.
/// </param>
/// <param name="IsClosed">Whether the link blocks all data until it is opened again.</param>
internal sealed record LinkConditions(TimeSpan Delay, TimeSpan Jitter, double Loss = 0, bool IsClosed = false)
{
    /// <summary>The shortest retransmission timeout of Linux (TCP_RTO_MIN).</summary>
    private static readonly TimeSpan RetransmissionTimeout = TimeSpan.FromMilliseconds(200);
    private const int MaxLossesInARow = 4;

    /// <summary>Null if the bandwidth is unlimited.</summary>
    public int? BytesPerSecond { get; init; }

    public static LinkConditions Closed { get; } = new(TimeSpan.Zero, TimeSpan.Zero, IsClosed: true);

    /// <summary>The delay of a chunk.</summary>
    public TimeSpan Draw(Random random)
    {
        TimeSpan late = Delay + (random.NextDouble() * Jitter);
        for (int losses = 0; losses < MaxLossesInARow && random.NextDouble() < Loss; losses++)
        {
            late += (1 << losses) * RetransmissionTimeout;
        }

        return late;
    }
}
