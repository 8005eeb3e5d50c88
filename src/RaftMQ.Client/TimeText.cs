namespace RaftMQ.Client;

/// <summary>Formats times as text, in UTC.</summary>
internal static class TimeText
{
    /// <summary>For example <c>2027-03-25 10:00:00 UTC</c>.</summary>
    public static string Of(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>Formats a time from the API, which is in milliseconds since 1970.</summary>
    public static string Of(long unixMs) => Of(DateTimeOffset.FromUnixTimeMilliseconds(unixMs));
}
