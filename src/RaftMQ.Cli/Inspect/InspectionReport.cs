namespace RaftMQ.Cli.Inspect;

/// <summary>
/// The result of an inspection as JSON (<c>docs/operations/recover-a-node.md#inspect-a-data-folder</c>). Numbers that may exceed
/// 2^53 are strings of hexadecimal digits. Times are milliseconds since 1970.
/// </summary>
internal sealed record InspectionReport(
    string Folder,
    bool Sound,
    bool BeingEmptied,
    bool BeingReplaced,
    IdentityReport? Identity,
    LogReport Log,
    IReadOnlyList<SegmentReport> Segments,
    IReadOnlyList<SnapshotReport> Snapshots,
    IReadOnlyList<BodyFileReport> BodyFiles,
    IReadOnlyList<OtherFileReport> OtherFiles,
    IReadOnlyList<FindingReport> Findings)
{
    public static InspectionReport Of(string path, FolderInspection folder) => new(
        path,
        folder.IsSound,
        folder.IsBeingEmptied,
        folder.IsBeingReplaced,
        folder.Identity is { } identity
            ? new IdentityReport(
                identity.Cluster.IsSet ? identity.Cluster.ToString() : null, identity.Server.Node.Value,
                Hex(identity.Server.Incarnation))
            : null,
        LogReport.Of(folder.Log),
        [.. folder.Segments.Select(SegmentReport.Of)],
        [.. folder.Snapshots.Select(SnapshotReport.Of)],
        [.. folder.BodyFiles.Select(BodyFileReport.Of)],
        [.. folder.OtherFiles.Select(OtherFileReport.Of)],
        [.. folder.Findings.Select(FindingReport.Of)]);

    internal static string Hex(ulong value) => value.ToString("x16", CultureInfo.InvariantCulture);
}

internal sealed record IdentityReport(string? Cluster, uint Node, string Incarnation);

/// <summary>A summary of the log. It covers the log up to the end, or up to the first damage.</summary>
internal sealed record LogReport(
    bool Whole,
    ulong BeginsAfter,
    PositionReport? First,
    PositionReport? Last,
    long LastTimeMs,
    ulong Term,
    VoteReport? Vote,
    IReadOnlyList<MemberReport>? Members,
    ulong? MembersSince,
    WrittenReport Written,
    long Truncations,
    ulong TruncatedEntries,
    bool MarkedAsSynced,
    long EntriesAfterDamage)
{
    public static LogReport Of(InspectedLog log) => new(
        log.IsWhole,
        log.BeginsAfter.Value,
        PositionReport.Of(log.First),
        PositionReport.Of(log.Last),
        log.LastTime.Milliseconds,
        log.HardState.CurrentTerm.Value,
        log.HardState.VotedFor is { } vote ? new VoteReport(vote.Node.Value, InspectionReport.Hex(vote.Incarnation)) : null,
        log.Membership is { } membership ? [.. membership.Members.Select(StatusReports.OfMember)] : null,
        log.Membership is null ? null : log.MembershipIndex.Value,
        new WrittenReport(
            log.Written.Bootstraps, log.Written.NoOps, log.Written.Commands, log.Written.Memberships, log.Written.PayloadBytes),
        log.Truncations,
        log.TruncatedEntries,
        log.EndsWithMark,
        log.EntriesAfterDamage);
}

internal sealed record PositionReport(ulong Index, ulong Term)
{
    public static PositionReport? Of(LogPosition position) =>
        position.Index == LogIndex.Zero ? null : new(position.Index.Value, position.Term.Value);
}

internal sealed record VoteReport(uint Node, string Incarnation);

/// <summary>The number of entries of each kind, including entries that were removed later.</summary>
internal sealed record WrittenReport(long Bootstraps, long NoOps, long Commands, long Memberships, long PayloadBytes);

/// <summary>A segment file of the log. <c>Id</c> is null if the header of the file is damaged.</summary>
internal sealed record SegmentReport(
    string File, ulong Sequence, string? Id, long Records, long UsedBytes, long FileBytes, ulong? FirstIndex, ulong? LastIndex)
{
    public static SegmentReport Of(InspectedSegment segment) => new(
        segment.Name,
        segment.Sequence,
        segment.Id is { } id ? InspectionReport.Hex(id) : null,
        segment.Records,
        segment.UsedBytes,
        segment.FileBytes,
        segment.FirstIndex?.Value,
        segment.LastIndex?.Value);
}

