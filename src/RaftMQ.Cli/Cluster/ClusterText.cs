namespace RaftMQ.Cli.Cluster;

internal static class ClusterText
{
    public const string Done = "done";

    /// <summary>The lag at which a new standby counts as having the data. Under load, its lag is never 0.</summary>
    private const int CaughtUpLagMs = 2_000;

    /// <summary>A table with one line for each member.</summary>
    /// <param name="unreached">Why the leader could not be reached; null if the leader has responded, or there is none.</param>
    public static string Table(ClusterReport report, string? unreached = null)
    {
        var text = new StringBuilder();
        text.Append(
            CultureInfo.InvariantCulture,
            $"cluster {report.Cluster ?? "not created yet"}"
            + $"{(report.ClusterVersion is { } version ? $", version {version}" : "")}, term {report.Term}, ");
        text.AppendLine(report.Leader is { } leader ? $"node {leader} leads" : "no leader");
        if (report.Leader != report.Node)
        {
            text.AppendLine(
                $"reported by node {report.Node}, which is not the leader{(unreached is null ? "" : $": {unreached}")}");
        }

        if (report.Problem is { } problem)
        {
            text.AppendLine(problem);
        }

        if (report.Cluster is null)
        {
            text.Append(ClusterProblems.WhyNoLeader(report) is var (what, advice) ? $"{what}: {advice}" : "");
            return text.ToString().TrimEnd();
        }

        int width = report.Members.Select(member => member.Client.Length + 1).Append(22).Max();
        text.AppendLine("node  role      " + "client".PadRight(width) + " peer");
        foreach (ClusterMember member in report.Members)
        {
            string role = RoleOf(member, report);
            string client = member.Client.PadRight(width);
            text.Append(CultureInfo.InvariantCulture, $"{member.Node,-5} {role,-9} {client} {member.Peer}");
            text.AppendLine(string.Concat(ClusterProblems.RemarksOn(member, report).Select(remark => $"  {remark}")));
        }

        if (Missing(report) is { } missing)
        {
            text.AppendLine(missing);
        }

        text.AppendLine(ClusterProblems.VersionDelay(report));
        return text.ToString().TrimEnd();
    }

    /// <summary>Says which voters may be stopped now, and for each of the others why not. Empty if no answer is known.</summary>
    public static string Reserve(IReadOnlyList<NodeLoss> answers)
    {
        uint[] spare = [.. answers.Where(answer => answer.MayStop).Select(answer => answer.Node)];
        IEnumerable<string> lines = answers switch
        {
            [] => [],
            [{ WouldComeBack: true }] => ["reserve: none, because the cluster has one voter"],
            _ when spare.Length == answers.Count => ["reserve: any one node may stop"],
            _ =>
            [
                spare.Length == 0 ? "reserve: no node may stop"
                    : $"reserve: only {string.Join(" or ", spare.Select(NodeName))} may stop",
                .. answers.Where(answer => !answer.MayStop).GroupBy(answer => answer.Advice).SelectMany(LinesOf),
            ],
        };
        return string.Join(Environment.NewLine, lines);

        static string NodeName(uint node) => $"node {node}";

        // Nodes with the same advice share it.
        static IEnumerable<string> LinesOf(IGrouping<string?, NodeLoss> same) =>
            same.SkipLast(1).Select(answer => $"  {answer.Reason}").Append($"  {same.Last().Reason}; {same.Key}");
    }

    /// <summary>The limits of a cluster, one in each line.</summary>
    public static string Limits(Dictionary<string, long> limits)
    {
        int width = limits.Keys.Max(name => name.Length);
        return string.Join(
            Environment.NewLine,
            limits.Select(limit => $"{limit.Key.PadRight(width)}  {Quantity.Of(limit.Key).TextOf(limit.Value)}"));
    }

    /// <summary>
    /// Returns one line that names the voters missing for an election, and says what to do; null if none is missing.
    /// </summary>
    public static string? Missing(ClusterReport report) =>
        report.Cluster is not null && ClusterProblems.WhyNoLeader(report) is var (what, advice)
            ? $"{what}{(report.LostFolders is null ? ':' : ';')} {advice}" : null;

    /// <summary>
    /// Appends the missing voters to an error message, if the cluster has no leader because these voters are missing.
    /// </summary>
    public static string WithMissing(string said, ClusterReport report) =>
        Missing(report) is { } missing ? $"{said}; {missing}" : said;

    public static string Members(ClusterReport report) =>
        $"members: {string.Join(", ", report.Members.Select(NameOf).Distinct())}; "
        + (report.LeadingMember is { } leader ? $"node {leader.Node} leads" : "no leader at the moment");

