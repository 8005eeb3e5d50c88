namespace RaftMQ.Queues.Previews;

/// <summary>What differs between two states of an engine. Nothing here refers to the mutable state.</summary>
public sealed record Effects
{
    /// <summary>Includes the delay queues of exchanges.</summary>
    public required IReadOnlyList<QueueEffect> Queues { get; init; }

    public required IReadOnlyList<Difference<ExchangeInfo>> Exchanges { get; init; }

    public required IReadOnlyList<Difference<BindingInfo>> Bindings { get; init; }

    public required IReadOnlyList<Difference<Policy>> Policies { get; init; }

    /// <summary>
    /// If a single policy is set: the queues that it matches, but in which another policy takes precedence. Null if finding them
    /// takes too much work.
    /// </summary>
    public required IReadOnlyList<OutrankedMatch>? Outranked { get; init; }

    /// <summary>Only of the streams that exist in both states.</summary>
    public required IReadOnlyList<Difference<ReaderOffset>> Offsets { get; init; }

    /// <summary>The entries that the trash had before the change, and loses by it.</summary>
    public required IReadOnlyList<TrashInfo> ErasedTrash { get; init; }

    /// <summary>The queues and exchanges whose deletion the trash can undo.</summary>
    public required IReadOnlySet<QueueName> RestorableObjects { get; init; }

    /// <summary>The ids of the virtual hosts whose deletion the trash can undo.</summary>
    public required IReadOnlySet<uint> RestorableHosts { get; init; }

    /// <summary>The ids of the virtual hosts that had space for a publish, and have none after the change.</summary>
    public required IReadOnlyList<uint> FullHosts { get; init; }

    public required (VirtualHostList Before, VirtualHostList After) VirtualHosts { get; init; }

    public required (Accounts Before, Accounts After) Accounts { get; init; }

    public required (EngineLimits Before, EngineLimits After) Limits { get; init; }
}

/// <param name="Before">Null if the object is new.</param>
/// <param name="After">Null if the object is deleted.</param>
public record Difference<T>(T? Before, T? After)
    where T : class
{
    /// <summary>The object after the change, or before it if it is deleted.</summary>
    public T Subject => (After ?? Before)!;
}

public static class Difference
{
    /// <summary>The objects that are new or deleted, or are not equal in the two lists.</summary>
    public static List<Difference<T>> Between<T, TKey>(IEnumerable<T> before, IEnumerable<T> after, Func<T, TKey> keyOf)
        where T : class
        where TKey : notnull
    {
        Dictionary<TKey, T> left = before.ToDictionary(keyOf);
        List<Difference<T>> found = [];
        foreach (T now in after)
        {
            if (!left.Remove(keyOf(now), out T? former) || !former.Equals(now))
            {
                found.Add(new(former, now));
            }
        }

        found.AddRange(left.Values.Select(deleted => new Difference<T>(deleted, null)));
        return found;
    }
}

/// <param name="Dropped">The messages that have left the queue, and go nowhere.</param>
/// <param name="DeadLettered">The messages that have gone to the dead-letter target, or have begun to wait for it.</param>
public sealed record QueueEffect(QueueInfo? Before, QueueInfo? After, long Dropped, long DeadLettered)
    : Difference<QueueInfo>(Before, After)
{
    /// <summary>How many of the dropped messages are not in the trash afterwards.</summary>
    public long Permanent { get; init; }

    /// <summary>Whether the queue will from now on end with its last consumer. It then bypasses the trash.</summary>
    public bool BecomesAutoDelete { get; init; }

    /// <summary>Whether the queue has taken publishes, and refuses them after the change.</summary>
    public bool RefusesPublishes { get; init; }

    /// <summary>
    /// If the queue gets a new or shorter time to live, and its oldest ready message has waited longer than that: the wait of
    /// that message. The messages in the queue keep their time to live, but the next ones will probably expire.
    /// </summary>
    public long? OverdueWaitMs { get; init; }

    /// <summary>
    /// If the change gives an unused queue a new or shorter expiry, or auto-delete: the number of messages that will be deleted
    /// with the queue.
    /// </summary>
    public long Expiring { get; init; }

    /// <summary>The number of messages before the change, in all states.</summary>
    public long Messages => Before is null ? 0 : Before.Counters.Published - Before.Counters.Departed;
}

/// <param name="OwningUser">See <see cref="QueueInfo.OwningUser"/>.</param>
/// <param name="Winner">The name of the policy that applies to the queue.</param>
public readonly record struct OutrankedMatch(QueueName Queue, ulong OwningUser, Utf8Text Winner);

/// <summary>The stored offset of a named reader.</summary>
public sealed record ReaderOffset(QueueName Stream, Utf8Text Reader, long Offset);
