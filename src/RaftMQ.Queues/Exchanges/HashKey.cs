namespace RaftMQ.Queues.Exchanges;

/// <summary>The part of a message that a hash exchange hashes: a header, a property, or else the routing key.</summary>
/// <param name="Header">The name of the header; null for none.</param>
/// <param name="Property">One of <see cref="Properties"/>; null for none.</param>
public readonly record struct HashKey(Utf8Text? Header, string? Property)
{
    public const string HeaderArgument = "hash-header";

    public const string PropertyArgument = "hash-property";

    public static IReadOnlyList<string> Properties { get; } = ["message_id", "correlation_id", "timestamp"];

    /// <summary>Reads the arguments of an exchange. Only a consistent-hash exchange has these arguments.</summary>
    public static HashKey Of(in ExchangeSettings settings)
    {
        HashKey key = default;
        foreach (Field field in settings.Type == ExchangeType.ConsistentHash ? settings.Arguments : default)
        {
            var value = new Utf8Text(field.Value);
            key = new Utf8Text(field.Name).ToString() switch
            {
                HeaderArgument => key with { Header = key.Header ?? value },
                PropertyArgument => key with { Property = key.Property ?? value.ToString() },
                _ => key,
            };
        }

        return key;
    }

    /// <summary>The bytes to hash for a header. A whole number counts as its digits, because clients choose its size.</summary>
    internal static ReadOnlyMemory<byte> BytesOf(Field header) =>
        header.Type is not ('S' or 'x' or 'A' or 'F') && header.ToObject() is long number ? Digits(number) : header.Value;

    /// <summary>The bytes to hash for <see cref="Property"/>; empty if the message does not have it.</summary>
    internal ReadOnlyMemory<byte> BytesOf(MessageProperties properties) => Property switch
    {
        "message_id" => Utf8Text.Of(properties.MessageId ?? "").Bytes,
        "correlation_id" => Utf8Text.Of(properties.CorrelationId ?? "").Bytes,
        "timestamp" when properties.TimestampSeconds is { } seconds => Digits(seconds),
        _ => default,
    };

    private static ReadOnlyMemory<byte> Digits(long number) => Utf8Text.Of(number.ToString(CultureInfo.InvariantCulture)).Bytes;
}

/// <summary>The weight of a binding of a consistent-hash exchange. A target gets keys in proportion to its weight.</summary>
public static class HashWeight
{
    public static int MaxOf(ClusterFeatures features) => features.HasLargeWeights ? int.MaxValue : 10_000;

    public static bool IsAllowed(ExchangeType source, Utf8Text routingKey, ClusterFeatures features) =>
        source != ExchangeType.ConsistentHash || Of(routingKey) <= MaxOf(features);

    /// <summary>The weight in the routing key of a binding; null if the routing key is no weight.</summary>
    internal static int? Of(Utf8Text routingKey) =>
        int.TryParse(routingKey.Bytes.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int weight)
        && weight >= 1 ? weight : null;
}
