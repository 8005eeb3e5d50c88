namespace RaftMQ.Replica.Disk;

/// <summary>
/// Checks the cluster version of stored data, before anything else in it is read (docs/decisions/0014). A later version may use
/// another format, and the rules of an earlier version are deleted. The first entry of a cluster never changes. So it may have an
/// earlier version, if a snapshot replaces all entries that need the deleted rules.
/// </summary>
public static class VersionCheck
{
    /// <summary>The last release that supports the deleted version.</summary>
    private const string PreviousRelease = "raftmq 0.2.0";

    private const string Guide = "docs/operations/upgrade.md#a-cluster-that-began-with-010";

    private const int BytesPerRead = 1024 * 1024;

    /// <summary>For <c>raftmq recover</c>: without a majority, the usual remedy is impossible.</summary>
    /// <exception cref="StorageRefusedException">The log needs deleted rules. The message says what to do.</exception>
    public static void RequireRecoverable(IFileSystem files) => RequireRulesForCopy(
        DataFolder.PeekConfigurations(files), ClusterVersions.OfThisProgram, $"the data folder {files.Description}", "recover");

    /// <summary>Returns why a node cannot use a state or entries of a version, and what to do; null if it can.</summary>
    internal static string? Validate(int version, ClusterVersions understands) => version >= understands.Oldest
        ? understands.Validate(version)
        : $"{NeedsRules(version, understands)}: run {PreviousRelease} on this node until raftmq cluster status shows version "
            + $"{understands.Oldest}; then run raftmq backup with the URL of this node, so that the node takes a snapshot, and "
            + $"upgrade again ({Guide})";

    /// <summary>Requires that the program supports the state of a snapshot.</summary>
    /// <param name="where">Where the snapshot was found. The error message includes this text.</param>
    /// <exception cref="StorageRefusedException">The version is not supported. The message says what to do.</exception>
    internal static void RequireSnapshot(SnapshotMetadata snapshot, ClusterVersions understands, string where) =>
        Require(VersionOf(snapshot.Configurations), understands, where);

    /// <inheritdoc cref="RequireSnapshot"/>
    internal static void RequireBackup(SnapshotMetadata backup, ClusterVersions understands)
    {
        RequireRulesForCopy(backup.Configurations, understands, "the backup", "restore");
        RequireSnapshot(backup, understands, "the backup");
    }

    /// <summary>Requires that the program can apply all entries that a start applies.</summary>
    /// <param name="snapshot">The snapshot from which the node starts; null for none.</param>
    /// <exception cref="StorageRefusedException">A version is not supported. The message says what to do.</exception>
    /// <exception cref="StorageDamagedException">Only a snapshot that is lost could replace the unsupported entries.</exception>
    internal static void RequireLog(
        WriteAheadLog log, RecoveredLog recovered, SnapshotMetadata? snapshot, ServerId self, ClusterVersions understands,
        string where)
    {
        if (recovered.LastIndex == BootstrapEntry.Position.Index && recovered.Configurations is [var first]
            && MayWaitForSnapshot(first, self, understands))
        {
            return;
        }

        if (snapshot is null && BeganTooEarly(recovered.Configurations, understands)
            && VersionOf(recovered.Configurations) > understands.Oldest)
        {
            // The node has run this program, so it had a snapshot. The previous release would refuse the folder, too.
            throw new StorageDamagedException($"{where} has lost its snapshot, and this program cannot apply its oldest entries");
        }

        LogIndex applied = snapshot?.Last.Index ?? LogIndex.Zero;
        foreach (LogEntry entry in recovered.Configurations.Where(entry => entry.Index > applied))
        {
            Require(ClusterVersions.StatedIn(entry), understands, where);
        }

        // A leader uses the operations of the old version until it has applied the entry that raises the version. So they can
        // follow a snapshot that was taken just after that entry.
        if (snapshot is not null && MayNeedDeletedRules(snapshot.Configurations, understands)
            && !CanRead(log, applied.Next, recovered.LastIndex))
        {
            Require(understands.Oldest - 1, understands, where);
        }
    }

    /// <summary>
    /// Whether a node may keep a first entry of a deleted version. A server that joins later never applies that entry, but gets a
    /// snapshot. A first voter would campaign, and write entries of that version.
    /// </summary>
    internal static bool MayWaitForSnapshot(in LogEntry first, ServerId self, ClusterVersions understands) =>
        BeganTooEarly([first], understands) && !BootstrapEntry.Decode(first.Payload).Members.Counts(self);

    /// <summary>Whether the log after a state with these configurations may need rules that this program has deleted.</summary>
    internal static bool MayNeedDeletedRules(IReadOnlyList<LogEntry> configurations, ClusterVersions understands) =>
        BeganTooEarly(configurations, understands) && VersionOf(configurations) <= understands.Oldest;

    /// <summary>The version of the last configuration; null if there is none.</summary>
    internal static int? VersionOf(IReadOnlyList<LogEntry> configurations) =>
        configurations is [.., var last] ? ClusterVersions.StatedIn(last) : null;

    private static bool BeganTooEarly(IReadOnlyList<LogEntry> configurations, ClusterVersions understands) =>
        configurations is [var first, ..] && ClusterVersions.StatedIn(first) < understands.Oldest;

    private static string NeedsRules(int version, ClusterVersions understands) =>
        $"the data needs the rules of cluster version {version}, and this program understands {understands}";

    private static void RequireRulesForCopy(
        IReadOnlyList<LogEntry> configurations, ClusterVersions understands, string where, string command)
    {
        if (VersionOf(configurations) is { } version && version < understands.Oldest)
        {
            throw new StorageRefusedException(
                $"{where}: {NeedsRules(version, understands)}: {command} it with {PreviousRelease}, start that node, and make a "
                + $"new backup ({Guide})");
        }
    }

    private static void Require(int? version, ClusterVersions understands, string where)
    {
        if (version is not null && Validate(version.Value, understands) is { } problem)
        {
            throw new StorageRefusedException($"{where}: {problem}");
        }
    }

    private static bool CanRead(WriteAheadLog log, LogIndex first, LogIndex last)
    {
        var entries = new List<LogEntry>();
        for (LogIndex next = first; next <= last; next = entries[^1].Index.Next)
        {
            entries.Clear();
            log.Read(next, last, BytesPerRead, entries);
            if (entries.Exists(entry => entry.Kind == EntryKind.Command && !Batch.TryRead(entry.Payload, out _)))
            {
                return false;
            }
        }

        return true;
    }
}
