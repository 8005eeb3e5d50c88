using System.Text;

namespace RaftMQ.Storage;

/// <summary>
/// Empties a data folder, or sets a damaged folder aside by renaming its files. A marker file records that the operation has
/// begun. So after a crash, the next start finishes the operation and never uses the remaining files as a log.
/// </summary>
public static class DataFolder
{
    /// <summary>The file in which the process around a node remembers its crashes.</summary>
    public const string CrashesName = "crashes";

    /// <summary>An empty file whose date is that of the node's last backup.</summary>
    public const string LastBackupName = "last-backup";

    internal const string DiscardMark = "discard";

    /// <summary>
    /// Marker for step 1 of setting a damaged folder aside: delete the files that were set aside earlier. The marker file
    /// contains a description of the damage.
    /// </summary>
    internal const string DamagedMark = "damaged";

    /// <summary>Marker for step 2 of setting a damaged folder aside: rename the current files.</summary>
    internal const string AsideMark = "setting-aside";

    internal const string UnfinishedMark = "damaged.tmp";
    private const string AsidePrefix = "aside.";
    private const string LockFile = "lock";

    /// <summary>Deletes all files except the lock file, and makes the deletion durable.</summary>
    public static void Discard(IFileSystem files)
    {
        files.Create(DiscardMark).Dispose();
        files.SyncFolder();
        FinishInterrupted(files);
    }

    /// <summary>
    /// Renames every file except the lock to <c>aside.NAME</c>, durably. The node then sees an empty folder, but the data is
    /// still on the disk. Temporary files and files that were set aside earlier are deleted.
    /// </summary>
    /// <param name="damage">A description of the damage, stored in <c>aside.damaged</c>.</param>
    /// <exception cref="DiskFullException">There is no space for the description. Nothing has changed.</exception>
    /// <exception cref="StorageFailedException">
    /// The disk became full after some files were renamed. The next start finishes the operation.
    /// </exception>
    /// <exception cref="IOException">The disk failed. The next start finishes the operation.</exception>
    public static void SetAside(IFileSystem files, string damage)
    {
        try
        {
            using (IFile mark = files.Create(UnfinishedMark))
            {
                mark.Write(0, Encoding.UTF8.GetBytes(damage));
                mark.SyncData();
            }

            files.Rename(UnfinishedMark, DamagedMark);
        }
        catch (DiskFullException)
        {
            files.Delete(UnfinishedMark);
            throw;
        }

        try
        {
            files.SyncFolder();
            FinishInterrupted(files);
        }
        catch (DiskFullException e)
        {
            // Some files may already be renamed, so the caller must not treat the folder as unchanged.
            throw new StorageFailedException(
                $"{files.Description}: the damaged folder could not be set aside completely: {e.Message}; "
                + "the next start continues",
                e);
        }
    }

    /// <summary>
    /// Completes a change that a crash interrupted. Must be called before anything else is read from the folder.
    /// </summary>
    public static void FinishInterrupted(IFileSystem files)
    {
        if (files.List().Contains(DiscardMark))
        {
            FinishDiscard(files);
        }

        if (files.List().Contains(DamagedMark))
        {
            DeleteFilesSetAsideEarlier(files);
        }

        if (files.List().Contains(AsideMark))
        {
            FinishSetAside(files);
        }
    }

    /// <summary>Whether a file was set aside. The node never reads these files.</summary>
    public static bool IsAside(string name) => name.StartsWith(AsidePrefix, StringComparison.Ordinal);

    /// <summary>
    /// Whether a file is exempt from the folder's size limit. True for the files that were set aside and for the markers of that
    /// operation, because setting a folder aside must work even if the folder has reached its limit.
    /// </summary>
    internal static bool IsOutsideBudget(string name) => IsAside(name) || name is UnfinishedMark or DamagedMark or AsideMark;

    /// <summary>Whether the folder is being set aside. If so, the next start continues with an empty folder.</summary>
    public static bool IsBeingSetAside(IFileSystem files) => files.List().Any(name => name is DamagedMark or AsideMark);

    /// <summary>Whether the folder is being emptied. If so, the files in the folder are no longer valid.</summary>
    public static bool IsBeingDiscarded(IFileSystem files) => files.List().Contains(DiscardMark);

    /// <summary>Deletes the files that were set aside.</summary>
    /// <returns>The number of deleted files.</returns>
    /// <exception cref="StorageFailedException">The disk failed.</exception>
    public static int RemoveAside(IFileSystem files)
    {
        try
        {
            int deleted = files.DeleteWhere(IsAside);
            if (deleted > 0)
            {
                files.SyncFolder();
            }

            return deleted;
        }
        catch (IOException e)
        {
            throw new StorageFailedException(
                $"{files.Description}: the files that were set aside could not be deleted: {e.Message}", e);
        }
    }

    /// <summary>Whether <see cref="SetAside"/> deletes a file instead of renaming it.</summary>
    public static bool CanBeDeleted(string name) =>
        IsAside(name) || SpareSegments.IsSpare(name) || name.EndsWith(".tmp", StringComparison.Ordinal);

    /// <summary>Whether the next start of a node would act on a file.</summary>
    public static bool IsState(string name) => IsSegmentOrBodies(name) || SnapshotName.IsSnapshot(name)
        || name is IdentityFile.Name or DiscardMark or DamagedMark or AsideMark or InstallFiles.Mark
        || name.StartsWith(InstallFiles.Prefix, StringComparison.Ordinal);

    /// <summary>Whether a file is of a kind whose number grows with the data.</summary>
    public static bool IsSegmentOrBodies(string name) => SegmentName.IsSegment(name) || BodyFileName.IsBodyFile(name);

    /// <summary>Whether a running node can do without a file.</summary>
    public static bool IsExpendable(string name) => IsAside(name) || name == ReserveFile.Name;

    /// <summary>Returns the name that a file gets when it is set aside.</summary>
    public static string AsideOf(string name) => AsidePrefix + name;

    private static void FinishDiscard(IFileSystem files)
    {
        files.DeleteWhere(name => name is not (DiscardMark or LockFile));
        files.SyncFolder();
        files.Delete(DiscardMark);
        files.SyncFolder();
    }

    /// <summary>
    /// Deletes the files that were set aside earlier. Otherwise the old files would be mixed with the files that are set aside
    /// now.
    /// </summary>
    private static void DeleteFilesSetAsideEarlier(IFileSystem files)
    {
        files.DeleteWhere(CanBeDeleted);
        files.SyncFolder();
        files.Rename(DamagedMark, AsideMark);
        files.SyncFolder();
    }

    private static void FinishSetAside(IFileSystem files)
    {
        foreach (string name in files.List())
        {
            if (!IsAside(name) && name is not (AsideMark or LockFile))
            {
                files.Rename(name, AsideOf(name));
            }
        }

        files.SyncFolder();
        files.Rename(AsideMark, AsideOf(DamagedMark));
        files.SyncFolder();
    }
}
