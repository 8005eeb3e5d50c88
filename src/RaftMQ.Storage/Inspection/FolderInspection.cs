namespace RaftMQ.Storage.Inspection;

/// <summary>
/// The result of inspecting a stopped node's data folder: its contents and all damage. The inspection changes nothing. To support
/// a new kind of file, add a property here and a line in <see cref="Run"/>.
/// </summary>
public sealed record FolderInspection
{
    /// <summary>
    /// The cluster, node and incarnation of the folder. Null if the identity file cannot be read, or was not inspected.
    /// </summary>
    public ServerIdentity? Identity { get; private init; }

    /// <summary>
    /// Whether the node stopped while emptying the folder. If so, the other files were not inspected, because the next start
    /// finishes the operation.
    /// </summary>
    public bool IsBeingEmptied { get; private init; }

    /// <summary>
    /// Whether the node stopped while installing a snapshot from another node. If so, the other files were not inspected, because
    /// the next start finishes the operation.
    /// </summary>
    public bool IsBeingReplaced { get; private init; }

    /// <summary>
    /// Whether the node stopped while setting its damaged folder aside. If so, the other files were not inspected, because the
    /// next start finishes the operation.
    /// </summary>
    public bool IsBeingSetAside { get; private init; }

    /// <summary>The segments of the log in order.</summary>
    public IReadOnlyList<InspectedSegment> Segments { get; private init; } = [];

    public InspectedLog Log { get; private init; } = new() { IsWhole = true };

    public IReadOnlyList<InspectedSnapshot> Snapshots { get; private init; } = [];

    /// <summary>The body files, in the order of their ranges.</summary>
    public IReadOnlyList<InspectedBodyFile> BodyFiles { get; private init; } = [];

    public IReadOnlyList<InspectedFile> OtherFiles { get; private init; } = [];

    /// <summary>All problems that were found, in this order: identity, log, snapshots, body files.</summary>
    public IReadOnlyList<Finding> Findings { get; private init; } = [];

    /// <summary>
    /// Whether a node can start with this folder and finds all data that it needs. An incomplete write at the end of the log is
    /// allowed. A damaged file that the node ignores at startup is allowed too. A snapshot that shows a bug is not allowed.
    /// </summary>
    public bool IsSound => Findings.All(finding => finding.Kind is FindingKind.TornTail or FindingKind.IgnoredDamage);

    /// <summary>
    /// Whether a node can start with this folder. Damaged body files do not prevent a start, because they are not read at
    /// startup. The node exits later, when it needs a damaged body.
    /// </summary>
    public bool Starts =>
        Findings.All(finding => finding.Kind != FindingKind.Damage || BodyFiles.Any(file => file.Name == finding.File));

    /// <summary>Whether the folder has an identity or a log, damaged or not, and so belongs to a node.</summary>
    public static bool IsDataFolder(IFileSystem files) =>
        files.List().Any(name =>
            name is IdentityFile.Name or DataFolder.DiscardMark || SegmentName.IsSegment(name) || DataFolder.IsAside(name));

