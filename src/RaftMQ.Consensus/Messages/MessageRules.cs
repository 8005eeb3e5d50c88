namespace RaftMQ.Consensus.Messages;

/// <summary>
/// Validates a message without looking at any server's state. An invalid message is dropped and its sender is reported. Without
/// these checks, an invalid message could crash the process, or be stored and then crash the process at every start.
/// </summary>
public static class MessageRules
{
    /// <summary>The maximum election timeout that a leader may announce. A huge value would prevent all elections.</summary>
    public const int MaxElectionTimeoutMs = 60_000;

    /// <summary>
    /// The maximum size of the payload of a configuration entry, in bytes. The largest possible configuration has 9,526 bytes.
    /// The limit is needed because two configurations must fit into the header of a snapshot.
    /// </summary>
    public const int MaxConfigurationBytes = 16 * 1024;

    /// <summary>The maximum valid log index. No real log reaches this index; the limit only prevents an overflow.</summary>
    private static readonly LogIndex MaxIndex = new(ulong.MaxValue >> 8);

    /// <summary>
    /// The maximum valid term. No real cluster reaches this term. Without a limit, one message with a huge term could prevent all
    /// later elections.
    /// </summary>
    private static readonly Term MaxTerm = new(ulong.MaxValue >> 8);

    /// <summary>
    /// The maximum size of a snapshot in bytes. No real snapshot is this large; the limit only prevents an overflow of offsets.
    /// </summary>
    private const long MaxSnapshotBytes = long.MaxValue >> 8;

    /// <summary>Returns why a message is invalid, or null if the message is valid.</summary>
    /// <param name="understands">
    /// The cluster versions that this program supports. A configuration of a newer version is not parsed, because its format may
    /// differ. The caller must refuse that configuration.
    /// </param>
    public static string? Broken(RaftMessage message, ClusterVersions understands)
    {
        if (message.Term > MaxTerm)
        {
            return $"its term is {message.Term}; the highest valid term is {MaxTerm}";
        }

        return message switch
        {
            AppendEntries append => Broken(append, understands),
            InstallSnapshot install => Broken(install.Snapshot, install.Term) ?? Broken(install),
            InstallSnapshotResponse response => Broken(response.Snapshot, response.Term) ?? Broken(response),
            _ => null,
        };
    }

    private static string? Broken(LogPosition snapshot, Term term) =>
        snapshot.Index > LogIndex.Zero && snapshot.Index <= MaxIndex && snapshot.Term > Term.Zero && snapshot.Term <= term
            ? null
            : $"a snapshot in term {term} cannot end with entry {snapshot}";

    private static string? Broken(InstallSnapshot install) => install.Data.Length <= InstallSnapshot.MaxDataBytes
        ? BrokenOffset(install.Offset)
        : $"a piece of a snapshot has {install.Data.Length} bytes; the limit is {InstallSnapshot.MaxDataBytes}";

    private static string? Broken(InstallSnapshotResponse response) => response.KeptUpTo <= response.Snapshot.Index
        ? BrokenOffset(response.NextOffset)
        : $"a snapshot up to entry {response.Snapshot} has no bodies up to entry {response.KeptUpTo}";

    private static string? BrokenOffset(long offset) =>
        offset is >= 0 and <= MaxSnapshotBytes ? null : $"{offset} is not a valid offset in a snapshot";

    private static string? Broken(AppendEntries append, ClusterVersions understands)
    {
        if (append.ElectionTimeoutMs is < 1 or > MaxElectionTimeoutMs)
        {
            return $"it announces an election timeout of {append.ElectionTimeoutMs} ms; 1 to {MaxElectionTimeoutMs} ms are valid";
        }

        LogPosition last = append.Previous;
        LogTime time = default;
        foreach (ref readonly LogEntry entry in append.Entries.Span)
        {
            if (entry.Index != last.Index.Next || entry.Term < last.Term || entry.Term > append.Term
                || entry.Time.Milliseconds < time.Milliseconds)
            {
                return $"entry {entry.Position} with time {entry.Time} cannot follow entry {last} with time {time} "
                    + $"in a message of term {append.Term}";
            }

            if (Broken(entry, understands) is { } reason)
            {
                return reason;
            }

            (last, time) = (entry.Position, entry.Time);
        }

        return append.Previous.Term <= append.Term
            ? null
            : $"its previous entry is {append.Previous}, which is later than its own term {append.Term}";
    }

    /// <summary>Returns why an entry is invalid, or null if the entry is valid.</summary>
    public static string? Broken(in LogEntry entry, ClusterVersions understands) =>
        entry.Payload.Length > LogEntry.MaxPayloadBytes
            ? $"entry {entry.Position} has a payload of {entry.Payload.Length} bytes; the limit is {LogEntry.MaxPayloadBytes}"
        : entry.Time.Milliseconds < 0 ? $"entry {entry.Position} has the negative time {entry.Time}"
        : BrokenConfiguration(entry, understands);

    private static string? BrokenConfiguration(in LogEntry entry, ClusterVersions understands)
    {
        try
        {
            switch (entry.Kind)
            {
                case EntryKind.Bootstrap when entry.Position != BootstrapEntry.Position:
                    return $"entry {entry.Position} has the type of the first entry, which is only allowed at "
                        + $"{BootstrapEntry.Position}";
                case not EntryKind.Bootstrap when entry.Index == BootstrapEntry.Position.Index:
                    return $"entry {entry.Position} does not have the type of the first entry of a log";
                case EntryKind.Bootstrap or EntryKind.Membership when ClusterVersions.StatedIn(entry) > understands.Newest:
                    return null;
                case EntryKind.Bootstrap or EntryKind.Membership when entry.Payload.Length > MaxConfigurationBytes:
                    return $"the configuration in entry {entry.Position} has {entry.Payload.Length} bytes; "
                        + $"the limit is {MaxConfigurationBytes}";
                case EntryKind.Bootstrap or EntryKind.Membership:
                    _ = Membership.In(entry.Kind, entry.Payload);
                    return null;
                case EntryKind.NoOp or EntryKind.Command:
                    return null;
                default:
                    return $"entry {entry.Position} has the unknown type {(byte)entry.Kind}";
            }
        }
        catch (FormatException e)
        {
            return $"the configuration in entry {entry.Position} cannot be read: {e.Message}";
        }
    }
}
