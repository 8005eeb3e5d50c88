using RaftMQ.Broker.Security;
using RaftMQ.Contracts;
using RaftMQ.Http.Peers;
using RaftMQ.Node;
using RaftMQ.Queues.Users;

namespace RaftMQ.Http.Overviews;

/// <summary>Everything that the overview shows, for all clients.</summary>
/// <param name="cluster">What the nodes have said.</param>
/// <param name="status">The status of this node.</param>
/// <param name="queues">The queues; null if they could not be read.</param>
/// <param name="earlier">The queues of the previous sample, for rates.</param>
/// <param name="isHanging">Whether the replica has not answered. Then the status is old.</param>
internal sealed class OverviewSample(
    ClusterSurvey cluster, NodeStatus status, QueueSurvey? queues, QueueSurvey? earlier, bool isHanging)
{
    private readonly OverviewProblem[] _ofService = [.. ClusterProblems.OfService(cluster.Own.Cluster, status, isHanging)];
    private readonly OverviewProblem[] _ofMembers = [.. ClusterProblems.OfMembers(cluster)];
    private readonly OverviewNode[] _nodes = [.. cluster.Members.Select(cluster.Describe)];

    /// <summary>When it began, in milliseconds since 1970.</summary>
    public required long TimeMs { get; init; }

    public bool IsStale => isHanging || !cluster.Own.IsCurrent;

    /// <summary>The limits that virtual hosts have nearly reached, as far as a client may see these virtual hosts.</summary>
    public IEnumerable<(LimitUse Use, OverviewProblem Problem)> LimitsFor(Caller caller) => queues is null ? [] :
        LimitUse.Largest(queues.Limits.Concat(cluster.Answers.SelectMany(node => OfNode(node.Key, node.Value, queues)))
                .Where(use => queues.Hosts.ContainsKey(use.VirtualHost) && caller.MaySee(use.VirtualHost)))
            .Select(use => (use, use.ToProblem(queues.Hosts[use.VirtualHost].Host.Name.ToString())));

    /// <summary>The part that a client may see.</summary>
    public Overview For(Caller caller)
    {
        Func<uint, bool>? maySee = caller.Role >= UserRole.Monitor ? null : caller.MaySee;
        Reading? now = queues?.Sum(maySee);
        HostSurvey[] hosts = queues?.Visible(maySee).ToArray() ?? [];
        IEnumerable<OverviewProblem> problems = _ofService.Concat(maySee is null ? _ofMembers : [])
            .Concat(LimitsFor(caller).Select(each => each.Problem)).Concat(QueueProblems.Of(hosts));
        ClusterReport own = cluster.Own.Cluster;
        ClusterReport newest = own.Leader is null ? own : cluster.Report;
        return new Overview
        {
            Node = own.Node,
            Cluster = own.Cluster,
            TimeMs = TimeMs,
            Term = newest.Term,
            Leader = newest.Leader,
            Stale = IsStale,
            Problems = [.. problems.OrderBy(problem => problem.Severity != OverviewProblem.Critical)],
            Nodes = maySee is null ? _nodes : [],
            Totals = now?.Totals,
            Rates = IsStale ? null : now?.RatesSince(earlier?.Sum(maySee)),
        };
    }

    private static IEnumerable<LimitUse> OfNode(uint node, NodeFacts facts, QueueSurvey queues) =>
        LimitUse.OfDisk(facts.DiskShare ?? default, node, queues.Hosts.Values).Concat(facts.Limits ?? []);
}
