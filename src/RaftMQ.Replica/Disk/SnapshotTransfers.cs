using RaftMQ.Consensus;
using RaftMQ.Storage;
using RaftMQ.Storage.Files;
using RaftMQ.Storage.Identity;
using RaftMQ.Storage.Snapshots;
using RaftMQ.Storage.Transfer;

namespace RaftMQ.Replica.Disk;

/// <summary>
/// Reads snapshots for followers, with one stream for each follower, and writes a snapshot that a leader sends (§7).
/// </summary>
internal sealed class SnapshotTransfers(IFileSystem files, ReplicaFolder folder, SnapshotUpkeep upkeep) : IDisposable
{
    private readonly Dictionary<ServerId, SnapshotSource> _sources = [];
    private SnapshotSink? _sink;

    /// <summary>Reads the next piece for a follower.</summary>
    public ReplicaInput Read(SnapshotLoad load)
    {
        if (!_sources.TryGetValue(load.For, out SnapshotSource? source) || source.Snapshot != load.Snapshot)
        {
            source?.Dispose();
            _sources.Remove(load.For);
            if (upkeep.LiveOf(load.Snapshot) is not { } live)
            {
                return new SnapshotGoneInput(load);
            }

            source = new SnapshotSource(files, load.Snapshot, live, folder.ReadParts);
            _sources.Add(load.For, source);
        }

        return source.TryRead(load.Offset, load.MaxBytes, out ReadOnlyMemory<byte> data, out bool isLast)
            ? new SnapshotLoadedInput(load, data, isLast)
            : new SnapshotGoneInput(load);
    }

    /// <summary>
    /// Keeps the newest snapshot and the snapshots that are being sent. Other snapshots may be deleted at once.
    /// </summary>
    public void Keep(IReadOnlyList<LogPosition> beingSent)
    {
        foreach ((ServerId server, SnapshotSource source) in _sources.ToArray())
        {
            if (!beingSent.Contains(source.Snapshot))
            {
                source.Dispose();
                _sources.Remove(server);
            }
        }

        upkeep.Keep(beingSent);
    }

    /// <summary>Writes a received piece of a snapshot.</summary>
    /// <returns>The state if the snapshot is now complete and can be installed; otherwise null.</returns>
    /// <exception cref="FormatException">The snapshot is damaged. The received part was deleted.</exception>
    /// <exception cref="DiskFullException">There is not enough space. The received part was deleted.</exception>
    /// <exception cref="StorageRefusedException">This program does not support its cluster version. The received part was
    /// deleted.</exception>
    public RestoredState? Take(SnapshotPiece piece)
    {
        try
        {
            if (piece.Offset == 0)
            {
                _sink?.Dispose();
                _sink = new SnapshotSink(files, folder.Options, folder.DrawId, RequireVersion);
            }

            SnapshotSink sink = _sink ?? throw new FormatException("the pieces before this one were deleted");
            sink.Take(piece.Data.Span);
            return piece.IsLast ? Complete(sink, piece) : null;
        }
        catch (Exception e) when (e is FormatException or DiskFullException or StorageRefusedException)
        {
            Drop();
            throw;
        }
    }

    /// <summary>Deletes the received part of a snapshot.</summary>
    public void Drop()
    {
        _sink?.Drop();
        _sink = null;
    }

    /// <summary>Called when the received snapshot has replaced the log.</summary>
    public void OnLogReplaced()
    {
        SnapshotInstallation.OnLogReplaced(_sink!, folder.Snapshots, folder.Bodies);
        _sink = null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (SnapshotSource source in _sources.Values)
        {
            source.Dispose();
        }

        _sink?.Dispose();
    }

    /// <summary>Refuses an unsupported snapshot as soon as its metadata is received.</summary>
    private SnapshotMetadata RequireVersion(SnapshotMetadata metadata)
    {
        string snapshot = $"the snapshot up to entry {metadata.Last} that the leader sent";
        VersionCheck.Require(metadata.Configurations, folder.Understands, snapshot);
        return metadata;
    }

    private RestoredState Complete(SnapshotSink sink, SnapshotPiece piece)
    {
        if (sink.Metadata?.Last != piece.Snapshot)
        {
            throw new FormatException("the snapshot ends at another entry than announced");
        }

        RestoredState state = RestoredState.From(sink, folder.Understands, folder.Heap);
        if (IdentityFile.Read(files) is { Cluster.IsSet: true } identity
            && identity.Cluster != BootstrapEntry.Decode(state.Metadata.Configurations[0].Payload).Cluster)
        {
            throw new FormatException("the snapshot belongs to another cluster");
        }

        return state;
    }
}
