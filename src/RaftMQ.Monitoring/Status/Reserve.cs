using static RaftMQ.Contracts.OverviewProblem;

namespace RaftMQ.Monitoring.Status;

/// <summary>
/// Answers "can I lose a node now?" for each voter (src/RaftMQ.Monitoring/README.md#reserve). The <em>reserve</em> is the
/// cluster's redundancy: its ability to lose a voter and keep a majority. The overview, the health check and the metric all show
/// this answer. A node that has not replied counts as faulty.
/// </summary>
internal sealed class Reserve
{
    private readonly ClusterSurvey _survey;
    private readonly uint[] _voters;

    /// <summary>The sets of voters that each need a majority. A joint configuration has two (thesis §4.3).</summary>
    private readonly uint[][] _electorates;

    /// <summary>The broken links between voters that are healthy otherwise, each in the direction that fails.</summary>
    private readonly BrokenLink[] _brokenLinks;

    private readonly ClientReserve _clients;

    public Reserve(ClusterSurvey survey)
    {
        _survey = survey;
        _electorates = [VotersWithout(ClusterMember.Incoming), VotersWithout(ClusterMember.Outgoing)];
        _voters = [.. _electorates.SelectMany(voters => voters).Distinct().Order()];
        uint[] healthy = [.. _voters.Where(voter => FaultOf(voter) is null)];
        _brokenLinks = [.. healthy.SelectMany(from => healthy.Select(to => FindFault(from, to))).OfType<BrokenLink>()];
        _clients = new ClientReserve(
            healthy.ToDictionary(voter => voter, voter => survey.Facts[voter]), _electorates.Max(MajorityOf));
        Answers = [.. _voters.Select(AnswerFor)];
    }

    /// <summary>One answer for each voter, in the order of the ids.</summary>
    public IReadOnlyList<NodeLoss> Answers { get; }

    /// <summary>
    /// Whether the cluster should tolerate the loss of a node. An operator who runs a single node has chosen to have no
    /// redundancy.
    /// </summary>
    public bool IsExpected => _voters.Length > 1;

    /// <summary>
    /// Why this node should not be stopped now, and what to do; null if it may be stopped. The only member of a cluster may be
    /// stopped if it would come back, because waiting would not help.
    /// </summary>
    public string? WhyNotStop()
    {
        int members = _survey.Nodes.Count(member => !member.Standby);
        return Answers.FirstOrDefault(answer => answer.Node == _survey.Self) switch
        {
            _ when members == 0 => $"node {_survey.Self} does not know the members of its cluster yet",
            null or { MayStop: true } => null,
            { WouldComeBack: true } when members == 1 => null,
            var answer => $"{answer.Reason}; {answer.Advice}",
        };
    }

    /// <summary>Why the voters that would be left are no healthy majority of themselves; null if they are.</summary>
    public (string Text, string Advice)? WhyNotRemove(uint node)
    {
        uint[] voters = _electorates[1].Contains(node) ? [.. _electorates[1].Where(voter => voter != node)] : [];
        return voters.Length > 0 && WhyNoMajority(voters, node) is { } cause ? (cause.Text, cause.Advice) : null;
    }

    /// <summary>The causes of a lost reserve that are no problem of a single member.</summary>
    public IEnumerable<OverviewProblem> Problems()
    {
        uint[] needed = [.. Answers.Where(answer => !answer.MayStop).Select(answer => answer.Node)];
        string caution = needed.Length == 0 ? "" : $"; do not stop {Plural.Nodes(needed)} until this is fixed";
        foreach (BrokenLink link in _brokenLinks)
        {
            yield return new(Warning, "link", link.Text, link.Advice + caution, link.From) { Title = "Broken link" };
        }

        foreach ((uint node, NodeFacts facts) in _survey.Facts.Where(each => each.Value.StartFault is not null))
        {
            yield return new(Warning, "no-restart", StartFaultText(node, facts), "fix that before the node stops", node)
            {
                Title = "Would not start again",
            };
        }

        IEnumerable<OverviewProblem> harms = _voters.Select(_clients.HarmOfLosing).OfType<OverviewProblem>();
        foreach (OverviewProblem harm in harms.DistinctBy(each => each.Code))
        {
            yield return harm with { Advice = harm.Advice + caution };
        }

        if (_voters.Length == 2 && !_survey.Report.Joint)
        {
            yield return new(Warning, "two-voters", "two voters tolerate no loss, because a majority of two is two", AddVoter);
        }
    }

    private static string AddVoter =>
        "add voters until there are three: raftmq cluster add (docs/operations/cluster.md#add-a-node)";

    private static int MajorityOf(uint[] voters) => (voters.Length / 2) + 1;

    private static string StartFaultText(uint node, NodeFacts facts) => $"node {node} would not start again: {facts.StartFault}";

    private static Cause OtherHistoryOf(uint node) =>
        new($"node {node} {OlderCopyText.TwoHistories}", $"keep the data folder of node {node} ({OlderCopyText.Guide})");

    private bool HasOtherHistory(uint node, NodeFacts facts) => _survey.MemberOf(node)?.OtherHistory == true
        || facts.Cluster.Members.Any(member => member.Node == node && member.OtherHistory == true);

    private uint[] VotersWithout(string suffrage) =>
    [
        .. _survey.Report.Members.Where(each => each.Suffrage != ClusterMember.Learner && each.Suffrage != suffrage)
            .Select(each => each.Node),
    ];

