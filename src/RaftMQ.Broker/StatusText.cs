using System.Globalization;
using RaftMQ.Contracts;

namespace RaftMQ.Broker;

/// <summary>
/// What is wrong with the members of a cluster, in the words that <c>raftmq cluster status</c> and
/// the overview share.
/// </summary>
public static class StatusText
{
    private const long BytesPerMebibyte = 1024 * 1024;

    /// <summary>Which nodes are missing to create the cluster; null if none is.</summary>
    public static (string What, string Advice)? Awaited(ClusterReport report) => report.WaitingFor is { Count: > 0 } awaited
        ? ($"node {report.Node} waits for {Plural.Nodes(awaited)}",
            "start the missing nodes, or correct members in the configuration file of every node")
        : null;

    /// <summary>
    /// Which voters are missing to elect a leader; null if there is a leader, if there are other
    /// reasons, or if there is no cluster yet.
    /// </summary>
    public static (string What, string Advice)? Missing(ClusterReport report)
    {
        if (report.LostFolders is { } lost)
        {
            return (
                $"the data folders of {Plural.Nodes(lost)} are empty, and the other voters are too few to elect a leader",
                "if the old folders cannot be restored: raftmq recover (docs/guides/recover-from-losing-a-majority.md)");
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
                return (
                    $"node {report.Node} has no link with {Plural.Nodes(missing)}, and {needed} of {voters.Length} voters are "
                        + "needed to elect a leader",
                    "start the missing nodes; if nodes have moved, write the new addresses of all members into the "
                        + "configuration file of one node, and restart that node");
            }
        }

        return null;
    }

    /// <summary>
    /// The members that prevent a newer cluster version; empty if there are none.
    /// </summary>
    public static string VersionDelay(ClusterReport report)
    {
        int newest = report.Members.Max(member => member.NewestClusterVersion) ?? 0;
        string[] waitsFor =
        [
            .. from member in report.Members
               where member.NewestClusterVersion is not { } own || own < newest
               select $"node {member.Node}, " + (member.NewestClusterVersion is { } supported
                   ? $"whose program supports {supported}"
                   : $"which has no link with node {report.Node}"),
        ];
        return report.ClusterVersion is null || newest <= report.ClusterVersion ? ""
            : waitsFor.Length == 0 ? $"version {newest} will be activated soon: every member supports it"
            : $"version {newest} waits for {string.Join("; for ", waitsFor)}";
    }

    /// <summary>What is special about a member, after two spaces; otherwise empty.</summary>
    public static string RemarkFor(ClusterMember member, ClusterReport report)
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
    public static bool IsLinked(ClusterMember member, ClusterReport report) =>
        member.Node == report.Node || member.NewestClusterVersion is not null;

    /// <summary>Describes a member with a link that does not answer the leader.</summary>
    public static string Silence(long silentMs) =>
        string.Create(CultureInfo.InvariantCulture, $"has not answered for {silentMs / 1_000.0:0.0} s");

    /// <summary>
    /// A member with a full disk cannot store a snapshot either. The report does not say whether
    /// its disk is full.
    /// </summary>
    public static string Fullness(ClusterMember member, string before) =>
        member.AcceptsPublishes == false ? $"{before}its disk is full: it accepts no publishes" : "";

    /// <summary>Whether a member has ever answered, as far as the report shows.</summary>
    public static bool HasAnswered(ClusterMember member) =>
        member.Suffrage != ClusterMember.Learner || member.MatchIndex is not null;

    /// <summary>
    /// What a member receives, and how much of it has arrived. The size of a snapshot is known only
    /// at its end.
    /// </summary>
    public static string Reception(ClusterMember member, ClusterReport report) => member switch
    {
        { SnapshotBytes: { } bytes } =>
            string.Create(CultureInfo.InvariantCulture, $"receives a snapshot: {bytes / BytesPerMebibyte:N0} MiB so far"),
        _ when report.Node != report.Leader => "receives the log",
        _ => string.Create(
            CultureInfo.InvariantCulture, $"receives the log: {member.MatchIndex ?? 0:N0} of {report.CommitIndex:N0} entries"),
    };

    /// <summary>
    /// How far a voter is behind: it may have just started, be down, or be slow for a moment.
    /// </summary>
    private static string Lag(ClusterMember member, ClusterReport report, string before) =>
        (report.CommitIndex - Math.Min(member.MatchIndex ?? ulong.MaxValue, report.CommitIndex)) switch
        {
            0 => "",
            var entries => $"{before} {Plural.Of((long)entries, "entry", "entries")} behind",
        };
}
