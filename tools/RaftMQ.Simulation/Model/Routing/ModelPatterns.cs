using System.Text;
using RaftMQ.Queues;
using RaftMQ.Queues.Exchanges;
using RaftMQ.Queues.Properties;

namespace RaftMQ.Simulation.Model;

/// <summary>Matches routing keys and headers against patterns.</summary>
internal static class ModelPatterns
{
    /// <summary>Whether a message matches a binding, for this type of exchange.</summary>
    public static bool Matches(
        BindingInfo binding, ExchangeType type, Utf8Text routingKey, FieldTable headers, ClusterFeatures features) => type switch
        {
            ExchangeType.Direct => binding.RoutingKey == routingKey,
            ExchangeType.Fanout => true,
            ExchangeType.Topic => MatchesWords(Words(binding.RoutingKey), Words(routingKey)),
            _ => MatchesHeaders(binding.Arguments, headers, features.MatchesHeadersByContent),
        };

    public static FieldTable HeadersIn(ReadOnlyMemory<byte> properties) =>
        MessageProperties.TryRead(properties, out MessageProperties read) ? read.Headers ?? default : default;

    /// <summary>The first routing key, and the strings in the CC and BCC headers.</summary>
    public static Utf8Text[] RoutingKeys(Utf8Text first, FieldTable headers) =>
    [
        first,
        .. Fields(headers).Where(header => NameOf(header) is "CC" or "BCC")
            .SelectMany(header => (header.ToObject() as List<object?> ?? []).OfType<string>(), (_, key) => Utf8Text.Of(key)),
    ];

    /// <summary>Whether a binding of a headers exchange tests any header.</summary>
    public static bool AsksForHeaders(BindingInfo binding) => Asked(binding.Arguments).Any();

    /// <summary>Whether headers match the arguments of a binding of a headers exchange.</summary>
    private static bool MatchesHeaders(FieldTable arguments, FieldTable headers, bool byContent)
    {
        bool[] matches = [.. Asked(arguments)
            .Select(argument => Fields(headers)
                .Where(header => NameOf(header) == NameOf(argument) && (NameOf(header), header.Type) != ("BCC", 'A'))
                .Take(1)
                .Any(header => argument.Type == 'V' || AreEqual(argument, header)
                    || (byContent && AreEqual(ContentOf(argument.Type == 'T' ? argument with { Type = 'l' } : argument),
                        ContentOf(header)))))];
        return MatchOf(arguments).StartsWith("any", StringComparison.Ordinal) ? matches.Contains(true) : !matches.Contains(false);
    }

    private static string MatchOf(FieldTable arguments) =>
        Fields(arguments).FirstOrDefault(argument => NameOf(argument) == "x-match") is { Type: 'S' } match
            ? (string)match.ToObject()!
            : "all";

    private static IEnumerable<Field> Asked(FieldTable arguments) => Fields(arguments)
        .Where(argument => NameOf(argument) != "x-match")
        .Where(argument => MatchOf(arguments).EndsWith("-with-x", StringComparison.Ordinal)
            || !NameOf(argument).StartsWith("x-", StringComparison.Ordinal));

    private static bool AreEqual(Field one, Field other)
    {
        bool areNumbers = IsWhole(one) && IsWhole(other);
        bool areFractions = IsFraction(one) && IsFraction(other);
        return areNumbers || areFractions ? Equals(one.ToObject(), other.ToObject())
            : one.Type == other.Type && one.Value.Span.SequenceEqual(other.Value.Span);
    }

    private static Field ContentOf(Field field) => field switch
    {
        { Type: 'x' } => field with { Type = 'S' },
        { Type: 'F', Value.IsEmpty: true } => field with { Type = 'A' },
        { Type: 't' } => field with { Value = new[] { Math.Min(field.Value.Span[0], (byte)1) } },
        _ => field,
    };

    private static bool IsWhole(Field field) => "bBsuIil".Contains(field.Type, StringComparison.Ordinal);

    private static bool IsFraction(Field field) => field.Type is 'f' or 'd';

    private static string NameOf(Field field) => Encoding.Latin1.GetString(field.Name.Span);

    private static IEnumerable<Field> Fields(FieldTable table)
    {
        foreach (Field field in table)
        {
            yield return field;
        }
    }

    private static string[] Words(Utf8Text text) => text.IsEmpty ? [] : Encoding.Latin1.GetString(text.Bytes.Span).Split('.');

    private static bool MatchesWords(ReadOnlySpan<string> pattern, ReadOnlySpan<string> words) =>
        pattern.IsEmpty ? words.IsEmpty
        : pattern[0] == "#" ? MatchesWords(pattern[1..], words) || (!words.IsEmpty && MatchesWords(pattern, words[1..]))
        : !words.IsEmpty && (pattern[0] == "*" || pattern[0] == words[0]) && MatchesWords(pattern[1..], words[1..]);
}
