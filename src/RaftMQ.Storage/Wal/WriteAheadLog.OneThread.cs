namespace RaftMQ.Storage.Wal;

/// <summary>The methods for callers that use the log and its writer from the same thread.</summary>
public sealed partial class WriteAheadLog
{
    /// <summary>Appends a write, which is durable only after <see cref="Sync"/>. Several writes may share one sync.</summary>
    /// <exception cref="DiskFullException">
    /// The disk has no space for the write. Nothing was written, and the caller may try again.
    /// </exception>
    /// <exception cref="StorageFailedException">The write failed. The log must not be used again.</exception>
    public void Append(in WalWrite write)
    {
        GiveSpares(Writer.SparesFor(write));
        Writer.Append(write);
        Apply(Writer.TakeUpdate());
    }

    /// <summary>Makes everything that was written durable.</summary>
    /// <exception cref="StorageFailedException">The sync failed. The log must not be used again.</exception>
    public void Sync()
    {
        Writer.Sync();
        Apply(Writer.TakeUpdate());
    }

    /// <summary>Runs one small step of the background work of the log and the writer.</summary>
    /// <param name="idle">True if no write has arrived recently.</param>
    /// <returns>Whether there is more to do.</returns>
    /// <exception cref="StorageFailedException">A write or sync failed. The log must not be used again.</exception>
    public bool WorkInBackground(bool idle)
    {
        if (idle && Writer.MarkSynced())
        {
            Apply(Writer.TakeUpdate());
        }

        return PrepareSpares();
    }

    /// <summary>Replaces the whole log by a snapshot from another node (§7).</summary>
    /// <exception cref="DiskFullException">There is no space. Nothing has changed.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    internal void ReplaceBySnapshot(SnapshotMetadata metadata, HardState? hardState, KeptBodies? kept = null)
    {
        GiveSpares(LogWriter.SparesForSnapshot);
        Writer.ReplaceBySnapshot(metadata, hardState, kept ?? KeptBodies.None);
        OnReplaced(Writer.TakeUpdate(), metadata);
    }

    /// <summary>
    /// Prepares spare segments until at least <paramref name="count"/> are ready, and gives all ready segments to the writer.
    /// </summary>
    private void GiveSpares(int count)
    {
        RequireSpares(count);
        foreach (SpareSegment spare in TakeSpares())
        {
            Writer.AddSpare(spare);
        }
    }
}
