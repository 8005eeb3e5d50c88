namespace RaftMQ.Storage.Transfer;

/// <summary>
/// Replaces the log, the snapshots and the bodies with a snapshot from another node (§7). The new files first have temporary
/// names. The installation is committed by creating a marker file with one atomic rename. The marker contains the sequence number
/// of the first segment of the new log, and the old files that stay (<see cref="KeptBodies"/>). Then the other old files are
/// deleted and the new files are renamed. After a crash, the next start finishes these steps.
/// </summary>
internal static class InstallFiles
{
    /// <summary>The name of a completely received snapshot file that is not installed yet.</summary>
    public const string State = "install.state";

    /// <summary>The name of the first segment of the new log until it is installed.</summary>
    public const string Segment = "install.segment";

    public const string UnfinishedState = "install.state.tmp";

    public const string UnfinishedBodies = "install.bodies.tmp";

    /// <summary>The name of the marker file. If the marker exists, the new files are valid.</summary>
    public const string Mark = "install";
    private const string UnfinishedMark = "install.mark.tmp";
    /// <summary>The prefix of all file names of an installation, except the marker.</summary>
    public const string Prefix = "install.";

    /// <summary>The size of the marker without the kept segments and the checksum.</summary>
    private const int MarkHeadBytes = 32;
    private const int KeptSegmentBytes = 24;

    /// <summary>Enough for the segments of a log of 10 TB. A longer marker is damaged.</summary>
    private const int MaxMarkBytes = 16 * 1024 * 1024;

    private static ReadOnlySpan<byte> Magic => "RAFTMQIN"u8;

    /// <summary>Returns the name that a completely received body file has until it is installed.</summary>
    public static string BodiesOf(LogIndex first, LogIndex last) => Prefix + BodyFileName.Of(first, last);