    private NodeLoss AnswerFor(uint voter)
    {
        Cause? outage = _electorates.Select(voters => WhyNoMajority(voters, voter)).FirstOrDefault(cause => cause is not null);
        Cause? absence = WhyNoReturn(voter);
        Cause? harm = _clients.HarmOfLosing(voter) is { } problem ? new Cause(problem.Text, problem.Advice) : null;
        Cause[] causes = [.. new[] { outage, absence, harm }.OfType<Cause>()];
        return new NodeLoss(voter, ClusterGoesOn: outage is null, WouldComeBack: absence is null)
        {
            HarmsClients = harm is not null,
            Reason = causes is [] ? null : string.Join("; ", causes.Select(cause => cause.Text)),
            Advice = causes is [] ? null : string.Join("; ", causes.Select(cause => cause.Advice).Distinct()),
        };
    }

    /// <summary>
    /// The rest must have a majority whose members all reach each other. One node that reaches a majority is not enough: another
    /// node may have the longer log, and then nobody wins the election (Raft paper §5.4.1).
    /// </summary>
    private Cause? WhyNoMajority(uint[] voters, uint lost)
    {
        uint[] rest = [.. voters.Where(voter => voter != lost)];
        int left = LargestGroupOf([.. rest.Where(voter => WhyNotCounted(voter) is null)]);
        if (left >= MajorityOf(voters))
        {
            return null;
        }

        string count = $"without node {lost}, {left} of {voters.Length} voters would be left, and {MajorityOf(voters)} "
            + (voters.Length == 1 ? "is needed" : "are needed");
        Cause[] faults =
        [
            .. rest.Select(WhyNotCounted).OfType<Cause>(),
            .. _brokenLinks.Where(link => rest.Contains(link.From) && rest.Contains(link.To)),
        ];
        return faults is [] ? new Cause(count, AddVoter) : Join(count, faults);
    }

    private Cause? WhyNoReturn(uint voter)
    {
        if (_survey.Facts.GetValueOrDefault(voter) is not { MissingFiles: null } facts || HasOtherHistory(voter, facts))
        {
            return FaultOf(voter);
        }

        if (facts.StartFault is not null)
        {
            return new Cause(StartFaultText(voter, facts), $"fix that before node {voter} stops");
        }

        BrokenLink[] own = [.. _brokenLinks.Where(link => link.From == voter || link.To == voter)];
        bool findsMajority = _electorates.All(voters => voters.Count(other => AreConnected(voter, other)) >= MajorityOf(voters));
        return findsMajority ? null : Join($"node {voter} could not join the others again", own);
    }

    private static Cause Join(string effect, IReadOnlyList<Cause> causes) => new(
        string.Join("; ", causes.Select(cause => cause.Text).Prepend(effect)),
        string.Join("; ", causes.Select(cause => cause.Advice).Distinct()));

    /// <summary>The size of the largest group of these nodes in which all links work (a maximum clique).</summary>
    private int LargestGroupOf(uint[] nodes) =>
        _brokenLinks.FirstOrDefault(link => nodes.Contains(link.From) && nodes.Contains(link.To)) is not { } broken
            ? nodes.Length
            : Math.Max(LargestGroupOf([.. nodes.Except([broken.From])]), LargestGroupOf([.. nodes.Except([broken.To])]));

    private bool AreConnected(uint one, uint other) =>
        !_brokenLinks.Any(link => (link.From, link.To) == (one, other) || (link.From, link.To) == (other, one));

    /// <summary>Why a voter does not count for the majority that remains; null if it counts.</summary>
    private Cause? WhyNotCounted(uint voter) => FaultOf(voter) ?? (_survey.Facts[voter].IsAboutToStop
        ? new Cause($"node {voter} is about to stop", $"wait until node {voter} is back")
        : null);

    /// <summary>Why the cluster cannot rely on a voter to store new entries; null if it can.</summary>
    private Cause? FaultOf(uint voter)
    {
        string check = $"check that node {voter} runs, and that the other nodes can reach it";
        string wait = $"wait until node {voter} has caught up";
        return _survey.Facts.GetValueOrDefault(voter) switch
        {
            null => new($"node {voter} does not respond", check),
            { MissingFiles: not null } => new($"the data files of node {voter} are missing", FileLoss.Advice),
            { FolderFault: { } fault } => new($"node {voter} is not reliable: {fault}", $"fix the data folder of node {voter}"),
            { } facts when HasOtherHistory(voter, facts) => OtherHistoryOf(voter),
            { Process.IsStopping: true } => new($"node {voter} is stopping", wait),
            _ when _survey.MemberOf(voter)?.SilentMs is not null => new($"node {voter} does not respond to the leader", check),
            { Stall: Stall.Writes or Stall.Reads } => new($"the disk of node {voter} hangs", $"check the disk of node {voter}"),
            { IsCurrent: false } => new($"node {voter} has no leader or is not caught up", wait),
            { AcceptsPublishes: false } => new($"the disk of node {voter} is full", NodeProblems.FreeSpace),
            _ => null,
        };
    }

    /// <summary>
    /// Finds a fault of the link from one node to another. A failed probe shows which direction is broken. A link that is only
    /// known to be down has no direction, so it is reported once for the pair.
    /// </summary>
    private BrokenLink? FindFault(uint from, uint to)
    {
        (NodeFacts near, NodeFacts far) = (_survey.Facts[from], _survey.Facts[to]);
        if (near.LinkTo(to).ProbeFailure is { } failure)
        {
            return new(from, to, $"node {from} cannot connect to node {to} at {_survey.MemberOf(to)?.Peer}", failure);
        }

        bool isDown = from < to && !(near.IsLinkedTo(to) && far.IsLinkedTo(from));
        return isDown && far.LinkTo(from).ProbeFailure is null
            ? new(from, to, $"node {from} has no link with node {to}", "read their logs, and check the network between them")
            : null;
    }

    private record Cause(string Text, string Advice);

    private sealed record BrokenLink(uint From, uint To, string Text, string Advice) : Cause(Text, Advice);
}
