namespace RaftMQ.Queues.Statistics;

/// <summary>The messages that an exchange has got with one routing key. All times are log times in milliseconds.</summary>
public sealed class KeyFlow(QueueName exchange, Utf8Text key, long firstMs)
{
    /// <summary>A key with fewer messages says nothing about the habits of its publisher.</summary>
    public const int SteadyCount = 20;

    /// <summary>A silent key is remembered at least this long, unless it has had only few messages.</summary>
    public const long MaxSilenceMs = 24 * 3_600_000;

    private const int RareKeyMs = 60_000;

    public QueueName Exchange => exchange;

    /// <summary>A word that is an id is replaced by <c>*</c>. The key <c>#</c> stands for all keys that found no room.</summary>
    public Utf8Text Key { get; private set; } = key;

    public bool IsOfOtherKeys => Key == KeyCounts.OtherKeys;

    /// <summary>0 after the table has forgotten the key.</summary>
    public long Count { get; private set; }

    public long FirstMs { get; private set; } = firstMs;

    public long LastMs { get; private set; } = firstMs;

    /// <summary>The longest time between two messages.</summary>
    public Peak LongestPause { get; private set; }

    /// <summary>How many queues have got the last message.</summary>
    public int Queues { get; private set; }

    /// <summary>The publisher of the last message; null if the table had no room for that publisher.</summary>
    public PublishingService? Service { get; private set; }

    internal bool IsWorthKeeping(long nowMs) => nowMs - LastMs < (Count < SteadyCount ? RareKeyMs : MaxSilenceMs);

    internal void Add(PublishingService? service, int queues, long nowMs)
    {
        if (Count++ == 0)
        {
            service?.Newest = this;
        }

        LongestPause = LongestPause.With(nowMs - LastMs, nowMs);
        (Service, Queues, LastMs) = (service, queues, nowMs);
    }

    /// <summary>Takes over the counts of a key that this pattern stands for.</summary>
    internal void Absorb(KeyFlow part)
    {
        Count += part.Count;
        FirstMs = Math.Min(FirstMs, part.FirstMs);
    }

    /// <summary>
    /// Clears the object after the table has removed it. Queues may still refer to it, so it must not keep its key and its
    /// service in memory.
    /// </summary>
    internal void Forget() => (Key, Count, Service) = (default, 0, null);
}

/// <summary>The routing keys of one exchange. Keys that contain ids must not push out the others.</summary>
internal sealed class KeyCounts(QueueName exchange)
{
    private const int MaxKeys = 100;

    /// <summary>If this many keys of a full table differ only in one word, that word is an id, such as a name.</summary>
    private const int ManySiblings = 25;

    private const int MergeIntervalMs = 1_000;

    private readonly Dictionary<Utf8Text, KeyFlow> _flows = [];
    private KeyFlow? _last;
    private bool _hasLearnedIds;
    private long _mergedMs = -MergeIntervalMs;

    public static Utf8Text OtherKeys { get; } = Utf8Text.Of("#");

    public QueueName Exchange => exchange;

    public IEnumerable<KeyFlow> Flows => _flows.Values;

    public int Count => _flows.Count;

    public bool IsFull => _flows.Count >= MaxKeys;

    public KeyFlow? Find(Utf8Text key, KeyPatterns patterns)
    {
        if (_last?.Key == key || _flows.TryGetValue(key, out _last) || !_hasLearnedIds)
        {
            return _last;
        }

        for (int word = 0; _last is null && patterns.WithWildcard(key, word) is { } pattern; word++)
        {
            _last = _flows.GetValueOrDefault(pattern);
        }

        return _last;
    }

    public KeyFlow Add(Utf8Text key, long nowMs)
    {
        var flow = new KeyFlow(exchange, key.Copy(), nowMs);
        _flows.Add(flow.Key, flow);
        return flow;
    }

    /// <summary>Merges keys of the full table, at most once a second.</summary>
    /// <returns>The flow that stands for the key and for others; null if the key can now get its own flow.</returns>
    public KeyFlow? MakeRoomFor(Utf8Text key, KeyPatterns patterns, long nowMs)
    {
        if (nowMs - _mergedMs >= MergeIntervalMs)
        {
            _mergedMs = nowMs;
            MergeKeys(patterns, nowMs);
        }

        return Find(key, patterns) ?? (IsFull ? _flows.GetValueOrDefault(OtherKeys) ?? Add(OtherKeys, nowMs) : null);
    }

