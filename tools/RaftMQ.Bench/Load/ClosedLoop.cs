using System.Diagnostics;
using System.Net.Sockets;

namespace RaftMQ.Bench.Load;

/// <summary>The result of a load that ran in a closed loop.</summary>
/// <param name="Connections">The number of requests in flight.</param>
/// <param name="Seconds">The duration of the measurement.</param>
/// <param name="Latency">The latencies of the requests that got the expected status.</param>
/// <param name="Statuses">The counts of all other responses, by status. Status 0 stands for a lost connection.</param>
internal sealed record LoadResult(
    int Connections,
    double Seconds,
    LatencyHistogram Latency,
    IReadOnlyDictionary<int, long> Statuses)
{
    public double PerSecond => Latency.Count / Seconds;

    public long Errors => Statuses.Values.Sum();
}

/// <summary>
/// Generates load in a closed loop: each connection has a thread, and sends its next request after the previous response. So a
/// stalled server gets fewer requests, and the percentiles miss the requests that were not sent (coordinated omission).
/// </summary>
internal static class ClosedLoop
{
    private const int StackBytes = 256 * 1024;
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(15);

    /// <param name="ports">The connections use these ports round-robin.</param>
    /// <param name="expected">The status of a successful request.</param>
    /// <param name="warmUp">The time before requests are counted.</param>
    public static LoadResult Run(
        IReadOnlyList<int> ports,
        byte[] request,
        int expected,
        int connections,
        TimeSpan warmUp,
        TimeSpan duration)
    {
        long begin = Stopwatch.GetTimestamp() + (long)(warmUp.TotalSeconds * Stopwatch.Frequency);
        long end = begin + (long)(duration.TotalSeconds * Stopwatch.Frequency);
        Lane[] lanes =
        [
            .. Enumerable.Range(0, connections).Select(i => new Lane(ports[i % ports.Count], request, expected, begin, end)),
        ];
        Thread[] threads = [.. lanes.Select(lane => new Thread(lane.Run, StackBytes) { IsBackground = true })];
        foreach (Thread thread in threads)
        {
            thread.Start();
        }

        foreach (Thread thread in threads)
        {
            thread.Join();
        }

        var latency = new LatencyHistogram();
        var statuses = new SortedDictionary<int, long>();
        foreach (Lane lane in lanes)
        {
            latency.Merge(lane.Latency);
            foreach ((int status, long count) in lane.Statuses)
            {
                statuses[status] = statuses.GetValueOrDefault(status) + count;
            }
        }

        return new LoadResult(connections, duration.TotalSeconds, latency, statuses);
    }

    /// <summary>One connection and its thread.</summary>
    private sealed class Lane(int port, byte[] request, int expected, long begin, long end)
    {
        /// <summary>The pause after a lost connection or a refusal, so that an error does not cause a busy loop.</summary>
        private static readonly TimeSpan PauseAfterError = TimeSpan.FromMilliseconds(10);

        private HttpConnection? _connection;

        public LatencyHistogram Latency { get; } = new();

        public Dictionary<int, long> Statuses { get; } = [];

        public void Run()
        {
            long started;
            while ((started = Stopwatch.GetTimestamp()) < end)
            {
                int status = Exchange();
                long now = Stopwatch.GetTimestamp();
                bool counts = started >= begin && now <= end;
                if (status != expected)
                {
                    Statuses[status] = Statuses.GetValueOrDefault(status) + (counts ? 1 : 0);
                    Thread.Sleep(PauseAfterError);
                }
                else if (counts)
                {
                    Latency.Record(started, now);
                }
            }

            _connection?.Dispose();
        }

        private int Exchange()
        {
            try
            {
                _connection ??= new HttpConnection(port, RequestTimeout);
                return _connection.Exchange(request).Status;
            }
            catch (Exception lost) when (lost is SocketException or IOException)
            {
                _connection?.Dispose();
                _connection = null;
                return 0;
            }
        }
    }
}
