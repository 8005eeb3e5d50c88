namespace RaftMQ.Queues.Streams;

/// <summary>
/// Reads a stream, and changes nothing (src/RaftMQ.Queues/README.md#streams). The offset of a message is its sequence number
/// minus one. Messages leave only at the head, so only a restore or an import causes a gap in the offsets. A view is valid until
/// the engine applies the next entry.
/// </summary>
public readonly struct StreamView
{
    private readonly Queue _queue;
    private readonly long _nowMs;

    internal StreamView(Queue queue, long nowMs) => (_queue, _nowMs) = (queue, nowMs);

    /// <summary>The beginning of each <see cref="ImportMessages.Bookmark"/> that a node chooses.</summary>
    public static Utf8Text BookmarkPrefix { get; } = Utf8Text.Of("raftmq.moved.");

    /// <summary>The id of the queue. A stream that is deleted and declared again gets a new id.</summary>
    public uint Id => _queue.Id;

    /// <summary>The offset of the oldest message that has not expired; <see cref="NextOffset"/> if there is none.</summary>
    public long FirstOffset => OffsetAt(0);

    /// <summary>The offset that the next published message gets.</summary>
    public long NextOffset => (long)_queue.NextSequence - 1;

    /// <summary>The offsets that no message has ever had. Any thread may keep and read them.</summary>
    public OffsetGaps Gaps => _queue.Gaps;

    /// <summary>The stored offsets by the names of their readers. Any thread may keep and read this table.</summary>
    public ImmutableSortedDictionary<Utf8Text, long> StoredOffsets => _queue.Offsets.ByName;

    /// <summary>The stored offsets without the bookmarks of imports. Any thread may enumerate the result later.</summary>
    public IEnumerable<KeyValuePair<Utf8Text, long>> Readers =>
        StoredOffsets.Where(static each => !each.Key.Bytes.Span.StartsWith(BookmarkPrefix.Bytes.Span));

    /// <summary>How many messages a reader at this offset has not read, including those that the stream has removed.</summary>
    public long LagOf(long offset) => Gaps.CountBetween(offset, NextOffset);

    public static long OffsetOf(ulong position) => (long)Position.SequenceOf(position) - 1;

    /// <summary>
    /// The offset of the first message that was published at or after a log time, and has not expired; <see cref="NextOffset"/>
    /// if there is none. Times never fall, so this is a binary search.
    /// </summary>
    public long OffsetAt(long timeMs)
    {
        timeMs = Math.Max(timeMs, _nowMs - _queue.StoredTimeToLiveMs ?? 0);
        (long low, long high) = (OffsetFrom(0), NextOffset);
        if (!TryGetFrom(low, out StoredMessage first) || first.Message.PublishedMs >= timeMs)
        {
            return low;
        }

        // Invariant: all messages before low are too early, and all messages from high on are late enough.
        while (low < high)
        {
            long middle = low + ((high - low) / 2);
            bool isTooEarly = TryGetFrom(middle, out StoredMessage stored) && stored.Message.PublishedMs < timeMs;
            (low, high) = isTooEarly ? (middle + 1, high) : (low, middle);
        }

        return OffsetFrom(low);
    }

    /// <summary>The offset of the first stored message from an offset on; <see cref="NextOffset"/> if there is none.</summary>
    public long OffsetFrom(long offset) => TryGetFrom(offset, out StoredMessage stored) ? OffsetOf(stored.Position) : NextOffset;

    /// <summary>Returns consecutive messages from an offset, or from <see cref="FirstOffset"/> if that is later.</summary>
    /// <param name="maxBytes">The maximum total length of the messages. The first message may be larger.</param>
    /// <param name="countsBodies">Whether that length includes the bodies.</param>
    public Delivery[] Read(long offset, int maxMessages, long maxBytes, bool countsBodies = true)
    {
        offset = Math.Max(offset, FirstOffset);
        var found = new Delivery[Math.Min(Gaps.CountBetween(offset, NextOffset), maxMessages)];
        for (int i = 0; i < found.Length; i++)
        {
            bool exists = TryGetFrom(offset, out StoredMessage stored);
            maxBytes -= countsBodies ? stored.Message.Length : stored.Message.WithoutBody().Length;
            if (!exists || (maxBytes < 0 && i > 0))
            {
                return found[..i];
            }

            offset = OffsetOf(stored.Position) + 1;
            found[i] = _queue.DeliveryTo(holder: 0, stored.Position, stored.Message, watermark: default);
        }

        return found;
    }

    /// <summary>Returns the messages before an offset, the newest first.</summary>
    /// <param name="maxBytes">The maximum total length of the messages. The first message may be larger.</param>
    public Delivery[] ReadBackward(long offset, int maxMessages, long maxBytes)
    {
        (List<Delivery> found, long first) = ([], FirstOffset);
        while (found.Count < maxMessages && (offset = Gaps.Before(offset)) >= first
            && TryGetFrom(offset, out StoredMessage stored) && OffsetOf(stored.Position) == offset
            && ((maxBytes -= stored.Message.Length) >= 0 || found.Count == 0))
        {
            found.Add(_queue.DeliveryTo(holder: 0, stored.Position, stored.Message, watermark: default));
        }

        return [.. found];
    }

    private bool TryGetFrom(long offset, out StoredMessage stored) =>
        _queue.Messages.TryGetReadyFrom(Position.Of(0, (ulong)Math.Min(offset, NextOffset) + 1), out stored);
}