    public void Keep(Predicate<KeyFlow> keeps)
    {
        foreach (KeyFlow flow in _flows.Values.Where(flow => !keeps(flow)))
        {
            Remove(flow);
        }
    }

    private void MergeKeys(KeyPatterns patterns, long nowMs)
    {
        Dictionary<Utf8Text, List<KeyFlow>> siblings = [];
        foreach (KeyFlow flow in _flows.Values)
        {
            for (int word = 0; patterns.WithWildcard(flow.Key, word) is { } pattern; word++)
            {
                siblings.TryAdd(pattern.Copy(), []);
                siblings[pattern].Add(flow);
            }
        }

        (Utf8Text common, List<KeyFlow> members) = siblings.MaxBy(each => each.Value.Count);
        if (members.Count >= ManySiblings)
        {
            _hasLearnedIds = true;

            // Steady keys keep their own counts, if the other keys free enough room.
            List<KeyFlow> unsteady = members.FindAll(flow => flow.Count < KeyFlow.SteadyCount);
            Merge(unsteady.Count >= ManySiblings ? unsteady : members, common, nowMs);
            return;
        }

        IEnumerable<KeyFlow> rare = _flows.Values.Where(flow => flow.Count < KeyFlow.SteadyCount || !flow.IsWorthKeeping(nowMs));
        Merge([.. rare.OrderBy(flow => (flow.Count, flow.LastMs)).Take(MaxKeys / 2)], OtherKeys, nowMs);
    }

    private void Merge(List<KeyFlow> parts, Utf8Text pattern, long nowMs)
    {
        KeyFlow whole = _flows.GetValueOrDefault(pattern) ?? Add(pattern, nowMs);
        foreach (KeyFlow part in parts)
        {
            if (part != whole)
            {
                whole.Absorb(part);
                Remove(part);
            }
        }
    }

    private void Remove(KeyFlow flow)
    {
        _flows.Remove(flow.Key);
        flow.Forget();
        _last = null;
    }
}

/// <summary>Replaces words of routing keys by <c>*</c>. A result is valid until the next call of the same method.</summary>
internal sealed class KeyPatterns
{
    /// <summary>Only the first words of a key can be learned as ids. This bounds the lookups for one message.</summary>
    private const int MaxWords = 8;

    /// <summary>A word with fewer digits may be a version or a region, such as <c>v2</c>.</summary>
    private const int DigitsOfId = 3;

    private readonly byte[] _withoutIds = new byte[byte.MaxValue + 1];
    private readonly byte[] _withWildcard = new byte[byte.MaxValue + 1];

    /// <summary>Replaces the words that are numbers, or that have three digits or more.</summary>
    public Utf8Text WithoutIds(ReadOnlyMemory<byte> key)
    {
        if (!key.Span.ContainsAnyInRange((byte)'0', (byte)'9'))
        {
            return new(key);
        }

        int length = 0;
        foreach (Range range in key.Span.Split((byte)'.'))
        {
            ReadOnlySpan<byte> word = IsId(key.Span[range]) ? "*"u8 : key.Span[range];
            word.CopyTo(_withoutIds.AsSpan(length));
            length += word.Length;
            _withoutIds[length++] = (byte)'.';
        }

        return new(_withoutIds.AsMemory(0, length - 1));
    }

    /// <param name="word">The index of the word to replace, from 0.</param>
    /// <returns>Null if the key has no such word.</returns>
    public Utf8Text? WithWildcard(Utf8Text key, int word)
    {
        ReadOnlySpan<byte> text = key.Bytes.Span;
        int index = 0;
        foreach (Range range in word < MaxWords ? text.Split((byte)'.') : default)
        {
            if (index++ == word)
            {
                ReadOnlySpan<byte> before = text[..range.Start];
                ReadOnlySpan<byte> after = text[range.End..];
                before.CopyTo(_withWildcard);
                _withWildcard[before.Length] = (byte)'*';
                after.CopyTo(_withWildcard.AsSpan(before.Length + 1));
                return new(_withWildcard.AsMemory(0, before.Length + 1 + after.Length));
            }
        }

        return null;
    }

    private static bool IsId(ReadOnlySpan<byte> word)
    {
        int digits = 0;
        foreach (byte letter in word)
        {
            digits += char.IsAsciiDigit((char)letter) ? 1 : 0;
        }

        return digits >= DigitsOfId || (digits > 0 && digits == word.Length);
    }
}
