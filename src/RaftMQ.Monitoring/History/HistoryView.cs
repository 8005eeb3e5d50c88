namespace RaftMQ.Monitoring.History;

/// <summary>
/// The history of a node as it was at one moment. Compares statistics that were read at that moment with the earlier samples.
/// </summary>
public sealed class HistoryView
{
    /// <summary>The minimum time for a rate. A rate over a shorter time would be too noisy.</summary>
    private static readonly TimeSpan ShortestWindow = TimeSpan.FromSeconds(0.5);

    private readonly Samples _samples;
    private readonly TimeProvider _clock;
    private readonly long _timestamp;

    internal HistoryView(Samples samples, TimeProvider clock, long? logTimeMs)
    {
        (_samples, _clock, _timestamp) = (samples, clock, clock.GetTimestamp());
        LogTimeToUnixMs = clock.GetUtcNow().ToUnixTimeMilliseconds() - logTimeMs;
        Baseline = Array.FindLast(samples.Moments, moment => AgeOf(moment) >= Samples.Interval)
            ?? (samples.Moments is [var first, ..] && AgeOf(first) >= ShortestWindow ? first : null);
    }

    /// <summary>
    /// The sample from which rates are measured: usually 5 to 10 seconds old, and younger only if the history has just begun.
    /// </summary>
    internal Moment? Baseline { get; }

    internal IReadOnlyList<Moment> Moments => _samples.Moments;

    /// <summary>The difference between the wall clock and log time, in milliseconds; null if unknown.</summary>
    private long? LogTimeToUnixMs { get; }

    public Trend Of(in QueueStatistics queue) => new(this, [PartOf(Figures.Of(queue), queue.CountedSince)]);

    public Trend Of(in ExchangeStatistics exchange) => new(this, [PartOf(Figures.Of(exchange), exchange.CountedSince)]);

    public Trend Of(IEnumerable<HostStatistics> hosts) =>
        new(this, [.. hosts.Select(host => PartOf(Figures.Of(host), host.CountedSince))]);

    /// <summary>
    /// A time since which nobody has used a queue, in milliseconds since 1970. The time is exact to one sample, and is never
    /// before the beginning of the history. Null if the queue was used in the last seconds.
    /// </summary>
    public long? IdleSinceMs(in QueueStatistics queue)
    {
        (Figures now, Point[]? series) = PartOf(Figures.Of(queue), queue.CountedSince);
        long usedMs = queue.UsedAtMs + LogTimeToUnixMs ?? 0;
        return series is [.., var last] && Baseline is { } baseline && last.From.Number <= baseline.Number
            && last.Figures.IsSameAs(now) && usedMs <= baseline.UnixMs
            ? Math.Max(last.From.UnixMs, usedMs) : null;
    }

    internal Trend OfNode(ClientCounts clients) => new(this, [(Figures.Of(clients), _samples.OfNode)]);

    internal TimeSpan AgeOf(Moment moment) => _clock.GetElapsedTime(moment.Timestamp, _timestamp);

    /// <summary>The series is null if the node has installed a snapshot since, which resets the counters.</summary>
    private (Figures Now, Point[]? Series) PartOf((Subject Subject, Figures Figures) now, ulong countedSince) =>
        (now.Figures, countedSince == _samples.CountedSince ? _samples.Series.GetValueOrDefault(now.Subject, []) : null);
}

/// <summary>The current figures of a subject, or the sums over several subjects, with their rates and earlier values.</summary>
public sealed class Trend
{
    /// <summary>The most samples that a history has: 121 of the last ten minutes, and one for each minute before.</summary>
    public const int MaxSamples = 173;

    private readonly HistoryView _view;
    private readonly (Figures Now, Point[]? Series)[] _parts;

    internal Trend(HistoryView view, (Figures Now, Point[]? Series)[] parts) => (_view, _parts) = (view, parts);

    /// <summary>Null if the node has no sample to compare with.</summary>
    internal OverviewRates? Rates => RateOf(Figure.Enqueued) is null ? null : RatesOf(figure => RateOf(figure)!.Value);

