namespace RaftMQ.Cluster.Tests.Soaks;

/// <summary>
/// Compares the median of the last third of a series with the median of the middle third. The first third is the warm-up. Medians
/// ignore the peaks after faults.
/// </summary>
/// <param name="Limit">The highest median of the last third that counts as flat.</param>
internal sealed record Flatness(double Middle, double Last, double Limit)
{
    public bool IsFlat => Last <= Limit;

    /// <summary>Judges a series. A series with fewer than two values is not flat.</summary>
    /// <param name="series">The values in the order of time.</param>
    /// <param name="percent">The allowed growth, relative to the middle third.</param>
    /// <param name="slack">More allowed growth, in the unit of the series.</param>
    public static Flatness Of(double[] series, double percent, double slack)
    {
        (int first, int second) = (series.Length / 3, 2 * series.Length / 3);
        double middle = Median(series[first..second]);
        return new Flatness(middle, Median(series[second..]), (middle * (1 + (percent / 100))) + slack);
    }

    public static double Median(double[] values) => values.Length == 0 ? double.NaN : values.Order().ElementAt(values.Length / 2);

    public override string ToString() => FormattableString.Invariant(
        $"middle third {Middle:0}, last third {Last:0}, limit {Limit:0}: {(IsFlat ? "flat" : "GROWS")}");
}
