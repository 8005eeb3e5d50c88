using static RaftMQ.Contracts.OverviewProblem;

namespace RaftMQ.Monitoring.Status;

/// <summary>
/// The part of the <see cref="Reserve"/> that is about clients: the remaining voters may be a majority, and still be unable to
/// serve them. Only what a stop would make worse counts.
/// </summary>
/// <param name="healthy">The voters on which the cluster can rely.</param>
/// <param name="majority">How many disks a confirm waits for.</param>
internal sealed class ClientReserve(IReadOnlyDictionary<uint, NodeFacts> healthy, int majority)
{
    /// <summary>A disk is very slow from this time for a sync, if the cluster's confirms are much faster now.</summary>
    private const int SlowSyncMs = 200;
    private const int SlowSyncFactor = 5;

    /// <summary>What the loss of a voter would do to clients; null if the others would serve them.</summary>
    public OverviewProblem? HarmOfLosing(uint voter)
    {
        if (!healthy.TryGetValue(voter, out NodeFacts? lost) || healthy.Count <= majority)
        {
            return null;
        }

        Dictionary<uint, NodeFacts> rest = healthy.Where(each => each.Key != voter).ToDictionary();
        return WrongCertificates(voter, lost, rest) ?? TooFewConnections(voter, lost, rest) ?? SlowDisk(voter, rest);
    }

    private static OverviewProblem? WrongCertificates(uint voter, NodeFacts lost, Dictionary<uint, NodeFacts> rest)
    {
        if (lost.LacksNameInCertificate || !rest.Values.All(facts => facts.LacksNameInCertificate))
        {
            return null;
        }

        return new OverviewProblem(
            Warning, "certificate-name",
            $"without node {voter}, clients would find no node whose certificate names its client address",
            $"give {Plural.Nodes([.. rest.Keys.Order()])} their own certificates, with raftmq secure node")
        {
            Title = "Certificates of another node",
        };
    }

    private static OverviewProblem? TooFewConnections(uint voter, NodeFacts lost, Dictionary<uint, NodeFacts> rest)
    {
        long room = rest.Values.Where(facts => lost.LacksNameInCertificate || !facts.LacksNameInCertificate)
            .Sum(facts => facts.ConnectionRoom ?? int.MaxValue);
        if (room >= lost.Connections)
        {
            return null;
        }

        return new OverviewProblem(
            Warning, "connection-reserve",
            $"node {voter} has {Plural.Of(lost.Connections, "connection")}, and the other nodes have room for only {room:N0}",
            "raise budgets.maxConnections and the limit of open files, add a node, or close connections", voter)
        {
            Title = "No room for the clients of a node",
        };
    }

    private OverviewProblem? SlowDisk(uint voter, Dictionary<uint, NodeFacts> rest)
    {
        (uint slowest, NodeFacts facts) = SlowestOfMajority(rest);
        if (facts.SyncMs < Math.Max(SlowSyncMs, SlowSyncFactor * SlowestOfMajority(healthy).Value.SyncMs))
        {
            return null;
        }

        return new OverviewProblem(
            Warning, "slow-disk",
            $"without node {voter}, each confirm would wait for the disk of node {slowest}, which needs {facts.SyncMs:N0} ms",
            $"check the disk of node {slowest}", slowest);
    }

    private KeyValuePair<uint, NodeFacts> SlowestOfMajority(IReadOnlyDictionary<uint, NodeFacts> nodes) =>
        nodes.OrderBy(each => each.Value.SyncMs).ElementAt(majority - 1);
}
