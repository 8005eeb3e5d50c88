using System.Globalization;
using System.IO.Hashing;
using RaftMQ.Queues;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Properties;
using RaftMQ.Queues.Routing;

namespace RaftMQ.Simulation.Model;

/// <summary>The choice of a hash exchange. The model shares only the two hash functions with the engine.</summary>
internal static class ModelHashes
{
    public static bool IsHash(ExchangeSettings settings) =>
        settings.Type is ExchangeType.ConsistentHash or ExchangeType.ModulusHash;

    public static bool ReadsProperties(ExchangeSettings settings) => settings.Type == ExchangeType.ConsistentHash
        && (Find(settings.Arguments, "hash-header") ?? Find(settings.Arguments, "hash-property")) is not null;

    public static bool IsWeight(Utf8Text routingKey, bool mayBeLarge) =>
        int.TryParse($"{routingKey}", NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int weight)
        && weight > 0 && (mayBeLarge || weight <= 10_000);

    /// <param name="bindings">At least one binding, in order of id.</param>
    /// <param name="key">The routing key.</param>
    public static BindingInfo Choose(
        ExchangeSettings settings, BindingInfo[] bindings, Utf8Text key, FieldTable headers, ReadOnlyMemory<byte> properties)
    {
        ulong hash = XxHash3.HashToUInt64((ReadsProperties(settings) ? KeyOf(settings, headers, properties) : key).Bytes.Span);
        if (settings.Type == ExchangeType.ModulusHash)
        {
            return bindings.OrderBy(binding => Convert.ToHexString(binding.Target.Bytes.Span), StringComparer.Ordinal)
                .ElementAt((int)(hash % (ulong)bindings.Length));
        }

        BindingInfo[] buckets = [.. bindings.DistinctBy(binding => (binding.Target, binding.ToExchange))
            .SelectMany(binding => Enumerable.Repeat(binding, int.Parse($"{binding.RoutingKey}", CultureInfo.InvariantCulture)))];
        return buckets[HashBindings.Jump(hash, buckets.Length)];
    }

    private static Utf8Text KeyOf(ExchangeSettings settings, FieldTable headers, ReadOnlyMemory<byte> properties)
    {
        if (Find(settings.Arguments, "hash-header")?.ToObject() is string name)
        {
            Field? header = Find(WithoutHidden(headers), name);
            return header?.ToObject() is long number ? TextOf(number) : new Utf8Text(header?.Value ?? default);
        }

        MessageProperties read = MessageProperties.TryRead(properties, out MessageProperties valid) ? valid : new();
        return TextOf(Find(settings.Arguments, "hash-property")?.ToObject() switch
        {
            "message_id" => read.MessageId,
            "correlation_id" => read.CorrelationId,
            _ => read.TimestampSeconds,
        });
    }

    /// <summary>The headers without the list BCC.</summary>
    private static FieldTable WithoutHidden(FieldTable headers) =>
        FieldTable.Join(((List<Field>)[.. headers]).Where(header => !RoutingHeaders.IsHidden(header)));

    private static Utf8Text TextOf(object? value) => Utf8Text.Of(FormattableString.Invariant($"{value}"));

    private static Field? Find(FieldTable table, string name) => ((List<Field>)[.. table])
        .Where(field => new Utf8Text(field.Name) == Utf8Text.Of(name)).Cast<Field?>().FirstOrDefault();
}