    /// <summary>Writes the marker under a temporary name, so that the marker has no effect yet.</summary>
    /// <param name="firstSegment">The segment with which the new log begins.</param>
    /// <param name="snapshot">The last entry of the snapshot, after which the new log begins.</param>
    /// <exception cref="DiskFullException">There is no space. Nothing has changed.</exception>
    public static void PrepareMark(IFileSystem files, ulong firstSegment, LogIndex snapshot, KeptBodies kept)
    {
        int end = MarkHeadBytes + (kept.Segments.Count * KeptSegmentBytes);
        byte[] bytes = new byte[end + sizeof(uint)];
        Invariant.Require(bytes.Length <= MaxMarkBytes, "the marker of an installation can be read again");
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(8), firstSegment);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), snapshot.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(24), kept.UpTo.Value);
        for (int i = 0; i < kept.Segments.Count; i++)
        {
            Span<byte> field = bytes.AsSpan(MarkHeadBytes + (i * KeptSegmentBytes));
            BinaryPrimitives.WriteUInt64LittleEndian(field, kept.Segments[i].Header.Sequence);
            BinaryPrimitives.WriteUInt64LittleEndian(field[8..], kept.Segments[i].First.Value);
            BinaryPrimitives.WriteUInt64LittleEndian(field[16..], kept.Segments[i].Last.Value);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(end), Crc32C.Compute(0, bytes.AsSpan(0, end)));
        using (IFile file = files.Create(UnfinishedMark))
        {
            file.Write(0, bytes);
            file.SyncData();
        }
    }

    public static void SetMark(IFileSystem files)
    {
        files.Rename(UnfinishedMark, Mark);
        files.SyncFolder();
    }

    /// <summary>
    /// Completes an installation that a crash interrupted, or deletes the files of an incomplete transfer. Must be called before
    /// the rest of the folder is read.
    /// </summary>
    /// <exception cref="StorageDamagedException">The marker is damaged.</exception>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public static void FinishOrRemove(IFileSystem files)
    {
        try
        {
            if (files.List().Contains(Mark))
            {
                Finish(files);
            }
            else
            {
                RemoveAll(files);
            }
        }
        catch (IOException e)
        {
            throw new StorageFailedException(
                $"{files.Description}: the installation of a snapshot could not be finished: {e.Message}", e);
        }
    }

    /// <summary>Deletes all temporary files of a transfer.</summary>
    public static void RemoveAll(IFileSystem files) =>
        files.DeleteWhere(name => name.StartsWith(Prefix, StringComparison.Ordinal));

    /// <summary>
    /// Completes the installation in this order: renames the new segment, deletes the old snapshots and body files, deletes or
    /// renames the old segments, renames the other new files, and deletes the marker. This order makes the method safe to repeat
    /// after a crash. Kept body files are never deleted. If an old segment still exists, all other snapshots and body files with
    /// final names are old. If no old segment exists, all those files are new.
    /// </summary>
    public static void Finish(IFileSystem files)
    {
        // If the process exited right after it renamed the marker, the marker may not be durable yet.
        files.SyncFolder();
        (ulong firstSegment, LogIndex snapshot, LogIndex keptUpTo, Dictionary<string, string> newNames) = ReadMark(files);
        if (files.List().Contains(Segment))
        {
            files.Rename(Segment, SegmentName.Of(firstSegment));
        }

        string[] oldSegments = [.. files.List().Where(name => SegmentName.SequenceOf(name) < firstSegment)];
        if (oldSegments.Length > 0)
        {
            RemoveDurably(files, files.List().Where(name => SnapshotName.IsSnapshot(name) || HasBodiesAfter(name, keptUpTo)));
            foreach (string name in oldSegments.Where(newNames.ContainsKey))
            {
                files.Rename(name, newNames[name]);
            }

            RemoveDurably(files, oldSegments.Where(name => !newNames.ContainsKey(name)));
        }

        foreach (string name in files.List())
        {
            if (name == State)
            {
                files.Rename(State, SnapshotName.Of(snapshot.Value));
            }
            else if (name.StartsWith(Prefix, StringComparison.Ordinal) && BodyFileName.IsBodyFile(name[Prefix.Length..]))
            {
                files.Rename(name, name[Prefix.Length..]);
            }
        }

        files.SyncFolder();
        files.Delete(Mark);
        files.SyncFolder();
        RemoveAll(files);
    }

    private static bool HasBodiesAfter(string name, LogIndex index) =>
        BodyFileName.TryRead(name, out _, out LogIndex last) && last > index;

    private static void RemoveDurably(IFileSystem files, IEnumerable<string> names)
    {
        foreach (string name in names)
        {
            files.Delete(name);
        }

        files.SyncFolder();
    }

    private static Marker ReadMark(IFileSystem files)
    {
        using IFile file = files.Open(Mark);
        byte[] bytes = new byte[Math.Min(file.Length, MaxMarkBytes)];
        int end = file.Read(0, bytes) - sizeof(uint);
        bool isWhole = end >= MarkHeadBytes && (end - MarkHeadBytes) % KeptSegmentBytes == 0 && bytes.AsSpan().StartsWith(Magic)
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(end)) == Crc32C.Compute(0, bytes.AsSpan(0, end));
        if (!isWhole)
        {
            throw new StorageDamagedException(
                $"{Mark} in {files.Description} is damaged: a snapshot was being installed, "
                + "and it is unknown which files are the new ones");
        }

        var newNames = new Dictionary<string, string>(StringComparer.Ordinal);
        for (int at = MarkHeadBytes; at < end; at += KeptSegmentBytes)
        {
            newNames[SegmentName.Of(Field(at))] = BodyFileName.Of(new LogIndex(Field(at + 8)), new LogIndex(Field(at + 16)));
        }

        return new Marker(Field(8), new LogIndex(Field(16)), new LogIndex(Field(24)), newNames);

        ulong Field(int offset) => BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(offset));
    }

    /// <param name="NewNames">For each kept segment, its name as a body file.</param>
    private readonly record struct Marker(
        ulong FirstSegment, LogIndex Snapshot, LogIndex KeptUpTo, Dictionary<string, string> NewNames);
}
