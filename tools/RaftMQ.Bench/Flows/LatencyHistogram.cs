using System.Diagnostics;
using HdrHistogram;

namespace RaftMQ.Bench.Flows;

/// <summary>Latencies of up to a day, with three significant digits and a fixed memory size.</summary>
internal sealed class LatencyHistogram
{
    private readonly LongHistogram _ticks = new(TimeSpan.TicksPerDay, numberOfSignificantValueDigits: 3);

    public long Count => _ticks.TotalCount;

    public void Record(long startedTimestamp, long endedTimestamp) =>
        _ticks.RecordValue(Math.Max(0, Stopwatch.GetElapsedTime(startedTimestamp, endedTimestamp).Ticks));

    /// <summary>The latency that a share of the values does not exceed, such as 0.99; zero if nothing was recorded.</summary>
    public TimeSpan Percentile(double share) =>
        Count == 0 ? TimeSpan.Zero : TimeSpan.FromTicks(_ticks.GetValueAtPercentile(100 * share));
}
