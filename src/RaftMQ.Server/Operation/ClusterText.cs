using System.Globalization;
using System.Text;
using RaftMQ.Contracts;

namespace RaftMQ.Server.Operation;

/// <summary>Describes the members of a cluster.</summary>
internal static class ClusterText
{
    public const string Done = "done";

    private const long BytesPerMebibyte = 1024 * 1024;

    /// <summary>A table with one line for each member.</summary>
    /// <param name="report">The members.</param>
    /// <param name="unreached">Why the leader could not be reached; null if it was, or if there is
    /// none.</param>
    public static string Table(ClusterReport report, string? unreached = null)
    {
        var text = new StringBuilder();
        text.Append(
            CultureInfo.InvariantCulture,
            $"cluster {report.Cluster ?? "not created yet"}{(report.Version is { } version ? $", version {version}" : "")}, "
            + $"term {report.Term}, ");
        text.AppendLine(report.Leader is { } leader ? $"node {leader} leads" : "no leader");
        if (report.Leader != report.Node)
        {
            text.AppendLine(
                $"as node {report.Node} reports it, which is not the leader{(unreached is null ? "" : $": {unreached}")}");
        }

        if (report.Problem is { } problem)
        {
            text.AppendLine(problem);
        }

        if (report.Cluster is null)
        {
            string? others = report.WaitingFor is { Count: > 0 } awaited ? Nodes(awaited) : null;
            text.Append(
                others is null ? ""
                : $"node {report.Node} waits for {others}: start the missing nodes, or correct members in the configuration "
                    + "file of every node");
            return text.ToString().TrimEnd();
        }

        text.AppendLine("node  part      clients                peers");
        foreach (ClusterMember member in report.Members)
        {
            string part = member.Node == report.Leader ? "leader" : member.Suffrage;
            text.Append(CultureInfo.InvariantCulture, $"{member.Node,-5} {part,-9} {member.Client,-22} {member.Peer}");
            text.AppendLine(RemarkFor(member, report));
        }

        if (Missing(report) is { } missing)
        {
            text.AppendLine(missing);
        }

        text.AppendLine(VersionDelay(report));
        return text.ToString().TrimEnd();
    }

    /// <summary>The limits of a cluster, one in each line.</summary>
    public static string Limits(Dictionary<string, long> limits)
    {
        int width = limits.Keys.Max(name => name.Length);
        return string.Join(
            Environment.NewLine,
            limits.Select(limit => string.Create(CultureInfo.InvariantCulture, $"{limit.Key.PadRight(width)}  {limit.Value}")));
    }

    /// <summary>
    /// Which voters are missing to elect a leader; null if there is a leader, if there are other
    /// reasons, or if there is no cluster yet.
    /// </summary>
    public static string? Missing(ClusterReport report)
    {
        if (report.LostFolders is { } lost)
        {
            return $"the data folders of {Nodes(lost)} are empty, and the other voters are too few to elect a leader; if the "
                + "old folders cannot be restored: raftmq recover (docs/guides/recover-from-losing-a-majority.md)";
        }

        foreach (string others
            in report.Leader is null ? [ClusterMember.Incoming, ClusterMember.Outgoing] : Array.Empty<string>())
        {
            // In a joint configuration, old and new voters decide together.
            ClusterMember[] voters =
                [.. report.Members.Where(member => member.Suffrage != ClusterMember.Learner && member.Suffrage != others)];
            uint[] missing = [.. voters.Where(member => !IsLinked(member, report)).Select(member => member.Node)];
            int needed = (voters.Length / 2) + 1;
            if (missing.Length > 0 && voters.Length - missing.Length < needed)
            {
                return $"node {report.Node} has no link with {Nodes(missing)}, and {needed} of {voters.Length} voters are "
                    + "needed to elect a leader: start the missing nodes; "
                    + "if nodes have moved, write the new addresses of all members into the configuration file of one node, "
                        + "and restart that node";
            }
        }

        return null;
    }

    /// <summary>
    /// Adds the missing voters to a message, if there is no leader because of them.
    /// </summary>
    public static string WithMissing(string said, ClusterReport report) =>
        Missing(report) is { } missing ? $"{said}; {missing}" : said;

    private static string Nodes(IReadOnlyList<uint> nodes) =>
        nodes.Count == 1 ? $"node {nodes[0]}" : $"nodes {string.Join(", ", nodes.SkipLast(1))} and {nodes[^1]}";

    /// <summary>
    /// The members that prevent a newer cluster version; empty if there are none.
    /// </summary>
    private static string VersionDelay(ClusterReport report)
    {
        int newest = report.Members.Max(member => member.NewestVersion) ?? 0;
        string[] waitsFor =
        [
            .. from member in report.Members
               where member.NewestVersion is not { } own || own < newest
               select $"node {member.Node}, " + (member.NewestVersion is { } supported
                   ? $"whose program supports {supported}"
                   : $"which has no link with node {report.Node}"),
        ];
        return report.Version is null || newest <= report.Version ? ""
            : waitsFor.Length == 0 ? $"version {newest} will be activated soon: every member supports it"
            : $"version {newest} waits for {string.Join("; for ", waitsFor)}";
    }

    /// <summary>The members in one line.</summary>
    public static string Members(ClusterReport report) =>
        $"members: {string.Join(", ", report.Members.Select(member => member.Node).Distinct())}; "
        + (report.LeadingMember is { } leader ? $"node {leader.Node} leads" : "no leader at the moment");

