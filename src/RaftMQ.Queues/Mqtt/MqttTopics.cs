namespace RaftMQ.Queues.Mqtt;

/// <summary>
/// MQTT's topics and filters (MQTT 5.0, section 4.7) in terms of the exchange <c>amq.topic</c>
/// (src/RaftMQ.Mqtt/README.md#sessions).
/// </summary>
public static class MqttTopics
{
    /// <summary>The exchange through which all messages of MQTT clients go.</summary>
    public static Utf8Text Exchange { get; } = Utf8Text.Of("amq.topic");

    /// <summary>
    /// Turns a topic into its routing key, or a routing key into its topic. Slashes and dots change places, so the topic
    /// <c>fw/v1.0</c> has the routing key <c>fw.v1/0</c>, and no two topics have the same key.
    /// </summary>
    /// <param name="swapped">As long as <paramref name="text"/>.</param>
    public static void SwapSeparators(ReadOnlySpan<byte> text, Span<byte> swapped)
    {
        for (int i = 0; i < text.Length; i++)
        {
            swapped[i] = text[i] switch
            {
                (byte)'/' => (byte)'.',
                (byte)'.' => (byte)'/',
                var other => other,
            };
        }
    }

    /// <inheritdoc cref="SwapSeparators(ReadOnlySpan{byte}, Span{byte})" path="/summary"/>
    public static Utf8Text SwapSeparators(Utf8Text text)
    {
        byte[] swapped = new byte[text.Bytes.Length];
        SwapSeparators(text.Bytes.Span, swapped);
        return new Utf8Text(swapped);
    }

    /// <summary>
    /// The pattern of a binding that matches all topics of a filter. The pattern matches more than the filter if the filter has
    /// a literal <c>*</c> as a level, or if a topic begins with <c>$</c>. So the router and the node check each
    /// message with <see cref="Matches"/>.
    /// </summary>
    public static Utf8Text PatternOf(Utf8Text filter)
    {
        byte[] pattern = new byte[filter.Bytes.Length];
        SwapSeparators(filter.Bytes.Span, pattern);
        pattern.AsSpan().Replace((byte)'+', (byte)'*');
        return new Utf8Text(pattern);
    }

    /// <param name="filter">A valid filter, without the prefix of a shared subscription.</param>
    public static bool Matches(ReadOnlySpan<byte> filter, ReadOnlySpan<byte> topic)
    {
        // A wildcard in the first level does not match a topic that begins with $ [MQTT-4.7.2-1].
        if (topic is [(byte)'$', ..] && filter is [(byte)'+' or (byte)'#', ..])
        {
            return false;
        }

        var topicLevels = topic.Split((byte)'/');
        foreach (Range range in filter.Split((byte)'/'))
        {
            ReadOnlySpan<byte> level = filter[range];
            if (level is [(byte)'#'])
            {
                return true;
            }

            if (!topicLevels.MoveNext() || !(level is [(byte)'+'] || level.SequenceEqual(topic[topicLevels.Current])))
            {
                return false;
            }
        }

        return !topicLevels.MoveNext();
    }

    /// <summary>Whether the <see cref="PatternOf">binding of a filter</see> matches a topic.</summary>
    public static bool IsRoutedBy(Utf8Text filter, Utf8Text topic)
    {
        // An additional first level keeps $ out of the first place.
        string levels = string.Join('/', $"/{filter}".Split('/').Select(level => level == "*" ? "+" : level));
        return Matches(Encoding.UTF8.GetBytes(levels), [(byte)'/', .. topic.Bytes.Span]);
    }

    /// <summary>
    /// Lets a search in sorted topics skip the branches that cannot match. No topic between <paramref name="topic"/> and the
    /// result matches the filter. For <c>+/door</c> and <c>a/light/1</c>, the result is <c>a0</c>: the first text after all
    /// topics that begin with <c>a/</c>.
    /// </summary>
    /// <param name="topic">A topic that does not match the filter.</param>
    /// <returns>A text above the topic, or null if no later topic can match.</returns>
    internal static byte[]? NextCandidate(ReadOnlySpan<byte> filter, ReadOnlySpan<byte> topic)
    {
        const byte Slash = (byte)'/';
        if (topic is [(byte)'$', ..] && filter is [(byte)'+' or (byte)'#', ..])
        {
            return [(byte)'$' + 1];
        }

        // The levels before the offset match. The last of them that a + has matched ends before endOfBranch.
        int offset = 0;
        int endOfBranch = -1;
        foreach (Range range in filter.Split(Slash))
        {
            ReadOnlySpan<byte> rest = topic[offset..];
            ReadOnlySpan<byte> level = filter[range];
            if (level is [(byte)'+'])
            {
                level = rest.IndexOf(Slash) is >= 0 and var end ? rest[..end] : rest;
                if (level.Length == rest.Length)
                {
                    return [.. topic, 0];
                }

                endOfBranch = offset + level.Length;
            }

            if (rest.SequenceCompareTo(level) < 0)
            {
                return [.. topic[..offset], .. level];
            }

            int after = rest.Length > level.Length ? rest[level.Length] : -1;
            if (!rest.StartsWith(level) || after > Slash || range.End.Value == filter.Length)
            {
                break;
            }

            if (after < Slash)
            {
                return [.. topic[..offset], .. level, Slash];
            }

            offset += level.Length + 1;
        }

        return endOfBranch < 0 ? null : [.. topic[..endOfBranch], Slash + 1];
    }

    /// <summary>The lowest and the highest text that a filter can match, when texts are compared byte by byte.</summary>
    internal static (Utf8Text First, Utf8Text Last) RangeOf(Utf8Text filter)
    {
        int wildcard = filter.Bytes.Span.IndexOfAny((byte)'+', (byte)'#');
        if (wildcard < 0)
        {
            return (filter, filter);
        }

        // The filter a/# also matches a, so the range begins without the last slash. UTF-8 never has the byte 255.
        var first = new Utf8Text(filter.Bytes[..Math.Max(0, wildcard - 1)]);
        return (first, new Utf8Text((byte[])[.. filter.Bytes.Span[..wildcard], byte.MaxValue]));
    }
}
