namespace RaftMQ.Storage.Transfer;

/// <summary>Atomically replaces the log, the snapshots and the bodies with a received snapshot (§7).</summary>
public static class SnapshotInstallation
{
    /// <summary>
    /// Completes an installation that a crash interrupted, and deletes the files of an incomplete transfer. Must be called before
    /// the rest of the folder is read.
    /// </summary>
    /// <exception cref="StorageDamagedException">The remaining files are damaged.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public static void FinishInterrupted(IFileSystem files) => InstallFiles.FinishOrRemove(files);

    /// <summary>Installs a snapshot. Only for callers that use the log and its writer from the same thread.</summary>
    /// <param name="sink">The received snapshot, which must be complete.</param>
    /// <param name="log">The log. Afterwards the log is empty and continues after the snapshot.</param>
    /// <param name="snapshots">Afterwards contains only the received snapshot.</param>
    /// <param name="bodies">Afterwards contains only the kept and the received body files.</param>
    /// <param name="kept">The files that stay; null for none.</param>
    /// <param name="hardState">
    /// A term and vote that could not be saved earlier because the disk was full. Null to keep the log's term and vote.
    /// </param>
    /// <exception cref="DiskFullException">There is no space. Nothing has changed.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public static void Run(
        SnapshotSink sink, WriteAheadLog log, SnapshotStore snapshots, BodyStore bodies, KeptBodies? kept = null,
        HardState? hardState = null)
    {
        Invariant.Require(sink.IsComplete, "only a complete snapshot is installed");
        kept ??= KeptBodies.None;
        log.ReplaceBySnapshot(sink.Metadata!, hardState, kept);
        OnLogReplaced(sink, snapshots, bodies, kept);
    }

    /// <summary>Switches both stores to the received files. Call this after <see cref="LogWriter.ReplaceBySnapshot"/>.</summary>
    /// <param name="snapshots">Afterwards contains only the received snapshot.</param>
    /// <param name="bodies">Afterwards contains only the kept and the received body files.</param>
    /// <param name="kept">The files that have stayed.</param>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public static void OnLogReplaced(SnapshotSink sink, SnapshotStore snapshots, BodyStore bodies, KeptBodies kept)
    {
        Invariant.Require(kept.UpTo == sink.KeptUpTo, "the received bodies begin where the kept bodies end");
        snapshots.ReplaceAll(sink.Metadata!);
        bodies.ReplaceAll([.. kept.Ranges, .. sink.BodyFiles]);
    }
}