/// <summary>
/// A snapshot file. <c>Last</c> is the last entry that the snapshot covers, or null if the snapshot is damaged.
/// </summary>
internal sealed record SnapshotReport(string File, long Bytes, PositionReport? Last, string? StateHash)
{
    public static SnapshotReport Of(InspectedSnapshot snapshot) => new(
        snapshot.Name, snapshot.Bytes, snapshot.Last is { } last ? PositionReport.Of(last) : null, snapshot.Last is null ? null
        : InspectionReport.Hex(snapshot.StateHash));
}

/// <summary>
/// A file with the message bodies of the log entries from <c>First</c> to <c>Last</c>. <c>Kind</c> is <c>segment</c> or
/// <c>copy</c>, or null if the header is damaged. <c>Within</c> names another file that also contains these entries.
/// </summary>
internal sealed record BodyFileReport(
    string File, long Bytes, ulong First, ulong Last, string? Kind, long Entries, bool Sound, string? Within)
{
    public static BodyFileReport Of(InspectedBodyFile file) => new(
        file.Name,
        file.FileBytes,
        file.First.Value,
        file.Last.Value,
        file.Kind == BodyFileKind.Unreadable ? null : file.Kind.ToString().ToLowerInvariant(),
        file.Entries,
        file.IsSound,
        file.Within);
}

/// <summary>Any other file, with its <see cref="FileUse"/>.</summary>
internal sealed record OtherFileReport(string File, long Bytes, string Use)
{
    public static OtherFileReport Of(InspectedFile file) =>
        new(file.Name, file.Bytes, JsonNamingPolicy.KebabCaseLower.ConvertName(file.Use.ToString()));
}

/// <summary>
/// A problem that the inspection has found. <c>Kind</c> is <c>damage</c>, <c>torn-tail</c> (harmless), <c>ignored-damage</c>
/// (damage in data that the node does not need to start), or <c>undecodable-state</c> (a snapshot that a bug has spoiled).
/// </summary>
internal sealed record FindingReport(string Kind, string File, long Offset, string What)
{
    public static FindingReport Of(Finding finding) =>
        new(KindOf(finding.Kind), finding.File, finding.Offset, finding.What);

    public static string KindOf(FindingKind kind) => JsonNamingPolicy.KebabCaseLower.ConvertName(kind.ToString());
}

/// <summary>An element of the list of entries: an entry, a truncation, or a problem.</summary>
internal sealed record ListedReport
{
    public ulong? Index { get; init; }

    public ulong? Term { get; init; }

    public string? Kind { get; init; }

    public long? TimeMs { get; init; }

    public int? PayloadBytes { get; init; }

    /// <summary>The run that sent the entry, and the batch's sequence number. Missing if a leader proposed the entry.</summary>
    public BatchReport? Batch { get; init; }

    /// <summary>The requests of the entry. Missing if this program cannot decode the requests.</summary>
    public IReadOnlyList<RequestReport>? Requests { get; init; }

    public ulong? TruncatedFrom { get; init; }

    public FindingReport? Finding { get; init; }

    public static ListedReport Of(in LogEntry entry)
    {
        Batch batch = default;
        bool isKnown = entry.Kind == EntryKind.Command && RaftMQ.Queues.Entries.Batch.TryRead(entry.Payload, out batch);
        return new ListedReport
        {
            Index = entry.Index.Value,
            Term = entry.Term.Value,
            Kind = EntryText.KindOf(entry.Kind),
            TimeMs = entry.Time.Milliseconds,
            PayloadBytes = entry.Payload.Length,
            Batch = isKnown && batch.Run != 0 ? new BatchReport(batch.Run, batch.Number) : null,
            Requests = isKnown ? RequestReport.AllOf(batch) : null,
        };
    }
}

/// <summary>Identifies a batch: the id of the run that sent the batch, and the batch's sequence number in that run.</summary>
internal sealed record BatchReport(uint Run, ulong Number);

/// <summary>
/// A request in a log entry. <c>Queue</c> is null if the request names no queue. <c>User</c> is null if a node itself sent the
/// request.
/// </summary>
internal sealed record RequestReport(string Kind, string? Queue, bool HasIdempotencyKey, string? User)
{
    public static IReadOnlyList<RequestReport> AllOf(Batch batch) =>
    [
        .. batch.WithUsers().Select(sent => new RequestReport(
            EntryText.NameOf(sent.Request.Kind), sent.Request.ReadOperation().QueueText, !sent.Request.Key.IsEmpty,
            sent.User.IsEmpty ? null : sent.User.ToString())),
    ];
}

[JsonSerializable(typeof(InspectionReport))]
[JsonSerializable(typeof(ListedReport))]
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata,
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
internal sealed partial class InspectionJson : JsonSerializerContext;
