namespace RaftMQ.Replica.Disk;

/// <summary>
/// The open data folder of a replica. If a crash interrupted a change of the folder, opening the folder completes that change.
/// </summary>
/// <param name="IsNew">Whether the folder was empty, so that the incarnation is new.</param>
/// <param name="Recovered">The content of the log, all of it durable.</param>
/// <param name="Restored">The state from the newest complete snapshot; null if there is none.</param>
/// <param name="Bodies">The bodies of waiting messages that are no longer in the log.</param>
/// <param name="DrawId">Returns random numbers for new files.</param>
/// <param name="Damage">Descriptions of damaged files that are not needed.</param>
public sealed record ReplicaFolder(
    ServerIdentity Identity,
    bool IsNew,
    WriteAheadLog Log,
    RecoveredLog Recovered,
    SnapshotStore Snapshots,
    RestoredState? Restored,
    BodyStore Bodies,
    LogCompaction Compaction,
    WalOptions Options,
    Func<ulong> DrawId,
    ClusterVersions Understands,
    IReadOnlyList<string> Damage) : IDisposable
{
    public Heap Heap { get; private init; }

    /// <summary>Opens a folder that the caller has locked, and recovers its content.</summary>
    /// <param name="node">The node that should own the folder.</param>
    /// <param name="drawId">
    /// Returns a new random number with each call, never zero. The numbers identify the incarnation and the segments.
    /// </param>
    /// <param name="progress">Called from time to time during a long recovery; may be null.</param>
    /// <param name="joins">The only cluster that an uninitialised node may join; none if it may join any.</param>
    /// <param name="understands">The supported cluster versions; null for those of this program.</param>
    /// <param name="heap">The memory of the process; null for no limit.</param>
    /// <exception cref="StorageRefusedException">The folder belongs to another node, has a newer format or cluster version, or a
    /// state that is too large or cannot be decoded.</exception>
    /// <exception cref="StorageDamagedException">The files do not match each other.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    /// <exception cref="DiskFullException">There is not enough space.</exception>
    public static ReplicaFolder Open(
        IFileSystem files, NodeId node, WalOptions options, Func<ulong> drawId, Action<RecoveryProgress>? progress,
        ClusterId joins = default, ClusterVersions? understands = null, Heap? heap = null)
    {
        DataFolder.FinishInterrupted(files);
        SnapshotInstallation.FinishInterrupted(files);
        ServerIdentity? found = IdentityFile.Read(files);
        ServerIdentity identity = found ?? new ServerIdentity(ClusterId.None, new ServerId(node, drawId()))
        {
            Joins = IdentityFile.ReadPreviousCluster(files),
        };
        bool setsCluster = !identity.Cluster.IsSet && !identity.Joins.IsSet && joins.IsSet;
        identity = setsCluster ? identity with { Joins = joins } : identity;
        if (found is null || (setsCluster && identity.Server.Node == node))
        {
            IdentityFile.Write(files, identity);
        }

        RequireOwner(files, identity, node);
        ClusterVersions versions = understands ?? ClusterVersions.OfThisProgram;

        // Open the snapshots first: an unfinished snapshot may occupy the space that the log needs to recover.
        SnapshotStore snapshots = SnapshotStore.Open(files);
        BodyStore bodies = BodyStore.Open(files, options);
        WriteAheadLog log = WriteAheadLog.Open(files, options, drawId, progress, out RecoveredLog recovered);
        try
        {
            var damage = new List<string>();
            RestoredState? restored = snapshots.Load(
                (metadata, chunks, bytes) => RestoredState.From(metadata, chunks, bytes, versions, heap), damage.Add);
            LogIndex committed = restored?.Metadata.Last.Index ?? LogIndex.Zero;
            recovered = log.StartAfter(snapshots.Oldest, recovered) with { CommittedIndex = committed };
            VersionCheck.Require(recovered.Configurations, versions, $"the data folder {files.Description}");
            identity = CompleteIdentity(files, identity, recovered);
            if (restored is not null)
            {
                RequireInLog(files, restored.Metadata, recovered);
                RequireBodies(files, restored.Live, log, bodies);
                bool isNewestAlone = snapshots.Oldest!.Last == restored.Metadata.Last;
                snapshots.IsAlone = isNewestAlone && log.FirstIndex > new LogIndex(1);
                long bytesBelow = isNewestAlone ? 0 : log.BytesUpTo(restored.Metadata.Last.Index) + bodies.FileBytes;
                restored = restored with { BytesBelow = bytesBelow };
            }

            var compaction = new LogCompaction(files, log, bodies, options, drawId);
            return new ReplicaFolder(
                identity, found is null, log, recovered, snapshots, restored, bodies, compaction, options, drawId, versions,
                damage)
            {
                Heap = heap ?? Heap.Unlimited,
            };
        }
        catch (StorageDamagedException) when (snapshots.Undecodable is { } reason)
        {
            // A repair would set the data aside. All nodes write the same state, so all nodes might do that together.
            log.Dispose();
            throw new StorageRefusedException(
                $"{reason}. The node needs this snapshot, and has not moved any file aside. Keep the folder, and report the bug "
                + $"({SnapshotCheckFailed.Guide})");
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <exception cref="StorageRefusedException">The folder belongs to another node.</exception>
    public static void RequireOwner(IFileSystem files, ServerIdentity identity, NodeId node)
    {
        if (identity.Server.Node != node)
        {
            string cluster = identity.Cluster.IsSet ? $"cluster {identity.Cluster}, " : string.Empty;
            throw new StorageRefusedException(
                $"the data folder {files.Description} belongs to {cluster}node {identity.Server.Node}, and this is node {node}; "
                + "a folder is never shared or renamed: use that node's id, or start with an empty folder");
        }
    }

    /// <summary>Reads parts of entries with message bodies, from body files or from the log.</summary>
    /// <param name="wanted">The parts, ascending by entry and offset.</param>
    /// <param name="into">Receives the contents in the same order. If reading ends early, only the first parts are added.</param>
    /// <param name="maxBytes">Reading ends when about this much was read from the disk. At least one part is read.</param>
    /// <exception cref="StorageDamagedException">A part is missing or has changed.</exception>
    /// <exception cref="StorageFailedException">The disk could not be read.</exception>
    public void ReadParts(IReadOnlyList<EntryPart> wanted, List<ReadOnlyMemory<byte>> into, int maxBytes = int.MaxValue)
    {
        EntryPart[] released = [.. wanted.TakeWhile(part => part.Entry < Log.FirstIndex)];
        int before = into.Count;
        Bodies.ReadParts(released, into, maxBytes);
        if (into.Count - before == released.Length)
        {
            Log.ReadParts([.. wanted.Skip(released.Length)], into, maxBytes);
        }
    }

    public void Dispose()
    {
        Log.Dispose();
        Snapshots.Dispose();
        Compaction.Dispose();
    }

    /// <summary>
    /// Throws unless the log contains the last entry of the snapshot. That entry was durable when the snapshot was taken. If it
    /// is missing, the log has lost entries that may have been acknowledged.
    /// </summary>
    private static void RequireInLog(IFileSystem files, SnapshotMetadata metadata, RecoveredLog recovered)
    {
        TermRange range = recovered.Terms.LastOrDefault(range => range.First <= metadata.Last.Index);
        bool isInLog =
            metadata.Last == recovered.Base || (metadata.Last.Index <= recovered.LastIndex && range.Term == metadata.Last.Term);
        bool hasItsConfigurations =
            metadata.Configurations.All(entry => recovered.Configurations.Any(known => known.IsSameAs(entry)));
        if (!isInLog || !hasItsConfigurations)
        {
            throw new StorageDamagedException(
                $"the data folder {files.Description} has a snapshot up to entry {metadata.Last}, but the log ends at "
                + $"{recovered.LastIndex} or has another entry there: durable entries are lost");
        }
    }

    /// <summary>Requires that each needed body is in the log or in a body file.</summary>
    private static void RequireBodies(IFileSystem files, LiveBodies live, WriteAheadLog log, BodyStore bodies)
    {
        foreach (EntryPart part in live.In(LogIndex.Zero, log.FirstIndex.Previous))
        {
            if (!bodies.Covers(part.Entry))
            {
                throw new StorageDamagedException(
                    $"the data folder {files.Description} has lost the body file with entry {part.Entry}, "
                    + "which a waiting message needs");
            }
        }
    }

    /// <summary>
    /// Writes the cluster id to the identity file if a crash prevented that write. This can happen because the first entry of the
    /// log becomes durable before the identity file is written.
    /// </summary>
    private static ServerIdentity CompleteIdentity(IFileSystem files, ServerIdentity identity, RecoveredLog recovered)
    {
        ClusterId cluster = BootstrapEntry.ClusterOf(recovered.Configurations);
        if (identity.ValidateLog(cluster) is { } problem)
        {
            throw new StorageDamagedException(
                $"the data folder {files.Description} is inconsistent: {problem}");
        }

        if (cluster.IsSet && !identity.Cluster.IsSet)
        {
            identity = new ServerIdentity(cluster, identity.Server);
            IdentityFile.Write(files, identity);
        }

        return identity;
    }
}
