namespace RaftMQ.Monitoring.Journal;

/// <summary>An event of the queues, as the journal keeps it.</summary>
internal sealed class JournalEvent
{
    /// <summary>Larger <see cref="Headers"/> are not kept.</summary>
    public const int MaxHeaderBytes = 512;

    private QueueEvent _what;

    public ref QueueEvent What => ref _what;

    /// <summary>The log index, and the number of the event in that entry. Both are the same on every node.</summary>
    public (ulong Entry, long Number) Order { get; set; }

    /// <summary>In milliseconds since 1970.</summary>
    public long TimeMs { get; set; }

    /// <summary>Only for a publish, and for a drop whose message was in memory.</summary>
    public MessageNames Names { get; set; }

    /// <summary>The headers of a message without a route, so that a hint can compare them with bindings.</summary>
    public FieldTable Headers { get; set; }

    public bool HasLargeHeaders { get; set; }

    /// <summary>Further drops of the same <see cref="Series"/> that have no event of their own.</summary>
    public Repeats Repeats { get; set; }

    /// <summary>Whether a drop without a route looks like a typo. Null until a diagnosis has checked that. Not stored.</summary>
    public bool? IsNearMiss { get; set; }

    /// <summary>
    /// Whether a trace has only inferred this loss. The message may have left its queue earlier, during a gap in the journal. Not
    /// stored.
    /// </summary>
    public bool IsUncertain { get; init; }

    /// <summary>The messages of a drop with its repeats.</summary>
    public Repeats Total => new Repeats(What.Count, TimeMs, TimeMs).Plus(Repeats);

    /// <summary>Whether the event stands for any of the private queues of clients, or for replies to such queues.</summary>
    public bool IsAnonymous => What.IsRoutine && (!What.Subject.IsOfExchange || What.Subject.Utf8.IsEmpty);

    public EventSeries Series => IsAnonymous
        ? new(What.Subject with { Utf8 = default }, What.Kind, What.Reason, default, default)
        : new(What.Subject, What.Kind, What.Reason, What.RoutingKey, What.Target);

    /// <summary>
    /// Sorts events so that any prefix of the result is a fair selection. The order is round robin over the subjects, and within
    /// a subject round robin over its series, each with its newest event first. So the repeats of frequent events come after all
    /// rare events. If two events tie, the larger loss comes first.
    /// </summary>
    public static IEnumerable<JournalEvent> ByImportance(IEnumerable<JournalEvent> events) => TakeTurns(
        TakeTurns(events.OrderByDescending(each => each.Order), each => each.Series), each => each.Series.Subject);

    private static IEnumerable<JournalEvent> TakeTurns<TKey>(IEnumerable<JournalEvent> sorted, Func<JournalEvent, TKey> keyOf) =>
        from turn in sorted.GroupBy(keyOf).SelectMany(same => same.Index())
        orderby turn.Index, turn.Item.What.Kind == EventKind.Dropped ? turn.Item.Total.Count : 0 descending,
            turn.Item.Order descending
        select turn.Item;
}

/// <summary>Events that differ only in their time, their message and their sender.</summary>
internal readonly record struct EventSeries(
    QueueName Subject, EventKind Kind, DropReason Reason, Utf8Text RoutingKey, Utf8Text Target);

/// <summary>A number of dropped messages, and the dates of the first and the last one.</summary>
internal readonly record struct Repeats(long Count, long FirstMs, long LastMs)
{
    public Repeats Plus(Repeats other) => (Count, other.Count) switch
    {
        (0, _) => other,
        (_, 0) => this,
        _ => new(Count + other.Count, Math.Min(FirstMs, other.FirstMs), Math.Max(LastMs, other.LastMs)),
    };
}

/// <summary>Each section has its own share of the budget, so its events never push out those of another section.</summary>
internal enum JournalSection
{
    /// <summary>The ordinary steps of messages, the drops that are no losses, and the changes of private queues.</summary>
    Traffic,

    Losses,

    /// <summary>The history of queues and exchanges.</summary>
    Changes,
}

/// <summary>The last entry whose events a journal has.</summary>
/// <param name="TimeMs">The log time of the entry.</param>
/// <param name="DateMs">The same time in milliseconds since 1970.</param>
internal readonly record struct JournalPosition(UInt128 Cluster, ulong Entry, long TimeMs, long DateMs);

/// <summary>A time in which events may be missing. The times are in milliseconds since 1970.</summary>
/// <param name="VirtualHost">Null for all virtual hosts.</param>
/// <param name="Section">Null for all sections.</param>
internal sealed record Gap(uint? VirtualHost, JournalSection? Section, GapCause Cause, long FromMs, long ToMs);

internal enum GapCause
{
    /// <summary>The events came faster than the journal records them.</summary>
    Skipped,

    /// <summary>The node got a snapshot instead of the entries, or crashed before it had written the events.</summary>
    Missed,

    Evicted,

    /// <summary>The disk has refused the events, or has damaged them.</summary>
    Damaged,
}