    public long this[Figure figure] => _parts.Sum(part => part.Now[figure]);

    /// <summary>
    /// The change of a figure per second, over the last 5 to 10 seconds. Only a length can have a negative rate. Null if the node
    /// has no sample to compare with.
    /// </summary>
    public double? RateOf(Figure figure) => _view.Baseline is { } baseline && At(baseline, figure) is { } before
        ? Rounded((this[figure] - before) / _view.AgeOf(baseline).TotalSeconds)
        : null;

    /// <summary>The samples of a figure, the newest first. The list ends early if the history is shorter.</summary>
    /// <param name="age">How long before the newest sample the oldest one may be.</param>
    /// <param name="step">The wanted time between two samples. The history may have fewer.</param>
    public IEnumerable<(long UnixMs, long Value)> SamplesOf(Figure figure, TimeSpan age, TimeSpan step)
    {
        // Samples are taken a little more than an interval apart, so times are compared with half an interval of tolerance.
        TimeSpan tolerance = Samples.Interval / 2;
        TimeSpan due = TimeSpan.Zero;
        foreach (Moment moment in _view.Moments.Reverse())
        {
            TimeSpan before = _view.AgeOf(moment) - _view.AgeOf(_view.Moments[^1]);
            if (before < due - tolerance)
            {
                continue;
            }

            if (before > age + tolerance || At(moment, figure) is not { } value)
            {
                yield break;
            }

            due = before + step;
            yield return (moment.UnixMs, value);
        }
    }

    /// <summary>The counts and rates at all samples, the oldest first.</summary>
    internal List<HistoryPoint> Points()
    {
        List<HistoryPoint> points = [];
        (Moment Moment, Figures[] Parts)? previous = null;
        foreach (Moment moment in _view.Moments.SkipWhile(each => At(each, Figure.Messages) is null))
        {
            Figures[] parts = [.. _parts.Select(part => Samples.At(part.Series!, moment)!.Value)];
            var totals = new StateTotals(
                Sum(Figure.Ready) - Sum(Figure.Blocked) - Sum(Figure.InStreams), Sum(Figure.Held), Sum(Figure.Delayed),
                Sum(Figure.Blocked), Sum(Figure.Parked), Sum(Figure.InStreams));
            points.Add(new HistoryPoint(moment.UnixMs, totals, previous is null ? null : RatesOf(Rate)));
            previous = (moment, parts);

            long Sum(Figure figure) => parts.Sum(part => part[figure]);

            double Rate(Figure figure) => Rounded((Sum(figure) - previous.Value.Parts.Sum(part => part[figure]))
                / (_view.AgeOf(previous.Value.Moment) - _view.AgeOf(moment)).TotalSeconds);
        }

        return points;
    }

    /// <summary>At most <paramref name="count"/> samples at about equal distances, and then the current value.</summary>
    internal long[] OutlineOf(Figure figure, int count)
    {
        TimeSpan age = _view.Moments is [var first, ..] ? _view.AgeOf(first) : default;
        return [.. SamplesOf(figure, age, age / count).Take(count).Reverse().Select(sample => sample.Value), this[figure]];
    }

    private static OverviewRates RatesOf(Func<Figure, double> rateOf) => new(
        rateOf(Figure.Enqueued), rateOf(Figure.Delivered), rateOf(Figure.Accepted), rateOf(Figure.Redelivered),
        rateOf(Figure.Dropped), rateOf(Figure.Unroutable));

    /// <summary>Rounds a rate to one decimal place. A small rate keeps more digits, because 0 means no traffic.</summary>
    private static double Rounded(double rate) => Math.Round(rate, 1) is not 0 and var rounded ? rounded : rate;

    private long? At(Moment moment, Figure figure)
    {
        long? sum = 0;
        foreach ((_, Point[]? series) in _parts)
        {
            sum += series is null ? null : Samples.At(series, moment)?[figure];
        }

        return sum;
    }
}
