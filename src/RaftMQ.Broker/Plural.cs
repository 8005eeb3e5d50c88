using System.Globalization;

namespace RaftMQ.Broker;

/// <summary>Numbers of things in texts for people.</summary>
public static class Plural
{
    /// <summary>For example <c>1 queue</c> or <c>2,500 queues</c>.</summary>
    /// <param name="count">The number.</param>
    /// <param name="one">The singular.</param>
    /// <param name="several">The plural, if it is not the singular with an s.</param>
    public static string Of(long count, string one, string? several = null) =>
        string.Create(CultureInfo.InvariantCulture, $"{count:N0} {(count == 1 ? one : several ?? one + "s")}");
}
