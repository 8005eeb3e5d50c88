namespace RaftMQ.Monitoring.History;

/// <summary>
/// Takes a sample of all queues, exchanges and virtual hosts every five seconds (src/RaftMQ.Monitoring/README.md#rates). All
/// rates of a node come from these samples.
/// </summary>
/// <param name="budgetBytes">The memory for the points that a rate does not need.</param>
internal sealed class Sampler(IQueueService queues, ClientCounts clients, TimeProvider clock, long budgetBytes) : IDisposable
{
    /// <summary>How long a client waits at most for the first rates of a node that has just caught up.</summary>
    private const int FirstRatesMs = 1_000;
    private const int PollMs = 50;

    /// <summary>The time after which a node tries again if it could not take a sample.</summary>
    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(200);

    private readonly LocalReads _reads = new(queues, Samples.Interval);
    private readonly CancellationTokenSource _stop = new();
    private volatile Samples _samples = new();
    private volatile bool _isRunning;

    /// <summary>The last applied entry when the queues were last read.</summary>
    private ulong? _sampledIndex;

    internal Samples Latest => _samples;

    /// <summary>The budget for a heap of this size: 1/64 of the heap, from 1 to 16 MiB.</summary>
    public static long BudgetOf(long heapBytes) => Math.Clamp(heapBytes / 64, 1 << 20, 16 << 20);

    /// <param name="onError">Gets an internal error of a sample. The next sample is still taken.</param>
    public void Start(Action<Exception> onError)
    {
        _isRunning = true;
        _ = RunAsync(onError, _stop.Token);
    }

    /// <summary>The history as it is now. Call this right after reading the statistics that the view is for.</summary>
    public HistoryView View() => new(_samples, clock, queues.Status.LogTimeMs);

    /// <summary>
    /// Waits briefly if the history has only just begun. A client that reads a missing rate as 0, as KEDA does, would otherwise
    /// get 0 from a node that has just restarted.
    /// </summary>
    public async Task WaitForRatesAsync(CancellationToken cancellation)
    {
        for (int waitedMs = 0; _isRunning && waitedMs < FirstRatesMs && View().Baseline is null; waitedMs += PollMs)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(PollMs), clock, cancellation);
        }
    }

    public void Dispose()
    {
        _isRunning = false;
        _stop.Cancel();
        _stop.Dispose();
    }

    /// <summary>Takes one sample. Calls must not overlap.</summary>
    /// <returns>False if the node is behind or cannot read its state. Catching up would look like a burst of traffic.</returns>
    internal async Task<bool> SampleAsync()
    {
        NodeStatus status = queues.Status;
        if (Readiness.WhyNotReady(status, forwards: true, isStopping: false) is not null)
        {
            return false;
        }

        // An idle node does not read its queues, and does not wake the replica's thread
        // (src/RaftMQ.Replica/README.md#idle-clusters).
        Samples? next = status.AppliedIndex.Value == _sampledIndex
            ? _samples.Next(clock, Figures.Of(clients))
            : await ReadAllAsync();
        _samples = next ?? _samples;
        return next is not null;
    }

    private async Task RunAsync(Action<Exception> onError, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            TimeSpan pause = Samples.Interval;
            try
            {
                pause = await SampleAsync() ? pause : Retry;
            }
            catch (Exception error)
            {
                onError(error);
            }

            await Task.Delay(pause, clock, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<Samples?> ReadAllAsync()
    {
        if ((await _reads.ReadAsync(Beginning.Of))?.Value is not { } began)
        {
            return null;
        }

        Samples before = began.CountedSince == _samples.CountedSince ? _samples : new() { CountedSince = began.CountedSince };
        Samples next = before.Next(clock, Figures.Of(clients));
        var series = new Dictionary<Subject, Point[]>(before.Series.Count);
        var depths = new Dictionary<uint, Depth>(KeyedHash.ComparerOf<uint>());
        bool isSameState = false;
        if (await _reads.ReadInStepsAsync(QueuesOf, AddQueue) != true || !isSameState)
        {
            return null;
        }

        Array.ForEach(began.Exchanges, exchange => Add(Figures.Of(exchange)));
        Array.ForEach(began.Hosts, host => Add(Figures.Of(host with { Messages = depths.GetValueOrDefault(host.Id) })));
        _sampledIndex = began.Index;
        return next.With(series, budgetBytes);

        // The node may have installed a snapshot since the first read.
        IEnumerable<QueueStatistics> QueuesOf(QueueEngine engine) =>
            (isSameState = engine.CountedSince == began.CountedSince) ? engine.StatisticsOfQueues() : [];

        void AddQueue(QueueStatistics queue)
        {
            Add(Figures.Of(queue));
            depths[queue.VirtualHost] = depths.GetValueOrDefault(queue.VirtualHost).Plus(queue.Messages);
        }

        void Add((Subject Subject, Figures Figures) now) => series[now.Subject] = next.Continued(now.Subject, now.Figures);
    }

    /// <summary>The result of the first read of a sample.</summary>
    private sealed record Beginning(ulong Index, ulong CountedSince, HostStatistics[] Hosts, ExchangeStatistics[] Exchanges)
    {
        public static Beginning Of(QueueEngine engine) => new(
            engine.LastIndex, engine.CountedSince,
            [.. engine.VirtualHosts().Select(host => HostStatistics.Of(engine, host.Id, default))],
            [.. engine.StatisticsOfExchanges()]);
    }
}
