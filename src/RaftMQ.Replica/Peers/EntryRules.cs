namespace RaftMQ.Replica.Peers;

/// <summary>
/// The rules that the queues have for a log entry, in addition to <see cref="MessageRules"/>. An entry that the queues cannot
/// apply would end the process at every start, so it must never be stored.
/// </summary>
internal static class EntryRules
{
    /// <summary>
    /// The highest index at which a received snapshot may end. Only a snapshot lets a log skip indexes. The last quarter of the
    /// indexes is left for the entries after the snapshot: at 100,000 entries a second, that lasts for 22 years.
    /// </summary>
    public const ulong MaxSnapshotIndex = Message.MaxEntry / 4 * 3;

    /// <summary>Returns the rule that one of the entries breaks, or null.</summary>
    /// <param name="entries">Entries that satisfy the <see cref="MessageRules"/>.</param>
    /// <param name="understands">The cluster versions that this program supports.</param>
    /// <param name="areBatchesReadable">True if <see cref="AreBatchesReadable"/> has accepted the entries.</param>
    public static string? Broken(ReadOnlySpan<LogEntry> entries, ClusterVersions understands, bool areBatchesReadable = false)
    {
        foreach (ref readonly LogEntry entry in entries)
        {
            if (!IsValid(entry.Time))
            {
                return $"entry {entry.Position} has the time {entry.Time}; the latest valid time is {Message.MaxTimeMs}";
            }

            if (!(areBatchesReadable && entry.Kind == EntryKind.Command) && !CanBeApplied(entry, understands))
            {
                return $"entry {entry.Position} contains requests that this program cannot read";
            }
        }

        return null;
    }

    /// <summary>Whether all batches in a message can be read. Needs no state, so any thread may call it.</summary>
    public static bool AreBatchesReadable(PeerMessage message)
    {
        if (message is RaftPeerMessage { Message: AppendEntries append })
        {
            foreach (ref readonly LogEntry entry in append.Entries.Span)
            {
                if (entry.Kind == EntryKind.Command && !Batch.TryRead(entry.Payload, out _))
                {
                    return false;
                }
            }
        }

        return message is not BatchMessage batch || Batch.TryRead(batch.Entry, out _);
    }

    /// <summary>Whether a timestamp is in the range that the queues can store.</summary>
    public static bool IsValid(LogTime time) => time.Milliseconds is >= 0 and <= Message.MaxTimeMs;

    private static bool CanBeApplied(in LogEntry entry, ClusterVersions understands) => entry.Kind switch
    {
        EntryKind.Command => Batch.TryRead(entry.Payload, out _),
        EntryKind.Bootstrap when ClusterVersions.StatedIn(entry) <= understands.Newest =>
            Batch.TryRead(BootstrapEntry.Decode(entry.Payload).Settings, out _),
        _ => true,
    };
}
