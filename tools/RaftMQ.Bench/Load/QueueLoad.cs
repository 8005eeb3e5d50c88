using System.Diagnostics;

namespace RaftMQ.Bench.Load;

/// <summary>The operation that a load repeats and measures.</summary>
/// <param name="lane">The index of the connection, from 0.</param>
/// <param name="count">How often this connection has executed the step before.</param>
internal delegate void QueueStep(QueueClient client, int lane, long count);

/// <summary>Connections that repeat a step, each with a thread of its own, until they are stopped.</summary>
internal sealed class QueueLoad : IDisposable
{
    private readonly Lane[] _lanes;
    private readonly Thread[] _threads;
    private readonly long _times;
    private long _started;
    private long _began = Stopwatch.GetTimestamp();
    private volatile bool _isStopped;
    private volatile string? _failure;

    public QueueLoad(int port, int connections, QueueStep step, long times = long.MaxValue)
    {
        _times = times;
        _lanes = [.. Enumerable.Range(0, connections).Select(_ => new Lane())];
        _threads = [.. _lanes.Select((lane, number) => new Thread(() => Run(port, lane, number, step)) { IsBackground = true })];
        Array.ForEach(_threads, thread => thread.Start());
    }

    /// <summary>Executes a step the given number of times in total. The step gets the index of the execution, from 0.</summary>
    /// <exception cref="BenchFailedException">A step failed.</exception>
    public static LoadResult Repeat(int port, int connections, int times, Action<QueueClient, int> step)
    {
        int last = -1;
        using var load = new QueueLoad(port, connections, (client, _, _) => step(client, Interlocked.Increment(ref last)), times);
        Array.ForEach(load._threads, thread => thread.Join());
        return load.Take();
    }

    public LoadResult Measure(TimeSpan duration)
    {
        Take();
        Thread.Sleep(duration);
        return Take();
    }

    /// <summary>Returns the result of the steps that have ended since the last call.</summary>
    /// <exception cref="BenchFailedException">A step failed.</exception>
    public LoadResult Take()
    {
        var latency = new LatencyHistogram();
        foreach (Lane lane in _lanes)
        {
            latency.Merge(lane.Take());
        }

        long now = Stopwatch.GetTimestamp();
        double seconds = Stopwatch.GetElapsedTime(_began, now).TotalSeconds;
        _began = now;
        return _failure is null
            ? new LoadResult(_lanes.Length, seconds, latency, new Dictionary<int, long>())
            : throw new BenchFailedException(_failure);
    }

    public void Dispose()
    {
        _isStopped = true;
        Array.ForEach(_threads, thread => thread.Join());
    }

    private void Run(int port, Lane lane, int number, QueueStep step)
    {
        try
        {
            using var client = new QueueClient(port);
            for (long count = 0; !_isStopped && _failure is null && Interlocked.Increment(ref _started) <= _times; count++)
            {
                long started = Stopwatch.GetTimestamp();
                step(client, number, count);
                lane.Record(started, Stopwatch.GetTimestamp());
            }
        }
        catch (Exception failure)
        {
            // Store the error. Take() throws it on the thread that waits for the result.
            _failure ??= failure.Message;
        }
    }

    /// <summary>The latencies of one connection.</summary>
    private sealed class Lane
    {
        private readonly Lock _gate = new();
        private LatencyHistogram _latency = new();

        public void Record(long started, long ended)
        {
            lock (_gate)
            {
                _latency.Record(started, ended);
            }
        }

        public LatencyHistogram Take()
        {
            lock (_gate)
            {
                (LatencyHistogram taken, _latency) = (_latency, new LatencyHistogram());
                return taken;
            }
        }
    }
}
