namespace RaftMQ.Consensus;

/// <summary>The type of a log entry. The values are used on disk and in messages.</summary>
public enum EntryKind : byte
{
    /// <summary>The first entry of every log (<see cref="BootstrapEntry"/>).</summary>
    Bootstrap = 1,

    /// <summary>A new leader's first entry. It lets the leader commit the entries of earlier terms (§5.4.2, §8).</summary>
    NoOp = 2,

    /// <summary>A command for the state machine.</summary>
    Command = 3,

    /// <summary>
    /// A configuration (<see cref="Consensus.Membership"/>). The configuration takes effect as soon as it is in the log (thesis
    /// §4.1).
    /// </summary>
    Membership = 4,
}

/// <summary>
/// The cluster time in milliseconds, which is the only clock of the state machine. The leader stamps each entry with this time.
/// The time never decreases along the log.
/// </summary>
public readonly record struct LogTime(long Milliseconds)
{
    public override string ToString() => Milliseconds.ToString(System.Globalization.CultureInfo.InvariantCulture);
}

/// <summary>One entry of the replicated log (Figure 2). The payload must not be changed.</summary>
/// <param name="Term">The term of the leader that created the entry.</param>
/// <param name="Time">The cluster's time when the leader created the entry.</param>
/// <param name="Payload">Raft parses only the payloads of configurations. The state machine parses all other payloads.</param>
public readonly record struct LogEntry(LogIndex Index, Term Term, EntryKind Kind, LogTime Time, ReadOnlyMemory<byte> Payload)
{
    /// <summary>
    /// The maximum size of a payload in bytes: a message of 16 MiB plus space for its headers. All nodes have the same limit, so
    /// that every node can store every entry.
    /// </summary>
    public const int MaxPayloadBytes = (16 * 1024 * 1024) + (512 * 1024);

    public LogPosition Position => new(Index, Term);

    /// <summary>Compares all fields, and the bytes of the payload instead of their place in memory.</summary>
    public bool IsSameAs(in LogEntry other) =>
        Position == other.Position && Kind == other.Kind && Time == other.Time && Payload.Span.SequenceEqual(other.Payload.Span);
}
