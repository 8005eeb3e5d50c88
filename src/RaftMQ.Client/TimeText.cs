using System.Globalization;
using System.Text.Json;

namespace RaftMQ.Client;

/// <summary>Times in words, in UTC like the logs.</summary>
internal static class TimeText
{
    public static string Of(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss 'UTC'", CultureInfo.InvariantCulture);

    /// <summary>A time in an answer, for example <c>untilMs</c>; null if it is missing.</summary>
    public static DateTimeOffset? Find(JsonElement answer, string field) =>
        answer.TryGetProperty(field, out JsonElement value) && value.ValueKind == JsonValueKind.Number
            ? DateTimeOffset.FromUnixTimeMilliseconds(value.GetInt64()) : null;
}
