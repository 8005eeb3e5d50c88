namespace RaftMQ.Monitoring.Metrics;

/// <summary>
/// The values of one instrument, for each combination of attributes. There are few combinations, because no attribute value comes
/// from a client. Thread-safe.
/// </summary>
internal sealed class MetricFamily(Instrument instrument)
{
    private readonly double[] _bounds = [.. (instrument as Histogram<double>)?.Advice?.HistogramBucketBoundaries ?? []];
    private readonly List<Series> _series = [];
    private readonly Lock _gate = new();

    private bool IsCounter => instrument is Counter<long> or ObservableCounter<long> or ObservableCounter<double>;

    /// <summary>Adds a measurement. The measurement of an observable instrument replaces the value.</summary>
    public void Record(double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        int bucket = Array.BinarySearch(_bounds, value);
        lock (_gate)
        {
            Series series = Find(tags);
            series.Sum = instrument.IsObservable ? value : series.Sum + value;
            series.Counts[bucket < 0 ? ~bucket : bucket]++;
        }
    }

    /// <summary>
    /// Writes all series. For an observable instrument, also clears the series. So a series that the instrument no longer reports
    /// is not written again.
    /// </summary>
    public void Write(IBufferWriter<byte> output)
    {
        Series[] copies;
        lock (_gate)
        {
            copies = [.. _series.Select(series => series with { Counts = [.. series.Counts] })];
            if (instrument.IsObservable)
            {
                _series.Clear();
            }
        }

        string name = Metric.PrometheusNameOf(instrument.Name, instrument.Unit, IsCounter);
        bool isHistogram = instrument is Histogram<double>;
        string type = isHistogram ? "histogram" : IsCounter ? "counter" : "gauge";
        PrometheusText.WriteHead(output, name, type, instrument.Description);
        foreach (Series series in copies)
        {
            if (isHistogram)
            {
                WriteHistogram(output, name, series);
            }
            else
            {
                PrometheusText.WriteSample(output, name, PrometheusText.LabelsOf(series.Tags), series.Sum);
            }
        }
    }

    private void WriteHistogram(IBufferWriter<byte> output, string name, Series series)
    {
        long count = 0;
        for (int i = 0; i <= _bounds.Length; i++)
        {
            count += series.Counts[i];
            string bound = i < _bounds.Length ? _bounds[i].ToString("0.######", CultureInfo.InvariantCulture) : "+Inf";
            string labels = PrometheusText.LabelsOf([.. series.Tags, new("le", bound)]);
            PrometheusText.WriteSample(output, $"{name}_bucket", labels, count);
        }

        PrometheusText.WriteSample(output, $"{name}_sum", PrometheusText.LabelsOf(series.Tags), series.Sum);
        PrometheusText.WriteSample(output, $"{name}_count", PrometheusText.LabelsOf(series.Tags), count);
    }

    private Series Find(ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        foreach (Series series in _series)
        {
            if (series.Has(tags))
            {
                return series;
            }
        }

        _series.Add(new Series(tags.ToArray(), new long[_bounds.Length + 1]));
        return _series[^1];
    }

    private sealed record Series(KeyValuePair<string, object?>[] Tags, long[] Counts)
    {
        public double Sum { get; set; }

        public bool Has(ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            bool isSame = tags.Length == Tags.Length;
            for (int i = 0; isSame && i < tags.Length; i++)
            {
                isSame = tags[i].Key == Tags[i].Key && Equals(tags[i].Value, Tags[i].Value);
            }

            return isSame;
        }
    }
}
