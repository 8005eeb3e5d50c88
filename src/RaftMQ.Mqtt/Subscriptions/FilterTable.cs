using System.Runtime.InteropServices;

namespace RaftMQ.Mqtt.Subscriptions;

/// <summary>
/// Topic filters in the order of their bytes. Filters with the same first levels are neighbours, so a binary search follows the
/// levels of a topic as a tree would, but without the memory of a tree.
/// </summary>
internal sealed class FilterTable
{
    private readonly List<SessionFilter> _sorted = [];

    public IReadOnlyList<SessionFilter> All => _sorted;

    private Span<SessionFilter> Sorted => CollectionsMarshal.AsSpan(_sorted);

    public bool Contains(Utf8Text text) => IndexOf(text) >= 0;

    /// <summary>Adds a filter, or replaces the one with the same text.</summary>
    /// <returns>Whether the filter is new.</returns>
    public bool Set(SessionFilter filter)
    {
        int index = IndexOf(filter.Text);
        if (index >= 0)
        {
            _sorted[index] = filter;
            return false;
        }

        _sorted.Insert(~index, filter);
        return true;
    }

    public void Remove(Utf8Text text)
    {
        if (IndexOf(text) is >= 0 and var index)
        {
            _sorted.RemoveAt(index);
        }
    }

    /// <summary>Adds each filter for which <see cref="MqttTopics.Matches"/> is true to a list.</summary>
    public void Match(ReadOnlySpan<byte> topic, List<SessionFilter> matches) => Match(Sorted, 0, topic, matches);

    /// <param name="filters">Their first <paramref name="at"/> bytes are equal, and are the levels that have matched.</param>
    /// <param name="rest">The levels of the topic that remain; at least one.</param>
    private static void Match(ReadOnlySpan<SessionFilter> filters, int at, ReadOnlySpan<byte> rest, List<SessionFilter> matches)
    {
        // A wildcard in the first level does not match a topic that begins with $ [MQTT-4.7.2-1].
        if (at > 0 || rest is not [(byte)'$', ..])
        {
            matches.AddRange(Continuing(filters, at, "#"u8));
            MatchLevel(filters, at, "+"u8, rest, matches);
        }

        ReadOnlySpan<byte> level = rest.IndexOf((byte)'/') is >= 0 and var end ? rest[..end] : rest;
        if (level is not [(byte)'+' or (byte)'#'])
        {
            MatchLevel(filters, at, level, rest, matches);
        }
    }

    /// <summary>Continues with the filters whose next level is <paramref name="level"/>.</summary>
    private static void MatchLevel(
        ReadOnlySpan<SessionFilter> filters, int at, ReadOnlySpan<byte> level, ReadOnlySpan<byte> rest,
        List<SessionFilter> matches)
    {
        filters = Continuing(filters, at, level);
        if (filters.IsEmpty)
        {
            return;
        }

        at += level.Length;
        int end = rest.IndexOf((byte)'/');
        if (end >= 0)
        {
            Match(Continuing(filters, at, "/"u8), at + 1, rest[(end + 1)..], matches);
            return;
        }

        // "a/#" also matches "a" [MQTT-4.7.1-1].
        matches.AddRange(filters[0].Text.Bytes.Length == at ? filters[..1] : []);
        matches.AddRange(Continuing(filters, at, "/#"u8));
    }

    /// <summary>The filters that have these bytes at an offset. All filters are equal before that offset.</summary>
    private static ReadOnlySpan<SessionFilter> Continuing(ReadOnlySpan<SessionFilter> filters, int at, ReadOnlySpan<byte> bytes)
    {
        filters = filters[CountBelow(filters, at, bytes, order: 0)..];
        return filters[..CountBelow(filters, at, bytes, order: 1)];
    }

    /// <param name="order">0 counts the filters before those with the bytes; 1 also counts those.</param>
    private static int CountBelow(ReadOnlySpan<SessionFilter> filters, int at, ReadOnlySpan<byte> bytes, int order)
    {
        (int low, int high) = (0, filters.Length);
        while (low < high)
        {
            int middle = (low + high) / 2;
            ReadOnlySpan<byte> rest = filters[middle].Text.Bytes.Span[at..];
            bool isBelow = rest[..Math.Min(rest.Length, bytes.Length)].SequenceCompareTo(bytes) < order;
            (low, high) = isBelow ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <returns>The complement of its place, if the table lacks the text.</returns>
    private int IndexOf(Utf8Text text)
    {
        int index = CountBelow(Sorted, 0, text.Bytes.Span, order: 0);
        return index < _sorted.Count && _sorted[index].Text == text ? index : ~index;
    }
}
