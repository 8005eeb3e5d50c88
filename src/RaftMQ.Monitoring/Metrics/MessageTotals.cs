using System.Diagnostics.CodeAnalysis;

namespace RaftMQ.Monitoring.Metrics;

/// <summary>The metrics of all queues together, from the state of this node.</summary>
internal sealed class MessageTotals(IQueueService queues, Func<QueueEngine, Observation> observe)
{
    /// <summary>How long a read is cached, so that all instruments of one collection share one read.</summary>
    private const int FreshMs = 1_000;

    private readonly LocalReads _reads = new(queues, TimeSpan.FromSeconds(1));

    /// <summary>Scrapes of one kind read one after another. Many reads at once would all miss their timeout.</summary>
    private readonly FairSemaphore _readers = new(permits: 2, permitsOfUser: 1);

    private volatile Reading? _last;
    private long _begunRefreshes;

    /// <summary>The result of the last <see cref="RefreshAsync"/>.</summary>
    public Reading? Latest => _last;

    /// <summary>
    /// Reads the state of this node. Returns false after a timeout. Also returns false until the node has caught up for the first
    /// time, because old messages would look like new traffic while the node replays its log.
    /// </summary>
    /// <inheritdoc cref="LocalReads.ReadInStepsAsync" path="/param"/>
    public async Task<bool> ReadInStepsAsync<T>(Func<QueueEngine, IEnumerable<T>> items, Action<T> use, CancellationToken aborted)
    {
        using IDisposable permit = await _readers.TakeAsync(nameof(ReadInStepsAsync), aborted);
        return queues.Status.BehindMs is not null && await _reads.ReadInStepsAsync(items, use) == true;
    }

    public void AddTo(Meter meter)
    {
        foreach (MessageMetric metric in MessageMetric.All)
        {
            metric.Total.ObserveSeries(meter, () => Current().Totals is { } totals
                ? metric.Values.Select(value => new Metric.Sample<long>(value.Of(totals), value.Labels)) : []);
        }

        MetricTable.Unroutable.ObserveSeries<long>(
            meter, () => Current() is { Totals: not null } last ? [new(last.Unroutable)] : []);
        MetricTable.StreamLag.ObserveSeries<long>(
            meter, () => Current() is { Totals: not null } last ? [new(last.StreamLag)] : []);
        MetricTable.Diagnoses.ObserveSeries(meter, () => Current().Diagnoses);
    }

    /// <summary>Reads the totals, so that the next collection need not wait for them.</summary>
    public async Task RefreshAsync()
    {
        long begunBefore = Volatile.Read(ref _begunRefreshes);
        using IDisposable permit = await _readers.TakeAsync(nameof(RefreshAsync), CancellationToken.None);
        if (_begunRefreshes != begunBefore)
        {
            // Another caller has read the totals since this call began.
            return;
        }

        _begunRefreshes++;
        QueueSurvey? survey =
            queues.Status.BehindMs is null ? null : (await QueueSurvey.ReadAsync(_reads, observe, withTexts: false)).Survey;
        Reading? reading = survey is null ? null : (await _reads.ReadAsync(state => Reading.Of(survey, state)))?.Value;
        _last = (reading ?? new Reading(null)) with { AtMs = queues.Clock.NowMs() };
    }

    /// <summary>
    /// The cached totals, which are read again if they are too old. May block the thread: an exporter cannot await, and it
    /// collects on its own thread.
    /// </summary>
    [SuppressMessage("Usage", "VSTHRD002", Justification = "An exporter cannot await.")]
    private Reading Current()
    {
        if (_last is not { } last || queues.Clock.NowMs() - last.AtMs > FreshMs)
        {
            RefreshAsync().GetAwaiter().GetResult();
        }

        return _last!;
    }

    /// <param name="Totals">Null if the state could not be read.</param>
    /// <param name="Returned">See <see cref="QueueEngine.Returned"/>.</param>
    /// <param name="LacksMemory">Whether a virtual host gets no more memory.</param>
    public sealed record Reading(MessageCounts? Totals, long Unroutable = 0, long Returned = 0, bool LacksMemory = false)
    {
        public long AtMs { get; init; }

        public long StreamLag { get; init; }

        public IEnumerable<Metric.Sample<long>> Diagnoses { get; init; } = [];

        public static Reading Of(QueueSurvey survey, QueueEngine state)
        {
            bool lacksMemory = survey.Limits.Any(use => use is { Resource: Resource.MemoryBytes, IsAlarm: true });
            return new(survey.Sum(maySee: null).Counts, state.Unroutable, state.Returned, lacksMemory)
            {
                StreamLag = survey.StreamLag,
                Diagnoses =
                    from rule in RuleTable.Alarming
                    from severity in (Severity[])[Severity.Notice, Severity.Warning]
                    let verdict = new Verdict(rule, severity, IsMuted: false)
                    select new Metric.Sample<long>(
                        survey.Hosts.Values.Sum(host => host.Findings.GetValueOrDefault(verdict)?.Count ?? 0),
                        rule.State, verdict.SeverityName),
            };
        }
    }
}
