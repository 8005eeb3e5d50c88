using System.Diagnostics;

namespace RaftMQ.Bench.Load;

/// <summary>The parameters of <see cref="Traffic"/>: how many messages to publish, and on how many connections.</summary>
/// <param name="Port">The client port of the node that gets the requests.</param>
/// <param name="Connections">The number of requests in flight.</param>
internal sealed record TrafficPlan(int Port, string Topic, long Messages, int MessageBytes, int Connections)
{
    /// <summary>Whether each connection pops a message after each publish, so that the backlog keeps its size.</summary>
    public bool Pops { get; init; }

    /// <summary>
    /// Returns <see cref="Measures.SnapshotWatch.Epoch"/>. The values before and after a publish show whether the publish
    /// overlapped a snapshot.
    /// </summary>
    public Func<int> Epoch { get; init; } = () => 0;
}

/// <summary>The result of the traffic.</summary>
/// <param name="Published">The number of acknowledged publishes.</param>
/// <param name="Popped">The number of popped messages.</param>
/// <param name="Unknown">
/// The number of requests with an unknown outcome. They are not retried, because a retry could cause a duplicate.
/// </param>
/// <param name="Refused">The number of definite refusals. Each refused request was retried until it was executed.</param>
/// <param name="Seconds">The total time.</param>
/// <param name="Apart">Latencies of publishes while no snapshot was written.</param>
/// <param name="Beside">Latencies of publishes while a snapshot was written.</param>
internal sealed record TrafficResult(
    long Published, long Popped, long Unknown, long Refused, double Seconds, LatencyHistogram Apart, LatencyHistogram Beside)
{
    public double PublishedPerSecond => Published / Seconds;

    /// <summary>The latencies of all publishes.</summary>
    public LatencyHistogram Latency
    {
        get
        {
            var all = new LatencyHistogram();
            all.Merge(Apart);
            all.Merge(Beside);
            return all;
        }
    }
}

/// <summary>
/// Sends a fixed number of messages in a closed loop, like <see cref="ClosedLoop"/>. If one connection fails, all connections
/// stop.
/// </summary>
internal sealed class Traffic(TrafficPlan plan)
{
    private const int StackBytes = 256 * 1024;

    private readonly Lock _gate = new();
    private long _taken;
    private long _published;
    private volatile string? _failure;

    /// <summary>The number of publishes that were acknowledged so far.</summary>
    public long Published => Volatile.Read(ref _published);

    /// <summary>Sends all messages.</summary>
    /// <exception cref="BenchFailedException">A request got an unexpected response, or was refused for too long.</exception>
    public TrafficResult Run()
    {
        long began = Stopwatch.GetTimestamp();
        TrafficLane[] lanes = [.. Enumerable.Range(0, plan.Connections).Select(_ => new TrafficLane(plan))];
        Thread[] threads = [.. lanes.Select(lane => new Thread(() => Run(lane), StackBytes) { IsBackground = true })];
        Array.ForEach(threads, thread => thread.Start());
        Array.ForEach(threads, thread => thread.Join());
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        if (_failure is not null)
        {
            throw new BenchFailedException($"after {Published} of {plan.Messages} messages: {_failure}");
        }

        var apart = new LatencyHistogram();
        var beside = new LatencyHistogram();
        foreach (TrafficLane lane in lanes)
        {
            apart.Merge(lane.Apart);
            beside.Merge(lane.Beside);
        }

        return new TrafficResult(
            Published,
            lanes.Sum(lane => lane.Popped),
            lanes.Sum(lane => lane.Unknown),
            lanes.Sum(lane => lane.Refused),
            seconds,
            apart,
            beside);
    }

    private void Run(TrafficLane lane)
    {
        try
        {
            while (_failure is null && Interlocked.Increment(ref _taken) <= plan.Messages)
            {
                if (lane.Publish())
                {
                    Interlocked.Increment(ref _published);
                }

                if (plan.Pops)
                {
                    lane.Pop();
                }
            }
        }
        catch (Exception failure)
        {
            // Pass the error to the thread that waits for all connections.
            lock (_gate)
            {
                _failure ??= failure.Message;
            }
        }
        finally
        {
            lane.Dispose();
        }
    }
}
