namespace RaftMQ.Client;

/// <summary>Converts between the types of the public surface and the values of <c>/v1</c>.</summary>
internal static class WireValues
{
    private static readonly long MinTimeMs = DateTimeOffset.MinValue.ToUnixTimeMilliseconds();
    private static readonly long MaxTimeMs = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    /// <summary>Rounds away from zero, so that a short duration does not become 0, which has a meaning of its own.</summary>
    public static long WholeMs(this TimeSpan duration) =>
        Math.Sign(duration.Ticks) * (long)Math.Ceiling(Math.Abs(duration.TotalMilliseconds));

    public static TimeSpan? DurationOf(long? ms) => ms is { } value
        ? TimeSpan.FromMilliseconds(Math.Clamp(value, 0, long.MaxValue / TimeSpan.TicksPerMillisecond))
        : null;

    /// <summary>Null for a time that .NET cannot represent. A publisher can send any number, and must not stop a loop.</summary>
    public static DateTimeOffset? TimeOf(long? unixMs) =>
        unixMs >= MinTimeMs && unixMs <= MaxTimeMs ? DateTimeOffset.FromUnixTimeMilliseconds(unixMs.Value) : null;

    public static DateTimeOffset? TimeOfSeconds(long? unixSeconds) =>
        unixSeconds is > long.MinValue / 1_000 and < long.MaxValue / 1_000 ? TimeOf(unixSeconds * 1_000) : null;

    /// <summary>For example <c>drop-oldest</c> for <see cref="OverflowMode.DropOldest"/>.</summary>
    public static string ToWord<T>(this T value)
        where T : struct, Enum => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString());

    /// <summary>Null for a word that only a newer node knows.</summary>
    public static T? EnumOf<T>(string? word)
        where T : struct, Enum =>
        Enum.TryParse(word?.Replace("-", "").Replace("_", ""), ignoreCase: true, out T value) ? value : null;

    /// <summary>Creates an object without the fields that are null.</summary>
    public static JsonObject ObjectOf(params (string Name, JsonNode? Value)[] fields) =>
        new(fields.Where(field => field.Value is not null).Select(field => KeyValuePair.Create(field.Name, field.Value)));

    public static JsonObject JsonOf(IReadOnlyDictionary<string, object> headers) =>
        new(headers.Select(header => KeyValuePair.Create(header.Key, header.Value switch
        {
            string text => JsonValue.Create(text),
            bool flag => JsonValue.Create(flag),
            int number => JsonValue.Create(number),
            long number => JsonValue.Create(number),

            // Without a fraction, the node would store an integer.
            double number when double.IsInteger(number) => JsonNode.Parse(number.ToString("F1", CultureInfo.InvariantCulture)),
            double number when double.IsFinite(number) => JsonValue.Create(number),
            JsonElement json => JsonNode.Parse(json.GetRawText()),
            _ => throw new ArgumentException(
                $"The header {header.Key} must be a string, bool, int, long, finite double or JsonElement."),
        })));

    public static Dictionary<string, object> HeadersOf(JsonElement? json)
    {
        Dictionary<string, object> headers = [];
        if (json is { ValueKind: JsonValueKind.Object } fields)
        {
            // AMQP allows a name twice.
            foreach (JsonProperty header in fields.EnumerateObject())
            {
                headers[header.Name] = ValueOf(header.Value);
            }
        }

        return headers;
    }

    private static object ValueOf(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.String => json.GetString()!,
        JsonValueKind.True or JsonValueKind.False => json.GetBoolean(),
        JsonValueKind.Number when json.TryGetInt64(out long whole) => whole,
        JsonValueKind.Number => json.GetDouble(),
        _ => json.Clone(),
    };
}
