namespace RaftMQ.Cli.Inspect;

/// <summary>Prints an inspection as a short report.</summary>
internal sealed class InspectionText(TextWriter output)
{
    public void Write(string path, FolderInspection folder)
    {
        output.WriteLine(path);
        if (folder.IsBeingEmptied)
        {
            output.WriteLine("  The folder was being deleted; the next start completes this and begins without data.");
        }
        else if (folder.IsBeingReplaced)
        {
            output.WriteLine(
                "  A snapshot from another node was replacing log and state; the next start completes this.");
        }
        else if (folder.IsBeingSetAside)
        {
            output.WriteLine(
                "  The damaged files were being set aside; the next start completes this, and the node rejoins with "
                + "an empty folder.");
        }
        else
        {
            Write("identity", IdentityRows(folder));
            Write("log", LogRows(folder.Log));
            Write(
                $"members, by entry {folder.Log.MembershipIndex}", folder.Log.Membership?.Members.Select(RowOf) ?? [],
                ["node", "suffrage", "incarnation", "peer", "client"]);
            Write(
                "segments", folder.Segments.Select(RowOf), ["file", "sequence", "id", "records", "bytes used", "of", "entries"]);
            Write("snapshots", folder.Snapshots.Select(RowOf), ["file", "bytes", "up to entry", "state hash"]);
            Write("bodies", folder.BodyFiles.Select(RowOf), ["file", "of entries", "holds", "bytes", "kind", "state"]);
        }

        Write("other files",
            [.. folder.OtherFiles.Select(
                file => new[] { EntryText.Printable(file.Name), Number(file.Bytes), Describe(file.Use) })]);
        Write("findings", [.. folder.Findings.Select(finding => new[] { Describe(finding) })]);
        output.WriteLine();
        output.WriteLine(Summary(folder));
    }

    public static string Describe(Finding finding) =>
        $"{FindingReport.KindOf(finding.Kind).Replace('-', ' ')} in {EntryText.Printable(finding.File)} "
        + $"at offset {finding.Offset}: {finding.What}";

    private static string Summary(FolderInspection folder)
    {
        if (folder.Findings.Any(finding => finding.Kind == FindingKind.UndecodableState))
        {
            return "a snapshot cannot be restored: "
                + (folder.Starts ? "a node starts without that snapshot" : "a node does not start with this folder");
        }

        int damaged = folder.Findings.Count(finding => finding.Kind == FindingKind.Damage);
        if (damaged == 0)
        {
            string? problem = folder.Log.Membership is { } membership
                ? ClusterVersions.OfThisProgram.Validate(membership.Version) : null;
            return problem is null ? "sound: a node starts with this folder"
                : $"sound, but this version of raftmq cannot use it: {problem}";
        }

        string what = folder.Starts ? "a node starts with this folder, and needs a repair when it reads a damaged body"
            : "a node does not start with this folder";
        return $"damaged in {(damaged == 1 ? "one place" : $"{damaged} places")}: {what}";
    }

    private static string[][] IdentityRows(FolderInspection folder) => folder.Identity is not { } identity ? [] :
    [
        ["cluster", identity.Cluster.IsSet ? identity.Cluster.ToString() : "none yet: the node has no data"],
        ["node", identity.Server.Node.ToString()],
        ["incarnation", InspectionReport.Hex(identity.Server.Incarnation)],
    ];

