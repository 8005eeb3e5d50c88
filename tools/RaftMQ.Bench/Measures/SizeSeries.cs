namespace RaftMQ.Bench.Measures;

/// <summary>The sizes of some folders at one moment.</summary>
/// <param name="Seconds">The time since the start of the sampling.</param>
/// <param name="Bytes">One size for each folder.</param>
internal sealed record SizeSample(double Seconds, IReadOnlyList<long> Bytes);

/// <summary>
/// A time series of folder sizes with a bounded number of samples. When the series is full, neighbouring samples are merged. A
/// merged sample keeps the higher size, so no peak is lost.
/// </summary>
internal sealed class SizeSeries
{
    private const int MaxSamples = 4_096;

    private readonly List<SizeSample> _samples = [];
    private int _every = 1;
    private int _pending;

    public IReadOnlyList<SizeSample> Samples => _samples;

    /// <summary>Returns the highest size of any folder at or after the given time.</summary>
    public long HighestFrom(double seconds) =>
        _samples.Where(sample => sample.Seconds >= seconds).SelectMany(sample => sample.Bytes).DefaultIfEmpty().Max();

    public void Add(SizeSample sample)
    {
        if (_pending > 0)
        {
            _samples[^1] = HigherOf(_samples[^1], sample);
            _pending--;
            return;
        }

        if (_samples.Count == MaxSamples)
        {
            Halve();
        }

        _samples.Add(sample);
        _pending = _every - 1;
    }

    /// <summary>Returns at most <paramref name="max"/> samples for a plot. Merged samples keep the peaks.</summary>
    public IReadOnlyList<SizeSample> Reduced(int max)
    {
        int share = (_samples.Count + max - 1) / max;
        return share <= 1 ? _samples : [.. _samples.Chunk(share).Select(chunk => chunk.Aggregate(HigherOf))];
    }

    private static SizeSample HigherOf(SizeSample a, SizeSample b) => new(a.Seconds, [.. a.Bytes.Zip(b.Bytes, Math.Max)]);

    private void Halve()
    {
        SizeSample[] halved = [.. _samples.Chunk(2).Select(pair => pair.Aggregate(HigherOf))];
        _samples.Clear();
        _samples.AddRange(halved);
        _every *= 2;
    }
}
