namespace RaftMQ.Queues.Settings;

/// <summary>A duration as the streams of RabbitMQ write it: a number and a unit, for example <c>7D</c> or <c>90s</c>.</summary>
public static class Interval
{
    private const long DayMs = 24 * 60 * 60 * 1_000;

    /// <summary>
    /// Returns the duration in milliseconds, or null if the text is no interval. The units are Y (365 days), M (30 days), D, h, m
    /// and s. As in RabbitMQ, 0 is no interval. The result saturates at <see cref="long.MaxValue"/>.
    /// </summary>
    public static long? ParseMs(string text)
    {
        long? unitMs = text switch
        {
            [.., 'Y'] => 365 * DayMs,
            [.., 'M'] => 30 * DayMs,
            [.., 'D'] => DayMs,
            [.., 'h'] => 3_600_000,
            [.., 'm'] => 60_000,
            [.., 's'] => 1_000,
            _ => null,
        };
        return unitMs is { } unit && long.TryParse(text[..^1], NumberStyles.None, CultureInfo.InvariantCulture, out long count)
            && count > 0
            ? long.CreateSaturating((Int128)count * unit)
            : null;
    }
}