    /// <summary>What a new node still needs, or null if it is a voter.</summary>
    /// <param name="report">The members.</param>
    /// <param name="node">The new node.</param>
    /// <param name="howToStart">The command that starts it, if it does not run yet.</param>
    public static string? Arrival(ClusterReport report, uint node, string howToStart) =>
        report.Members.FirstOrDefault(member => member.Node == node) switch
        {
            null => $"node {node} is not a member yet",
            { Suffrage: ClusterMember.Learner } member when !IsLinked(member, report) => HasAnswered(member)
                ? $"node {node} has no link with node {report.Node} any more: see that it runs, and that peers reach it at "
                    + $"{member.Peer}"
                : $"node {node} is not there yet: {howToStart}, so that peers reach it at {member.Peer}; "
                    + $"if it runs, or another cluster's node is there, the log of node {report.Node} says why it has no link",
            { Suffrage: ClusterMember.Learner, SilentMs: { } silentMs } => $"node {node} {Silence(silentMs)}: see that it runs",
            { Suffrage: ClusterMember.Learner } member => $"node {node} {Reception(member, report)}{Fullness(member, "; ")}",
            _ when !IsSettled(report) => $"node {node} becomes a voter",
            _ => null,
        };

    /// <summary>Why a node has not been removed yet, or null if it has.</summary>
    public static string? Departure(ClusterReport report, uint node) =>
        Has(report, node) ? $"node {node} is leaving" : IsSettled(report) ? null : "the change is being finished";

    /// <summary>
    /// The last line of a removal. There may have been nothing to remove, because of a typing error
    /// or a repeated command.
    /// </summary>
    /// <param name="before">The members before the change.</param>
    /// <param name="leaves">The removed node.</param>
    public static string Removed(ClusterReport before, uint leaves) => Has(before, leaves) ? Done : $"node {leaves} is no member";

    /// <summary>The last line of a replacement, in the same way.</summary>
    public static string Replaced(ClusterReport before, uint leaves, uint comes) =>
        Has(before, leaves) || !Has(before, comes) ? Done : $"node {leaves} is no member, and node {comes} is one already";

    /// <summary>
    /// Whether the change is complete. Until then, the replaced node may still be needed.
    /// </summary>
    private static bool IsSettled(ClusterReport report) => !report.Joint && report.Committed is not false;

    private static bool Has(ClusterReport report, uint node) => report.Members.Any(member => member.Node == node);

    private static string RemarkFor(ClusterMember member, ClusterReport report)
    {
        bool isBroughtUp = member.Suffrage == ClusterMember.Learner || member.SnapshotBytes is not null;
        string note = !IsLinked(member, report) ? HasAnswered(member)
            ? $"  no link with node {report.Node}{Lag(member, report, ",")}" : "  not there yet"
            : member.OlderCopy == true ? "  takes no part: its data folder is an older copy; its log says what to do"
            : member.SilentMs is { } silentMs ? $"  {Silence(silentMs)}{Lag(member, report, ",")}"
            : (isBroughtUp ? $"  {Reception(member, report)}" : Lag(member, report, " ")) + Fullness(member, "  ");
        return note + (member.Replaces is { } other ? $"  replaces node {other}" : "");
    }

    /// <summary>
    /// Whether the reporting node has a link to a member. The supported versions are known only
    /// then.
    /// </summary>
    private static bool IsLinked(ClusterMember member, ClusterReport report) =>
        member.Node == report.Node || member.NewestVersion is not null;

    /// <summary>Describes a member with a link that does not answer the leader.</summary>
    private static string Silence(long silentMs) =>
        string.Create(CultureInfo.InvariantCulture, $"has not answered for {silentMs / 1_000.0:0.0} s");

    /// <summary>
    /// A member with a full disk cannot store a snapshot either. The report does not say whether
    /// its disk or its memory is full.
    /// </summary>
    private static string Fullness(ClusterMember member, string before) =>
        member.AcceptsPublishes == false ? $"{before}its disk or its memory budget is full: it accepts no publishes" : "";

    private static bool HasAnswered(ClusterMember member) =>
        member.Suffrage != ClusterMember.Learner || member.MatchIndex is not null;

    /// <summary>
    /// How far a voter is behind: it may have just started, be down, or be slow for a moment.
    /// </summary>
    private static string Lag(ClusterMember member, ClusterReport report, string before) =>
        (report.CommitIndex - Math.Min(member.MatchIndex ?? ulong.MaxValue, report.CommitIndex)) switch
        {
            0 => "",
            1 => before + " 1 entry behind",
            var entries => string.Create(CultureInfo.InvariantCulture, $"{before} {entries:N0} entries behind"),
        };

    /// <summary>
    /// What a member receives, and how much of it has arrived. The size of a snapshot is known only
    /// at its end.
    /// </summary>
    private static string Reception(ClusterMember member, ClusterReport report) => member switch
    {
        { SnapshotBytes: { } bytes } =>
            string.Create(CultureInfo.InvariantCulture, $"receives a snapshot: {bytes / BytesPerMebibyte:N0} MiB so far"),
        _ when report.Node != report.Leader => "receives the log",
        _ => string.Create(
            CultureInfo.InvariantCulture, $"receives the log: {member.MatchIndex ?? 0:N0} of {report.CommitIndex:N0} entries"),
    };
}
