namespace RaftMQ.Queues.Keys;

/// <summary>
/// The positions of the messages of a queue that have a <see cref="MessageKey"/>, sorted by key and then by age. The index is
/// derived from the origins.
/// </summary>
internal sealed class KeyIndex
{
    private static readonly Comparer<Entry> Order = Comparer<Entry>.Create(Compare);

    private readonly SortedSet<Entry> _entries = new(Order);

    public bool IsEmpty => _entries.Count == 0;

    public void Add(MessageKey key, ulong position) => _entries.Add(new Entry(key, position));

    public void Remove(MessageKey key, ulong position) => _entries.Remove(new Entry(key, position));

    /// <summary>The positions of the messages with a key, the newest first. Do not change the queue meanwhile.</summary>
    public IEnumerable<ulong> PositionsOf(MessageKey key) => Between(key, key).Reverse().Select(entry => entry.Position);

    /// <summary>The messages whose keys lie in a range, with both ends. Do not change the queue meanwhile.</summary>
    /// <remarks>The result is not the view itself, because LINQ's <c>Any</c> would count all items of that collection.</remarks>
    public IEnumerable<Entry> InRange(MessageKey first, MessageKey last)
    {
        if (Compare(first, last) > 0)
        {
            yield break;
        }

        foreach (Entry entry in Between(first, last))
        {
            yield return entry;
        }
    }

    /// <summary>
    /// The topics that a search for an MQTT filter must look at: all that match, and one for each branch that it skips. Do not
    /// change the queue meanwhile.
    /// </summary>
    /// <param name="from">The first topic; empty for the beginning.</param>
    public IEnumerable<Entry> CandidatesOf(Utf8Text filter, Utf8Text from)
    {
        (Utf8Text first, Utf8Text last) = MqttTopics.RangeOf(filter);
        byte[]? lowest = (from.Bytes.Span.SequenceCompareTo(first.Bytes.Span) > 0 ? from : first).Bytes.ToArray();
        for (bool mustSeek = true; mustSeek;)
        {
            mustSeek = false;
            foreach (Entry entry in InRange(new(new Utf8Text(lowest), User: 0), new(last, User: 0)))
            {
                // The next entry is often the next candidate, and a step is cheaper than a search from the root.
                ReadOnlyMemory<byte> topic = entry.Key.Name.Bytes;
                if (topic.Span.SequenceCompareTo(lowest) < 0)
                {
                    mustSeek = true;
                    break;
                }

                yield return entry;
                if (!MqttTopics.Matches(filter.Bytes.Span, topic.Span)
                    && (lowest = MqttTopics.NextCandidate(filter.Bytes.Span, topic.Span)) is null)
                {
                    yield break;
                }
            }
        }
    }

    private SortedSet<Entry> Between(MessageKey first, MessageKey last) =>
        _entries.GetViewBetween(new Entry(first, 0), new Entry(last, ulong.MaxValue));

    private static int Compare(Entry one, Entry other) => Compare(one.Key, other.Key) is not 0 and var order ? order
        : Position.SequenceOf(one.Position).CompareTo(Position.SequenceOf(other.Position));

    private static int Compare(MessageKey one, MessageKey other) =>
        one.User != other.User ? one.User.CompareTo(other.User) : one.Name.Bytes.Span.SequenceCompareTo(other.Name.Bytes.Span);

    internal readonly record struct Entry(MessageKey Key, ulong Position);
}
