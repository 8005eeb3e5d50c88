using RaftMQ.Contracts;
using RaftMQ.Http.Overviews;
using RaftMQ.Http.Reports;
using RaftMQ.Node;
using RaftMQ.Replica.Capacity;

namespace RaftMQ.Http.Peers;

/// <summary>What only a node itself knows. It follows from its status, so it never waits.</summary>
/// <param name="Cluster">The cluster as it sees it.</param>
/// <param name="Role">leader, follower or candidate.</param>
/// <param name="IsCurrent">Whether it has a leader and is caught up.</param>
/// <param name="AcceptsPublishes">False if its disk is full.</param>
/// <param name="Gauges">Its use of disk and memory.</param>
/// <param name="MemoryBudgetBytes">Its memory budget, if it has one.</param>
/// <param name="ProcessBytes">The resident memory of its process.</param>
/// <param name="Connections">Its AMQP connections.</param>
/// <param name="Version">The version of its program.</param>
/// <param name="CertificateDaysLeft">Whole days until a certificate expires.</param>
/// <param name="Limits">The limits of this node of which a virtual host has nearly all that it can get.</param>
/// <param name="DiskShare">How the virtual hosts share its disk.</param>
internal sealed record NodeFacts(
    ClusterReport Cluster, string Role, bool IsCurrent, bool AcceptsPublishes, NodeGauges Gauges, long? MemoryBudgetBytes,
    long ProcessBytes, int Connections, string Version, int? CertificateDaysLeft, LimitUse[]? Limits = null,
    DiskShare? DiskShare = null)
{
    public static NodeFacts Of(HttpService service)
    {
        NodeStatus status = service.Queues.Status;
        return new NodeFacts(
            ClusterReports.Of(status),
            status.Role switch
            {
                Consensus.Role.Leader => "leader",
                Consensus.Role.Follower => "follower",
                _ => "candidate",
            },
            Health.ReasonNotReady(status, forwards: true, isStopping: false, Environment.TickCount64) is null,
            status.AcceptsPublishes,
            status.Gauges,
            service.Options.MemoryBudgetBytes,
            Environment.WorkingSet,
            service.Clients.Count,
            service.Version,
            service.CertificateDaysLeft() is { } days ? (int)Math.Floor(days) : null,
            LimitUse.OfNode(service.Clients.Counts, service.Options.Node.Value),
            status.DiskShare);
    }
}
