using System.Net.ServerSentEvents;

namespace RaftMQ.Monitoring.Status;

/// <summary>Streams the overview to clients each second, and limits the number of streams.</summary>
internal sealed class OverviewStreams(PacedNode queues, NodeMonitor monitor, OverviewSampler sampler, Sampler history)
{
    private const int MaxStreams = 64;
    private const int MaxStreamsOfUser = 16;

    /// <summary>This many streams are reserved for users with a role.</summary>
    private const int ReservedStreams = 16;

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(0.8);

    private readonly Lock _gate = new();

    /// <summary>The user of each open stream.</summary>
    private readonly List<string> _users = [];

    public async Task WatchAsync(
        Caller caller, string? queue, string virtualHost, bool hasHistory, Func<IAsyncEnumerable<SseItem<object>>, Task> send,
        CancellationToken cancellation)
    {
        WatchedQueue? watched = queue is null ? null
            : new(await FindAsync(caller, queue, virtualHost, cancellation), virtualHost,
                new LocalReads(queues.For(caller.Login.User), ReadTimeout), queues.Clock);
        Admit(caller.Login.User, caller.Role >= UserRole.Monitor ? MaxStreams : MaxStreams - ReservedStreams);
        try
        {
            await send(EventsAsync(caller, watched, hasHistory, cancellation));
        }
        finally
        {
            lock (_gate)
            {
                _users.Remove(caller.Login.User);
            }
        }
    }

    /// <summary>Resolves the virtual host in the state of this node, so that a stream needs no leader.</summary>
    private async Task<QueueName> FindAsync(Caller caller, string queue, string hostName, CancellationToken cancellation)
    {
        uint host = hostName == "/" ? 0
            : queues.Status.VirtualHosts.Where(each => each.Name.ToString() == hostName).Select(each => (uint?)each.Id)
                .FirstOrDefault() ?? throw new ProblemException(Outcomes.NoSuchVirtualHost(hostName));
        if (!caller.MaySee(host))
        {
            await caller.RequireVirtualHostAsync(host, cancellation);
        }

        if (QueueNames.CheckExisting(queue) is { } problem)
        {
            throw new ProblemException(problem);
        }

        var name = QueueName.Of(queue, host);
        await caller.RequireVisibleAsync(name, owningUser: 0, cancellation);
        return name;
    }

    private void Admit(string user, int maxStreams)
    {
        lock (_gate)
        {
            string? full = _users.Count >= maxStreams ? $"{_users.Count} event streams are open on this node"
                : _users.Count(each => each == user) >= MaxStreamsOfUser ? $"{user} has {MaxStreamsOfUser} event streams"
                : null;
            if (full is not null)
            {
                throw new ProblemException(
                    new Problem(Reason.Overloaded, full) { Advice = "close a console tab or raftmq top, or use another node" });
            }

            _users.Add(user);
        }
    }

    private async IAsyncEnumerable<SseItem<object>> EventsAsync(
        Caller caller, WatchedQueue? queue, bool hasHistory, [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation, monitor.Draining);
        OverviewSample sample = await sampler.GetAsync();
        if (hasHistory)
        {
            IReadOnlyList<HistoryPoint> ofQueue = queue is null ? [] : await queue.ReadHistoryAsync(history);
            yield return new(new OverviewHistory(sample.HistoryFor(caller), ofQueue), "history");
        }

        Reason? end;
        while ((end = WhyEnded(caller, queue)) is null)
        {
            yield return new(sample.For(caller), "overview");
            if (queue is not null && await queue.ReadAsync(history, sample.IsStale) is { } counts)
            {
                yield return new(counts, "queue");
            }

            try
            {
                sample = await sampler.NextAsync(sample, waiting.Token);
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // The node is draining its clients. The loop condition ends the stream.
            }
        }

        yield return new(new SseEndEvent(end.Token), "end");
    }

    private Reason? WhyEnded(Caller caller, WatchedQueue? queue) => caller switch
    {
        _ when monitor.Draining.IsCancellationRequested => Reason.Stopping,
        { Role: null } => Reason.NotAuthenticated,
        _ when queue is not null && !caller.MaySee(queue.Name) => Reason.NotPermitted,
        _ => null,
    };

    private sealed class WatchedQueue(QueueName name, string hostName, LocalReads reads, TimeProvider clock)
    {
        public QueueName Name => name;

        /// <summary>Reads the counts and the rates of the queue.</summary>
        /// <returns>Null if the node cannot read its state. No event is sent then, because an event without totals means that the
        /// queue does not exist.</returns>
        public async Task<QueueOverview?> ReadAsync(Sampler history, bool isStale)
        {
            ReadResult<Reading?>? read = await reads.ReadAsync(engine => Read(engine, history));
            OverviewRates? rates = isStale ? null : read?.Value?.Rates;
            return read?.Outcome != RequestOutcome.Replied ? null : new QueueOverview(
                name.ToString(), hostName, clock.GetUtcNow().ToUnixTimeMilliseconds(), read.Value.Value?.Totals, rates);
        }

        public async Task<List<HistoryPoint>> ReadHistoryAsync(Sampler history) =>
            (await reads.ReadAsync(engine => Read(engine, history)))?.Value?.Trend.Points() ?? [];

        private Reading? Read(QueueEngine engine, Sampler history) => engine.FindQueue(name) is { } queue
            ? new Reading(engine.CountsOf(name)!.Value, history.View().Of(engine.StatisticsOf(queue.Id)!.Value))
            : null;
    }
}
