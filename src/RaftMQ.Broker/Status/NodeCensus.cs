namespace RaftMQ.Broker.Status;

/// <summary>
/// Asks all members how they are, for answers that an operator acts on, such as whether a node may be stopped. Concurrent
/// callers share one round of questions, so clients cannot flood the other nodes.
/// </summary>
internal sealed class NodeCensus(NodeMonitor monitor, PeerRpc peers, TimeProvider clock)
{
    /// <summary>How long a round waits for a member that hangs or is cut off.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(800);

    private readonly SemaphoreSlim _turn = new(1);
    private (long Began, NodeRoster Roster)? _latest;

    /// <summary>Returns the result of a round that began at most <paramref name="maxAge"/> before this call.</summary>
    public async Task<NodeRoster> TakeAsync(TimeSpan maxAge, CancellationToken cancellation)
    {
        long called = clock.GetTimestamp();
        await _turn.WaitAsync(cancellation);
        try
        {
            if (_latest is not { } latest || clock.GetElapsedTime(latest.Began, called) >= maxAge)
            {
                long began = clock.GetTimestamp();
                (uint Node, PeerResponse Reply)[] replies = await peers.AskAllAsync(new() { Process = true }, _timeout);
                _latest = latest = (began, new NodeRoster(monitor.Node, replies));
            }

            return latest.Roster;
        }
        finally
        {
            _turn.Release();
        }
    }
}

/// <summary>The members of the cluster, with what each has said about itself in one round of questions.</summary>
public sealed class NodeRoster
{
    private readonly ClusterSurvey _survey;

    internal NodeRoster(uint self, (uint Node, PeerResponse Reply)[] replies)
    {
        var replied = replies.Where(each => each.Reply.Facts is not null).ToDictionary(each => each.Node, each => each.Reply);
        _survey = new ClusterSurvey(self, replied.ToDictionary(each => each.Key, each => each.Value.Facts!));

        // A node that is still reading its disk knows no members, not even itself.
        Nodes =
        [
            .. _survey.Nodes.Select(member => member.Node).Append(self).Distinct().Select(node => new RosterNode(
                node, MemberOf(node), replied.ContainsKey(node) || IsHeardByLeader(node),
                replied.GetValueOrDefault(node)?.Process)),
        ];
    }

    /// <summary>All members and this node, each once.</summary>
    public IReadOnlyList<RosterNode> Nodes { get; }

    /// <summary>
    /// Why the cluster could not go on without this node; null if this node may be stopped now. The only member of a cluster may
    /// always be stopped, because waiting would not help.
    /// </summary>
    public string? WhyQuorumCritical() => _survey.Report.Members switch
    {
        [] => $"node {Self} does not know the members of its cluster yet",
        [var only] when only.Node == Self => null,

        // In a joint configuration, both the old and the new voters need a majority.
        _ => WhyCritical(ignoredSuffrage: ClusterMember.Incoming) ?? WhyCritical(ignoredSuffrage: ClusterMember.Outgoing),
    };

    private uint Self => _survey.Own.Cluster.Node;

    private OverviewNode? MemberOf(uint node) => _survey.Nodes.FirstOrDefault(member => member.Node == node);

    /// <summary>
    /// Whether the leader is in contact with a member. The leader's view makes all nodes agree on a member that only some of them
    /// can reach.
    /// </summary>
    private bool IsHeardByLeader(uint node) => _survey.Report.Leader == _survey.Report.Node && MemberOf(node) is { } member
        && ClusterProblems.StateOf(member, _survey.Report) is MemberState.Active or MemberState.CatchingUp
        && member.SilentMs is null;

    private string? WhyCritical(string ignoredSuffrage)
    {
        uint[] voters =
        [
            .. _survey.Report.Members.Where(each => each.Suffrage != ClusterMember.Learner && each.Suffrage != ignoredSuffrage)
                .Select(each => each.Node),
        ];
        string[] faults = [.. voters.Where(node => node != Self).Select(FaultOf).OfType<string>()];
        (int left, int needed) = (voters.Length - 1 - faults.Length, (voters.Length / 2) + 1);
        return !voters.Contains(Self) || left >= needed ? null : string.Join(
            "; ", [$"without node {Self}, {left} of {voters.Length} voters would be left, and {needed} are needed", .. faults]);
    }

    /// <summary>Why the cluster cannot rely on a voter to store new entries; null if it can.</summary>
    private string? FaultOf(uint voter) => _survey.Facts.GetValueOrDefault(voter) switch
    {
        null => $"node {voter} does not respond",
        _ when Nodes.First(each => each.Node == voter).Process is { IsStopping: true } => $"node {voter} is stopping",
        _ when MemberOf(voter)?.SilentMs is not null => $"node {voter} does not respond to the leader",
        { IsCurrent: false } => $"node {voter} has no leader or is not caught up",
        { AcceptsPublishes: false } => $"the disk of node {voter} is full",
        _ => null,
    };
}

/// <summary>One node of a <see cref="NodeRoster"/>.</summary>
/// <param name="Member">Null if the node does not know itself as a member.</param>
/// <param name="IsRunning">Whether the node has replied, or the leader is in contact with it.</param>
/// <param name="Process">Null if the node has not replied.</param>
public sealed record RosterNode(uint Node, ClusterMember? Member, bool IsRunning, ProcessFacts? Process);
