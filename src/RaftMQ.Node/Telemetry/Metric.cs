namespace RaftMQ.Node.Telemetry;

public enum MetricKind
{
    Counter,
    Gauge,
    Histogram,
}

/// <summary>A row of <see cref="MetricTable"/>. All instruments and all labels are created here, so they match the row.</summary>
public sealed class Metric
{
    internal Metric(string name, MetricKind kind, string? unit, string help, string[] labels)
    {
        Name = name;
        Kind = kind;
        Unit = unit;
        Help = help;
        Labels = labels;
    }

    /// <summary>The name in OpenTelemetry, with dots.</summary>
    public string Name { get; }

    public MetricKind Kind { get; }

    public string? Unit { get; }

    public string Help { get; }

    public IReadOnlyList<string> Labels { get; }

    public string PrometheusName => PrometheusNameOf(Name, Unit, isCounter: Kind == MetricKind.Counter);

    /// <summary>Converts the name of a metric to its name in Prometheus, by the rules of OpenTelemetry.</summary>
    public static string PrometheusNameOf(string name, string? unit, bool isCounter) =>
        name.Replace('.', '_') + unit switch { "s" => "_seconds", "By" => "_bytes", _ => "" } + (isCounter ? "_total" : "");

    /// <summary>Pairs the labels with their values, in the order of the table. A label whose value is null is left out.</summary>
    public TagList Tags(params ReadOnlySpan<string?> values)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(values.Length, Labels.Count);
        TagList tags = default;
        for (int i = 0; i < values.Length; i++)
        {
            if (values[i] is { } value)
            {
                tags.Add(Labels[i], value);
            }
        }

        return tags;
    }

    public Counter<long> CreateCounter() => Signals.Meter.CreateCounter<long>(Name, Unit, Help);

    public Histogram<double> CreateHistogram(InstrumentAdvice<double> buckets) =>
        Signals.Meter.CreateHistogram(Name, Unit, Help, tags: null, buckets);

    /// <summary>Reads the only series of a counter or a gauge whenever the metrics are collected.</summary>
    public void Observe<T>(Meter meter, Func<T> value)
        where T : struct => ObserveSeries<T>(meter, () => [new(value())]);

    /// <summary>Reads all series of a counter or a gauge whenever the metrics are collected.</summary>
    public void ObserveSeries<T>(Meter meter, Func<IEnumerable<Sample<T>>> samples)
        where T : struct
    {
        if (Kind == MetricKind.Counter)
        {
            meter.CreateObservableCounter(Name, Measure, Unit, Help);
        }
        else
        {
            meter.CreateObservableGauge(Name, Measure, Unit, Help);
        }

        IEnumerable<Measurement<T>> Measure() => samples().Select(each => new Measurement<T>(each.Value, Tags(each.Labels)));
    }

    /// <param name="Labels">The values of the labels, in the order of the table.</param>
    public sealed record Sample<T>(T Value, params string?[] Labels);
}