    /// <summary>
    /// Describes what must still happen before a new node is a voter, or a standby that has the data; null if nothing.
    /// </summary>
    /// <param name="howToStart">The command that starts the node.</param>
    public static string? Arrival(ClusterReport report, uint node, string howToStart) =>
        report.Members.FirstOrDefault(member => member.Node == node) switch
        {
            null => $"node {node} is not a member yet",
            { Suffrage: ClusterMember.Learner } member when ClusterProblems.StateOf(member, report) == MemberState.Disconnected =>
                $"node {node} is no longer connected to node {report.Node}: check that it runs, "
                    + $"and that the other nodes can reach it at {member.Peer}",
            { } member when ClusterProblems.StateOf(member, report) == MemberState.Absent =>
                $"node {node} has not connected yet: {howToStart}; the other nodes must reach it at {member.Peer}; "
                    + $"if a node already runs at that address, the log of node {report.Node} says why there is no connection",
            { Suffrage: ClusterMember.Learner, SilentMs: { } silentMs } and not { Standby: true, SilentMs: < CaughtUpLagMs } =>
                $"node {node} {ClusterProblems.Silence(silentMs)}: check that it runs",
            { Standby: true, MatchIndex: not null, SnapshotBytes: null, LagMs: <= CaughtUpLagMs } => null,
            { Suffrage: ClusterMember.Learner } member =>
                $"node {node} {string.Join("; ", ClusterProblems.Progress(member, report))}",
            _ when !IsSettled(report) => $"node {node} becomes a voter",
            _ => null,
        };

    /// <summary>Describes why the promotion of a standby is not complete yet; null if the promotion is complete.</summary>
    public static string? Promotion(ClusterReport report, uint node, uint? leaves) =>
        report.Members.Any(member => member.Node == node && member.Standby) ? $"node {node} is still a standby"
            : Arrival(report, node, "start it") ?? (leaves is { } old ? Departure(report, old) : null);

    /// <summary>Describes why the removal of a node is not complete yet; null if the removal is complete.</summary>
    public static string? Departure(ClusterReport report, uint node) =>
        Has(report, node) ? $"node {node} is leaving" : IsSettled(report) ? null : "the change is being finished";

    /// <summary>
    /// Returns the last line that a removal prints. The line says so if the node was not a member, for example because the user
    /// has mistyped the id or repeated the command.
    /// </summary>
    /// <param name="before">The members before the change.</param>
    public static string Removed(ClusterReport before, uint leaves) =>
        Has(before, leaves) ? Done : $"node {leaves} is not a member";

    /// <summary>
    /// Returns the last line that a replacement prints. The line says so if the node had been replaced already.
    /// </summary>
    public static string Replaced(ClusterReport before, uint leaves, uint comes) =>
        Has(before, leaves) || !Has(before, comes) ? Done
        : $"node {leaves} is not a member, and node {comes} is already a member";

    /// <summary>Returns the last line that a promotion prints. The line says so if the node was a voter already.</summary>
    public static string Promoted(ClusterReport before, uint node) =>
        before.Members.Any(member => member.Node == node && member.Suffrage == ClusterMember.Voter)
            ? $"node {node} is already a voter" : Done;

    /// <summary>A warning if a running node is replaced while another voter is down; otherwise null.</summary>
    public static string? OtherIsDown(ClusterReport before, uint leaves)
    {
        uint[] down = [.. before.Members
            .Where(member => member.Suffrage == ClusterMember.Voter
                && ClusterProblems.StateOf(member, before) is MemberState.Disconnected or MemberState.Silent)
            .Select(member => member.Node)];
        return down.Length == 0 || down.Contains(leaves) || !Has(before, leaves) ? null
            : $"warning: node {leaves} is running, but node {down[0]} does not respond and stays a member; "
                + "check that you have named the right node";
    }

    /// <summary>A warning if the node that leaves may have the only copy of confirmed messages; otherwise null.</summary>
    public static string? OtherHistory(ClusterReport before, uint leaves) =>
        before.Members.Any(member => member.Node == leaves && member.OtherHistory == true)
            ? $"warning: node {leaves} {OlderCopyText.TwoHistories}; {OlderCopyText.SaveHistory}" : null;

    private static string NameOf(ClusterMember member) => member.Standby ? $"{member.Node} (standby)" : $"{member.Node}";

    /// <summary>
    /// Returns the role to show for a member. A voter is shown as "follower" only if the report is from the leader and the voter
    /// replies to the leader. In all other cases the voter may be down.
    /// </summary>
    private static string RoleOf(ClusterMember member, ClusterReport report) => member switch
    {
        _ when member.Node == report.Leader => "leader",
        { Suffrage: ClusterMember.Voter } when report.Node == report.Leader
            && ClusterProblems.StateOf(member, report) is MemberState.Active or MemberState.CatchingUp => "follower",
        { Standby: true } => OverviewNode.StandbyRole,
        _ => member.Suffrage,
    };

    /// <summary>Whether the change is complete. Until then, the replaced node may still be needed.</summary>
    private static bool IsSettled(ClusterReport report) => !report.Joint && report.Committed is not false;

    private static bool Has(ClusterReport report, uint node) => report.Members.Any(member => member.Node == node);
}
