namespace RaftMQ.Http.Management.Statistics;

/// <summary>
/// The query parameters that say which statistics a client wants: <c>disable_stats</c>, <c>enable_queue_totals</c>, and
/// <c>_age</c> and <c>_incr</c> after <c>lengths</c> and <c>msg_rates</c>. Writes figures in RabbitMQ's format.
/// </summary>
internal sealed class StatisticsQuery(IQueryCollection query)
{
    /// <summary>The maximum number of samples of one figure, over all items of a list.</summary>
    private const int MaxSamples = 100_000;

    /// <summary>RabbitMQ's names of the lengths.</summary>
    private static readonly (string Name, Figure Figure)[] Lengths =
        [("messages", Figure.Messages), ("messages_ready", Figure.Ready), ("messages_unacknowledged", Figure.Held)];

    private readonly SampleRange? _ofLengths = SampleRange.Read(query, "lengths");
    private readonly SampleRange? _ofCounters = SampleRange.Read(query, "msg_rates");

    public bool IsDisabled { get; } = query["disable_stats"] == "true";

    /// <summary>Whether the client wants the lengths of queues even without statistics.</summary>
    public bool WantsQueueTotals { get; } = query["enable_queue_totals"] == "true";

    /// <exception cref="ProblemException">A parameter is wrong.</exception>
    public static StatisticsQuery Read(HttpContext context) => new(context.Request.Query);

    /// <summary>Refuses a list whose samples would take too long to write.</summary>
    /// <exception cref="ProblemException">The list has too many samples.</exception>
    public void RequireFewSamples(int items)
    {
        long each = Math.Max(_ofLengths?.MostSamples ?? 0, _ofCounters?.MostSamples ?? 0);
        if (!IsDisabled && items * each > MaxSamples)
        {
            throw new ProblemException(Problem.Of(
                Reason.BadValue, $"{items} items with {each} samples each are more than {MaxSamples} samples",
                "ask for fewer samples, for one vhost, or for single items"));
        }
    }

    /// <summary>Adds the three lengths with their details to an object.</summary>
    public JsonObject AddLengths(JsonObject json, Trend trend) => Add(json, trend, Lengths, _ofLengths);

    /// <summary>Returns an object with counters and their details.</summary>
    public JsonObject CountersOf(Trend trend, ReadOnlySpan<(string Name, Figure Figure)> counters) =>
        Add([], trend, counters, _ofCounters);

    private JsonObject Add(JsonObject json, Trend trend, ReadOnlySpan<(string Name, Figure Figure)> figures, SampleRange? range)
    {
        foreach ((string name, Figure figure) in figures)
        {
            json[name] = trend[figure];
            if (!IsDisabled && trend.RateOf(figure) is { } rate)
            {
                var details = new JsonObject { ["rate"] = rate };
                if (range is not null)
                {
                    AddSamples(details, [.. trend.SamplesOf(figure, range.Age, range.Step)]);
                }

                json[name + "_details"] = details;
            }
        }

        return json;
    }

    private static void AddSamples(JsonObject details, (long UnixMs, long Value)[] samples)
    {
        details["samples"] = new JsonArray(
            [.. samples.Select(sample => new JsonObject { ["sample"] = sample.Value, ["timestamp"] = sample.UnixMs })]);
        if (samples is [var newest, .., var oldest] && newest.UnixMs > oldest.UnixMs)
        {
            details["avg"] = samples.Average(sample => sample.Value);
            details["avg_rate"] = (newest.Value - oldest.Value) * 1000.0 / (newest.UnixMs - oldest.UnixMs);
        }
    }

    private sealed record SampleRange(TimeSpan Age, TimeSpan Step)
    {
        public long MostSamples => Math.Min((long)(Age / Step) + 1, Trend.MaxSamples);

        /// <summary>Null unless the client has sent both parameters, as in RabbitMQ.</summary>
        public static SampleRange? Read(IQueryCollection query, string prefix) =>
            (Seconds(query, prefix + "_age"), Seconds(query, prefix + "_incr")) is ({ } age, { } step) ? new(age, step) : null;

        private static TimeSpan? Seconds(IQueryCollection query, string name) => !query.ContainsKey(name) ? null
            : int.TryParse(query[name], NumberStyles.None, CultureInfo.InvariantCulture, out int seconds) && seconds > 0
            ? TimeSpan.FromSeconds(seconds)
            : throw new ProblemException(
                Problem.Of(Reason.BadValue, $"the parameter {name} is wrong", "use a whole number of seconds, from 1"));
    }
}
