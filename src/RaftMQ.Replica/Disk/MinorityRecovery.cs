namespace RaftMQ.Replica.Disk;

/// <summary>
/// The data that is recovered from one node when a majority of the data folders is permanently lost, or when an entry cannot be
/// applied. The data includes all log entries that the operator does not drop, because the node cannot know which entries were
/// committed. The data has the form of a backup. <see cref="BackupRestore"/> creates a new cluster from it, which members of the
/// old cluster cannot join.
/// </summary>
/// <param name="Machine">The state machine after all entries were applied.</param>
/// <param name="Last">The last entry of the log.</param>
/// <param name="LastDateMs">When the leader proposed that entry, in milliseconds since 1970.</param>
/// <param name="KnownCommitted">The last entry that is known to be committed. Later ones may have been committed, too.</param>
/// <param name="Pieces">The backup. It is created while it is enumerated, so the folder must stay open.</param>
public sealed record MinorityRecovery(
    QueueEngine Machine, LogPosition Last, long LastDateMs, LogIndex KnownCommitted, IEnumerable<ReadOnlyMemory<byte>> Pieces)
{
    private const int BytesPerRead = 1024 * 1024;
    private const int BytesPerPiece = 1024 * 1024;
    private const int ChunkBytes = 64 * 1024;

    /// <summary>Recovers the data of a folder by applying its log.</summary>
    /// <param name="folder">The open folder, which nothing else uses.</param>
    /// <param name="progress">Called with the number of bytes applied so far; may be null.</param>
    /// <param name="cuts">The entries to drop. Entries in the snapshot of the folder cannot be dropped.</param>
    /// <returns>The data, or null if the node has never belonged to a cluster.</returns>
    /// <exception cref="StorageDamagedException">The data on the disk has changed.</exception>
    /// <exception cref="StorageFailedException">The disk could not be read.</exception>
    /// <exception cref="EntryFailedException">An entry that is not dropped cannot be applied.</exception>
    public static MinorityRecovery? Read(ReplicaFolder folder, Action<RecoveryProgress>? progress, RecoveryCuts? cuts = null)
    {
        RecoveredLog recovered = folder.Recovered;
        if (recovered.Configurations.Count == 0)
        {
            return null;
        }

        QueueEngine machine = folder.Restored?.Machine ?? new QueueEngine();
        ApplyLog(folder, machine, cuts ?? new RecoveryCuts(), progress);
        machine.EvictUnloadedTrash();
        EngineSnapshot state = machine.Capture();

        IReadOnlyList<LogEntry> known = recovered.Configurations;
        LogEntry[] configurations = known.Count > 1 ? [known[0], known[^1]] : [.. known];
        Term lastTerm = recovered.Terms.Count > 0 ? recovered.Terms[^1].Term : recovered.Base.Term;
        var last = new LogPosition(recovered.LastIndex, lastTerm);
        LogTime time = Applier.TimeFor(machine, recovered.LastTime);
        var metadata = new SnapshotMetadata(last, time, state.StateHash, configurations);
        IEnumerable<byte[]> frames = SnapshotFrames.Of(
            metadata, state.Encode(ChunkBytes), RestoredState.LiveIn(state), folder.ReadParts);
        long dateMs = machine.Calendar.DateOf(time.Milliseconds);
        return new MinorityRecovery(machine, last, dateMs, recovered.CommittedIndex, Combine(frames));
    }

    /// <summary>
    /// Applies the log, and skips the requests of the dropped entries. No entry is rewritten or removed. So the message bodies
    /// keep their positions in the log, and the last configuration stays valid.
    /// </summary>
    private static void ApplyLog(ReplicaFolder folder, QueueEngine machine, RecoveryCuts cuts, Action<RecoveryProgress>? progress)
    {
        var results = new EngineResults();
        LogIndex applied = folder.Restored?.Metadata.Last.Index ?? LogIndex.Zero;
        var entries = new List<LogEntry>();
        long bytes = 0;
        bool hasGap = false;
        while (applied < folder.Recovered.LastIndex)
        {
            entries.Clear();
            folder.Log.Read(applied.Next, folder.Recovered.LastIndex, BytesPerRead, entries);
            foreach (LogEntry stored in entries)
            {
                bytes += stored.Payload.Length;
                LogEntry entry = stored with { Time = Applier.TimeFor(machine, stored.Time) };
                if (Applier.RequestsOf(entry) is not { } requests)
                {
                    Applier.Execute(machine, entry, results);
                }
                else if (cuts.Drops(requests.Index))
                {
                    hasGap = true;
                    machine.Skip(requests);
                    cuts.OnDropped?.Invoke(requests);
                }
                else if (Applier.Execute(machine, entry, results) && hasGap)
                {
                    cuts.OnAppliedAfterGap?.Invoke(requests, results);
                }

                folder.Heap.Require(machine);
            }

            applied = entries[^1].Index;
            progress?.Invoke(new RecoveryProgress(bytes, 0));
        }
    }

    /// <summary>Combines frames into larger pieces, because a frame may hold only one small message.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>> Combine(IEnumerable<byte[]> frames)
    {
        using var piece = new MemoryStream();
        foreach (byte[] frame in frames)
        {
            piece.Write(frame);
            if (piece.Length >= BytesPerPiece)
            {
                yield return piece.ToArray();
                piece.SetLength(0);
            }
        }

        yield return piece.ToArray();
    }
}