    private static IEnumerable<string[]> LogRows(InspectedLog log)
    {
        EntryCounts written = log.Written;
        string[] kinds =
        [
            Plural.Of(written.Bootstraps, "bootstrap"), Plural.Of(written.NoOps, "no-op"),
            Plural.Of(written.Commands, "command"), Plural.Of(written.Memberships, "membership"),
        ];
        string before = log.BeginsAfter == LogIndex.Zero ? "none"
            : $"none; the next one follows entry {log.BeginsAfter}, the last in the oldest snapshot";
        yield return [
            "entries", log.Last.Index == LogIndex.Zero ? before
            : $"{Number(log.Last.Index.Value - log.First.Index.Value + 1)}: {log.First} to {log.Last}"];
        yield return ["written", $"{string.Join(", ", kinds)}; {Number(written.PayloadBytes)} bytes of payload"];
        yield return [
            "truncated", log.Truncations == 0 ? "none"
            : $"{Number(log.TruncatedEntries)} of the written entries, in {Plural.Of(log.Truncations, "truncation")}"];
        yield return [
            "last stamp", log.Last.Index == LogIndex.Zero && log.BeginsAfter == LogIndex.Zero ? "none"
            : EntryText.TimeOf(log.LastTime)];
        yield return ["term", log.HardState.CurrentTerm.ToString()];
        yield return [
            "vote", log.HardState.VotedFor is { } vote ? $"node {vote.Node}, incarnation {InspectionReport.Hex(vote.Incarnation)}"
            : "none in this term"];
        yield return ["end", log switch
        {
            { IsWhole: false } =>
                "damaged; the values above describe the log before the damage, "
                + $"and {Plural.Of(log.EntriesAfterDamage, "entry", "entries")} can be read after it",
            { EndsWithMark: true } => "marked as synced: the log was idle",
            _ => "not marked as synced: the log was in use",
        }];
    }

    private static string[] RowOf(Member member) =>
    [
        member.Node.ToString(), StatusReports.KindOf(member),
        member.Incarnation == 0 ? "" : InspectionReport.Hex(member.Incarnation),
        EntryText.Printable(member.PeerAddress), EntryText.Printable(member.ClientAddress),
    ];

    private static string[] RowOf(InspectedSegment segment) =>
    [
        segment.Name, Number(segment.Sequence), segment.Id is { } id ? InspectionReport.Hex(id) : "unreadable",
        Number(segment.Records), Number(segment.UsedBytes), Number(segment.FileBytes),
        segment.FirstIndex is null ? "none" : $"{segment.FirstIndex} to {segment.LastIndex}",
    ];

    private static string[] RowOf(InspectedSnapshot snapshot) =>
    [
        snapshot.Name, Number(snapshot.Bytes), snapshot.Last?.ToString() ?? "damaged",
        snapshot.Last is null ? "" : InspectionReport.Hex(snapshot.StateHash),
    ];

    private static string[] RowOf(InspectedBodyFile file) =>
    [
        file.Name, $"{file.First} to {file.Last}", Number(file.Entries), Number(file.FileBytes), Describe(file.Kind),
        file switch
        {
            { Within: not null } => "replaced; the next start removes it",
            { IsSound: true } => "sound",
            _ => "damaged",
        },
    ];

    private static string Describe(BodyFileKind kind) => kind switch
    {
        BodyFileKind.Segment => "former segment",
        BodyFileKind.Copy => "copy",
        _ => "unreadable",
    };

    private static string Describe(FileUse use) => use switch
    {
        FileUse.Spare => "spare segment; the next start creates it again",
        FileUse.Crashes => "the dates of the node's latest crashes",
        FileUse.LastBackup => "its date is that of the node's last backup",
        FileUse.Reserve => "emergency disk space; the next start creates it again",
        FileUse.Temporary => "unfinished; the next start deletes it",
        FileUse.SetAside => "of a damaged folder that was set aside",
        _ => "not RaftMQ's; left alone",
    };

    private static string Number<T>(T value)
        where T : IFormattable => value.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Writes a section with aligned columns. A section without rows is left out.</summary>
    private void Write(string title, IEnumerable<string[]> section, string[]? columns = null)
    {
        string[][] rows = [.. section];
        if (rows.Length == 0)
        {
            return;
        }

        rows = columns is null ? rows : [columns, .. rows];
        int[] widths = [.. Enumerable.Range(0, rows[0].Length).Select(column => rows.Max(row => row[column].Length))];
        output.WriteLine();
        output.WriteLine(title);
        foreach (string[] row in rows)
        {
            output.WriteLine(("  " + string.Join("  ", row.Select((cell, column) => cell.PadRight(widths[column])))).TrimEnd());
        }
    }
}
