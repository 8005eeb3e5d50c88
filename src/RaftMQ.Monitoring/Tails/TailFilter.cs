using RaftMQ.Queues.Mqtt;

namespace RaftMQ.Monitoring.Tails;

/// <summary>Which messages a tail shows. With neither a key nor a topic, it shows all messages of the exchange.</summary>
/// <param name="Exchange">Empty for the default exchange.</param>
/// <param name="Key">A pattern as for a topic exchange. On the default exchange, the name of a queue.</param>
/// <param name="Topic">A topic filter of MQTT.</param>
/// <param name="MaxBodyBytes">How much of each body the tail shows.</param>
public sealed record TailFilter(uint VirtualHost, string Exchange, string? Key, string? Topic, int MaxBodyBytes)
{
    public const int LargestBodyBytes = 4_096;

    /// <summary>A match can take as many steps as the words of the pattern times the words of the key.</summary>
    private const int MaxWordsWithHash = 16;

    private readonly Utf8Text _exchange = Utf8Text.Of(Exchange);
    private readonly Utf8Text _pattern = Utf8Text.Of(Topic ?? Key ?? "#");

    internal bool IsOfMqttExchange => _exchange == MqttTopics.Exchange;

    /// <summary>The exchange, or on the default exchange the queue. A reader needs the read permission for it.</summary>
    internal QueueName Source =>
        _exchange.IsEmpty ? new QueueName(_pattern.Bytes, VirtualHost) : QueueName.OfExchange(VirtualHost, _exchange);

    /// <summary>The key of a binding that would get the same messages.</summary>
    internal Utf8Text BindingKey => Topic is null ? _pattern : MqttTopics.PatternOf(_pattern);

    /// <returns>Null if the filter is valid.</returns>
    internal Problem? Check() => this switch
    {
        { Key: not null, Topic: not null } => Bad("there are both a key and a topic", "give one of them"),
        { Topic: not null, IsOfMqttExchange: false } =>
            Bad($"the topics of MQTT are on the exchange {MqttTopics.Exchange}", "tail that exchange, or give a key"),
        { Topic: { } topic } when !IsTopicFilter(topic) => Bad(
            "the topic filter is not valid", "use + only as a whole level, and # only as the last level, as in home/+/light/#"),
        { Topic: ['$', ..] topic } when topic.Split('/')[0] is "$SYS" or "$share" =>
            Bad("no client publishes to $SYS or $share", "give a filter without that prefix, or subscribe with an MQTT client"),
        { Exchange: "", Key: null or "" } =>
            Bad("a tail of the default exchange shows one queue", "give the name of the queue as the key"),
        { Exchange: not "", Key: { } key } when key.Split('.') is { Length: > MaxWordsWithHash } words && words.Contains("#") =>
            Bad($"a pattern with # may have at most {MaxWordsWithHash} words", "use a shorter pattern"),
        _ => null,
    };

    /// <summary>Also true if the steps run out. Allocates nothing.</summary>
    /// <param name="steps">The steps that the match may take. It subtracts those that it has taken.</param>
    internal bool MayMatch(uint virtualHost, in MessageContent content, ref int steps) =>
        virtualHost == VirtualHost && new Utf8Text(content.Exchange) == _exchange && Matches(content.RoutingKey.Span, ref steps);

    internal bool Matches(ReadOnlySpan<byte> key)
    {
        int steps = int.MaxValue;
        return Matches(key, ref steps);
    }

    /// <summary>Matches as a topic exchange does: <c>*</c> is one word, and <c>#</c> is any number of words.</summary>
    internal static bool MatchesPattern(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> key)
    {
        int steps = int.MaxValue;
        return MatchesPattern(pattern, key, ref steps);
    }

    private bool Matches(ReadOnlySpan<byte> key, ref int steps)
    {
        if (Topic is null)
        {
            return _exchange.IsEmpty ? key.SequenceEqual(_pattern.Bytes.Span)
                : MatchesPattern(_pattern.Bytes.Span, key, ref steps);
        }

        Span<byte> topic = stackalloc byte[key.Length];
        MqttTopics.SwapSeparators(key, topic);
        return MqttTopics.Matches(_pattern.Bytes.Span, topic);
    }

    private static bool MatchesPattern(ReadOnlySpan<byte> pattern, ReadOnlySpan<byte> key, ref int steps)
    {
        // A position is the start of a word, or beyond the length if no word is left. An empty text has no word.
        int inPattern = pattern.IsEmpty ? 1 : 0;
        int inKey = key.IsEmpty ? 1 : 0;
        (int InPattern, int InKey)? afterHash = null;
        while (inKey <= key.Length)
        {
            if (steps == 0)
            {
                return true;
            }

            steps--;
            bool hasWord = inPattern <= pattern.Length;
            ReadOnlySpan<byte> wanted = hasWord ? WordAt(pattern, inPattern) : default;
            ReadOnlySpan<byte> word = WordAt(key, inKey);
            if (wanted is [(byte)'#'])
            {
                inPattern += 2;
                if (inPattern > pattern.Length)
                {
                    return true;
                }

                afterHash = (inPattern, inKey);
            }
            else if (hasWord && (wanted is [(byte)'*'] || wanted.SequenceEqual(word)))
            {
                inPattern += wanted.Length + 1;
                inKey += word.Length + 1;
            }
            else if (afterHash is { } last)
            {
                // The last # takes one more word.
                inPattern = last.InPattern;
                inKey = last.InKey + WordAt(key, last.InKey).Length + 1;
                afterHash = (inPattern, inKey);
            }
            else
            {
                return false;
            }
        }

        while (inPattern <= pattern.Length && WordAt(pattern, inPattern) is [(byte)'#'])
        {
            inPattern += 2;
        }

        return inPattern > pattern.Length;
    }

    private static ReadOnlySpan<byte> WordAt(ReadOnlySpan<byte> text, int start) =>
        text[start..].IndexOf((byte)'.') is >= 0 and var length ? text.Slice(start, length) : text[start..];

    private static bool IsTopicFilter(string filter)
    {
        string[] levels = filter.Split('/');
        return filter.Length > 0 && !levels.SkipLast(1).Contains("#")
            && levels.All(level => level.Length == 1 || !level.AsSpan().ContainsAny('+', '#'));
    }

    private static Problem Bad(string what, string advice) => Problem.Of(Reason.BadValue, what, advice);
}