    /// <summary>Inspects a data folder. The files are read from the disk, not from the page cache.</summary>
    /// <param name="files">The folder, locked by the caller. Nothing is written.</param>
    /// <param name="options">The options for reading. The sizes for writing are not used.</param>
    /// <param name="visitor">Receives the log record by record; may be null.</param>
    /// <param name="progress">Called from time to time while a long log is read; may be null.</param>
    /// <param name="checkState">Null to verify only the checksums of snapshots.</param>
    /// <exception cref="StorageRefusedException">A file has a newer format.</exception>
    /// <exception cref="IOException">The files cannot be listed.</exception>
    public static FolderInspection Run(
        IFileSystem files, WalOptions options, ILogVisitor? visitor = null, Action<RecoveryProgress>? progress = null,
        StateCheckFactory? checkState = null)
    {
        IReadOnlyList<string> names = files.List();
        bool isBeingEmptied = names.Contains(DataFolder.DiscardMark);
        bool isBeingSetAside = !isBeingEmptied && DataFolder.IsBeingSetAside(files);
        bool isBeingReplaced = !isBeingEmptied && !isBeingSetAside && names.Contains(InstallFiles.Mark);
        var folder = new FolderInspection
        {
            IsBeingEmptied = isBeingEmptied,
            IsBeingSetAside = isBeingSetAside,
            IsBeingReplaced = isBeingReplaced,
            OtherFiles = [.. names.Where(IsOther).Select(name => Describe(files, name))],
        };
        if (isBeingEmptied || isBeingSetAside || isBeingReplaced)
        {
            return folder;
        }

        var findings = new List<Finding>();
        ServerIdentity? identity = ReadIdentity(files, findings);

        // Read all headers first, so that a newer format is noticed before the visitor gets any record.
        var reading = new ReadingProgress(progress);
        var snapshots = new SnapshotInspection(files, checkState);
        var log = new LogInspection(files, options, visitor, reading);
        var bodies = new BodyInspection(files, options, reading);
        snapshots.Read();
        log.ReadHeaders();
        bodies.ReadHeaders();

        InspectedLog found = log.Run(snapshots.Oldest);
        bodies.Run();
        if (found.IsWhole)
        {
            snapshots.CompareWith(log.LogState);
        }

        // Compare the identity with the log only if the log's cluster id is known. The id comes from the bootstrap entry, and the
        // inspection can miss that entry in two cases: the log is damaged, or the first segments were deleted and there is no
        // snapshot.
        bool isClusterKnown = found.Cluster.IsSet || (found.IsWhole && !(log.HasDeletedSegments && snapshots.Oldest is null));
        if (isClusterKnown && identity?.ValidateLog(found.Cluster) is { } error)
        {
            findings.Add(Damaged(error));
        }

        return folder with
        {
            Identity = identity,
            Log = found,
            Segments = log.Segments,
            Snapshots = snapshots.Snapshots,
            BodyFiles = bodies.Files,
            Findings = [.. findings, .. log.Findings, .. snapshots.Findings, .. bodies.Findings],
        };
    }

    /// <summary>The cluster version at the end of the log; null if the log has none. Message bodies are not read.</summary>
    /// <remarks>The node may be running. A file that it deletes meanwhile causes an <see cref="IOException"/>.</remarks>
    /// <exception cref="StorageRefusedException">A file has a newer format.</exception>
    public static int? ReadClusterVersion(IFileSystem files, WalOptions options)
    {
        var snapshots = new SnapshotInspection(files, null);
        var log = new LogInspection(files, options, null, new ReadingProgress(null));
        snapshots.Read();
        log.ReadHeaders();
        return log.Run(snapshots.Oldest).Membership?.Version;
    }

    private static bool IsOther(string name) =>
        name is not (IdentityFile.Name or DataFolder.DiscardMark or InstallFiles.Mark)
        && !SegmentName.IsSegment(name)
        && !SnapshotName.IsSnapshot(name)
        && !BodyFileName.IsBodyFile(name);

    private static InspectedFile Describe(IFileSystem files, string name)
    {
        using IFile file = files.Open(name);
        bool isUnfinished = name.EndsWith(".tmp", StringComparison.Ordinal)
            || name.StartsWith(InstallFiles.Prefix, StringComparison.Ordinal);
        FileUse use = name switch
        {
            _ when DataFolder.IsAside(name) => FileUse.SetAside,
            DataFolder.CrashesName => FileUse.Crashes,
            DataFolder.LastBackupName => FileUse.LastBackup,
            ReserveFile.Name => FileUse.Reserve,
            _ when SpareSegments.IsSpare(name) => FileUse.Spare,
            _ => isUnfinished ? FileUse.Temporary : FileUse.Unknown,
        };
        return new InspectedFile(name, file.Length, use);
    }

    private static ServerIdentity? ReadIdentity(IFileSystem files, List<Finding> findings)
    {
        try
        {
            return IdentityFile.Read(files);
        }
        catch (StorageDamagedException)
        {
            bool exists = files.List().Contains(IdentityFile.Name);
            findings.Add(Damaged(exists ? "the identity is damaged" : "the file is missing, so the node of this log is unknown"));
            return null;
        }
    }

    private static Finding Damaged(string what) => new(FindingKind.Damage, IdentityFile.Name, 0, what);
}
